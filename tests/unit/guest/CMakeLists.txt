orlop_unit_test(test_guest_serve SOURCES test_serve.c LIBS orlop_guest_serve orlop_test_rig)
orlop_unit_test(test_guest_renew SOURCES test_renew.c ${PROJECT_SOURCE_DIR}/runtime/guest/renew.c
  ${PROJECT_SOURCE_DIR}/runtime/vm/renew.c LIBS orlop_guest_frames PkgConfig::libprotobuf_c)
target_link_options(test_guest_renew PRIVATE -Wl,--wrap=fstat)
