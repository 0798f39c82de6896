# SPDX-License-Identifier: Apache-2.0
foreach(unit credential_files crl_union pem tls exit_guard)
  unit_test(tls-${unit} test_${unit}.c certificate_generator.c LIBS tls)
  target_compile_definitions(test-tls-${unit} PRIVATE _GNU_SOURCE)
endforeach()
