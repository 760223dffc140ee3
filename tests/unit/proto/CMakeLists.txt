orlop_unit_test(test_check SOURCES test_check.c LIBS orlop_proto)
orlop_unit_test(test_pools SOURCES test_pools.c LIBS orlop_proto)
orlop_unit_test(test_egress SOURCES test_egress.c LIBS orlop_proto)
orlop_unit_test(test_guest SOURCES test_guest.c LIBS orlop_guest_frames PkgConfig::libprotobuf_c)
orlop_unit_test(test_logging SOURCES test_logging.c LIBS orlop_proto)
orlop_unit_test(test_template SOURCES test_template.c LIBS orlop_proto)
orlop_unit_test(test_site SOURCES test_site.c LIBS orlop_identity PkgConfig::libcrypto)
# protobuf-c's text fields are char *; literals for them are the bread of these tests.
set_source_files_properties(test_check.c PROPERTIES COMPILE_OPTIONS -Wno-write-strings)
