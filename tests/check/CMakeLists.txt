# Checks of the tree and of the built files.
function(orlop_check name)
  add_test(NAME check/${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh ${ARGN})
  set_tests_properties(check/${name} PROPERTIES LABELS check TIMEOUT 300 SKIP_RETURN_CODE 77
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
endfunction()

orlop_check(test_leftovers)
orlop_check(test_report)
orlop_check(lint)
orlop_check(includes)
orlop_check(banned)
orlop_check(format)
orlop_check(defaults)
orlop_check(manual $<TARGET_FILE:orlop>)
orlop_check(output $<TARGET_FILE:orlop>)
orlop_check(client $<TARGET_FILE:orlop-client> $<TARGET_FILE:orlop>)
if(TARGET orlop_page)
  orlop_check(page)
  set_tests_properties(check/page PROPERTIES ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
endif()
# The public files beside the tree, where they are there.
add_test(NAME check/compose_schema COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compose_schema $<TARGET_FILE:compose_config>
  ${PROJECT_SOURCE_DIR}/tests/unit/compose/data ${PROJECT_SOURCE_DIR}/deploy ${PROJECT_SOURCE_DIR}/../shared/compose/public)
add_test(NAME check/compose_cli COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/compose_cli $<TARGET_FILE:orlop>
  ${PROJECT_SOURCE_DIR}/../shared/compose)
set_tests_properties(check/compose_schema check/compose_cli PROPERTIES LABELS check TIMEOUT 300 SKIP_RETURN_CODE 77)
if(ORLOP_SANITIZE STREQUAL "" AND CMAKE_BUILD_TYPE STREQUAL "Release")
  orlop_check(package)
  set_tests_properties(check/package PROPERTIES ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
  add_test(NAME check/arm64 COMMAND ${PROJECT_SOURCE_DIR}/tests/arm64 ${PROJECT_BINARY_DIR})
  set_tests_properties(check/arm64 PROPERTIES LABELS check TIMEOUT 900)
  orlop_check(hardening ${PROJECT_BINARY_DIR})
endif()
