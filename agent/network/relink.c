// SPDX-License-Identifier: Apache-2.0
#include "agent/network/relink.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/core/process.h"
#include "agent/network/desired.h"
#include "agent/network/view.h"
#include "agent/prepare/prepare_task.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "proto/model/value.h"
#include "runtime/net/attach.h"
#include "runtime/net/net.h"

enum { ARENA_MAX = 1 << 20 };

struct relink_job {
    struct core *core;
    char id[TASK_ID_MAX], sandbox[TASK_SANDBOX_MAX];
    int32_t pid;
    uint64_t start_ticks;
    struct prepare_network networks[LIMIT_NETWORKS];
    size_t n_networks;
    int status; /* as of relink_make */
    struct err err;
};

/* ---- [pool] ---- */

static size_t keep_missing(Orlop__SandboxLink **links, size_t n) {
    size_t missing = 0;
    for (size_t i = 0; i < n; i++)
        if (!*links[i]->macvlan_parent && !net_link_exists(links[i]->host_name))
            links[missing++] = links[i];
    return missing;
}

/* WIDEN: they are there. */
static int attach_inside(int netns, Orlop__SandboxLink **links, size_t n, bool widen,
                         struct err *err) {
    struct attach_host host;
    auto_fd int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own < 0) return err_set(err, -errno, "cannot open the network namespace of this thread");
    int r = attach_host_open(&host, err);
    if (r < 0) return r;
    r = setns(netns, CLONE_NEWNET) < 0
            ? err_set(err, -errno, "cannot enter the container's network namespace")
        : widen ? attach_widen(links, n, err)
                : attach_links(&host, links, n, err);
    /* A thread of the pool in a task's network would do anything there: better no agent. */
    ensure(setns(own, CLONE_NEWNET) == 0);
    attach_host_close(&host);
    return r < 0 ? r : (int) n;
}

static int make(int proc, const char *sandbox, const struct prepare_network *networks, size_t n,
                bool widen, struct err *err) {
    auto_fd int netns = proc < 0 ? proc : openat(proc, "ns/net", O_RDONLY | O_CLOEXEC);
    if (netns < 0) return -ESRCH;
    struct arena a;
    arena_init(&a, ARENA_MAX);
    Orlop__SandboxLink **links = prepare_task_links(&a, sandbox, networks, n);
    size_t missing = links && !widen ? keep_missing(links, n) : n;
    int r = !links    ? err_set(err, -ENOMEM, "cannot set up network interfaces")
            : missing ? attach_inside(netns, links, missing, widen, err)
                      : 0;
    arena_fini(&a);
    return r;
}

int relink_make(int proc, const char *sandbox, const struct prepare_network *networks, size_t n,
                struct err *err) {
    bool dual_stack = false;
    for (size_t i = 0; i < n; i++) dual_stack = dual_stack || networks[i].address6.v6;
    int made = make(proc, sandbox, networks, n, false, err);
    /* After a connect or disconnect, the IPv6 default route may belong to another existing link. */
    int r = made >= 0 && dual_stack ? make(proc, sandbox, networks, n, true, err) : 0;
    return r < 0 ? r : made;
}

static void run_widen(void *ctx) {
    struct relink_job *j = ctx;
    auto_fd int proc = process_open_by_start_time(j->pid, j->start_ticks);
    j->status = make(proc, j->sandbox, j->networks, j->n_networks, true, &j->err);
}

static void run(void *ctx) {
    struct relink_job *j = ctx;
    auto_fd int proc = process_open_by_start_time(j->pid, j->start_ticks);
    j->status = relink_make(proc, j->sandbox, j->networks, j->n_networks, &j->err);
}

/* ---- [loop] ---- */

static void done(void *ctx) {
    struct relink_job *j = ctx;
    struct core *core = j->core;
    struct task *t = rec_task(&core->rec, j->id);
    if (t) t->parts.relinking = false;
    if (j->status < 0 && j->status != -ESRCH)
        log_error("link.lost",
                  "task=%s err=\"%s\" next=\"it has no network until it is restarted\"", j->id,
                  j->err.text);
    if (j->status > 0)
        log_warn("link.restored", "task=%s links=%d why=\"deleted externally\"", j->id, j->status);
    mem_free(j);
}

/* A micro-VM's link is a descriptor that only it has. */
static bool has_links(const struct task *t) {
    bool lives = t->state == TASK_RUNNING || t->state == TASK_DRAINING || t->state == TASK_STOPPING;
    return lives && t->run.pid > 0 && t->st && t->st->spec->n_addresses &&
           !microvm_wanted(t->st->spec->spec);
}

static struct relink_job *new_job(struct core *core, const struct aview *view,
                                  const struct task *t) {
    struct relink_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->core = core;
    j->pid = t->run.pid;
    j->start_ticks = t->run.start_ticks;
    memcpy(j->id, t->id, sizeof j->id);
    task_sandbox_name(t->id, t->boot, t->attempt, j->sandbox);
    j->n_networks = aview_task_networks(view, t->st->spec, j->networks);
    return j;
}

static void look(struct core *core, const struct aview *view, struct task *t) {
    if (!has_links(t)) return;
    char sandbox[TASK_SANDBOX_MAX];
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    if (t->st->amended && t->parts.amended != t->st->revision) return; /* live_update.c does */
    if (t->parts.relinking || aview_all_links_exist(t->st->spec, sandbox)) return;
    struct relink_job *j = new_job(core, view, t);
    t->parts.relinking = true;
    core_queue_job(core, CORE_TASKS, t->st->spec->app, run, done, j);
}

void relink_check(struct core *core, const struct aview *view) {
    void *value;
    for (size_t i = 0; map_next(&core->rec.tasks, &i, NULL, &value);) look(core, view, value);
}

static bool had_link(const struct task *t, uint32_t network, const char *name) {
    char sandbox[TASK_SANDBOX_MAX], own[NET_IFNAME_MAX];
    for (size_t i = 0; t->st && i < t->st->spec->n_addresses; i++) {
        if (t->st->spec->addresses[i]->network != network) continue;
        task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
        net_link_name(sandbox, network, own);
        return str_eq(own, name);
    }
    return false;
}

void relink_check_lost(struct core *core, const struct aview *view,
                       const struct net_lost_links *lost) {
    void *t;
    for (size_t i = 0; map_next(&core->rec.tasks, &i, NULL, &t);) {
        bool affected = lost->incomplete;
        for (size_t k = 0; !affected && k < lost->n; k++)
            affected = had_link(t, lost->v[k].network, lost->v[k].name);
        if (affected) look(core, view, t);
    }
}

/* ---- networks that grow ---- */

static void widened(void *ctx) {
    struct relink_job *j = ctx;
    if (j->status < 0 && j->status != -ESRCH)
        log_warn("link.widen", "task=%s err=\"%s\" next=\"it may not reach all of its networks\"",
                 j->id, j->err.text);
    mem_free(j);
}

/* The addresses of those networks of T that may have grown. None if it has one alone, with the default route. */
static uint64_t count_large(const struct core *core, const struct task *t) {
    const struct pools *p = &astore_info(core->store)->pools;
    const Orlop__TaskSpec *spec = t->st->spec;
    uint64_t sum = 0;
    for (size_t i = 0; i < spec->n_addresses; i++) {
        const Orlop__ViewNetwork *n =
            desired_net_find_network(core->store, spec->addresses[i]->network);
        if (n && n->prefix_len < POOLS_SUBNET_PREFIX && (n->internal || spec->n_addresses > 1) &&
            value_subnets_overlap(n->subnet, n->prefix_len, p->networks, p->networks_len))
            sum += UINT64_C(1) << (32 - n->prefix_len);
    }
    return sum;
}

/* Once too often does no harm: an agent that begins does not know which routes a task has. */
void relink_widen(struct core *core, const struct aview *view, struct task *t) {
    if (!has_links(t) || core->stop != CORE_RUNS) return;
    uint64_t before = t->parts.widened;
    t->parts.widened = count_large(core, t);
    if (!t->parts.widened || t->parts.widened == before) return;
    struct relink_job *j = new_job(core, view, t);
    core_queue_job(core, CORE_TASKS, t->st->spec->app, run_widen, widened, j);
}

void relink_widen_all(struct core *core, const struct aview *view) {
    void *t;
    for (size_t i = 0; map_next(&core->rec.tasks, &i, NULL, &t);) relink_widen(core, view, t);
}
