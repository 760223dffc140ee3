orlop_unit_test(test_base SOURCES test_base.c LIBS orlop_base)
orlop_unit_test(test_disk SOURCES test_disk.c LIBS orlop_base)
orlop_unit_test(test_primitives SOURCES test_primitives.c LIBS orlop_base PkgConfig::libuv)
orlop_unit_test(test_platform SOURCES test_platform.c LIBS orlop_base PkgConfig::libuv)
