# AREA/NAME.sh: shell tests against real nodes. Each has its own network namespaces, so several run at once.
file(GLOB scripts RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS */*.sh)
foreach(script IN LISTS scripts)
  cmake_path(GET script STEM name)
  cmake_path(GET script PARENT_PATH area)
  set(test integration/${area}/${name})
  add_test(NAME ${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script})
  set_tests_properties(${test} PROPERTIES LABELS integration TIMEOUT 1200
    SKIP_RETURN_CODE 77 ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
  if(name MATCHES "^(scale|replicas|flood|churn|kill_matrix|api)$") # they need most of a CPU, to check every request or to reach a limit
    set_tests_properties(${test} PROPERTIES RUN_SERIAL ON)
  endif()
endforeach()

# kill_matrix: what is killed, and who kills.
add_executable(numbered numbered.c)
target_link_libraries(numbered PRIVATE orlop_options)
if(ORLOP_SANITIZE STREQUAL "")
  target_link_options(numbered PRIVATE -static)
endif()
# monitoring/remedies
add_executable(remedies remedies.c)
target_link_libraries(remedies PRIVATE orlop_options orlop_scheduler)
# cluster_leader
add_executable(writer writer.c)
target_link_libraries(writer PRIVATE orlop_cli)
add_executable(killer killer.c)
target_link_libraries(killer PRIVATE orlop_base)
