orlop_unit_test(test_agent_store SOURCES test_store.c LIBS orlop_agent_core)
orlop_unit_test(test_agent_store_damage SOURCES test_store_damage.c LIBS orlop_agent_core orlop_test_damage)
orlop_unit_test(test_agent_logwatch SOURCES test_logwatch.c LIBS orlop_agent_streams)
orlop_unit_test(test_agent_logs SOURCES test_logs.c streams.c LIBS orlop_agent_streams orlop_keeper_core)
orlop_unit_test(test_agent_exec SOURCES test_exec.c streams.c LIBS orlop_agent_streams orlop_keeper_core util)
orlop_unit_test(test_log_retention SOURCES test_log_retention.c LIBS orlop_agent_streams)
orlop_unit_test(test_log_message SOURCES test_log_message.c LIBS orlop_agent_forward)
orlop_unit_test(test_log_forward SOURCES test_log_forward.c LIBS orlop_agent_forward orlop_keeper_core)
orlop_unit_test(test_agent_cdi SOURCES test_cdi.c LIBS orlop_agent_cdi)
orlop_unit_test(test_agent_quota SOURCES test_quota.c LIBS orlop_agent)
target_link_options(test_agent_quota PRIVATE -Wl,--wrap=ioctl,--wrap=fstat,--wrap=sys_quotactl_fd
                    -Wl,--wrap=image_take,--wrap=image_read_config,--wrap=image_layers)
orlop_unit_test(test_agent_spec SOURCES test_spec.c LIBS orlop_agent)
orlop_unit_test(test_agent_routes SOURCES test_routes.c LIBS orlop_agent)
set_source_files_properties(test_routes.c PROPERTIES COMPILE_OPTIONS -Wno-write-strings)
orlop_unit_test(test_agent_criu SOURCES test_criu.c LIBS orlop_agent orlop_criu_texts)
set_source_files_properties(test_criu.c PROPERTIES COMPILE_OPTIONS -Wno-write-strings)
orlop_unit_test(test_agent_silent SOURCES test_silent.c LIBS orlop_agent)
orlop_unit_test(test_agent_health SOURCES test_health.c ${PROJECT_SOURCE_DIR}/agent/health/health.c
  ${PROJECT_SOURCE_DIR}/agent/health/hooks.c LIBS orlop_agent_env orlop_agent_core orlop_pb_keeper)
orlop_unit_test(test_agent_kernel_limits SOURCES test_kernel_limits.c LIBS orlop_agent)
orlop_unit_test(test_agent_asker SOURCES test_asker.c LIBS orlop_agent)
orlop_unit_test(test_agent_dns_egress SOURCES test_dns_egress.c LIBS orlop_agent)
orlop_unit_test(test_agent_usage SOURCES test_usage.c streams.c world.c LIBS orlop_agent)
target_link_options(test_agent_usage PRIVATE -Wl,--wrap=cgroup_read_usage -Wl,--wrap=cgroup_read_stats
  -Wl,--wrap=cgroup_list_processes -Wl,--wrap=process_open)
orlop_unit_test(test_agent_hour SOURCES test_hour.c LIBS orlop_agent_core)
orlop_unit_test(test_agent_traffic SOURCES test_traffic.c LIBS orlop_agent_core)
set_source_files_properties(test_traffic.c PROPERTIES COMPILE_OPTIONS -Wno-write-strings)
orlop_unit_test(test_agent_costs SOURCES test_costs.c streams.c world.c LIBS orlop_agent)
target_link_options(test_agent_costs PRIVATE -Wl,--wrap=strcmp -Wl,--wrap=astore_volumes_gone
  -Wl,--wrap=cleanup_attempt -Wl,--wrap=net_link_exists -Wl,--wrap=net_link_delete -Wl,--wrap=core_event
  -Wl,--wrap=astore_task -Wl,--wrap=cleanup_task -Wl,--wrap=core_task_event)
orlop_unit_test(test_agent_conduit SOURCES test_conduit.c LIBS orlop_agent)
orlop_unit_test(test_agent_fill SOURCES test_fill.c LIBS orlop_agent)
target_link_options(test_agent_fill PRIVATE -Wl,--wrap=renameat -Wl,--wrap=fsync -Wl,--wrap=sys_obey_quotas
  -Wl,--wrap=fstatvfs)
orlop_unit_test(test_agent_volumes SOURCES test_volumes.c LIBS orlop_agent)
orlop_unit_test(test_agent_lease_page SOURCES test_lease_page.c ${PROJECT_SOURCE_DIR}/agent/session/lease.c
  LIBS orlop_agent_core orlop_pb_keeper)
orlop_unit_test(test_agent_writer SOURCES test_writer.c LIBS orlop_agent)
orlop_unit_test(test_agent_threads SOURCES test_threads.c LIBS orlop_agent)
orlop_unit_test(test_agent_connections SOURCES test_connections.c LIBS orlop_agent)
target_link_options(test_agent_connections PRIVATE -Wl,--wrap=clock_gettime,--wrap=net_thread_queue
                    -Wl,--wrap=net_connections,--wrap=net_forget,--wrap=core_task_event)
orlop_unit_test(test_agent_mount_server SOURCES test_mount_server.c LIBS orlop_agent)
orlop_unit_test(test_agent_keeper_link SOURCES test_keeper_link.c LIBS orlop_agent)
orlop_unit_test(test_agent_session SOURCES test_session.c LIBS orlop_agent orlop_test_authority)
target_link_options(test_agent_session PRIVATE -Wl,--wrap=host_subnets_scan)
orlop_unit_test(test_agent_reconcile SOURCES test_reconcile.c world.c LIBS orlop_agent_core)
orlop_unit_test(test_agent_return SOURCES test_reconcile_return.c world.c LIBS orlop_agent_core)
orlop_unit_test(test_agent_life SOURCES test_reconcile_life.c world.c LIBS orlop_agent_core)

# The whole agent with a real keeper; needs root and busybox-static.
add_executable(agent_daemon daemon.c)
target_link_libraries(agent_daemon PRIVATE orlop_options orlop_agent)
set_target_properties(agent_daemon PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests) # finds orlop-mount from there
add_dependencies(agent_daemon orlop-mount)
foreach(name IN ITEMS node lease)
  orlop_unit_test(test_agent_${name} SOURCES test_${name}.c node.c LIBS orlop_agent_core orlop_bus orlop_cgroup
    orlop_image_archive orlop_test_children)
  target_compile_definitions(test_agent_${name} PRIVATE AGENT_PATH="$<TARGET_FILE:agent_daemon>"
    KEEPER_PATH="$<TARGET_FILE:orlop-keeper>")
  add_dependencies(test_agent_${name} agent_daemon orlop-keeper)
  set_tests_properties(unit/test_agent_${name} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
orlop_unit_test(test_probe_table SOURCES test_probe_table.c LIBS orlop_agent_core)
orlop_unit_test(test_agent_view SOURCES test_view.c LIBS orlop_agent orlop_keeper_core PkgConfig::libnftables)
set_tests_properties(unit/test_agent_view PROPERTIES SKIP_RETURN_CODE 77)
