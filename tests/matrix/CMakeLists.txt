foreach(condition IN ITEMS worker-down leader-down volume-node-down node-drained disk-full failed-rollout no-capacity)
  add_test(NAME matrix/${condition} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${condition})
  set_tests_properties(matrix/${condition} PROPERTIES LABELS matrix TIMEOUT 1800 SKIP_RETURN_CODE 77
    ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
endforeach()
