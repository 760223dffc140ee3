add_subdirectory(base)

# keeper.proto by itself: the keeper is small and links nothing else.
orlop_protobuf(orlop_pb_keeper keeper.proto)
orlop_protobuf(orlop_pb_guest guest.proto)
target_link_libraries(orlop_pb_guest PUBLIC orlop_pb_keeper)
orlop_protobuf(orlop_pb manifest.proto agent.proto api.proto raft.proto bus.proto build.proto images.proto metrics.proto rpc.proto store.proto
  backup.proto data.proto fetch_job.proto history.proto preview.proto problems.proto programs.proto sandbox.proto snapshot.proto snapshot_api.proto snapshot_pack.proto source.proto sso.proto syslog.proto team.proto traffic.proto usage.proto variables.proto)
target_link_libraries(orlop_pb PUBLIC PkgConfig::libprotobuf_c)
orlop_protobuf(orlop_pb_http http.proto)
target_link_libraries(orlop_pb_http PUBLIC orlop_pb)
orlop_protobuf(orlop_pb_sim sim.proto)
target_link_libraries(orlop_pb_sim PUBLIC orlop_pb)

# By itself for programs that are static.
add_library(orlop_arena STATIC codec/arena.c)
target_link_libraries(orlop_arena PUBLIC orlop_options orlop_base)
target_include_directories(orlop_arena SYSTEM PUBLIC ${libprotobuf_c_INCLUDE_DIRS})

# By itself, because it needs OpenSSL.
add_library(orlop_base64 STATIC codec/base64.c)
target_link_libraries(orlop_base64 PUBLIC orlop_options orlop_base PRIVATE PkgConfig::libcrypto)

# The keeper links this too: of manifest.proto it needs the header alone.
add_library(orlop_settings STATIC model/settings.c)
target_link_libraries(orlop_settings PUBLIC orlop_options orlop_base orlop_pb_keeper)
add_dependencies(orlop_settings orlop_pb)

add_library(orlop_proto STATIC validate/check.c model/check_bounds.c validate/check_files.c validate/check_hooks.c validate/check_shared_ns.c validate/check_logging.c validate/check_network.c
  validate/check_resources.c validate/check_seccomp.c validate/check_service.c validate/check_tenant.c validate/check_volume.c model/constraint.c model/endpoints.c model/logging.c codec/sanitize.c model/pools.c model/template.c model/value.c)
target_link_libraries(orlop_proto PUBLIC orlop_arena orlop_pb orlop_pb_keeper orlop_settings
  PkgConfig::libprotobuf_c)

target_sources(orlop_proto PRIVATE validate/source_settings.c validate/source_status.c model/ipv6.c model/ipv6_map.c model/node_files.c model/node_path.c model/unhashed.c)

add_subdirectory(guest)
add_subdirectory(http)
add_subdirectory(identity)
add_subdirectory(bus)

target_sources(orlop_proto PRIVATE model/docker_socket.c model/memory_shortage.c model/microvm.c validate/route.c validate/route_options.c validate/route_regex.c model/tenant_index.c)
target_sources(orlop_proto PRIVATE validate/check_canary.c model/request_counts.c validate/check_periodic.c validate/check_snapshot.c model/schedule.c model/zone.c)
target_sources(orlop_proto PRIVATE validate/snapshot_file.c model/revision.c model/consequence.c model/data_mount.c model/origin.c model/service_diff.c)
target_sources(orlop_proto PRIVATE model/egress.c model/macvlan.c model/backup.c model/credentials_file.c model/series.c model/standby.c)
target_sources(orlop_proto PRIVATE model/upgrade.c model/tenant_image.c model/built_image.c validate/build_permission.c validate/host_access.c validate/variables.c)

add_library(orlop_tunnel STATIC bus/tunnel.c)
target_link_libraries(orlop_tunnel PUBLIC orlop_bus orlop_proto)
