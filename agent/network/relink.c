// SPDX-License-Identifier: Apache-2.0
#include "agent/network/relink.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/core/process.h"
#include "agent/network/view.h"
#include "agent/prepare/prepare_task.h"
#include "proto/microvm.h"
#include "runtime/base/fd.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"
#include "runtime/net/attach.h"
#include "runtime/net/net.h"

enum { ARENA_MAX = 1 << 20 };

struct relink_job {
    uv_work_t work;
    struct core *core;
    char id[TASK_ID_MAX], sandbox[TASK_SANDBOX_MAX];
    int32_t pid;
    struct prepare_network networks[LIMIT_NETWORKS];
    size_t n_networks;
    size_t n_made;
    int status;
    struct err err;
};

/* ---- [pool] ---- */

static size_t keep_missing(Orlop__SandboxLink **links, size_t n) {
    size_t missing = 0;
    for (size_t i = 0; i < n; i++)
        if (!net_link_exists(links[i]->host_name)) links[missing++] = links[i];
    return missing;
}

static int attach_inside(struct relink_job *j, int netns, const struct attach_host *host,
                         Orlop__SandboxLink **links) {
    auto_fd int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own < 0) return err_set(&j->err, -errno, "open the network namespace of this thread");
    if (setns(netns, CLONE_NEWNET) < 0)
        return err_set(&j->err, -errno, "enter the network namespace of task %s", j->id);
    int r = attach_links(host, links, j->n_made, &j->err);
    /* A thread of the pool in a task's network would do anything there: better no agent. */
    ensure(setns(own, CLONE_NEWNET) == 0);
    return r;
}

static int relink(struct relink_job *j, struct arena *a) {
    auto_fd int proc = process_open(j->pid, j->sandbox);
    auto_fd int netns = proc < 0 ? proc : openat(proc, "ns/net", O_RDONLY | O_CLOEXEC);
    if (netns < 0) return -ESRCH; /* it has ended */
    Orlop__SandboxLink **links = prepare_task_links(a, j->sandbox, j->networks, j->n_networks);
    if (!links) return err_set(&j->err, -ENOMEM, "links");
    j->n_made = keep_missing(links, j->n_networks);
    if (j->n_made == 0) return 0;
    struct attach_host host;
    int r = attach_host_open(&host, &j->err);
    if (r < 0) return r;
    r = attach_inside(j, netns, &host, links);
    attach_host_close(&host);
    return r;
}

static void run(uv_work_t *w) {
    struct relink_job *j = container_of(w, struct relink_job, work);
    struct arena a;
    arena_init(&a, ARENA_MAX);
    j->status = relink(j, &a);
    arena_fini(&a);
}

/* ---- [loop] ---- */

static void done(uv_work_t *w, int status) {
    struct relink_job *j = container_of(w, struct relink_job, work);
    struct core *core = j->core;
    struct task *t = rec_task(&core->rec, j->id);
    (void) status;
    core->jobs--;
    if (t) t->parts.relinking = false;
    if (j->status < 0 && j->status != -ESRCH)
        log_error("link.lost",
                  "task=%s err=\"%s\" next=\"it has no network until it is restarted\"", j->id,
                  j->err.text);
    if (j->status == 0 && j->n_made > 0)
        log_warn("link.restored", "task=%s links=%zu why=\"somebody deleted them\"", j->id,
                 j->n_made);
    mem_free(j);
}

static void look(struct core *core, const struct aview *view, struct task *t) {
    bool lives = t->state == TASK_RUNNING || t->state == TASK_DRAINING || t->state == TASK_STOPPING;
    if (!lives || t->run.pid <= 0 || !t->st || t->st->spec->n_addresses == 0) return;
    if (microvm_wanted(t->st->spec->spec)) return; /* its link is a descriptor that only it has */
    char sandbox[TASK_SANDBOX_MAX];
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    if (t->parts.relinking || aview_all_links_exist(t->st->spec, sandbox)) return;
    struct relink_job *j = core_must(mem_zalloc(sizeof *j));
    j->core = core;
    j->pid = t->run.pid;
    memcpy(j->id, t->id, sizeof j->id);
    memcpy(j->sandbox, sandbox, sizeof sandbox);
    j->n_networks = aview_task_networks(view, t->st->spec, j->networks);
    t->parts.relinking = true;
    core_queue(core, CORE_TASKS, t->st->spec->app, &j->work, run, done);
}

void relink_look(struct core *core, const struct aview *view) {
    void *value;
    for (size_t i = 0; map_next(&core->rec.tasks, &i, NULL, &value);) look(core, view, value);
}
