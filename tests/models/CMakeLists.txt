# SPDX-License-Identifier: Apache-2.0
# Protocol models, checked by exhaustive state search.
add_executable(model-moves lock.c move_commands.c main.c leader.c client.c search.c)
target_include_directories(model-moves PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(model-moves PRIVATE PkgConfig::XXHASH)
lockd_test(model.moves search COMPUTES
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/moves.sh $<TARGET_FILE:model-moves>)
