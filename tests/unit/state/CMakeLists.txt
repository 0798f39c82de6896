# SPDX-License-Identifier: Apache-2.0
foreach(noun batch checkpoint circle command counter heir history lock move order record rest restore result row rule seat session
             state take)
  unit_test(state-${noun} test_${noun}.c replica.c LIBS state)
endforeach()
foreach(noun pool roster)
  unit_test(state-${noun} test_${noun}.c LIBS state)
endforeach()
