# The node daemon: agent_main() in orlop_agent. Pure parts are a library of their own, so that their
# tests link neither libuv nor the runtime.
add_library(orlop_agent_core STATIC
  health/health_state.c
  reconcile/admit.c reconcile/advance.c reconcile/apps.c reconcile/attempt.c reconcile/reconcile.c reconcile/policy.c
  reconcile/shutdown_order.c reconcile/task.c reconcile/timers.c reconcile/wakeups.c
  store/changes.c store/proxy.c store/store.c store/tables.c)
target_link_libraries(orlop_agent_core PUBLIC orlop_options orlop_base orlop_proto PkgConfig::libuv)

# The tasks' nameserver.
add_library(orlop_agent_dns STATIC dns/dns.c dns/handover.c dns/listener.c dns/message.c dns/table.c dns/upstream.c)
target_link_libraries(orlop_agent_dns PUBLIC orlop_options orlop_attach orlop_base orlop_keeper_client orlop_proto PkgConfig::libuv)

# The shared thread pool, and dedicated threads.
add_library(orlop_agent_threads STATIC core/job_thread.c core/job_pool.c core/work_queue.c)
target_link_libraries(orlop_agent_threads PUBLIC orlop_options orlop_base PkgConfig::libuv)

add_library(orlop_agent_env STATIC prepare/env.c)
target_link_libraries(orlop_agent_env PUBLIC orlop_options orlop_base)

# Logs and processes as streams of the bus; uses the keeper link of the library below.
add_library(orlop_agent_streams STATIC exec/attach.c exec/copy.c exec/exec.c exec/io.c logs/archive_files.c logs/logs.c logs/logwatch.c logs/retention.c logs/search.c)
target_link_libraries(orlop_agent_streams PUBLIC orlop_options orlop_base orlop_proto orlop_bus
  orlop_agent_env orlop_agent_threads orlop_keeper_client orlop_logfile orlop_tree PkgConfig::libuv)

# Logs on their way to syslog and journald.
add_library(orlop_agent_forward STATIC logs/counted_reader.c logs/cursor.c logs/forward.c logs/message.c logs/socket.c
  logs/syslog_forward.c logs/syslog_loss.c logs/syslog_sender.c logs/tls.c)
target_link_libraries(orlop_agent_forward PUBLIC orlop_agent_streams orlop_logfile orlop_proto PkgConfig::libuv
  PRIVATE PkgConfig::libssl PkgConfig::libcrypto)

# The IMAGE_* requests.
add_library(orlop_agent_images STATIC images/incoming.c images/redact.c images/call.c images/collection.c images/rotated_logs.c images/manage.c images/fetch.c images/images.c images/import.c images/replicate.c images/offer.c images/omissions.c images/prefetch.c images/pull.c images/registry.c images/send.c images/evict.c images/source.c images/state_usage.c images/tenant_usage.c)
target_link_libraries(orlop_agent_images PUBLIC orlop_agent_threads orlop_bus orlop_image orlop_proto PkgConfig::libuv
  PRIVATE PkgConfig::jansson)

# Devices by the names of the node's CDI files.
add_library(orlop_agent_cdi STATIC cdi/cdi.c cdi/file.c cdi/yaml.c)
target_link_libraries(orlop_agent_cdi PUBLIC orlop_base orlop_proto orlop_image orlop_pb_keeper PkgConfig::jansson
  PkgConfig::yaml_0_1)

# The shell: libuv, bus, runtime.
add_library(orlop_agent STATIC
  ingress/config.c ingress/haproxy.c ingress/routes.c ingress/diff.c ingress/table.c
  host/disk_check.c host/disk_probe.c host/disk_rates.c host/docker_sockets.c host/kernel_limits.c host/programs.c network/dns_client.c
  task/actions.c task/actions_remove.c core/core.c core/pending_call.c core/process.c core/writer.c health/health.c health/hooks.c core/keeper_client.c session/lease.c task/vm_startup.c task/vm_suspension.c main.c volumes/mount_server.c task/oom.c wiring.c volumes/mount_helper.c requests.c session/schedulers.c health/tail.c
  network/conntrack.c network/faults.c network/firewall.c network/reserved_ports.c network/net_thread.c network/port_owner.c network/ports.c network/relink.c network/listen_check.c network/view.c network/desired.c
  session/inventory.c session/links.c session/send.c session/session.c session/assignments.c session/host_scan.c
  prepare/cdi_apply.c prepare/cgroup_name.c prepare/checkout.c ${PROJECT_SOURCE_DIR}/runtime/fs/commit_files.c prepare/cleanup.c prepare/confine.c prepare/criu.c prepare/devices.c prepare/dirs.c prepare/etc.c prepare/mounts.c prepare/prepare_task.c prepare/prepared.c
  prepare/microvm.c prepare/microvm_disks.c prepare/microvm_jail.c prepare/microvm_node.c prepare/shared_memory.c prepare/microvm_task.c
  task/live_update.c task/memory_watch.c task/oom_rank.c usage/process.c usage/usage.c usage/fs_diff.c
  prepare/quota.c prepare/orphans.c prepare/resources.c prepare/tmpfs_quota.c prepare/spec.c prepare/vm_socket.c prepare/volume_identity.c prepare/volume_lock.c prepare/volumes.c)
set_property(SOURCE session/inventory.c APPEND PROPERTY COMPILE_DEFINITIONS ORLOP_VERSION="${PROJECT_VERSION}")
target_link_libraries(orlop_agent PUBLIC orlop_agent_core orlop_agent_cdi orlop_agent_dns orlop_agent_env orlop_agent_forward
  orlop_agent_images orlop_agent_threads orlop_agent_streams orlop_attach orlop_bus orlop_cgroup orlop_identity orlop_image orlop_keeper_client orlop_lane orlop_lease orlop_confine_builder orlop_mount orlop_net
  orlop_prepare orlop_renewal orlop_pb_guest orlop_vm_host)
target_sources(orlop_agent PRIVATE exec/port_forward.c images/builds.c network/egress.c usage/billing.c usage/counters.c usage/history.c
  metrics/metric_store.c traffic/route_history.c)
target_sources(orlop_agent PRIVATE host/daemon_probes.c network/avoid.c network/probes.c)
target_sources(orlop_agent_core PRIVATE network/probe_table.c usage/ledger.c metrics/metric_files.c usage/ring.c)
target_sources(orlop_agent PRIVATE prepare/stopped_fs.c task/stopped_root.c)
target_link_libraries(orlop_agent PRIVATE orlop_container orlop_tunnel)
target_sources(orlop_agent PRIVATE prepare/anonymous_scan.c usage/data_sizes.c volumes/anonymous_watch.c volumes/identity_watch.c)
target_sources(orlop_agent PRIVATE ingress/options.c ingress/password_hash.c ingress/passwords.c ingress/server_changes.c)
target_link_libraries(orlop_agent PRIVATE orlop_confine)
orlop_embeds(ingress/config.c)
target_sources(orlop_agent PRIVATE traffic/log_writer.c traffic/request_pipe.c traffic/traffic.c)
target_sources(orlop_agent_core PRIVATE traffic/meters.c traffic/request_line.c traffic/request_log.c traffic/weights.c)

target_sources(orlop_agent PRIVATE snapshot/capture.c snapshot/restore.c snapshot/dirs.c snapshot/snapshots.c snapshot/quiesce.c snapshot/swap.c
  snapshot/gc.c snapshot/own_disk.c snapshot/staged_checksum.c)
target_sources(orlop_agent PRIVATE prepare/memory.c prepare/memory_container.c snapshot/memory.c snapshot/memory_container.c
  snapshot/memory_cache.c snapshot/memory_vm.c)
target_sources(orlop_agent PRIVATE snapshot/stream_pipe.c snapshot/transfer.c snapshot/upload.c
  snapshot/bind_check.c snapshot/disk_check.c snapshot/live.c snapshot/mounted_tree.c snapshot/restore_path.c snapshot/sources.c)
target_link_libraries(orlop_agent PUBLIC orlop_snapshot)
target_sources(orlop_agent PRIVATE logs/archive.c prepare/apparmor.c task/preflight.c task/preflight_host.c prepare/userns.c)

target_sources(orlop_agent PRIVATE backup/catalog.c backup/data.c backup/jobs.c backup/keyring.c backup/keys.c backup/ownership.c backup/repository.c backup/tags.c)
target_link_libraries(orlop_agent PUBLIC orlop_backup PRIVATE PkgConfig::jansson PkgConfig::libcrypto)
