# Shell tests against real nodes, each in network namespaces of its own, so several at once; 77 = skipped, with a reason.
file(GLOB scripts CONFIGURE_DEPENDS *.sh)
foreach(script IN LISTS scripts)
  cmake_path(GET script STEM name)
  add_test(NAME integration/${name} COMMAND ${script})
  set_tests_properties(integration/${name} PROPERTIES LABELS integration TIMEOUT 600
    SKIP_RETURN_CODE 77 ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
  if(name MATCHES "^(cluster_.*|shop|manual|snapshot_move|port_forward|webhooks|metrics)$") # they run several nodes
    set_tests_properties(integration/${name} PROPERTIES PROCESSORS 2)
  endif()
endforeach()
# These fill the machine, and look at every single request, line or process.
set_tests_properties(integration/scale integration/replicas integration/flood integration/churn integration/kill_matrix PROPERTIES RUN_SERIAL ON)
# They build first, or emulate a processor, on a machine that may be busy.
set_tests_properties(integration/cluster_rolling integration/cluster_paths_upgrade integration/route_upgrade integration/userns_upgrade integration/quickstart integration/public_apps integration/microvm integration/tenants_vm integration/vm_memory integration/vm_suspend integration/vm_disks integration/replicas PROPERTIES TIMEOUT 1200)

# kill_matrix: what is killed, and who kills.
add_executable(numbered numbered.c)
target_link_libraries(numbered PRIVATE orlop_options)
if(ORLOP_SANITIZE STREQUAL "")
  target_link_options(numbered PRIVATE -static)
endif()
# cluster_leader
add_executable(writer writer.c)
target_link_libraries(writer PRIVATE orlop_cli)
add_executable(killer killer.c)
target_link_libraries(killer PRIVATE orlop_base)
