# see README.md
add_subdirectory(raft)

# State and planning: pure, no loop, no bus. Tests and the simulator link only this.
add_library(orlop_scheduler_core STATIC
  plan/address.c plan/assign.c plan/fit.c plan/foresee.c plan/gate.c plan/place.c plan/place_node.c plan/place_why.c plan/plan.c plan/rebalance.c plan/reconcile.c plan/roll.c
  plan/fit_ask.c plan/fit_nodes.c plan/loads.c plan/preempt.c
  state/derived.c state/placing.c state/preemption.c
  state/apply_identity.c
  state/routes.c state/routing.c
  plan/grow.c state/net_growth.c
  state/apply_snap.c state/apply_swap.c state/snaps.c state/snaps_room.c state/swaps.c snapshot/choice.c snapshot/info.c snapshot/rollback.c
  snapshot/clone.c snapshot/clone_app.c snapshot/landing.c snapshot/move.c
  state/webhooks.c
  plan/due.c plan/figures.c plan/scaling.c state/apply_job.c state/apply_scale.c state/job_app.c state/jobs.c state/scale.c
  state/apply.c state/apply_app.c state/apply_in_place.c state/apply_life.c state/apply_machine.c state/apply_node.c state/apply_ports.c state/apply_rename.c state/apply_spec.c state/apply_task.c
  state/apply_restore.c state/apply_room.c state/apply_run.c state/restore_running.c
  state/blocks.c state/changes.c state/logins_apart.c state/rules_may.c state/tables.c state/task.c
  state/contents.c state/images.c state/index.c state/logins.c state/members.c state/names.c state/net.c state/order.c state/restore.c state/rules.c state/snapshot.c state/spec.c
  state/net_standing.c state/rules_place.c state/quota.c state/quota_bytes.c state/quota_counts.c state/quota_disk.c state/quota_left.c state/quota_net.c state/quota_nodes.c state/quota_volumes.c state/state.c state/stay.c state/tenants.c state/update.c state/volname.c)
target_link_libraries(orlop_scheduler_core PUBLIC orlop_options orlop_base orlop_proto
  PRIVATE orlop_identity PkgConfig::libcrypto)

# The process around it: loop, sessions of agents, API.
add_library(orlop_scheduler STATIC
  loop.c main.c
  api/routing.c certificates.c session/view_routes.c
  sim/outcome.c sim/simulation.c sim/simulator.c sim/steps.c
  periodic.c api/job_words.c api/jobs.c session/measure.c
  core/events.c core/group.c core/roles.c core/sched.c core/times.c core/turns.c
  session/address.c session/agents.c session/beat.c session/claims.c session/dispatch.c session/heard.c session/hello.c session/rounds.c session/serving.c session/session.c session/status.c session/up.c session/view.c session/view_shared.c session/volumes.c
  api/api.c api/apps.c api/asker.c api/blank.c api/closed.c api/contents.c api/copy.c api/describe.c api/events.c api/held.c api/logs.c api/networks.c api/nodes.c
  api/dry_run.c api/exec.c api/image_given.c api/image_names.c api/image_proof.c api/image_save.c api/requests.c api/scope.c api/stores.c api/status.c api/tenants.c api/told.c api/watch.c api/why.c
  api/docker_face.c api/listing.c api/docker_port.c api/socket.c api/socket_app.c
  api/snapshot_files.c snapshot/bring.c snapshot/copying.c snapshot/file.c snapshot/import.c
  api/snapshots.c snapshot/create.c snapshot/snapshots.c snapshot/swapper.c snapshot/sweeps.c snapshot/taking.c snapshot/timetable.c
  snapshot/mover.c
  api/bearer.c api/board.c api/http_port.c api/listen.c api/overview.c
  api/methods.c api/route.c api/tokens.c api/write.c
  api/exposition.c api/gather.c api/history.c api/metric_names.c api/metrics.c
  api/webhooks.c webhook/courier.c webhook/couriers.c webhook/letter.c webhook/sender.c
  cluster/cluster.c cluster/copies.c cluster/fetch.c cluster/find.c cluster/forward.c cluster/holders.c cluster/list.c cluster/words.c cluster/members.c cluster/needs.c cluster/peers.c cluster/spread.c
  cluster/backup.c cluster/book.c cluster/load.c cluster/sign.c cluster/recover.c
  cluster/bystander.c cluster/ca.c cluster/join.c cluster/pace.c cluster/rekey.c cluster/renew.c)
target_link_libraries(orlop_scheduler PUBLIC orlop_options orlop_scheduler_core orlop_pb_http orlop_pb_sim
  PRIVATE orlop_store orlop_bus PkgConfig::libcrypto PkgConfig::libuv)
set_property(SOURCE api/methods.c api/metrics.c APPEND PROPERTY COMPILE_DEFINITIONS ORLOP_VERSION="${PROJECT_VERSION}")
