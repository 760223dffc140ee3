# Shell tests against real nodes, each in network namespaces of its own, so several at once; 77 = skipped, with a reason.
function(orlop_integration_test name)
  add_test(NAME integration/${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name}.sh)
  set_tests_properties(integration/${name} PROPERTIES LABELS integration TIMEOUT 600
    SKIP_RETURN_CODE 77 ENVIRONMENT "ORLOP_BUILD=${PROJECT_BINARY_DIR}")
endfunction()

foreach(name IN ITEMS quickstart shop told updates lifecycle compose life oneoff listings watch watch_mend refusals network surroundings kill reboot stored confinement limits policies apparmor logs log_drivers volumes hang
    storage images flood scale replicas damage disk churn kill_matrix compose_keys devices firewall public_apps cluster_machines cluster_network cluster_ipv6 cluster_sealed cluster_dev cluster_nodes cluster_images cluster_spread cluster_schedulers)
  orlop_integration_test(${name})
endforeach()
foreach(name IN ITEMS cluster_app cluster_heal cluster_leader cluster_drain cluster_upgrade cluster_storm cluster_join cluster_address cluster_ca cluster_lease cluster_copy cluster_follow cluster_verbs)
  orlop_integration_test(${name})
endforeach()
orlop_integration_test(docker_api)
orlop_integration_test(docker_remote)
orlop_integration_test(docker_socket)
orlop_integration_test(docker_cases)
orlop_integration_test(docker_clients)
orlop_integration_test(docker_compose)
orlop_integration_test(docker_swarm)
orlop_integration_test(docker_things)
orlop_integration_test(jobs)
orlop_integration_test(autoscale)
orlop_integration_test(manual)
orlop_integration_test(microvm)
orlop_integration_test(build)
orlop_integration_test(build_files)
orlop_integration_test(vm_jail)
orlop_integration_test(from_registry)
orlop_integration_test(login)
orlop_integration_test(priority)
orlop_integration_test(pull)
orlop_integration_test(pull_node)
orlop_integration_test(registry_trust)
orlop_integration_test(tenants)
orlop_integration_test(tenants_vm)
orlop_integration_test(what_if)
# One of these at a time: they have several machines.
foreach(name IN ITEMS shop manual cluster_machines cluster_network cluster_ipv6 cluster_sealed cluster_dev cluster_nodes cluster_images cluster_spread cluster_schedulers
    cluster_app cluster_heal cluster_leader cluster_drain cluster_upgrade cluster_storm cluster_join cluster_address cluster_ca cluster_lease cluster_copy cluster_follow cluster_verbs)
  set_tests_properties(integration/${name} PROPERTIES PROCESSORS 2)
endforeach()
# These fill the machine, and look at every single request, line or process.
set_tests_properties(integration/scale integration/replicas integration/flood integration/churn integration/kill_matrix PROPERTIES RUN_SERIAL ON)
# They build first, or emulate a processor, on a machine that may be busy.
set_tests_properties(integration/quickstart integration/public_apps integration/microvm integration/tenants_vm integration/replicas PROPERTIES TIMEOUT 1200)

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
