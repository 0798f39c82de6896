# SPDX-License-Identifier: Apache-2.0
# Name resolution, for the nodes and the client library.
add_library(lookup STATIC address_queue.c lookup.c)
target_include_directories(lookup PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(lookup PUBLIC Threads::Threads)

# Connecting through nng, for the nodes.
add_library(net STATIC dial.c error.c url.c)
target_link_libraries(net PUBLIC lookup nng::nng)
