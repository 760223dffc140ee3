# cgroups: the agent makes and removes, the keeper opens. libc only.
add_library(orlop_cgroup STATIC cgroup.c cgroup_devices.c cgroup_exiting.c cgroup_group.c cgroup_io.c cgroup_stats.c cgroup_tree.c cgroup_v1.c cgroup_v2.c)
target_link_libraries(orlop_cgroup PUBLIC orlop_base)

# The child's side of a sandbox's network; in here because only the child links it.
add_library(orlop_attach STATIC ${PROJECT_SOURCE_DIR}/runtime/net/attach.c
  ${PROJECT_SOURCE_DIR}/runtime/net/attach_netlink.c ${PROJECT_SOURCE_DIR}/runtime/net/hang_up.c)
target_link_libraries(orlop_attach PUBLIC orlop_base orlop_pb_keeper)

# Clone and exec: what the keeper links. libc and the structs of keeper.proto.
add_library(orlop_container STATIC child.c confine.c container.c devices.c exec.c seccomp_eval.c handover.c hooks.c identity.c
  init.c join.c launcher.c rlimits.c masks.c mount_tree.c mounts.c process.c program.c resume.c rootfs.c spawn.c stdio.c terminal.c)
target_link_libraries(orlop_container PUBLIC orlop_base orlop_pb_keeper PRIVATE orlop_cgroup
  orlop_attach)

# What the agent makes before a start.
add_library(orlop_prepare STATIC prepare.c prepare_caps.c prepare_profile.c seccomp_prefix.c
  prepare_seccomp.c seccomp_table.c)
target_link_libraries(orlop_prepare PUBLIC orlop_base PRIVATE orlop_pb PkgConfig::libseccomp)
