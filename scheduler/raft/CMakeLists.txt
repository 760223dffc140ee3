add_library(orlop_store STATIC store.c store_files.c store_members.c store_messages.c store_propose.c conf.c confirm.c datadir.c libraft.c transport.c
  raftio.c raftlog.c raftlog_load.c rpc.c snapshot_frame.c term.c legacy/convert.c legacy/convert_term.c legacy/segment.c)
target_link_libraries(orlop_store PUBLIC orlop_options orlop_base orlop_proto orlop_bus orlop_lane PkgConfig::libuv PRIVATE PkgConfig::raft)
string(REGEX REPLACE "^0\\.([0-9]+).*" "\\1" libraft_minor "${raft_VERSION}")
target_compile_definitions(orlop_store PRIVATE LIBRAFT_MINOR=${libraft_minor})
