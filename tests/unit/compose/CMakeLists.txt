add_executable(compose_config compose_config.c)
target_link_libraries(compose_config PRIVATE orlop_options orlop_compose)

orlop_unit_test(test_compose_data SOURCES test_compose_data.c canonical.c
  LIBS orlop_compose PkgConfig::jansson m)
# Other people's files are not in this tree.
target_compile_definitions(test_compose_data PRIVATE
  DEFAULT_DATA="${PROJECT_SOURCE_DIR}/../shared/compose")

orlop_unit_test(test_compose SOURCES test_compose.c rig.c LIBS orlop_compose)
target_compile_definitions(test_compose PRIVATE TEST_DATA="${CMAKE_CURRENT_SOURCE_DIR}/data"
  KEYS_PAGE="${PROJECT_SOURCE_DIR}/deploy/manual/reference/keys.md")

orlop_unit_test(test_compose_files SOURCES test_files.c rig.c LIBS orlop_compose)
target_compile_definitions(test_compose_files PRIVATE TEST_DATA="${CMAKE_CURRENT_SOURCE_DIR}/data")

orlop_unit_test(test_keys SOURCES test_keys.c LIBS orlop_compose)
target_compile_definitions(test_keys PRIVATE KEYS_DIR="${CMAKE_CURRENT_SOURCE_DIR}/keys")

orlop_unit_test(test_compose_routes SOURCES test_routes.c LIBS orlop_compose)
orlop_unit_test(test_compose_stored SOURCES test_stored.c LIBS orlop_compose)
set_source_files_properties(test_stored.c PROPERTIES COMPILE_OPTIONS -Wno-write-strings)
orlop_unit_test(test_traefik SOURCES test_traefik.c LIBS orlop_compose)
orlop_unit_test(test_limits SOURCES test_limits.c LIBS orlop_compose)
target_link_options(test_limits PRIVATE -Wl,--wrap=docker_socket_is,--wrap=clock_gettime)
orlop_unit_test(test_schedule SOURCES test_schedule.c LIBS orlop_compose)
orlop_unit_test(test_update_config SOURCES test_update_config.c LIBS orlop_compose)
