// SPDX-License-Identifier: Apache-2.0
#include "agent/requests.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/backup/jobs.h"
#include "agent/core/pending_call.h"
#include "agent/core/process.h"
#include "agent/exec/exec.h"
#include "agent/exec/port_forward.h"
#include "agent/host/programs.h"
#include "agent/images/images.h"
#include "agent/logs/archive.h"
#include "agent/logs/forward.h"
#include "agent/logs/logs.h"
#include "agent/logs/syslog_forward.h"
#include "agent/prepare/confine.h"
#include "agent/prepare/volume_identity.h"
#include "agent/prepare/volumes.h"
#include "agent/session/session.h"
#include "agent/snapshot/memory.h"
#include "agent/snapshot/snapshots.h"
#include "agent/snapshot/transfer.h"
#include "agent/task/actions.h"
#include "agent/task/preflight.h"
#include "agent/task/stopped_root.h"
#include "agent/traffic/traffic.h"
#include "agent/usage/counters.h"
#include "agent/usage/data_sizes.h"
#include "agent/usage/fs_diff.h"
#include "agent/usage/history.h"
#include "agent/usage/usage.h"
#include "api.pb-c.h"
#include "build.pb-c.h"
#include "bus.pb-c.h"
#include "data.pb-c.h"
#include "programs.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/model/microvm.h"
#include "proto/validate/check.h"
#include "usage.pb-c.h"

enum { REQUEST_BUDGET = 1 << 20 };

/* ---- volumes ---- */

struct volumes_request {
    struct agent *agent;
    struct pending_call call;
    char dir[PATHS_FULL_MAX];
    struct arena arena; /* of the request */
    const Orlop__VolumeRef *remove;
    const Orlop__VolumeCreateRequest *create; /* both NULL: list */
    bool sizes;
    char asker[TENANT_FULL_MAX]; /* of a list: "<tenant>@", or "" */
    struct volumes_info *list;
    size_t n;
    int status;
    struct err err;
};

static void free_request(struct volumes_request *q) {
    arena_fini(&q->arena);
    mem_free(q);
}

static int create_volume(struct volumes_request *q) {
    const struct paths *paths = &q->agent->core.paths;
    int r = volume_identity_check(paths, q->create->name, &q->err);
    if (r == 0) r = volumes_create(q->dir, q->create, &q->err);
    return r < 0 ? r : volume_identity_check(paths, q->create->name, &q->err);
}

static void run(void *ctx) {
    struct volumes_request *q = ctx;
    q->status = q->remove ? volume_identity_remove(&q->agent->core.paths, q->remove->name, &q->err)
                : q->create ? create_volume(q)
                            : volumes_list(q->dir, q->asker, &q->list, &q->n, &q->err);
    for (size_t i = 0; q->sizes && i < q->n; i++) {
        char path[PATHS_FULL_MAX + VOLUMES_PATH_MAX];
        struct fs_diff found = {0};
        snprintf(path, sizeof path, "%s/%s/_data", q->dir, q->list[i].name);
        fs_diff_scan(path, &found);
        q->list[i].bytes = found.bytes;
        struct stat disk; /* of a micro-VM */
        snprintf(path, sizeof path, "%s/%s/disk", q->dir, q->list[i].name);
        if (lstat(path, &disk) == 0) q->list[i].bytes += (uint64_t) disk.st_blocks * 512;
    }
}

static Orlop__VolumeInfo *describe(const struct volumes_request *q, const struct volumes_info *i,
                                   const struct map *holders, struct arena *a) {
    char path[PATHS_FULL_MAX + VOLUMES_PATH_MAX];
    Orlop__VolumeInfo *v = arena_alloc(a, sizeof *v);
    if (!v) return NULL;
    orlop__volume_info__init(v);
    v->name = i->name;
    v->app = i->app;
    v->created_unix_ms = i->created_unix_ms;
    v->size_bytes = i->bytes;
    v->in_use = map_get(holders, v->name) != NULL;
    const Orlop__VolumeCreateRequest *made = i->made;
    if (made) {
        v->labels = made->labels;
        v->n_labels = made->n_labels;
        v->options = made->options;
        v->n_options = made->n_options;
        v->unnamed = made->unnamed;
    }
    snprintf(path, sizeof path, "%s/%s/_data", q->dir, i->name);
    if (!v->n_options && !(v->path = arena_strdup(a, path))) return NULL;
    return v;
}

static void answer_list(struct volumes_request *q, struct bus_stream *s) {
    struct arena a;
    arena_init(&a, 64 << 20);
    Orlop__VolumeListAnswer m = ORLOP__VOLUME_LIST_ANSWER__INIT;
    struct map holders = {0};
    if (rec_volume_holders(&q->agent->core.rec, &holders) == 0)
        m.volumes = arena_alloc(&a, (q->n + 1) * sizeof *m.volumes);
    for (size_t i = 0; m.volumes && i < q->n; i++) {
        Orlop__VolumeInfo *v = describe(q, &q->list[i], &holders, &a);
        if (!v) break;
        m.volumes[m.n_volumes++] = v;
    }
    if (m.n_volumes == q->n)
        bus_respond_pb(s, &m.base);
    else
        bus_fail(s, ENOMEM, "out of memory");
    map_fini(&holders);
    arena_fini(&a);
}

static void done(void *ctx) {
    struct volumes_request *q = ctx;
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    struct bus_stream *s = pending_call_detach_stream(&q->call);
    if (q->remove) actions_release_volume(q->agent, q->remove->name);
    if (s && q->status < 0)
        bus_fail(s, -q->status, "%s", q->err.text);
    else if (s && (q->remove || q->create))
        bus_respond_pb(s, &empty.base);
    else if (s)
        answer_list(q, s);
    volumes_infos_free(q->list, q->n);
    free_request(q);
}

/* In use: a task of the set has it, running or not (yet). */
static bool wanted_by_a_task(const struct agent *a, const char *name) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(astore_tasks(a->core.store), &i, &key, &value);) {
        const struct astore_task *t = value;
        for (size_t k = 0; t->in_set && !t->end && k < t->spec->n_volumes; k++)
            if (str_eq(t->spec->volumes[k]->name, name)) return true;
    }
    return actions_volume_in_use(a, name);
}

static int claim_to_remove(struct agent *a, const Orlop__VolumeRef *m, struct err *err) {
    if (!m || !volumes_name_ok(m->name)) return err_say(err, -EINVAL, "invalid volume name");
    int r = *m->tenant ? workq_check_queue_limit(&a->core.threads[CORE_REMOVALS], m->name, err) : 0;
    if (r < 0) return r;
    /* The containers of a missing volume wait for it, or for this request. */
    if (wanted_by_a_task(a, m->name) && !volume_identity_is_missing(m->name))
        return err_say(err, -EBUSY, "volume %s is in use by a container on this node", m->name);
    /* The client retries, because the removal of an app also claims the volumes that it then keeps. */
    return actions_claim_volume(a, m->name)
               ? 0
               : err_say(err, -EAGAIN, "volume %s is already being removed", m->name);
}

static int check_create(const struct agent *a, const Orlop__VolumeCreateRequest *m,
                        struct err *err) {
    if (!m || !volumes_name_ok(m->name))
        return err_say(err, -EINVAL,
                       "invalid volume name '%.80s': use at most 200 letters, digits and _.-",
                       m ? m->name : "");
    if (orlop__volume_create_request__get_packed_size(m) > VOLUMES_MADE_BYTES)
        return err_say(err, -EINVAL, "volume %s: its labels and options take more than %d KiB",
                       m->name, VOLUMES_MADE_BYTES >> 10);
    if (strv_has(astore_volumes_gone(a->core.store), m->name) ||
        map_get(&a->volumes_going, m->name))
        return err_say(err, -EAGAIN, "volume %s is still being removed", m->name);
    Orlop__Volume v = ORLOP__VOLUME__INIT;
    v.name = v.key = m->name;
    v.options = m->options;
    v.n_options = m->n_options;
    return check_volume(&v, err);
}

static int read_request(struct volumes_request *q, struct agent *a, uint32_t method,
                        const uint8_t *body, size_t len, struct err *err) {
    if (method == ORLOP__METHOD__VOLUME_REMOVE) {
        q->remove = arena_unpack(&q->arena, &orlop__volume_ref__descriptor, body, len);
        return claim_to_remove(a, q->remove, err);
    }
    if (method == ORLOP__METHOD__VOLUME_LIST) {
        const Orlop__VolumeListRequest *m =
            arena_unpack(&q->arena, &orlop__volume_list_request__descriptor, body, len);
        q->sizes = m && m->sizes && !*m->tenant; /* it would have all others' walked, too */
        tenant_full(m ? m->tenant : "", "", q->asker);
        if (q->sizes && !usage_queue_has_capacity(&a->core, "", true))
            return err_say(err, -EAGAIN,
                           "too many concurrent disk usage requests on this node; retry");
        return workq_check_queue_limit(&a->core.threads[CORE_QUERIES], q->asker, err);
    }
    q->create = arena_unpack(&q->arena, &orlop__volume_create_request__descriptor, body, len);
    return check_create(a, q->create, err);
}

static void volumes_begin(struct agent *a, struct bus_stream *s, uint32_t method,
                          const uint8_t *body, size_t len) {
    struct err err = {0};
    struct volumes_request *q = mem_zalloc(sizeof *q);
    if (!q) {
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    arena_init(&q->arena, REQUEST_BUDGET);
    int r = read_request(q, a, method, body, len, &err);
    if (r < 0) {
        bus_fail(s, -r, "%s", err.text);
        free_request(q);
        return;
    }
    q->agent = a;
    paths_state(&a->core.paths, "volumes", q->dir);
    pending_call_accept(&q->call, s);
    const char *name = q->remove ? q->remove->name : q->create ? q->create->name : q->asker;
    enum core_work kind = q->remove ? CORE_REMOVALS : q->sizes ? CORE_WALKS : CORE_QUERIES;
    core_queue_job(&a->core, kind, name, run, done, q);
}

/* ---- logs, exec ---- */

static enum logs_task_state task_state(void *ctx, const char *id) {
    struct agent *a = ctx;
    const struct task *t = rec_task(&a->core.rec, id);
    if (!t || !t->st) return LOGS_TASK_UNKNOWN;
    bool ended = t->state >= TASK_SAVING && t->state != TASK_HALTED;
    return ended ? LOGS_TASK_ENDED : LOGS_TASK_LIVE;
}

static uint64_t container(void *ctx, const char *id) {
    struct agent *a = ctx;
    char buf[SPEC_NAME_MAX];
    const Orlop__TaskSpec *t = rec_task(&a->core.rec, id)->st->spec;
    const char *name = *t->spec->container_name ? t->spec->container_name : spec_task_name(t, buf);
    return str_hash(name, strlen(name));
}

static const char *app(void *ctx, const char *id) {
    struct agent *a = ctx;
    return core_app_of_task(&a->core, id);
}

static int select_retained(void *ctx, const Orlop__LogsRequest *q, struct log_selection *ret) {
    return log_archive_select(((struct agent *) ctx)->log_archive, q, ret);
}

static struct bus_conn *leader_conn(void *ctx) {
    const struct agent *a = ctx;
    return a->session ? asession_leader_conn(a->session) : NULL;
}

static const struct logs_ops logs_ops = {.task_state = task_state,
                                         .container = container,
                                         .app = app,
                                         .select_retained = select_retained};

static bool may_write(void *ctx, const char *id) {
    return task_state(ctx, id) == LOGS_TASK_LIVE;
}

static void log_trouble(void *ctx, const char *id, const char *why) {
    core_event(ctx, &(struct rec_event){.kind = REC_EV_LOG_TROUBLE, .task = id, .text = why});
}

static void last_sent(void *ctx, const char *id) {
    actions_flush_syslog_and_delete_files(ctx, id);
}

static const struct log_forward_ops forward_ops = {
    .may_write = may_write, .trouble = log_trouble, .last_sent = last_sent};

static void on_syslog_flushed(void *ctx, const char *id) {
    actions_delete_files(ctx, id);
}

static const struct syslog_forward_ops syslog_ops = {.may_write = may_write,
                                                     .flushed = on_syslog_flushed};

void requests_apply_syslog_setting(struct agent *a) {
    const Orlop__SyslogServer *server = astore_syslog_server(a->core.store);
    if (server && a->syslog && syslog_forward_set_server(a->syslog, server) == 0) return;
    syslog_forward_close(steal_ptr(&a->syslog), true);
    if (!server || !a->forwards) return; /* the latter: the agent is starting or exiting */

    int r =
        syslog_forward_new(a->core.loop, a->core.paths.state, server, &syslog_ops, a, &a->syslog);
    if (r < 0) core_fatal("cannot start forwarding logs", r);
    char name[SPEC_NAME_MAX];
    void *value;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (t->st)
            syslog_forward_follow(a->syslog, t->st->spec, spec_known_name(t->st->spec, name));
    }
}

/* CRIU thaws the cgroup while it saves: what began now would write files that the memory does not know of. */
static int check_not_saved(const struct agent *a, const struct task *t, struct err *err) {
    char name[SPEC_NAME_MAX];
    if (!memory_container_is_locked_by_criu(&a->core.paths, t)) return 0;
    return err_say(err, -EBUSY, "the memory of %s is being saved: try again",
                   spec_known_name(t->st->spec, name));
}

static int resolve(void *ctx, const Orlop__ExecRequest *req, struct arena *arena,
                   Orlop__KeeperExec *exec, int *ret_seccomp, struct err *err) {
    struct agent *a = ctx;
    const struct task *t = rec_task(&a->core.rec, req->task);
    if (!t || !t->st) return err_say(err, -ENOENT, "task %s is not on this node", req->task);
    char name[SPEC_NAME_MAX];
    if (t->state < TASK_RUNNING || t->state > TASK_STOPPING)
        return err_say(err, -ESRCH, "%s is not running", spec_known_name(t->st->spec, name));
    if (t->run.made != MADE_DESCRIBED)
        return err_say(err, -EAGAIN, "the agent has just started and is still inspecting %s; retry",
                       spec_known_name(t->st->spec, name));
    int r = check_not_saved(a, t, err);
    if (r < 0) return r;
    const struct prepared *p = t->parts.prepared;
    const Orlop__Service *s = t->st->spec->spec;
    exec->task = arena_strdup(arena, req->task);
    exec->env = p->merged.env;
    exec->n_env = p->merged.n_env;
    exec->user = arena_strdup(arena, *req->user ? req->user : p->merged.user);
    exec->cwd = arena_strdup(arena, *req->cwd ? req->cwd : p->merged.cwd);
    if (!exec->task || !exec->user || !exec->cwd)
        return err_set(err, -ENOMEM, "cannot start the exec process");
    return confine_exec(t->st->spec->app, s, req->privileged, exec, ret_seccomp, err);
}

static const char *app_of(void *ctx, const char *id) {
    return core_app_of_task(&((const struct agent *) ctx)->core, id);
}

static int look(void *ctx, const char *id, bool *ret_awaits, struct err *err) {
    struct agent *a = ctx;
    const struct task *t = rec_task(&a->core.rec, id);
    char name[SPEC_NAME_MAX];
    if (!t || !t->st) return err_say(err, -ENOENT, "task %s is not on this node", id);
    *ret_awaits = t->state == TASK_STARTING && t->pending & TASK_PENDING_CLIENT;
    if (*ret_awaits || (t->state >= TASK_RUNNING && t->state <= TASK_STOPPING)) return 0;
    return err_say(err, -ESRCH, "%s is not running", spec_known_name(t->st->spec, name));
}

static void client_came(void *ctx, const char *id) {
    core_task_event(&((struct agent *) ctx)->core, REC_EV_CLIENT, id);
}

static void send_signal(void *ctx, const char *id, int signal) {
    struct agent *a = ctx;
    const struct task *t = rec_task(&a->core.rec, id);
    int r = t ? klink_pass_signal(a->klink, id, t->boot, t->attempt, signal) : 0;
    (void) r; /* a keeper that is gone: its client hears so */
}

static int files(void *ctx, const char *id, struct copy_files *ret, struct err *err) {
    struct agent *a = ctx;
    const struct task *t = rec_task(&a->core.rec, id);
    char name[SPEC_NAME_MAX];
    if (!t || !t->st) return err_say(err, -ENOENT, "task %s is not on this node", id);
    *ret = (struct copy_files){.machine = microvm_wanted(t->st->spec->spec)};
    if (ret->machine && (t->state < TASK_RUNNING || t->state > TASK_STOPPING))
        return err_say(err, -ESRCH, "%s is not running: copying files needs a running micro-VM",
                       spec_known_name(t->st->spec, name));
    if (ret->machine && (t->run.freezing || t->run.paused))
        return err_say(err, -EBUSY, "%s is paused: copying files needs a running micro-VM",
                       spec_known_name(t->st->spec, name));
    if (ret->machine) return 0;
    int r = check_not_saved(a, t, err);
    if (r < 0) return r;
    if (t->state >= TASK_RUNNING && t->state <= TASK_STOPPING && t->run.pid > 0) {
        ret->pid = t->run.pid;
        ret->start_ticks = t->run.start_ticks;
        return 0;
    }
    bool stays_down = (t->state < TASK_PREPARING || t->state == TASK_CLOSING) &&
                      t->st->want == ORLOP__WANT__WANT_STOP && !t->st->last.boot; /* never begun */
    if ((t->state < TASK_SAVING && !stays_down) || t->state > TASK_GONE)
        return err_say(err, -EAGAIN, "%s is starting or stopping; retry",
                       spec_known_name(t->st->spec, name));
    return 0;
}

static int open_live_root(const struct copy_files *f, struct err *err) {
    int fd = process_open_proc_link(f->pid, f->start_ticks, "root", O_PATH | O_DIRECTORY);
    if (fd == -ESRCH) return err_say(err, -EAGAIN, "the container is exiting; retry");
    return fd < 0 ? err_set(err, fd, "cannot open the container's files") : fd;
}

static void mount_root(void *ctx, const Orlop__CopyRequest *req, copy_root_cb cb, void *cb_ctx) {
    struct agent *a = ctx;
    stopped_root_mount_for_copy(a, rec_task(&a->core.rec, req->task), req, cb, cb_ctx);
}

static const struct execs_ops execs_ops = {.app = app_of,
                                           .resolve = resolve,
                                           .look = look,
                                           .client_came = client_came,
                                           .signal = send_signal,
                                           .files = files,
                                           .open_root = open_live_root,
                                           .mount_root = mount_root};

/* SEEN has what RET has: a tenant's mounts may name many thousand. */
static int add_image(struct strv *ret, struct map *seen, const char *digest) {
    if (!*digest || map_get(seen, digest)) return 0;
    int r = map_set(seen, digest, ret);
    return r < 0 ? r : strv_add(ret, digest);
}

static int add_pinned(struct strv *ret, struct map *seen, const Orlop__Service *s) {
    int r = add_image(ret, seen, s->image_digest);
    for (size_t i = 0; r == 0 && i < s->n_mounts; i++)
        r = add_image(ret, seen, s->mounts[i]->image_digest);
    return r;
}

static bool is_of(const struct task *t, const char *whose) {
    const Orlop__TaskSpec *spec = t->st ? t->st->spec : NULL;
    if (!whose) return true;
    if (!str_eq(whose, AGENT_IMAGES_STARTED)) return spec && str_starts(spec->app, whose);
    return !spec || !t->st->owner.set || !spec->image_bytes || t->parts.prepared ||
           t->st->last.boot || t->ran;
}

static bool may_start_again(const struct task *t) {
    return t->state != TASK_GONE && t->state != TASK_DELETING;
}

static bool task_uses_image(const struct task *t, const char *digest) {
    if (t->parts.prepared && strv_has(&t->parts.prepared->images, digest)) return true;
    if (!t->st) return false;

    const Orlop__Service *s = t->st->spec->spec;
    for (size_t i = 0; i < s->n_mounts; i++)
        if (str_eq(s->mounts[i]->image_digest, digest)) return true;
    return str_eq(s->image_digest, digest);
}

static bool is_image_in_use(const struct agent *a, const char *digest) {
    void *t;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &t);)
        if (may_start_again(t) && task_uses_image(t, digest)) return true;
    return false;
}

/* Images of tasks that may (again) be started here. Without memory for one of them: the process
 * ends rather than have it removed. */
static void images_in_use(void *ctx, const char *whose, struct strv *ret) {
    struct agent *a = ctx;
    if (whose && str_starts(whose, "sha256:")) {
        if (is_image_in_use(a, whose) && strv_add(ret, whose) < 0)
            core_fatal("cannot list the images in use", -ENOMEM);
        return;
    }

    struct map seen = {0};
    const char *key;
    void *value;
    int r = 0;
    for (size_t i = 0; r == 0 && map_next(&a->core.rec.tasks, &i, &key, &value);) {
        const struct task *t = value;
        if (!may_start_again(t) || !is_of(t, whose)) continue;
        const struct strv none = {0}, *v = t->parts.prepared ? &t->parts.prepared->images : &none;
        for (size_t k = 0; r == 0 && k < v->n; k++) r = add_image(ret, &seen, v->v[k]);
        if (r == 0 && t->st) r = add_pinned(ret, &seen, t->st->spec->spec);
    }
    map_fini(&seen);
    if (r < 0) core_fatal("cannot list the images in use", r);
}

/* The store has forgotten which tenants run which images. */
static int recall_images(struct agent *a) {
    void *value;
    int r = 0;
    for (size_t i = 0; r == 0 && map_next(astore_tasks(a->core.store), &i, NULL, &value);) {
        const struct astore_task *t = value;
        const Orlop__TaskSpec *spec = t->spec;
        char tenant[TENANT_FULL_MAX];
        struct strv digests = {0};
        struct map seen = {0};
        if (!t->last.boot || !t->owner.set || !spec->image_bytes) continue;
        tenant_beside(spec->app, "", tenant);
        r = add_pinned(&digests, &seen, spec->spec);
        for (size_t k = 0; r == 0 && k < digests.n; k++)
            r = image_quota_restore_tenant_use(a->images, tenant, digests.v[k],
                                               microvm_wanted(spec->spec));
        map_fini(&seen);
        strv_fini(&digests);
    }
    return r;
}

int requests_new(struct agent *a) {
    int r = logs_new(a->core.loop, a->core.paths.state, &logs_ops, a, &a->logs);
    if (r == 0) r = log_archive_new(&a->core, leader_conn, a, &a->log_archive);
    if (r == 0)
        r = log_forwards_new(a->core.loop, a->core.paths.state, &forward_ops, a, &a->forwards);
    if (r == 0) requests_apply_syslog_setting(a);
    if (r == 0) r = execs_new(a->core.loop, a->klink, &execs_ops, a, &a->execs);
    if (r == 0) r = agent_images_new(a->core.loop, a->images, images_in_use, a, &a->image_requests);
    if (r == 0) r = recall_images(a);
    if (r == 0) r = history_new(&a->core, &a->history);
    if (r == 0) r = billing_init(&a->billing, &a->core);
    a->port_forwards.billing = &a->billing;
    list_init(&a->port_forwards.of_daemons);
    list_init(&a->port_forwards.of_sandbox_ports);
    list_init(&a->port_forwards.others);
    a->builds = (struct agent_builds){.core = &a->core, .bus = a->bus, .images = a->image_requests};
    return r;
}

void requests_close(struct agent *a) {
    history_close(steal_ptr(&a->history));
    traffic_close(steal_ptr(&a->traffic));
    agent_builds_close(&a->builds);
    execs_close(a->execs);
    logs_close(a->logs);
    log_archive_free(steal_ptr(&a->log_archive));
    log_forwards_close(a->forwards);
    syslog_forward_close(steal_ptr(&a->syslog), false);
    agent_images_free(a->image_requests);
    a->image_requests = NULL;
    a->execs = NULL;
    a->logs = NULL;
    a->forwards = NULL;
}

void requests_open(struct agent *a, struct bus_stream *s, uint32_t method, const uint8_t *body,
                   size_t len) {
    /* Its end waits for a moment without jobs. */
    if (!a->logs || (a->core.stop == CORE_HALTS && rec_halted(&a->core.rec))) {
        bus_fail(s, ESHUTDOWN, "the agent is shutting down");
        return;
    }
    switch (method) {
    case ORLOP__METHOD__VOLUME_LIST:
    case ORLOP__METHOD__VOLUME_REMOVE:
    case ORLOP__METHOD__VOLUME_CREATE:
        volumes_begin(a, s, method, body, len);
        return;
    case ORLOP__METHOD__LOGS:
        logs_open(a->logs, s, body, len);
        return;
    case ORLOP__METHOD__TASK_USAGE:
        usage_handle_request(&a->core, a->images, s, body, len);
        return;
    case ORLOP__METHOD__USAGE_HISTORY:
        history_handle_request(a->history, s, body, len);
        return;
    case ORLOP__USAGE_METHOD__NODE_USAGE_REPORT:
        billing_handle_report_request(&a->billing, s, body, len);
        return;
    case ORLOP__METHOD__NODE_COUNTERS:
        counters_serve(&a->core, traffic_meters(a->traffic), s, body, len);
        return;
    case ORLOP__METHOD__NODE_PREFLIGHT:
        preflight_handle_request(&a->core, a->ports, a->places, s, body, len);
        return;
    case ORLOP__PROGRAMS_METHOD__NODE_PROGRAMS:
        programs_handle_missing_query(&a->core, s, body, len);
        return;
    case ORLOP__METHOD__PORT_FORWARD:
        port_forward_handle_request(&a->core, &a->port_forwards, s, body, len);
        return;
    case ORLOP__BUILD_METHOD__BUILD_RUN:
        agent_builds_start_builder(&a->builds, s, body, len);
        return;
    case ORLOP__METHOD__EXEC:
        execs_handle_request(a->execs, s, body, len);
        return;
    case ORLOP__METHOD__ATTACH:
        attach_handle_request(a->execs, s, body, len);
        return;
    case ORLOP__BACKUP_METHOD__NODE_BACKUP:
        backup_jobs_handle_request(&a->backup_jobs, &a->core, a->images, s, body, len);
        return;
    case ORLOP__DATA_METHOD__NODE_DATA_SIZES:
        data_sizes_serve(&a->core, s, body, len);
        return;
    case ORLOP__METHOD__COPY:
        copy_handle_request(a->execs, s, body, len);
        return;
    default:
        if (asnapshots_dispatch_request(a->snapshots,
                                        a->session ? asession_leader_conn(a->session) : NULL, s,
                                        method, body, len))
            return;
        if (snap_transfer_handle_request(a->snapshots, a->image_requests, s, method, body, len))
            return;
        if (traffic_dispatch_request(a->traffic, s, method, body, len)) return;
        if (agent_images_request(a->image_requests, s, method, body, len)) return;
        bus_fail(s, ENOSYS, "this node does not support method %u", method);
    }
}
