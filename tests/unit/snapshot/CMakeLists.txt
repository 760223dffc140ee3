orlop_unit_test(test_snapstore SOURCES test_snapstore.c folders.c LIBS orlop_snapshot)
orlop_unit_test(test_snapstore_live SOURCES test_snapstore_live.c folders.c LIBS orlop_snapshot)
