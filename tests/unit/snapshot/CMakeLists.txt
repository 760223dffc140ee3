orlop_unit_test(test_snapstore SOURCES test_snapstore.c folders.c LIBS orlop_snapshot)
