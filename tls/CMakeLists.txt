# SPDX-License-Identifier: Apache-2.0
# TLS on byte buffers, for nodes and for the client library's plug-in, and the verification of the gateways' clients.
add_library(tls STATIC certificate.c exit_guard.c credential_files.c crl_union.c error_text.c pem.c summary.c
  system_paths.c system_roots.c ticket.c tls.c trust.c verifier.c)
target_include_directories(tls PUBLIC ${PROJECT_SOURCE_DIR})
target_link_libraries(tls PUBLIC api PkgConfig::OPENSSL Threads::Threads)
target_compile_definitions(tls PRIVATE _GNU_SOURCE)
