// SPDX-License-Identifier: Apache-2.0
/* Startup order: lock, store (boot number on disk), images, network, stored view, keeper, scheduler. No task starts
 * before the keeper's first list.
 * SIGTERM closes the session, waits for jobs and exits. Containers, networking and published ports keep working.
 * SIGUSR1 stops containers in reverse depends_on order, then removes the network, private files and parent cgroup.
 * Tasks stay in the store, and the next agent restarts them. */
#include "agent/main.h"

#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/backup/jobs.h"
#include "agent/core/keeper_client.h"
#include "agent/health/health.h"
#include "agent/host/daemon_probes.h"
#include "agent/host/disk_check.h"
#include "agent/host/disk_probe.h"
#include "agent/host/disk_rates.h"
#include "agent/host/kernel_limits.h"
#include "agent/images/images.h"
#include "agent/ingress/routes.h"
#include "agent/logs/forward.h"
#include "agent/logs/syslog_forward.h"
#include "agent/network/conntrack.h"
#include "agent/network/firewall.h"
#include "agent/network/ports.h"
#include "agent/network/relink.h"
#include "agent/network/view.h"
#include "agent/prepare/cleanup.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/userns.h"
#include "agent/requests.h"
#include "agent/session/lease.h"
#include "agent/session/schedulers.h"
#include "agent/session/session.h"
#include "agent/snapshot/snapshots.h"
#include "agent/task/actions.h"
#include "agent/task/oom.h"
#include "agent/volumes/anonymous_watch.h"
#include "agent/volumes/mount_helper.h"
#include "agent/wiring.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/identity/identity.h"
#include "proto/identity/state_reset.h"
#include "proto/model/defaults.h"
#include "runtime/confine/builder.h"
#include "runtime/container/cgroup.h"
#include "runtime/linux/reserve.h"

struct process {
    struct agent agent;
    uv_loop_t loop;
    struct identity *identity; /* until the schedulers have it */
    int lock, state_lock;
    uv_signal_t sigterm, sigint, sigusr1;
    struct timer check; /* while stopping: is it over? */
    struct timer hurry; /* nothing that must be done is left, and yet something holds us up */
    bool ending, network_removed;
    int removals, log_checks;
};

enum { HALT_CHECK_MS = 20, HALT_REMOVALS_MAX = 250, HALT_LOG_CHECKS_MAX = 100, HURRY_MS = 5000 };

/* ---- connections to the schedulers ---- */

static void conn_up(void *ctx, struct bus_conn *c) {
    struct agent *a = ctx;
    if (a->session) asession_conn_up(a->session, c);
}

static void conn_down(void *ctx, struct bus_conn *c) {
    struct agent *a = ctx;
    if (a->session) asession_conn_down(a->session, c);
}

static void conn_request(void *ctx, struct bus_stream *s, uint32_t method, const uint8_t *body,
                         size_t len) {
    requests_open(ctx, s, method, body, len);
}

static const struct schedulers_ops schedulers_ops = {
    .up = conn_up, .down = conn_down, .request = conn_request};

/* ---- end ---- */

/* A write to a full disk, a file system that does not answer: the next agent begins them anew. */
static void on_hurry(void *ctx) {
    const struct process *p = ctx;
    log_warn("agent.end",
             "jobs=%zu err=\"jobs did not finish in time\" next=\"left to the next agent\"",
             p->agent.core.jobs);
    _Exit(EXIT_SUCCESS);
}

/* A write may wait for room on the disk for ever. The next agent begins anew what was under way. */
static void hurry(struct process *p) {
    if (!timer_active(&p->hurry)) timer_start(&p->hurry, &p->loop, HURRY_MS, on_hurry, p);
}

static void begin_end(struct process *p) {
    struct agent *a = &p->agent;
    if (p->ending) return;
    p->ending = true;
    hurry(p);
    asession_close(a->session);
    a->session = NULL;
    daemon_probes_close(a->daemons);
    oom_close(steal_ptr(&a->oom));
    anonymous_watch_close(a->anonymous);
    identity_watch_close(&a->volume_identities);
    mount_helper_close(a->places);
    requests_close(a);
    void *t;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &t);) actions_release(t);
    health_free(a->health);
    asnapshots_close(a->snapshots);
    klink_close(a->klink);
    ports_close(a->ports);
    conntrack_queue_close(a->conns);
    afirewall_close(a->firewall);
    a->firewall = NULL;
    aview_close(a->view);
    aroutes_close(a->routes);
    net_thread_close(a->kernel);
    schedulers_close(a->schedulers);
    alease_close(a->lease);
    writer_close(a->core.writer);
    a->core.writer = NULL;
    core_close(&a->core);
    timer_stop(&a->volume_retry);
    timer_stop(&a->shared_memory_timer);
    timer_stop(&p->check);
    uv_close((uv_handle_t *) &p->sigterm, NULL);
    uv_close((uv_handle_t *) &p->sigint, NULL);
    uv_close((uv_handle_t *) &p->sigusr1, NULL);
    bus_close(a->bus, NULL, NULL);
}

static void change_limits(const struct agent *a, void (*change)(int proc_sys, const char *record)) {
    char record[PATHS_FULL_MAX];
    auto_fd int dir = open("/proc/sys", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir >= 0) change(dir, paths_run(&a->core.paths, "kernel-limits", record));
}

/* Everything of ours in the kernel that is not a sandbox. False: something is still busy, again
 * soon. */
static bool remove_all(struct process *p) {
    struct agent *a = &p->agent;
    struct err err = {0};
    if (!p->network_removed) aroutes_kill_haproxy(a->routes);
    if (!p->network_removed) afirewall_remove_own_rules(a->firewall);
    if (!p->network_removed && net_teardown(a->net, &err) < 0)
        log_warn("halt.network", "err=\"%s\" next=\"left as it is\"", err.text);
    p->network_removed = true;
    agent_builds_close(&a->builds);
    confine_builder_remove_all(a->core.paths.cgroup);
    if (cgroup_remove_parent(a->core.paths.cgroup, &err) < 0) {
        if (++p->removals < HALT_REMOVALS_MAX) return false;
        log_warn("halt.cgroup", "err=\"%s\" next=\"left as it is\"", err.text);
    }
    prepare_unmount_private_tmpfs(&a->core.paths);
    change_limits(a, kernel_limits_restore);
    log_info("agent.halted", "next=\"exit\"");
    return true;
}

/* What containers said when they were stopped: the machine may be off for long. */
static bool last_lines_sent(struct process *p) {
    const struct agent *a = &p->agent;
    const bool busy =
        log_forwards_busy(a->forwards) || (a->syslog && syslog_forward_is_busy(a->syslog));
    return !busy || ++p->log_checks >= HALT_LOG_CHECKS_MAX;
}

/* Has a wanted stop come to its end? */
static void on_check(void *ctx) {
    struct process *p = ctx;
    struct agent *a = &p->agent;
    if (p->ending || a->core.stop == CORE_RUNS || a->core.jobs || !writer_idle(a->core.writer))
        return;
    if (a->core.stop == CORE_HALTS &&
        (!rec_halted(&a->core.rec) || !last_lines_sent(p) || !remove_all(p)))
        return;
    begin_end(p);
}

/* Looked at in a turn of its own: who has told the core something goes on after that, with parts that must
 * be there. */
static void check_soon(struct process *p) {
    if (p->agent.core.stop != CORE_RUNS && !p->ending)
        timer_repeat(&p->check, &p->loop, 0, HALT_CHECK_MS, on_check, p);
}

static void settled(void *ctx) {
    struct agent *a = ctx;
    actions_remove_volumes(a);
    asession_open_due_streams(a->session);
    check_soon(container_of(a, struct process, agent));
}

static void perform(void *ctx, const struct rec_action *action) {
    actions_perform(ctx, action);
}

static const struct core_ops core_ops = {.perform = perform, .settled = settled};

static void stop(struct process *p, enum core_stop how) {
    struct agent *a = &p->agent;
    if (a->core.stop >= how) return;
    a->core.stop = how;
    log_info("agent.stop", "how=%s", how == CORE_HALTS ? "halt" : "leave");
    asnapshots_cancel(a->snapshots);
    backup_jobs_cancel(&a->backup_jobs);
    timer_stop(&p->hurry);
    if (how == CORE_EXITS) hurry(p);
    if (how == CORE_HALTS) disk_rates_lift_for_shutdown(a->disk_rates);
    core_event(&a->core,
               &(struct rec_event){.kind = how == CORE_HALTS ? REC_EV_HALT : REC_EV_TICK});
}

static void on_signal(uv_signal_t *s, int number) {
    stop(s->data, number == SIGUSR1 ? CORE_HALTS : CORE_EXITS);
}

/* ---- start ---- */

static int read_boot_id(char *boot_id, size_t size, struct err *err) {
    auto_free char *text = NULL;
    int r = fd_read_file(AT_FDCWD, "/proc/sys/kernel/random/boot_id", 256, &text, NULL);
    if (r < 0) return err_set(err, r, "cannot read the kernel's boot id");
    text[strcspn(text, "\n")] = 0;
    const char *test = getenv("ORLOP_TEST_BOOT_ID"); /* tests reboot without rebooting */
    snprintf(boot_id, size, "%s", test ? test : text);
    return 0;
}

static void node_name(const char *given, char *ret, size_t size) {
    char host[256] = "";
    if (!given && gethostname(host, sizeof host - 1) == 0) given = host;
    size_t n = 0;
    for (const char *p = given ? given : ""; *p && n + 1 < size; p++) {
        bool plain =
            (*p >= 'a' && *p <= 'z') || (*p >= 'A' && *p <= 'Z') || (*p >= '0' && *p <= '9');
        if (plain || (n && strchr("._-", *p))) ret[n++] = *p;
    }
    ret[n] = 0;
    if (!n) snprintf(ret, size, "node");
}

static int take_lock(struct process *p, struct err *err) {
    char path[PATHS_FULL_MAX];
    int r = fd_mkdirs(AT_FDCWD, p->agent.core.paths.run, 0700);
    if (r == 0) r = fd_mkdirs(AT_FDCWD, p->agent.core.paths.state, 0700);
    if (r < 0)
        return err_set(err, r, "cannot create %s and %s", p->agent.core.paths.run,
                       p->agent.core.paths.state);
    r = fd_lock_file(paths_run(&p->agent.core.paths, "agent.lock", path), &p->lock, err);
    if (r < 0) return r;
    return fd_lock_file(paths_state(&p->agent.core.paths, "agent.lock", path), &p->state_lock, err);
}

/* The lock's file says which run directory the state was last used with. What an Orlop of another one
 * has left, which was killed, is out of our keeper's reach: it would run twice. */
static int check_last_run(const struct process *p, struct err *err) {
    const struct paths *own = &p->agent.core.paths;
    char run[PATHS_MAX] = "";
    struct paths last;
    struct strv left = {0};
    ssize_t n = pread(p->state_lock, run, sizeof run - 1, 0);
    if (str_eq(run, own->run)) return 0; /* a rewrite could fail on a full disk */
    bool other = n > 0;
    int r = other ? paths_init(&last, own->state, run, err) : 0;
    if (r == 0 && other) r = cgroup_list(last.cgroup, &left);
    size_t containers = left.n;
    strv_fini(&left);
    if (r < 0) return err_set(err, r, "cannot look for containers of %s", run);
    if (containers)
        return err_say(err, -EBUSY,
                       "%zu containers of this state directory belong to the run directory %s: run "
                       "'orlop --run-dir %s dev --stop' first, or use that run directory",
                       containers, run, run);
    size_t len = strlen(own->run);
    if (ftruncate(p->state_lock, 0) < 0 || pwrite(p->state_lock, own->run, len, 0) != (ssize_t) len)
        return err_set(err, -EIO, "cannot write %s/agent.lock", own->state);
    return 0;
}

static void on_writer_fatal(void *ctx, const struct err *err) {
    (void) ctx;
    core_fatal(err->text, err->code);
}

static void on_net_repair(void *ctx, const char *text) {
    (void) ctx;
    log_warn("net.repair", "what=\"%s\"", text);
}

/* These three: [net] */
static void on_net_links(void *ctx, const struct net_lost_links *lost) {
    net_thread_report_lost_links(((struct agent *) ctx)->kernel, lost);
}

static void on_net_others(void *ctx) {
    net_thread_add_pending_event(((struct agent *) ctx)->kernel, NET_THREAD_OTHERS);
}

static void on_net_routes(void *ctx) {
    net_thread_add_pending_event(((struct agent *) ctx)->kernel, NET_THREAD_ROUTES);
}

static void heard_of_kernel(void *ctx, const struct net_thread_news *news) {
    struct agent *a = ctx;
    if (container_of(a, struct process, agent)->ending) return;
    if (news->events & NET_THREAD_LINKS) relink_check_lost(&a->core, a->view, &news->lost);
    if (news->events & NET_THREAD_OTHERS) afirewall_schedule_rescan(a->firewall);
    if (news->events & NET_THREAD_ROUTES) asession_rescan_host_network(a->session);
}

static bool net_forwards(void *ctx, const Orlop__Port *port) {
    return aview_forwards(((const struct agent *) ctx)->view, port);
}

/* In a cluster this machine is who its certificate says. */
static int load_identity(struct process *p, struct err *err) {
    char dir[PATHS_FULL_MAX];
    struct core *c = &p->agent.core;
    int r = identity_load(paths_state(&c->paths, "cluster", dir), &p->identity, err);
    if (r == 0) snprintf(c->node, sizeof c->node, "%s", identity_info(p->identity)->name);
    return r == -ENOENT ? 0 : r;
}

static int open_store(struct agent *a, const char *node, struct err *err) {
    char dir[PATHS_FULL_MAX], boot_id[ASTORE_BOOT_ID_MAX], name[ASTORE_NODE_MAX];
    int r = read_boot_id(boot_id, sizeof boot_id, err);
    node_name(node, name, sizeof name);
    if (r == 0)
        r = astore_open(paths_state(&a->core.paths, "agent", dir), boot_id, name, &a->core.store,
                        err);
    if (r < 0) return r;
    astore_preallocate(a->core.store);
    const struct astore_info *i = astore_info(a->core.store);
    log_info("store.open", "node=%s boot=%llu inc=%llu idx=%llu tasks=%zu new=%d", i->node,
             (unsigned long long) i->boot, (unsigned long long) i->inc, (unsigned long long) i->idx,
             map_len(astore_tasks(a->core.store)), i->is_new);
    if (i->torn_bytes)
        log_warn("store.torn",
                 "bytes=%llu what=\"the last write was cut short by a power loss and is undone\"",
                 (unsigned long long) i->torn_bytes);
    if (*i->damage) log_warn("store.damage", "what=\"%s\"", i->damage);
    r = writer_new(a->core.loop, a->core.store, on_writer_fatal, NULL, &a->core.writer);
    return r < 0 ? err_set(err, r, "cannot set up the agent's store") : 0;
}

/* For the frames between machines. Where the kernel has none they go in plain text, and each view
 * that names such a machine says so. */
static void find_key(struct agent *a) {
    struct err err = {0};
    int r = net_public_key(a->net, a->core.wireguard_key, &err);
    if (r < 0 && r != -EOPNOTSUPP) log_warn("net.key", "err=\"%s\"", err.text);
}

static int open_runtime(struct agent *a, bool in_cluster, struct err *err) {
    char dir[PATHS_FULL_MAX], ipv6_record[PATHS_FULL_MAX], record[PATHS_FULL_MAX],
        key[PATHS_FULL_MAX];
    int r = image_store_open(paths_state(&a->core.paths, "images", dir), &a->images, err);
    if (r == 0) r = prepare_mount_private_tmpfs(&a->core.paths, err);
    if (r < 0) return r;
    cleanup_stale_mounts(&a->core.paths);
    change_limits(a, kernel_limits_raise);
    const struct pools *p = &astore_info(a->core.store)->pools;
    struct net_config cfg = {.task_pool = p->networks,
                             .task_pool_prefix = p->networks_len,
                             .vip_pool = p->vips,
                             .vip_pool_prefix = p->vips_len,
                             .pool_is_chosen = p->chosen,
                             .record = paths_run(&a->core.paths, "net-uplinks", record),
                             .ipv6_record = paths_run(&a->core.paths, "net-ipv6", ipv6_record),
                             .wireguard = paths_state(&a->core.paths, "cluster/wireguard.key", key),
                             .on_repair = on_net_repair,
                             .on_links = on_net_links,
                             .on_others = on_net_others,
                             .on_routes = on_net_routes,
                             .forwards = net_forwards,
                             .arg = a};
    r = net_open(&cfg, &a->net, err);
    if (r == 0 && in_cluster) find_key(a);
    return r < 0 ? err_wrap(err, r, "cannot set up the node's network") : 0;
}

static void ports_answered(void *ctx) {
    struct agent *a = ctx;
    aview_ports_answered(a->view); /* first: what starts now has its ports with it */
    core_event(&a->core, &(struct rec_event){.kind = REC_EV_RESUME});
}

static void firewall_news(void *ctx) {
    asession_heartbeat(((struct agent *) ctx)->session);
}

static void heard_members(void *ctx, const Orlop__Members *m) {
    struct agent *a = ctx;
    if (a->schedulers) schedulers_set_members(a->schedulers, m);
}

static void heartbeat_answered(void *ctx, int64_t sent_ms, bool lease) {
    struct agent *a = ctx;
    alease_renew(a->lease, sent_ms, lease);
}

static void heard_of_tenants(void *ctx) {
    ports_survey(((struct agent *) ctx)->ports, clock_mono_ms());
}

static Orlop__ImageUse *images_taken(void *ctx, uint64_t *ret_serial) {
    struct agent *a = ctx;
    return a->image_requests ? agent_images_tenant_usage(a->image_requests, ret_serial) : NULL;
}

static Orlop__ProxyStatus *proxy_status(void *ctx) {
    return aroutes_status(((struct agent *) ctx)->routes);
}

static Orlop__VolumeReport *report_volumes(void *ctx) {
    return identity_watch_report(&((struct agent *) ctx)->volume_identities);
}

static Orlop__MemoryShortage *report_memory(void *ctx) {
    return oom_report_shortage(((struct agent *) ctx)->oom);
}

static Orlop__SyslogReport *report_syslog(void *ctx) {
    struct agent *a = ctx;
    return a->syslog ? syslog_forward_report(a->syslog) : NULL;
}

static void report_storage(void *ctx, Orlop__Heartbeat *h) {
    struct agent *a = ctx;
    h->wants_collection = a->image_requests && agent_images_wants_collection(a->image_requests);
    core_set_limit_usage(&a->core, NODE_LIMIT_IMAGE_NAMES, image_store_count_names(a->images),
                         IMAGE_NAMES_MAX);
    disk_probe_report(&a->core.paths, h);
}

static void report_anonymous(void *ctx, const struct task *t, Orlop__TaskStatus *status) {
    anonymous_watch_update_task_status(((struct agent *) ctx)->anonymous, t, status);
}

static void report_daemons(void *ctx, const struct task *t, Orlop__TaskStatus *status) {
    daemon_probes_add_to_status(((struct agent *) ctx)->daemons, t, status);
}

static void report_task(void *ctx, struct task *t) {
    asession_queue_task_status(((struct agent *) ctx)->session, t);
}

static const struct asession_ops session_ops = {.proxy = proxy_status,
                                                .volumes = report_volumes,
                                                .memory = report_memory,
                                                .syslog = report_syslog,
                                                .storage = report_storage,
                                                .report_anonymous = report_anonymous,
                                                .report_daemons = report_daemons,
                                                .disk = disk_check,
                                                .members = heard_members,
                                                .answered = heartbeat_answered,
                                                .tenants = heard_of_tenants,
                                                .image_use = images_taken};

static struct bus_conn *leader(void *ctx) {
    const struct agent *a = ctx;
    return a->session ? asession_leader_conn(a->session) : NULL;
}

static int make_parts(struct agent *a, struct err *err) {
    struct core *c = &a->core;
    char path[PATHS_FULL_MAX];
    core_init(c, &core_ops, a);
    backup_jobs_init(&a->backup_jobs, &c->paths);
    paths_run(&c->paths, "proxy.sock", path);
    int r = alease_new(c, &a->lease, err);
    if (r < 0) return r;
    a->anonymous = anonymous_watch_new(c, report_task, a);
    identity_watch_start(&a->volume_identities, c);
    a->daemons = daemon_probes_new(c, report_task, a);
    r = ports_new(c, path, ports_answered, a, &a->ports);
    if (r == 0) r = afirewall_new(c, firewall_news, a, &a->firewall);
    if (r == 0) r = net_thread_new(c, a->net, heard_of_kernel, a, &a->kernel);
    if (r == 0) r = wiring_create_components(a, &session_ops);
    if (r == 0) r = health_new(c, a->klink, &a->health);
    if (r == 0) r = asnapshots_new(c, a->klink, &a->volumes_going, &a->snapshots);
    if (r == 0) r = oom_new(c, &a->oom);
    if (r == 0) r = disk_rates_new(&c->paths, &a->disk_rates);
    if (r == 0) r = mount_helper_new(c, &a->places);
    if (r == 0) r = conntrack_queue_new(c, a->kernel, &a->conns);
    if (r == 0) r = bus_new(c->loop, &a->bus);
    if (r == 0) r = requests_new(a);
    a->docker = (struct docker_sockets){.core = c, .bus = a->bus, .leader = leader, .ctx = a};
    return r < 0 ? err_set(err, r, "cannot initialize the agent") : 0;
}

static void hold_signals(int how) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGUSR1);
    pthread_sigmask(how, &set, NULL);
}

static int watch_signals(struct process *p) {
    p->hurry.background = true;
    struct {
        uv_signal_t *handle;
        int number;
    } all[] = {{&p->sigterm, SIGTERM}, {&p->sigint, SIGINT}, {&p->sigusr1, SIGUSR1}};
    for (size_t i = 0; i < array_len(all); i++) {
        uv_signal_init(&p->loop, all[i].handle);
        all[i].handle->data = p;
        int r = uv_signal_start(all[i].handle, on_signal, all[i].number);
        if (r < 0) return r;
    }
    hold_signals(SIG_UNBLOCK); /* what came during the start is handled now */
    return 0;
}

static int start(struct process *p, const char *node, struct err *err) {
    struct agent *a = &p->agent;
    int r = take_lock(p, err);
    if (r == 0) r = paths_check_state(&a->core.paths, err);
    reserve_init(&a->core.paths);
    if (r == 0) reserve_release_space_if_full(RESERVE_FOR_START);
    if (r == 0) r = check_last_run(p, err);
    if (r == 0) r = state_reset_apply(&a->core.paths, "agent", err);
    if (r == 0) r = load_identity(p, err);
    if (r == 0) r = open_store(a, *a->core.node ? a->core.node : node, err);
    if (r == 0) r = open_runtime(a, p->identity != NULL, err);
    if (r == 0) r = make_parts(a, err);
    if (r < 0) return r;
    r = watch_signals(p);
    if (r < 0) return err_set(err, r, "cannot watch for signals");
    if (astore_info(a->core.store)->idx)
        aview_changed(a->view); /* also with no scheduler in reach */
    struct identity *id = p->identity;
    p->identity = NULL;
    const struct agent_images_self self = {.bus = a->bus,
                                           .node = a->core.node,
                                           .address = &a->core.address,
                                           .port = DEFAULT_IMAGES_PORT};
    agent_images_set_paths(a->image_requests, &a->core.paths);
    if (id) agent_images_enable_peers(a->image_requests, &self);
    return schedulers_new(&a->core, a->bus, id, &schedulers_ops, a, &a->schedulers, err);
}

struct options {
    const char *run, *state, *node;
    int emulate; /* micro-VMs where there is no KVM */
};

static int parse(int argc, char **argv, struct options *o) {
    const struct option longs[] = {{"microvm-emulation", no_argument, &o->emulate, 1},
                                   {"run-dir", required_argument, NULL, 'r'},
                                   {"state-dir", required_argument, NULL, 's'},
                                   {"node", required_argument, NULL, 'n'},
                                   {NULL, 0, NULL, 0}};
    o->node = getenv("ORLOP_NODE");
    o->emulate = !str_empty(getenv("ORLOP_MICROVM_EMULATION"));
    optind = 0;
    for (int c; (c = getopt_long(argc, argv, "", longs, NULL)) != -1;) {
        if (c == 'r')
            o->run = optarg;
        else if (c == 's')
            o->state = optarg;
        else if (c == 'n')
            o->node = optarg;
        else if (c)
            return -EINVAL;
    }
    return optind == argc ? 0 : -EINVAL;
}

static void free_all(struct process *p) {
    struct agent *a = &p->agent;
    schedulers_free(a->schedulers);
    asnapshots_free(a->snapshots);
    core_fini(&a->core);
    disk_rates_free(a->disk_rates);
    actions_forget_volumes(a);
    astore_free(a->core.store);
    net_free(a->net);
    microvm_node_fini(&a->microvm);
    billing_fini(&a->billing);
    image_store_free(a->images);
    fd_close(&p->state_lock);
    fd_close(&p->lock);
}

int agent_main(int argc, char **argv) {
    struct options o = {0};
    struct err err = {0};
    mem_tune_daemon();
    /* libuv's pool only looks up log servers. With its default size, two slow lookups would delay all others. */
    ensure(setenv("UV_THREADPOOL_SIZE", "40", 1) == 0); /* fails only without memory */
    log_init("agent");
    struct process *p = mem_zalloc(sizeof *p);
    if (!p || parse(argc, argv, &o) < 0) {
        log_error("agent.start", "err=\"%s\"",
                  p ? "usage: orlop agent [--run-dir DIR] [--state-dir DIR] "
                      "[--node NAME] [--microvm-emulation]"
                    : "out of memory");
        mem_free(p);
        return EXIT_FAILURE;
    }
    hold_signals(SIG_BLOCK);
    p->lock = p->state_lock = -1;
    p->agent.core.loop = &p->loop;
    umask(022);
    sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    int r = uv_loop_init(&p->loop);
    if (r == 0) r = paths_init(&p->agent.core.paths, o.state, o.run, &err);
    if (r == 0) microvm_node_init(&p->agent.microvm, &p->agent.core.paths, o.emulate);
    p->agent.core.microvms = microvm_node_accelerator_name(&p->agent.microvm);
    p->agent.core.no_microvms = p->agent.microvm.why;
    p->agent.core.limits_disk = quota_is_offered(p->agent.core.paths.state);
    if (r == 0) r = start(p, o.node, &err);
    if (r < 0) {
        log_error("agent.start", "err=\"%s\"", err.text);
        _Exit(EXIT_FAILURE); /* nothing has to be put in order */
    }
    p->agent.core.user_namespaces = userns_is_supported(&p->agent.core.paths);
    log_info("agent.ready", "run=%s state=%s", p->agent.core.paths.run, p->agent.core.paths.state);
    uv_run(&p->loop, UV_RUN_DEFAULT);
    timer_stop(&p->hurry);
    uv_run(&p->loop, UV_RUN_DEFAULT);
    free_all(p);
    if (uv_loop_close(&p->loop) < 0) log_warn("agent.end", "err=\"a handle is still open\"");
    mem_free(p);
    return EXIT_SUCCESS;
}
