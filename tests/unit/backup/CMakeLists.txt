orlop_unit_test(test_backup_rules SOURCES test_backup_rules.c ${PROJECT_SOURCE_DIR}/agent/backup/tags.c
  ${PROJECT_SOURCE_DIR}/agent/backup/ownership.c
  LIBS orlop_backup orlop_scheduler_core PkgConfig::jansson)
orlop_unit_test(test_backup_view SOURCES test_backup_view.c ../snapshot/folders.c LIBS orlop_backup)
