// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/network/firewall.h"
#include "agent/network/view.h"
#include "agent/prepare/apparmor.h"
#include "agent/prepare/checkout.h"
#include "agent/prepare/dirs.h"
#include "agent/prepare/memory.h"
#include "agent/session/internal.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "proto/model/checkout_mount.h"
#include "proto/model/disk_space.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"

static bool send_on_link(const struct link *l, Orlop__AgentUp *m) {
    m->inc = astore_info(l->session->core->store)->inc;
    int r = bus_send_pb(l->stream, &m->base);
    if (r < 0 && r != -EAGAIN) {
        log_warn("session.send", "err=\"%s\" next=\"a new session\"", err_text(r));
        bus_fail(l->stream, r, "cannot send a session message");
    }
    return r == 0;
}

static bool send_to_leader(const struct asession *s, Orlop__AgentUp *m) {
    m->session = s->number;
    return send_on_link(s->leader, m);
}

/* A node with an IPv6 cluster address also reports an IPv4 one: peers must recognize it when it
 * connects to their published ports over IPv4. */
static void set_inventory_address(const struct core *core, Orlop__Inventory *inv) {
    inv->address = core->address.v4;
    if (!host_is_v6(&core->address)) return;
    if (inv->n_addresses && str_to_ipv4(inv->addresses[0], &inv->address) < 0) inv->address = 0;
    inv->address6 =
        (ProtobufCBinaryData){sizeof core->address.v6, (uint8_t *) (uintptr_t) core->address.v6};
}

static void list_guest_kernels(const struct core *core, struct arena *a, Orlop__Inventory *inv) {
    char path[PATHS_FULL_MAX];
    paths_state(&core->paths, MICROVM_KERNELS, path);
    auto_fd int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_dir DIR *dir = fd < 0 ? NULL : fd_entries(fd);
    inv->guest_kernels =
        core_require_alloc(arena_alloc(a, LIMIT_LIST * sizeof *inv->guest_kernels));
    for (struct dirent *e; inv->n_guest_kernels < LIMIT_LIST && (e = fd_next_entry(dir));) {
        snprintf(path, sizeof path, "%.63s/boot", e->d_name);
        if (microvm_is_kernel_name(e->d_name) && faccessat(fd, path, X_OK, 0) == 0)
            inv->guest_kernels[inv->n_guest_kernels++] =
                core_require_alloc(arena_strdup(a, e->d_name));
    }
}

bool session_send_hello(struct link *l) {
    const struct core *core = l->session->core;
    const struct astore_info *i = astore_info(core->store);
    struct arena a;
    arena_init(&a, 1 << 20);
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Hello h = ORLOP__HELLO__INIT;
    Orlop__Version acked = ORLOP__VERSION__INIT;
    Orlop__Inventory inv;
    acked.inc = i->inc;
    acked.idx = i->idx;
    h.node = arena_strdup(&a, core->node);
    h.store.data = arena_alloc(&a, ASTORE_ID_BYTES);
    h.store.len = ASTORE_ID_BYTES;
    h.boot = i->boot;
    h.boot_id = arena_strdup(&a, i->boot_id);
    h.acked = &acked;
    h.inventory = &inv;
    if (!h.node || !h.store.data || !h.boot_id ||
        inventory_fill(&a, &l->session->survey.known, &inv) < 0)
        core_fatal("cannot build the node's registration message", -ENOMEM);
    memcpy(h.store.data, i->id, ASTORE_ID_BYTES);
    set_inventory_address(core, &inv);
    list_guest_kernels(core, &a, &inv);
    Orlop__NodeNat nat;
    inv.nat = node_nat_to_pb(&l->session->survey.endpoint, &nat);
    inv.answers_probes = true;
    inv.standby = true;
    inv.microvms = core->microvms;
    inv.no_microvms = core->no_microvms;
    inv.user_namespaces = core->user_namespaces;
    inv.limits_disk = core->limits_disk;
    static const uint8_t none[sizeof core->wireguard_key];
    if (memcmp(core->wireguard_key, none, sizeof none) != 0)
        inv.wireguard_key =
            (ProtobufCBinaryData){sizeof none, (uint8_t *) (uintptr_t) core->wireguard_key};
    up.what_case = ORLOP__AGENT_UP__WHAT_HELLO;
    up.hello = &h;
    bool sent = send_on_link(l, &up);
    if (sent)
        asession_rescan_host_network(l->session); /* netlink does not report resolv.conf changes */
    arena_fini(&a);
    return sent;
}

/* Rate limits for tenants' statuses. A tenant can cause any number of changes, and a worker that
 * exceeds about one byte per microsecond loses its session. Excess statuses stay queued in
 * order. */
enum { ALL_US = 2, ONE_US = 8, AHEAD_US = 4000000, STATUS_BYTES = 256 /* overhead */ };

/* NULL if T has no tenant. */
static struct ratelimit *tenant_status_rate_limit(struct asession *s, const struct task *t) {
    return t->st && t->st->owner.set ? &s->tenant_limits[tenant_index(t->st->spec->app)] : NULL;
}

/* Collects the unreported statuses. SHARED applies the tenants' rate limits. */
static Orlop__TaskStatus **collect_statuses(struct asession *s, bool shared, struct arena *a,
                                            size_t *ret_n) {
    const int64_t now_us = clock_mono_ms() * 1000;
    Orlop__TaskStatus **v = arena_alloc(a, (map_len(&s->core->rec.tasks) + 1) * sizeof *v);
    char why_not[ERR_TEXT_MAX];
    size_t n = 0;
    if (!v) return NULL;
    list_each_entry (const struct task, t, &s->untold, parts.untold) {
        struct ratelimit *limit = shared ? tenant_status_rate_limit(s, t) : NULL;
        if (limit && (ratelimit_delay(limit, AHEAD_US, now_us) ||
                      ratelimit_delay(&s->total_limit, AHEAD_US, now_us)))
            continue;
        v[n] = arena_alloc(a, sizeof **v);
        if (!v[n]) return NULL;
        task_status(t, v[n]);
        if (s->ops->report_daemons) s->ops->report_daemons(s->ctx, t, v[n]);
        v[n]->default_apparmor =
            t->st && t->state == TASK_RUNNING &&
            apparmor_pid_has_default_profile(v[n]->pid, t->st->spec->spec->init);
        v[n]->resumed = prepare_memory_read_resume_result(&s->core->paths, t, why_not) ==
                        PREPARE_MEMORY_RESUMED;
        if (*why_not && !(v[n]->not_resumed = arena_strdup(a, why_not))) return NULL;
        auto_free char *displaced = t->st && checkout_mount_is_in_service(t->st->spec->spec)
                                        ? checkout_read_displaced_files(&s->core->paths, t->id)
                                        : NULL;
        if (displaced && !(v[n]->displaced_files = arena_strdup(a, displaced))) return NULL;
        v[n]->anonymous = prepare_has_anonymous_volumes(&s->core->paths, t->id);
        if (v[n]->anonymous && s->ops->report_anonymous) s->ops->report_anonymous(s->ctx, t, v[n]);
        if (limit) {
            int64_t bytes = STATUS_BYTES + (int64_t) orlop__task_status__get_packed_size(v[n]);
            ratelimit_charge(limit, bytes * ONE_US, now_us);
            ratelimit_charge(&s->total_limit, bytes * ALL_US, now_us);
        }
        n++;
    }
    *ret_n = n;
    return v;
}

static void clear_unreported_tasks(struct asession *s) {
    while (!list_empty(&s->untold)) list_del(s->untold.next);
    s->status_due = false;
}

static void mark_all_unreported(struct asession *s) {
    clear_unreported_tasks(s);
    map_each (struct task, t, &s->core->rec.tasks)
        if (t->st) list_add_tail(&s->untold, &t->parts.untold);
}

bool session_send_report(struct asession *s) {
    struct arena a;
    arena_init(&a, SESSION__BUDGET);
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Report r = ORLOP__REPORT__INIT;
    Orlop__Version acked = ORLOP__VERSION__INIT;
    acked.inc = astore_info(s->core->store)->inc;
    acked.idx = astore_info(s->core->store)->idx;
    r.acked = &acked;
    mark_all_unreported(s);
    r.tasks = collect_statuses(s, false, &a, &r.n_tasks);
    if (!r.tasks) core_fatal("cannot build the task report", -ENOMEM);
    up.what_case = ORLOP__AGENT_UP__WHAT_REPORT;
    up.report = &r;
    bool sent = send_to_leader(s, &up);
    arena_fini(&a);
    if (sent) {
        clear_unreported_tasks(s);
        s->stage = S_REPORTED;
    }
    return sent;
}

bool session_send_statuses(struct asession *s) {
    struct arena a;
    arena_init(&a, SESSION__BUDGET);
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__StatusBatch b = ORLOP__STATUS_BATCH__INIT;
    b.tasks = collect_statuses(s, true, &a, &b.n_tasks);
    if (!b.tasks) core_fatal("cannot build a status batch", -ENOMEM);
    up.what_case = ORLOP__AGENT_UP__WHAT_STATUS;
    up.status = &b;
    bool sent = b.n_tasks == 0 || send_to_leader(s, &up);
    for (size_t i = 0; sent && i < b.n_tasks; i++)
        list_del(&rec_task(&s->core->rec, b.tasks[i]->task)->parts.untold);
    arena_fini(&a);
    return sent;
}

bool session_send_applied(struct asession *s) {
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Applied m = ORLOP__APPLIED__INIT;
    m.idx = s->applied_idx;
    up.what_case = ORLOP__AGENT_UP__WHAT_APPLIED;
    up.applied = &m;
    return send_to_leader(s, &up);
}

bool session_send_resync(struct asession *s) {
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Version have = ORLOP__VERSION__INIT;
    have.inc = astore_info(s->core->store)->inc;
    have.idx = astore_info(s->core->store)->idx;
    up.what_case = ORLOP__AGENT_UP__WHAT_RESYNC;
    up.resync = &have;
    return send_to_leader(s, &up);
}

struct near_limits {
    Orlop__LimitUsage items[NODE_LIMIT__COUNT], *list[NODE_LIMIT__COUNT];
};

static void add_near_limits(const struct core *core, struct near_limits *room,
                            Orlop__Heartbeat *h) {
    h->limits = room->list;
    for (uint32_t i = 0; i < NODE_LIMIT__COUNT; i++) {
        if (!limit_is_near(core->limits[i])) continue;
        Orlop__LimitUsage *m = h->limits[h->n_limits++] = &room->items[i];
        orlop__limit_usage__init(m);
        m->limit = i;
        m->used = core->limits[i].used;
        m->max = core->limits[i].max;
    }
}

void session_send_heartbeat(struct asession *s) {
    Orlop__AgentUp up = ORLOP__AGENT_UP__INIT;
    Orlop__Heartbeat h = ORLOP__HEARTBEAT__INIT;
    h.n = ++s->n_heartbeat;
    int64_t now_ms = clock_boot_ms();
    s->sent_ms[h.n % SESSION__SENT] = now_ms;
    h.sent_boottime_ms = (uint64_t) now_ms;
    h.idx = s->applied_idx;
    h.leased = s->leased;
    h.time_unix_ms = clock_unix_ms();
    h.cert_until_unix_s = s->core->cert_until_s;
    h.cpu_permille = inventory_cpu_permille();
    h.memory_used_bytes = inventory_memory_used();
    struct disk_space space;
    Orlop__DiskSpace disk;
    if (s->ops->disk && s->ops->disk(s->core, &space) == 0)
        h.disk = disk_space_to_pb(&space, &disk);
    Orlop__Firewall firewall;
    afirewall_status(s->firewall, &firewall);
    h.firewall = &firewall;
    Orlop__TakenPort taken[PORTS_REPORTED_MAX], *all[PORTS_REPORTED_MAX];
    h.taken = all;
    h.n_taken = aview_taken_ports(s->view, taken);
    for (size_t i = 0; i < h.n_taken; i++) all[i] = &taken[i];
    const char *crowded[NET_CROWDED_MAX];
    h.crowded = crowded;
    h.n_crowded = aview_crowded(s->view, crowded);
    struct near_limits limits;
    add_near_limits(s->core, &limits, &h);
    aview_report(s->view, &h);
    up.what_case = ORLOP__AGENT_UP__WHAT_HEARTBEAT;
    up.heartbeat = &h;
    h.proxy = s->ops->proxy ? s->ops->proxy(s->ctx) : NULL;
    h.volumes = s->ops->volumes ? s->ops->volumes(s->ctx) : NULL;
    h.memory = s->ops->memory ? s->ops->memory(s->ctx) : NULL;
    h.syslog = s->ops->syslog ? s->ops->syslog(s->ctx) : NULL;
    if (s->ops->storage) s->ops->storage(s->ctx, &h);
    uint64_t serial = 0;
    h.images = s->ops->image_use ? s->ops->image_use(s->ctx, &serial) : NULL;
    if (s->images_told == serial) h.images = NULL;
    /* A heartbeat that cannot be sent now is dropped, not queued. */
    if (send_to_leader(s, &up) && h.images) s->images_told = serial;
}
