function(orlop_random_test name)
  add_test(NAME random/${name} COMMAND ${ARGN} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  set_tests_properties(random/${name} PROPERTIES LABELS random TIMEOUT 1200 SKIP_RETURN_CODE 77
    ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
endfunction()

set(run ${CMAKE_CURRENT_SOURCE_DIR}/run --no-shrink)
orlop_random_test(unit /usr/bin/python3 -B -m unittest)
foreach(plan IN ITEMS short backup partition automatic-failover disk-failover)
  orlop_random_test(${plan} ${run} plans/${plan}.plan)
endforeach()
orlop_random_test(drop-write ${run} --expect lost-write plans/drop-write.plan)
orlop_random_test(wrong-secret ${run} --expect never-deployed plans/wrong-secret.plan)
orlop_random_test(serve-rejected ${run} --expect rejected-release plans/serve-rejected.plan)
