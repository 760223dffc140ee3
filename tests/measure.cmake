# For tests/measure: each test appends its CPU time to this file. It is not the default, because the launcher adopts a test's
# watchdog, so that a timeout of ctest kills that too and the test's cgroups stay behind.
set(ORLOP_TEST_CPU "" CACHE STRING "A file for the CPU time of each test")
if(ORLOP_TEST_CPU)
  function(add_test) # CMake's TEST_LAUNCHER does not apply to scripts
    cmake_parse_arguments(PARSE_ARGV 0 test "" "NAME;WORKING_DIRECTORY" "COMMAND;CONFIGURATIONS")
    if(test_CONFIGURATIONS) # the long forms have no tier
      cmake_parse_arguments(PARSE_ARGV 0 all "" "" "")
      _add_test(${all_UNPARSED_ARGUMENTS})
      return()
    endif()
    list(POP_FRONT test_COMMAND program)
    if(TARGET ${program})
      set(program $<TARGET_FILE:${program}>)
    endif()
    if(NOT test_WORKING_DIRECTORY)
      set(test_WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
    endif()
    _add_test(NAME ${test_NAME} WORKING_DIRECTORY ${test_WORKING_DIRECTORY}
      COMMAND ${PROJECT_SOURCE_DIR}/tests/lib/cpu_time ${ORLOP_TEST_CPU} ${test_NAME} ${program} ${test_COMMAND})
  endfunction()
endif()
