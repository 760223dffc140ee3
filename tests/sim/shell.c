// SPDX-License-Identifier: Apache-2.0
/* What the agent's shell touches of the machine: images, cgroups, links, maps, names, volumes,
 * ports, health checks. Each call succeeds, or fails as it may, and says to the checks what it did.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/cdi/cdi.h"
#include "agent/dns/dns.h"
#include "agent/health/health.h"
#include "agent/host/disk_rates.h"
#include "agent/images/images.h"
#include "agent/logs/forward.h"
#include "agent/logs/logs.h"
#include "agent/logs/syslog_forward.h"
#include "agent/network/conntrack.h"
#include "agent/network/firewall.h"
#include "agent/network/listen_check.h"
#include "agent/network/ports.h"
#include "agent/network/probes.h"
#include "agent/network/view.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/checkout.h"
#include "agent/prepare/cleanup.h"
#include "agent/prepare/memory.h"
#include "agent/prepare/mounts.h"
#include "agent/prepare/orphans.h"
#include "agent/prepare/volume_identity.h"
#include "agent/prepare/volumes.h"
#include "agent/requests.h"
#include "agent/session/session.h"
#include "agent/snapshot/dirs.h"
#include "agent/snapshot/memory.h"
#include "agent/snapshot/snapshots.h"
#include "agent/task/actions.h"
#include "agent/task/memory_watch.h"
#include "agent/usage/counters.h"
#include "agent/volumes/mount_helper.h"
#include "check.h"
#include "proto/base/mem.h"
#include "proto/model/upgrade.h"
#include "runtime/container/cgroup.h"
#include "sim.h"

/* --- prepare --------------------------------------------------------------------------------- */

enum { NO_FD = (1 << 28) + 1 }; /* none of ours */

static struct prepared *make(const struct prepare_input *in) {
    struct prepared *p = mem_zalloc(sizeof *p);
    arena_init(&p->arena, 1 << 20);
    orlop__sandbox_spec__init(&p->spec);
    p->spec.task = arena_strdup(&p->arena, in->task->task);
    p->spec.boot = in->boot;
    p->spec.attempt = in->attempt;
    p->spec.lease = in->task->spec->on_partition == ORLOP__SERVICE__ON_PARTITION__STOP ||
                    in->task->spec->lease_extra_ms;
    p->spec.lease_extra_ms = in->task->spec->lease_extra_ms;
    p->fds = arena_alloc(&p->arena, 2 * sizeof *p->fds);
    p->fds[0] = NO_FD;
    p->n_fds = 1;
    if (in->task->spec->n_mounts) {
        p->places = arena_alloc(&p->arena, sizeof *p->places);
        p->places[0].mount = arena_alloc(&p->arena, sizeof *p->places[0].mount);
        p->places[0].mount->fd = 1;
        p->n_places = 1;
        p->fds[p->n_fds++] = -1;
    }
    p->merged.stop_signal = 15;
    p->merged.health.enabled = in->task->spec->healthcheck != NULL;
    return p;
}

int prepare_task_run(const struct prepare_input *in, struct prepared **ret, bool *ret_retry,
                     struct err *err) {
    *ret_retry = sim_below(4) != 0;
    if (sim_chance(25)) return err_set(err, -EIO, "prepare");
    check_prepare(in->task);
    *ret = make(in);
    return 0;
}

int snapdir_install_restored_parts(const struct paths *p, const struct task *t, struct err *err) {
    (void) p;
    (void) err;
    (void) t;
    return 0;
}

bool asnapshots_finish_memory_resume(struct asnapshots *p, struct task *t) {
    (void) p;
    (void) t;
    return false;
}

void memory_container_deny_unsafe_resume(const struct core *c, const struct task *t) {
    (void) c;
    (void) t;
}

bool memory_container_is_locked_by_criu(const struct paths *paths, const struct task *t) {
    (void) paths;
    (void) t;
    return false;
}

void prepare_memory_save_resume_result(const struct paths *p, const char *task,
                                       const char *why_not) {
    (void) p;
    (void) task;
    (void) why_not;
}

enum prepare_memory prepare_memory_read_resume_result(const struct paths *p, const struct task *t,
                                                      char why_not[static ERR_TEXT_MAX]) {
    (void) p;
    (void) t;
    *why_not = 0;
    return PREPARE_MEMORY_UNKNOWN;
}

char *checkout_read_displaced_files(const struct paths *p, const char *task) {
    (void) p;
    (void) task;
    return NULL;
}

bool prepare_has_anonymous_volumes(const struct paths *p, const char *task) {
    (void) p;
    (void) task;
    return false;
}

int prepare_move_task_subdir(const struct paths *p, const char *part, const char *from,
                             const char *to) {
    (void) p;
    if (sim_sandbox_lives(from))
        sim_violated("I17", "task %s lives and %s takes its files: %s", from, to, part);
    return sim_chance(25) ? -EIO : (int) sim_below(2);
}

int orphans_record_volume_allowance(const struct paths *p, const Orlop__TaskSpec *task,
                                    struct err *err) {
    (void) p;
    (void) task;
    (void) err;
    return 0;
}

bool mounts_find_anonymous(const struct paths *p, const char *task, const char *target,
                           char ret[static VOLUMES_PATH_MAX]) {
    (void) p;
    snprintf(ret, VOLUMES_PATH_MAX, "%s%s", task, target);
    return !sim_chance(25);
}

int prepare_task_describe(const struct prepare_input *in, struct prepared **ret, struct err *err) {
    if (sim_chance(25)) return err_set(err, -EIO, "describe");
    *ret = make(in);
    (*ret)->n_fds = 0;
    return 0;
}

Orlop__SandboxLink **prepare_task_links(struct arena *a, const char *sandbox,
                                        const struct prepare_network *networks, size_t n) {
    (void) a;
    (void) sandbox;
    (void) networks;
    (void) n;
    return NULL; /* nobody deletes links here */
}

void prepared_release_fds_and_spec(struct prepared *p) {
    p->n_fds = 0;
}

void prepared_release_after_exit(struct prepared *p) {
    if (!p) return;
    prepared_release_fds_and_spec(p);
    p->merged = (struct spec_merged){.stop_signal = p->merged.stop_signal};
}

void prepared_free(struct prepared *p) {
    if (!p) return;
    arena_fini(&p->arena);
    mem_free(p);
}

/* --- places: their server hangs for a while, and then who waits is refused ----------------------- */

bool prepare_is_transient(int code) {
    return code == -EAGAIN;
}

static int64_t hangs_until_us[SIM_MACHINES];

void sim_places_reset(void) {
    memset(hangs_until_us, 0, sizeof hangs_until_us);
}

static bool hangs(void) {
    return sim.chaos && hangs_until_us[sim.machine] > sim.now_us;
}

struct placing {
    mount_helper_cb cb;
    void *ctx;
    bool hangs;
};

static void placed(void *arg) {
    struct placing x = *(struct placing *) arg;
    struct err err = {0};
    mem_free(arg);
    if (x.hangs) err_say(&err, -EAGAIN, "a server does not answer");
    x.cb(x.ctx, x.hangs ? -EAGAIN : NO_FD, false, &err);
}

void mount_helper_mount(struct places *p, const struct prepared_mount *what, int root,
                        mount_helper_cb cb, void *ctx) {
    (void) p;
    (void) what;
    (void) root;
    if (sim_chance(50)) hangs_until_us[sim.machine] = sim.now_us + sim_delay_us(0, 60000000);
    struct placing *x = mem_zalloc(sizeof *x);
    *x = (struct placing){cb, ctx, hangs()};
    sim_after_us(SIM_AGENT,
                 x->hangs ? MOUNT_HELPER_STALL_MS * INT64_C(1000) : sim_delay_us(100, 20000),
                 placed, x);
}

bool mount_helper_find_hung_source(struct places *p, const Orlop__TaskSpec *task,
                                   char text[static ERR_TEXT_MAX]) {
    (void) p;
    snprintf(text, ERR_TEXT_MAX, "a server does not answer");
    return task->spec->n_mounts && hangs();
}

/* --- cleanup --------------------------------------------------------------------------------- */

const char *cgroup_name_find_existing(const struct paths *p, const char *sandbox,
                                      const Orlop__TaskSpec *task,
                                      char buf[static CGROUP_NAME_MAX]) {
    (void) p, (void) task;
    snprintf(buf, CGROUP_NAME_MAX, "%s", sandbox);
    return buf;
}

const char *cgroup_name_of_task(const struct paths *p, const struct task *t,
                                char buf[static CGROUP_NAME_MAX]) {
    (void) p;
    task_sandbox_name(t->id, t->boot, t->attempt, buf);
    return buf;
}

int cleanup_attempt(const struct paths *p, const char *sandbox, const char *cgroup,
                    struct err *err) {
    (void) p, (void) cgroup;
    if (sim_chance(30)) return err_set(err, -EBUSY, "remove the cgroup of %s", sandbox);
    check_cleaned(sandbox);
    return 0;
}

int cleanup_task(const struct paths *p, const char *task, struct err *err) {
    (void) p;
    if (sim_chance(30)) return err_set(err, -EBUSY, "remove the files of %s", task);
    check_files_removed(task);
    return 0;
}

int cleanup_strays(const struct paths *p, const struct strv *known, struct err *err) {
    (void) p;
    (void) err;
    check_swept(known);
    return 0;
}

bool volumes_is_made(const char *volumes_dir, const char *name) {
    (void) volumes_dir;
    (void) name;
    return false;
}

int volume_identity_remove(const struct paths *p, const char *name, struct err *err) {
    (void) p;
    if (sim_chance(30)) return err_set(err, -EBUSY, "remove volume %s", name);
    check_volume_removed(name);
    return 0;
}

int cgroup_limit(const char *parent, const char *name, const struct cgroup_limits *limits,
                 struct err *err) {
    (void) parent, (void) name, (void) limits, (void) err;
    return 0;
}

int cgroup_kill(const char *parent, const char *name, struct err *err) {
    (void) parent, (void) name, (void) err;
    return 0;
}

int cgroup_freeze(const char *parent, const char *name, bool frozen, struct err *err) {
    (void) parent;
    if (frozen && sim_chance(10)) return err_set(err, -EIO, "freeze %s", name);
    return !frozen || sim_chance(50);
}

int cgroup_read_usage(const char *parent, const char *name, struct cgroup_usage *ret) {
    (void) parent;
    (void) name;
    memset(ret, 0, sizeof *ret);
    return 0;
}

int memory_watch_new(struct core *core, struct memory_watch **ret) {
    (void) core;
    *ret = NULL;
    return 0;
}

void memory_watch_poll(struct memory_watch *w) {
    (void) w;
}

int memory_watch_initial_score(const struct memory_watch *w) {
    (void) w;
    return 0;
}

bool memory_watch_explain_kill(struct memory_watch *w, const struct task *t, const char *cgroup) {
    (void) w, (void) t, (void) cgroup;
    return false;
}

Orlop__MemoryShortage *memory_watch_report(struct memory_watch *w) {
    (void) w;
    return NULL;
}

void counters_save_for_next_attempt(const struct paths *p, const Orlop__TaskSpec *spec,
                                    char *sandbox, const char *cgroup) {
    (void) p, (void) spec, (void) sandbox, (void) cgroup;
}

uint64_t billing_drain_relayed_bytes(struct billing *b, const char *tenant) {
    (void) b, (void) tenant;
    return 0;
}

void billing_record_final_usage(const struct billing *b, const Orlop__TaskSpec *spec, char *sandbox,
                                const char *cgroup, uint64_t relayed_bytes) {
    (void) b, (void) spec, (void) sandbox, (void) cgroup, (void) relayed_bytes;
}

void port_forwards_close_if_pausing(const struct port_forwards *all) {
    (void) all;
}

int disk_rates_add_write_limit(struct disk_rates *d, const char *sandbox, const char *cgroup,
                               uint64_t bytes) {
    (void) d, (void) sandbox, (void) cgroup, (void) bytes;
    return 0;
}

void disk_rates_remove_write_limit(struct disk_rates *d, const char *sandbox) {
    (void) d, (void) sandbox;
}

/* --- network --------------------------------------------------------------------------------- */

void net_set_pools(struct net *n, const struct pools *p) {
    (void) n;
    (void) p;
}

int net_apply(struct net *n, const struct net_view *want, struct err *err) {
    (void) n;
    if (sim.view_fails[sim.machine] || sim_chance(30))
        return err_set(err, -EAGAIN, "load the rules");
    check_view(want, aview_applying_idx(sim_agent->view));
    return 0;
}

/* Always the whole view: what a change does to the rules is compared with it in test_agent_view. */
int net_apply_change(struct net *n, const struct net_change *c, struct err *err) {
    (void) n;
    (void) c;
    return err_set(err, -EAGAIN, "change the rules");
}

bool net_refuses(const struct net *n, uint32_t network) {
    (void) n;
    (void) network;
    return false;
}

size_t net_over_quota(struct net *n, uint32_t ret[static NET_CROWDED_MAX]) {
    (void) n;
    (void) ret;
    return 0;
}

/* No simulated task has an egress policy. */
struct egress_filter *net_egress_filter(struct net *n) {
    (void) n;
    return NULL;
}

int net_commit_egress(struct net *n, struct err *err) {
    (void) n;
    (void) err;
    return 0;
}

int net_check_refused(struct net *n, uint32_t network, struct err *err) {
    (void) n;
    (void) network;
    (void) err;
    return 0;
}

int net_check_service(const struct net *n, uint64_t service, struct err *err) {
    (void) n;
    (void) service;
    (void) err;
    return 0;
}

bool net_has_task(const struct net *n, uint32_t address) {
    (void) n;
    (void) address;
    return true;
}

int net_fds(const struct net *n, int fds[static NET_FDS_MAX]) {
    (void) n;
    (void) fds;
    return 0;
}

void net_dispatch(struct net *n) {
    (void) n;
}

int net_timeout_ms(const struct net *n, int64_t now_mono_ms) {
    (void) n;
    (void) now_mono_ms;
    return -1;
}

void net_link_name(const char *sandbox, uint32_t network, char ret[static NET_IFNAME_MAX]) {
    (void) network;
    snprintf(ret, NET_IFNAME_MAX, "olv%.12s", sandbox);
}

bool net_link_exists(const char *name) {
    (void) name;
    return sim_chance(200); /* the kernel takes namespaces down at its leisure */
}

int net_link_delete(const char *name, struct err *err) {
    (void) name;
    (void) err;
    return 0;
}

int agent_dns_new(uv_loop_t *loop, const char *resolv_conf, const char *keeper,
                  struct agent_dns **ret, struct err *err) {
    (void) loop;
    (void) resolv_conf;
    (void) keeper;
    (void) err;
    *ret = NULL;
    return 0;
}

int agent_dns_apply(struct agent_dns *d, Orlop__ViewNetwork *const *networks, size_t n_networks,
                    Orlop__ViewService *const *services, size_t n_services, struct err *err) {
    (void) d;
    (void) networks;
    (void) n_networks;
    (void) services;
    (void) n_services;
    (void) err;
    return 0;
}

int agent_dns_change(struct agent_dns *d, Orlop__ViewService *const *services, size_t n_services,
                     const uint64_t *gone, size_t n_gone) {
    (void) d;
    (void) services;
    (void) n_services;
    (void) gone;
    (void) n_gone;
    return 0;
}

void agent_dns_set_tasks(struct agent_dns *d, agent_dns_task_cb cb, void *arg) {
    (void) d;
    (void) cb;
    (void) arg;
}

void agent_dns_close(struct agent_dns *d, void (*cb)(void *arg), void *arg) {
    (void) d;
    (void) cb;
    (void) arg;
}

/* --- connections: they end soon, or not before the drain's limit ------------------------------ */

struct drain {
    char task[TASK_ID_MAX];
};

static void drained(void *arg) {
    struct drain *d = arg;
    core_task_event(&sim_agent->core, REC_EV_DRAINED, d->task);
    mem_free(d);
}

/* No other program's rules. */
void afirewall_rescan_if_mode_changed(struct afirewall *f) {
    (void) f;
}

void afirewall_status(struct afirewall *f, Orlop__Firewall *ret) {
    (void) f;
    orlop__firewall__init(ret);
}

void conntrack_queue_drain_check(struct conntrack_queue *c, const Orlop__TaskSpec *task) {
    (void) c;
    if (sim_chance(500)) return; /* still some open; asked again soon */
    struct drain *d = mem_zalloc(sizeof *d);
    snprintf(d->task, sizeof d->task, "%s", task->task);
    sim_after_us(SIM_AGENT, sim_delay_us(1000, 60000), drained, d);
}

void conntrack_queue_flush(struct conntrack_queue *c, const Orlop__TaskSpec *task,
                           enum net_forget what) {
    (void) c;
    (void) task;
    (void) what;
}

/* --- published ports ------------------------------------------------------------------------- */

static void ports_answered(void *arg) {
    (void) arg;
    core_event(&sim_agent->core, &(struct rec_event){.kind = REC_EV_RESUME});
}

enum ports_answer ports_task_status(const struct ports *p, const Orlop__TaskSpec *task,
                                    char text[static ERR_TEXT_MAX]) {
    (void) p;
    (void) task;
    *text = 0;
    if (!sim_chance(50)) return PORTS_HELD;
    sim_after_us(SIM_AGENT, sim_delay_us(1000, 500000), ports_answered, NULL);
    return PORTS_UNKNOWN;
}

bool ports_forwards(const struct ports *p, const Orlop__Port *port) {
    (void) p;
    (void) port;
    return true;
}

bool ports_settled(const struct ports *p) {
    (void) p;
    return !sim_chance(100);
}

bool ports_pending(const struct ports *p) {
    (void) p;
    return false;
}

size_t ports_taken(const struct ports *p, Orlop__TakenPort ret[static PORTS_REPORTED_MAX]) {
    (void) p;
    (void) ret;
    return 0;
}

void ports_update(struct ports *p) {
    (void) p;
}

/* --- health ---------------------------------------------------------------------------------- */

struct health_watch {
    struct task *task;
    uv_timer_t timer;
    bool healthy;
};

static void probed(uv_timer_t *t) {
    struct health_watch *p = t->data;
    p->healthy = !p->healthy || !sim_chance(500);
    if (sim.chaos || !p->healthy)
        uv_timer_start(t, probed, (uint64_t) sim_delay_us(1000000, 30000000) / 1000, 0);
    core_event(&sim_agent->core,
               &(struct rec_event){.kind = REC_EV_HEALTH,
                                   .task = p->task->id,
                                   .attempt = p->task->attempt,
                                   .text = "",
                                   .health = p->healthy ? ORLOP__HEALTH__HEALTH_HEALTHY
                                                        : ORLOP__HEALTH__HEALTH_UNHEALTHY});
}

void health_watch(struct health *h, struct task *t) {
    (void) h;
    if (!t->parts.prepared || !t->parts.prepared->merged.health.enabled || t->parts.health) return;
    struct health_watch *x = t->parts.health = mem_zalloc(sizeof *x);
    x->task = t;
    uv_timer_init(NULL, &x->timer);
    x->timer.data = x;
    uv_timer_start(&x->timer, probed, (uint64_t) sim_delay_us(100000, 5000000) / 1000, 0);
}

void health_unwatch(struct task *t) {
    if (t->parts.health) uv_timer_stop(&t->parts.health->timer);
    mem_free(steal_ptr(&t->parts.health));
}

/* --- the rest -------------------------------------------------------------------------------- */

/* What the agent notes for people beside its sockets: nobody here reads it. */
int __wrap_fd_replace_file(int dirfd, const char *path, const void *data, size_t n, mode_t mode);
int __wrap_fd_replace_file(int dirfd, const char *path, const void *data, size_t n, mode_t mode) {
    (void) dirfd;
    (void) path;
    (void) data;
    (void) n;
    (void) mode;
    return 0;
}

/* Simulated nodes do not have the CDI directories of this machine. */
void cdi_dirs_init(struct cdi_dirs *d) {
    d->n = 0;
}

uint64_t cdi_fingerprint(const struct cdi_dirs *dirs) {
    (void) dirs;
    return 0;
}

int host_subnets_scan(struct host_subnets *ret, struct err *err) {
    (void) err;
    *ret = (struct host_subnets){0};
    return 0;
}

int inventory_fill(struct arena *a, const struct inventory_net *net, Orlop__Inventory *ret) {
    (void) net;
    orlop__inventory__init(ret);
    ret->rules = STATE_VERSION_NEWEST;
    ret->hostname = arena_strdup(a, "host");
    ret->memory_bytes = UINT64_C(4) << 30;
    ret->cpu_millis = 4000;
    return 0;
}

void inventory_addresses(struct inventory_addresses *ret) {
    *ret = (struct inventory_addresses){.n = 0};
}

uint64_t inventory_memory_used(void) {
    return 1 << 20;
}

uint32_t inventory_cpu_permille(void) {
    return 1;
}

void agent_images_enforce_quota(struct agent_images *a, const char *app, uint64_t image_bytes) {
    (void) a;
    (void) app;
    (void) image_bytes;
}

bool agent_images_start_or_poll_fetch(struct agent_images *a, struct bus_conn *c,
                                      const struct agent_images_wanted *w, struct err *why) {
    (void) a;
    (void) c;
    (void) w;
    (void) why;
    return false;
}

void log_forward_update(struct log_forwards *l, struct log_forward **member,
                        const Orlop__TaskSpec *task, const char *name) {
    (void) member;
    (void) l;
    (void) task;
    (void) name;
}

bool log_forward_flush(struct log_forward *f) {
    (void) f;
    return false;
}

void requests_apply_syslog_setting(struct agent *a) {
    (void) a;
}

void syslog_forward_follow(struct syslog_forward *f, const Orlop__TaskSpec *task,
                           const char *name) {
    (void) f, (void) task, (void) name;
}

bool syslog_forward_flush(struct syslog_forward *f, const Orlop__TaskSpec *task, const char *name) {
    (void) f, (void) task, (void) name;
    return false;
}

void logs_task_changed(struct logs *l, const char *task) {
    (void) l;
    (void) task;
}

/* Whatever is published is listened on. */
void listen_check_watch(struct core *core, struct task *t) {
    (void) core;
    (void) t;
}

void listen_check_report_ipv4_only(const struct core *core, struct listen_report *storage,
                                   Orlop__Heartbeat *h) {
    (void) core, (void) storage, (void) h;
}

void listen_check_unwatch(struct task *t) {
    (void) t;
}

/* The simulator has no overlay network to probe, and no macvlan. */
struct aprobes *aprobes_new(struct core *core, struct net_thread *kernel,
                            void (*changed)(void *ctx), void *ctx) {
    (void) core, (void) kernel, (void) changed, (void) ctx;
    return NULL;
}

void aprobes_set_peers(struct aprobes *p, uint32_t own_number, Orlop__ViewPeer *const *peers,
                       size_t n) {
    (void) p, (void) own_number, (void) peers, (void) n;
}

void aprobes_add_faults_to_heartbeat(struct aprobes *p, Orlop__Heartbeat *h) {
    (void) p, (void) h;
}

void aprobes_close(struct aprobes *p) {
    (void) p;
}

const struct prepare_network *prepare_primary_network(const struct prepare_network *v, size_t n) {
    return n ? v : NULL;
}
