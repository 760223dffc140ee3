# The keeper with containers that have no namespaces: what it does is what is tested here.
add_executable(keeper_under_test ${PROJECT_SOURCE_DIR}/runtime/keeper/main.c fake_container.c
  ${PROJECT_SOURCE_DIR}/runtime/container/handover.c)
target_link_libraries(keeper_under_test PRIVATE orlop_keeper_roles)
target_link_options(keeper_under_test PRIVATE -Wl,--wrap=ioctl)
if(ORLOP_SANITIZE STREQUAL "")
  target_link_options(keeper_under_test PRIVATE -static)
endif()

add_library(keeper_test_node STATIC node.c)
target_link_libraries(keeper_test_node PUBLIC orlop_options orlop_keeper_client)
target_compile_definitions(keeper_test_node PRIVATE
  KEEPER_UNDER_TEST="$<TARGET_FILE:keeper_under_test>")
add_dependencies(keeper_test_node keeper_under_test)

foreach(name IN ITEMS keeper lives)
  orlop_unit_test(test_${name} SOURCES test_${name}.c steps.c LIBS keeper_test_node orlop_keeper_core
    orlop_cgroup orlop_test_children)
endforeach()
orlop_unit_test(test_proxy SOURCES test_proxy.c LIBS orlop_keeper_client PkgConfig::libnftables)
target_compile_definitions(test_proxy PRIVATE KEEPER_UNDER_TEST="$<TARGET_FILE:keeper_under_test>")
add_dependencies(test_proxy keeper_under_test)
orlop_unit_test(test_loop SOURCES test_loop.c LIBS orlop_keeper_core)
orlop_unit_test(test_log SOURCES test_log.c LIBS orlop_keeper_core orlop_logfile)
orlop_unit_test(test_log_damage SOURCES test_log_damage.c LIBS orlop_keeper_core orlop_logfile orlop_test_damage)
orlop_unit_test(test_kill SOURCES test_kill.c LIBS keeper_test_node orlop_logfile orlop_keeper_core)
set_tests_properties(unit/test_kill PROPERTIES TIMEOUT 1800) # two minutes, and the machine may be busy
orlop_unit_test(test_records SOURCES test_records.c LIBS orlop_keeper_core)
orlop_unit_test(test_records_damage SOURCES test_records_damage.c LIBS orlop_keeper_core orlop_test_damage)
orlop_unit_test(test_request SOURCES test_request.c LIBS orlop_keeper_core)

# LOGS and EXEC of the agent (agent/logs/logs.c, agent/exec.c).
