# Each line of `list` is a test full/AREA/NAME. Only `ctest -C full` sees them.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS list)
file(STRINGS list lines REGEX "^[^#]")
foreach(line IN LISTS lines)
  string(REGEX MATCH "^([^ ]+) +(.*)" line "${line}")
  add_test(NAME full/${CMAKE_MATCH_1} CONFIGURATIONS full COMMAND bash -c "${CMAKE_MATCH_2}" WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(full/${CMAKE_MATCH_1} PROPERTIES TIMEOUT 86400 SKIP_RETURN_CODE 77
    ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR};ORLOP_FULL=1")
endforeach()
