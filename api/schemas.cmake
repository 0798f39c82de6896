# SPDX-License-Identifier: Apache-2.0
# Sets `generated` to the files that protoc-c generates from the schemas, in `api` below the current binary directory.
set(generated)
set(included ${CMAKE_CURRENT_LIST_DIR}/proto/command.proto ${CMAKE_CURRENT_LIST_DIR}/proto/record.proto)
foreach(schema client peer command record)
  set(out ${CMAKE_CURRENT_BINARY_DIR}/api/${schema}.pb-c)
  add_custom_command(
    OUTPUT ${out}.c ${out}.h
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_CURRENT_BINARY_DIR}/api
    COMMAND ${PROTOC_C} --proto_path=${CMAKE_CURRENT_LIST_DIR}/proto --c_out=${CMAKE_CURRENT_BINARY_DIR}/api
            ${CMAKE_CURRENT_LIST_DIR}/proto/${schema}.proto
    DEPENDS ${CMAKE_CURRENT_LIST_DIR}/proto/${schema}.proto ${included}
    VERBATIM)
  list(APPEND generated ${out}.c ${out}.h)
endforeach()
# The generated functions call the codec of wire.c.
set_source_files_properties(${generated} PROPERTIES COMPILE_OPTIONS "-w" COMPILE_DEFINITIONS
  "protobuf_c_message_unpack=wire_unpack;protobuf_c_message_pack=wire_pack;protobuf_c_message_get_packed_size=wire_size")
