# The roles that must not die: small, nothing linked but libc and protobuf-c.
add_library(orlop_lease STATIC lease.c)
target_link_libraries(orlop_lease PUBLIC orlop_options orlop_base)
add_library(orlop_keeper_core STATIC loop.c outq.c packet.c process.c reap.c records.c
  request.c log_writer.c)
target_link_libraries(orlop_keeper_core PUBLIC orlop_options orlop_base orlop_settings
  "$<LINK_GROUP:RESCAN,orlop_pb_keeper,${PROTOBUF_C_STATIC}>")

# All but the clone itself (runtime/container), so that tests can put another one in its place.
add_library(orlop_keeper_roles STATIC anchor.c roles.c anchor_fdstore.c keeper.c table.c start.c stop.c
  response.c peer.c log_pump.c fdstore.c exec.c lease_watchdog.c recover.c relay.c orphans.c attach.c terminal.c upgrade.c
  unblock.c fifo_watchdog.c proxy.c proxy_ports.c proxy_tcp.c proxy_udp.c)
target_link_libraries(orlop_keeper_roles PUBLIC orlop_keeper_core orlop_attach orlop_cgroup orlop_lease)

if(TARGET orlop_container)
  add_executable(orlop-keeper main.c)
  target_link_libraries(orlop-keeper PRIVATE orlop_keeper_roles
    orlop_container orlop_attach)
  if(ORLOP_SANITIZE STREQUAL "")
    target_link_options(orlop-keeper PRIVATE -static-pie)
  endif()
  install(TARGETS orlop-keeper RUNTIME DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/orlop)
endif()

# The agent's side.
add_library(orlop_keeper_client STATIC client.c outq.c packet.c)
target_link_libraries(orlop_keeper_client PUBLIC orlop_options orlop_base orlop_pb_keeper
  PkgConfig::libprotobuf_c)
add_library(orlop_logfile STATIC logfile.c logfile_pattern.c logfile_skip.c logfile_tail.c)
target_link_libraries(orlop_logfile PUBLIC orlop_options orlop_base)
