# keeper.proto by itself: the keeper is small and links nothing else.
orlop_protobuf(orlop_pb_keeper keeper.proto)
orlop_protobuf(orlop_pb_guest guest.proto)
target_link_libraries(orlop_pb_guest PUBLIC orlop_pb_keeper)
orlop_protobuf(orlop_pb manifest.proto agent.proto api.proto raft.proto bus.proto images.proto metrics.proto rpc.proto store.proto
  problems.proto snapshot.proto snapshot_api.proto snapshot_pack.proto)
target_link_libraries(orlop_pb PUBLIC PkgConfig::libprotobuf_c)
orlop_protobuf(orlop_pb_http http.proto)
target_link_libraries(orlop_pb_http PUBLIC orlop_pb)
orlop_protobuf(orlop_pb_sim sim.proto)
target_link_libraries(orlop_pb_sim PUBLIC orlop_pb)

# By itself for programs that are static.
add_library(orlop_arena STATIC arena.c)
target_link_libraries(orlop_arena PUBLIC orlop_options orlop_base)
target_include_directories(orlop_arena SYSTEM PUBLIC ${libprotobuf_c_INCLUDE_DIRS})

# The keeper links this too: of manifest.proto it needs the header alone.
add_library(orlop_settings STATIC settings.c)
target_link_libraries(orlop_settings PUBLIC orlop_options orlop_base orlop_pb_keeper)
add_dependencies(orlop_settings orlop_pb)

add_library(orlop_proto STATIC check.c check_bounds.c check_files.c check_hooks.c check_join.c check_logging.c check_network.c
  check_resources.c check_seccomp.c check_service.c check_tenant.c check_volume.c constraint.c endpoints.c logging.c mend.c pools.c template.c value.c)
target_link_libraries(orlop_proto PUBLIC orlop_arena orlop_pb orlop_pb_keeper orlop_settings
  PkgConfig::libprotobuf_c)

add_subdirectory(guest)
add_subdirectory(identity)
add_subdirectory(bus)

target_sources(orlop_proto PRIVATE docker_socket.c microvm.c route.c tenant_place.c)
target_sources(orlop_proto PRIVATE check_periodic.c check_snapshot.c schedule.c zone.c)
target_sources(orlop_proto PRIVATE snapshot_file.c)
target_sources(orlop_proto PRIVATE series.c)

add_library(orlop_tunnel STATIC tunnel.c)
target_link_libraries(orlop_tunnel PUBLIC orlop_bus orlop_proto)
