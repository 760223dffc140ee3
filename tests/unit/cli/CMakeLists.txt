orlop_unit_test(test_cli_admission SOURCES test_cli_admission.c LIBS orlop_cli)
orlop_unit_test(test_cli_args SOURCES test_cli_args.c LIBS orlop_cli)
orlop_unit_test(test_cli_dev SOURCES test_cli_dev.c LIBS orlop_cli)
orlop_unit_test(test_cli_docker SOURCES test_cli_docker.c LIBS orlop_cli)
target_compile_definitions(test_cli_docker PRIVATE
  NAMES_FILE="${CMAKE_CURRENT_SOURCE_DIR}/docker_compose_5.txt"
  PAGE_FILE="${PROJECT_SOURCE_DIR}/deploy/manual/reference/scripts.md")
orlop_unit_test(test_cli_docker_words SOURCES test_cli_docker_words.c LIBS orlop_cli)
orlop_unit_test(test_cli_duration SOURCES test_cli_duration.c LIBS orlop_cli)
orlop_unit_test(test_cli_help SOURCES test_cli_help.c LIBS orlop_cli)
orlop_unit_test(test_cli_images SOURCES test_cli_images.c LIBS orlop_cli)
orlop_unit_test(test_cli_life SOURCES test_cli_life.c LIBS orlop_cli)
orlop_unit_test(test_cli_attached SOURCES test_cli_attached.c LIBS orlop_cli)
orlop_unit_test(test_cli_rows SOURCES test_cli_rows.c LIBS orlop_cli)
orlop_unit_test(test_cli_render SOURCES test_cli_render.c LIBS orlop_cli util)
orlop_unit_test(test_cli_verbs SOURCES test_cli_verbs.c fake.c LIBS orlop_cli util)
orlop_unit_test(test_cli_commit SOURCES test_cli_commit.c LIBS orlop_cli)
orlop_unit_test(test_cli_config SOURCES test_cli_config.c LIBS orlop_cli)
target_compile_definitions(test_cli_config PRIVATE
  CONFIG_FILE="${CMAKE_CURRENT_SOURCE_DIR}/config/compose.yaml")
orlop_unit_test(test_cli_registry SOURCES test_cli_registry.c LIBS orlop_cli)
orlop_unit_test(test_cli_build SOURCES test_cli_build.c LIBS orlop_cli)
orlop_unit_test(test_cli_complete SOURCES test_cli_complete.c LIBS orlop_cli)
orlop_unit_test(test_cli_doctor SOURCES test_cli_doctor.c LIBS orlop_cli)
orlop_unit_test(test_cli_watch SOURCES test_cli_watch.c LIBS orlop_cli)

# protobuf-c's text fields are char *.
set_source_files_properties(test_cli_docker_words.c test_cli_images.c PROPERTIES COMPILE_OPTIONS -Wno-write-strings)
