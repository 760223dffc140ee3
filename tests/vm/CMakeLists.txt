# The guest is a fixture: it runs the tests of a group, and each is then shown as a test of its own.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_executable(tsc_khz tsc_khz.c)
  target_link_libraries(tsc_khz PRIVATE orlop_options)
endif()
add_executable(has_kvm has_kvm.c)
target_link_libraries(has_kvm PRIVATE orlop_vm_host)

foreach(group IN ITEMS suite service kvm)
  add_test(NAME vm/run-${group} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${group})
  set_tests_properties(vm/run-${group} PROPERTIES LABELS vm TIMEOUT 10000 SKIP_RETURN_CODE 77
    RUN_SERIAL ON ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}" FIXTURES_SETUP vm-${group})
endforeach()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS tests)
file(STRINGS tests lines REGEX "^[^#]")
foreach(line IN LISTS lines)
  string(REGEX MATCH "^([^ ]+) +([^ ]+) +([^ ]+)" line "${line}")
  set(name ${CMAKE_MATCH_3})
  set(group service)
  if(CMAKE_MATCH_1 STREQUAL "suite")
    set(group suite)
  elseif(line MATCHES "^kvm")
    set(group kvm)
  endif()
  add_test(NAME vm/${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/show ${name})
  set_tests_properties(vm/${name} PROPERTIES LABELS vm SKIP_RETURN_CODE 77
    ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}" FIXTURES_REQUIRED vm-${group})
endforeach()
