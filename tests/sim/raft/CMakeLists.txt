# The stores alone, on the real C-Raft. scheduler/raft is compiled once more, with KiB for MiB: small writes then reach all
# of its limits, and no run spends its time on the zeros that are written ahead.
get_target_property(store_sources orlop_store SOURCES)
get_target_property(store_definitions orlop_store COMPILE_DEFINITIONS)
list(TRANSFORM store_sources PREPEND ${PROJECT_SOURCE_DIR}/scheduler/raft/)
add_executable(sim_raft cables.c calls.c chaos.c check.c disk.c loop.c main.c member.c shadow.c ../engine.c ../heap.c ${store_sources})
target_compile_definitions(sim_raft PRIVATE ${store_definitions} SIM_MACHINES=5 RAFTLOG_MIB=1024)
target_link_libraries(sim_raft PRIVATE orlop_options orlop_test_options orlop_base orlop_proto PkgConfig::raft)
foreach(call IN ITEMS _exit __pread_chk __read_chk clock_gettime close closedir faccessat fallocate fdatasync fdopendir fstat
    fstatvfs fsync ftruncate gettid linkat mkdirat open openat posix_fallocate pread pwrite pwritev raftio_append raftio_load
    raftio_put raftlog_add raftlog_save_step read readdir renameat rpc_encode setpriority unlinkat write)
  target_link_options(sim_raft PRIVATE -Wl,--wrap=${call})
endforeach()

foreach(range IN ITEMS 1-2000 2001-10000) # the first and the second tier
  add_test(NAME sim/raft-${range} COMMAND sim_raft --seeds ${range})
  set_tests_properties(sim/raft-${range} PROPERTIES LABELS sim TIMEOUT 3600)
endforeach()
