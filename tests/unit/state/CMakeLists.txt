# SPDX-License-Identifier: Apache-2.0
foreach(noun batch checkpoint command cooldown counter deadlock handover history lock move multi_lock admin_operation record
             named_lease parking recovery restore result row rule seat session state switchover token_floor value)
  unit_test(state-${noun} test_${noun}.c harness/replica.c LIBS state)
endforeach()
foreach(noun pool roster)
  unit_test(state-${noun} test_${noun}.c LIBS state)
endforeach()
unit_test(state-max_size_entries apply/test_max_size_entries.c harness/command_generator.c harness/replica.c LIBS node)
