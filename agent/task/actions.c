// SPDX-License-Identifier: Apache-2.0
/* Each pool job owns its input and result, and produces exactly one event. Failing to allocate a job is fatal. */
#include <errno.h>
#include <openssl/evp.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>

#include "agent/core/keeper_client.h"
#include "agent/exec/exec.h"
#include "agent/health/health.h"
#include "agent/health/hooks.h"
#include "agent/images/images.h"
#include "agent/logs/forward.h"
#include "agent/logs/logs.h"
#include "agent/logs/syslog_forward.h"
#include "agent/network/conntrack.h"
#include "agent/network/listen_check.h"
#include "agent/network/ports.h"
#include "agent/network/relink.h"
#include "agent/network/view.h"
#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/mounts.h"
#include "agent/prepare/orphans.h"
#include "agent/session/session.h"
#include "agent/snapshot/dirs.h"
#include "agent/snapshot/memory.h"
#include "agent/snapshot/snapshots.h"
#include "agent/task/actions.h"
#include "agent/task/live_update.h"
#include "agent/task/oom.h"
#include "agent/task/vm_suspension.h"
#include "agent/volumes/mount_helper.h"
#include "proto/base/hex.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "proto/model/shared_ns.h"
#include "proto/model/tenant.h"
#include "runtime/container/cgroup.h"

/* ---- prepare, describe ---- */

struct prepare_job {
    struct agent *agent;
    char id[TASK_ID_MAX];
    struct prepare_input in;
    struct arena
        arena; /* copies of specs; to describe, also its own: the task may be deleted meanwhile */
    struct prepared *out;
    size_t placed; /* of its places */
    int status;
    bool retry;
    char missing[IMAGE_DIGEST_MAX];
    struct err err;
};

/* Who it shares namespaces with runs: the reconciler has looked, but that may be a while ago. */
static int fill_join(struct prepare_job *j, const struct task *t, const char *service,
                     char id[static TASK_ID_MAX]) {
    const struct task *mate = *service ? rec_namespace_owner(t, service) : NULL;
    if (mate) snprintf(id, TASK_ID_MAX, "%s", mate->id);
    if (mate || !*service) return 0;
    j->retry = true;
    return err_say(&j->err, -EAGAIN, "cannot join the namespace of service %s: it is not running",
                   service);
}

/* As the scheduler makes it. */
static bool is_container(const Orlop__TaskSpec *t, const char *id) {
    const char *root = *t->root ? t->root : t->task;
    unsigned char digest[32];
    char text[2 * sizeof digest + 1];
    ensure(EVP_Digest(root, strlen(root), digest, NULL, EVP_sha256(), NULL) == 1);
    hex_encode(digest, sizeof digest, text);
    return str_eq(text, id);
}

/* The same for a container of another app, if MODE names one. */
static int fill_container(struct agent *a, struct prepare_job *j, const struct task *t,
                          const char *mode, char id[static TASK_ID_MAX]) {
    const char *wanted = shared_ns_container(mode);
    void *value;
    if (!wanted) return 0;
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &value);) {
        const struct task *o = value;
        if (!o->st || o->state != TASK_RUNNING || !is_container(o->st->spec, wanted)) continue;
        if (!tenant_eq(&t->st->owner, &o->st->owner) || microvm_wanted(o->st->spec->spec))
            return err_say(&j->err, -EPERM, "the namespaces of container %.12s cannot be shared",
                           wanted);
        snprintf(id, TASK_ID_MAX, "%s", o->id);
        return 0;
    }
    j->retry = true;
    return err_say(&j->err, -EAGAIN,
                   "cannot join the namespace of container %.12s: it is not running on this node",
                   wanted);
}

/* The kernel's number of its PID namespace; 0: it does not run. */
static ino_t pids_of(const struct task *t) {
    char path[32];
    struct stat st;
    snprintf(path, sizeof path, "/proc/%d/ns/pid", (int) t->run.pid);
    return t->run.pid > 0 && !t->run.exited && stat(path, &st) == 0 ? st.st_ino : 0;
}

/* A start in another's PID namespace has all rights at first, so no tracer may be there: proto/validate/check_shared_ns.c sees only one
 * revision of one app. Where those are that have joined one, and do not run yet or any more, is not known: they are awaited. */
static int check_tracers(struct agent *a, struct prepare_job *j, const struct task *t) {
    const ino_t shared = pids_of(rec_task(&a->core.rec, j->in.join_pid));
    const Orlop__Service *own = t->st->spec->spec;
    void *value;
    j->retry = !shared;
    if (!shared)
        return err_say(&j->err, -EAGAIN, "the container that owns the shared namespace has exited");
    for (size_t i = 0; map_next(&a->core.rec.tasks, &i, NULL, &value);) {
        const struct task *o = value;
        if (o == t || !o->st || !task_holds(o) || o->parts.kept_out ||
            !tenant_eq(&t->st->owner, &o->st->owner))
            continue;
        const Orlop__Service *s = o->st->spec->spec;
        bool traces = shared_ns_may_trace(s),
             joins = *s->pid_of || shared_ns_container(s->pid_mode);
        if (!traces && !(joins && shared_ns_may_trace(own))) continue;
        ino_t pids = pids_of(o);
        if (!pids && joins) {
            j->retry = true;
            return err_say(&j->err, -EAGAIN,
                           "%s, which shares a PID namespace, is starting or stopping", s->name);
        }
        if (!traces || pids != shared) continue;
        j->retry = (*own->pid_of && !own->oneoff) || task_leaves(o); /* an update ends a tracer */
        return err_say(&j->err, -EPERM,
                       "%s has SYS_PTRACE in the shared PID namespace, and could hijack this "
                       "container as it starts",
                       *s->container_name ? s->container_name : s->name);
    }
    return 0;
}

static int fill_joins(struct agent *a, struct prepare_job *j, const struct task *t) {
    const Orlop__Service *s = t->st->spec->spec;
    int r = fill_join(j, t, s->network_of, j->in.join_network);
    if (r == 0) r = fill_join(j, t, s->pid_of, j->in.join_pid);
    if (r == 0) r = fill_join(j, t, s->ipc_of, j->in.join_ipc);
    if (r == 0) r = fill_container(a, j, t, s->network_mode, j->in.join_network);
    if (r == 0) r = fill_container(a, j, t, s->pid_mode, j->in.join_pid);
    if (r == 0) r = fill_container(a, j, t, s->ipc_mode, j->in.join_ipc);
    const char *id = *j->in.join_network ? j->in.join_network
                     : *j->in.join_pid   ? j->in.join_pid
                                         : j->in.join_ipc;
    if (r < 0 || !*id) return r;
    const struct task *joined = rec_task(&a->core.rec, id);
    j->in.joined_pid = joined->run.pid;
    if (!*j->in.join_network) return 0;
    Orlop__TaskSpec bare = *joined->st->spec;
    bare.n_contents = 0; /* its secrets are its own */
    j->in.network_of = core_require_alloc(arena_copy(&j->arena, &bare.base));
    j->in.n_networks = aview_task_networks(a->view, j->in.network_of, j->in.networks);
    return 0;
}

/* `volumes_from`. Who follows takes such a volume over (inherit), so that of the latest that has it is
 * the one. */
const char **actions_find_borrowed(const struct agent *a, const struct task *t,
                                   struct arena *arena) {
    const Orlop__Service *s = t->st->spec->spec;
    char dir[VOLUMES_PATH_MAX];
    const char **dirs = core_require_alloc(arena_alloc(arena, (s->n_mounts + 1) * sizeof(char *)));
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        const struct task *o = NULL;
        if (!*m->of_service) continue;
        do o = rec_first_replica(t, m->of_service, o);
        while (o && !mounts_find_anonymous(&a->core.paths, o->id, m->target, dir));
        if (o) dirs[i] = core_require_alloc(arena_strdup(arena, dir));
    }
    return dirs;
}

static int fill_borrowed(struct agent *a, struct prepare_job *j, const struct task *t) {
    const Orlop__Service *s = t->st->spec->spec;
    j->in.borrowed = actions_find_borrowed(a, t, &j->arena);
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        if (!*m->of_service || j->in.borrowed[i]) continue;
        j->retry = true;
        return err_say(&j->err, -EAGAIN, "service %s has no volume at %s yet", m->of_service,
                       m->target);
    }
    return 0;
}

static void prepare_fill(struct agent *a, struct prepare_job *j, const struct task *t) {
    const Orlop__TaskSpec *spec = t->st->spec;
    snprintf(j->id, sizeof j->id, "%s", t->id);
    j->agent = a;
    j->in = (struct prepare_input){.paths = &a->core.paths,
                                   .owner = t->st->owner,
                                   .images = a->images,
                                   .microvm = &a->microvm,
                                   .task = spec,
                                   .boot = t->boot,
                                   .attempt = t->attempt,
                                   .oom_score = oom_initial_score(a->oom),
                                   .has_run = t->ran,
                                   .ret_missing = j->missing};
    arena_init(&j->arena, 64 << 20);
    j->in.n_networks = aview_task_networks(a->view, spec, j->in.networks);
    if (j->in.n_networks < spec->n_addresses) {
        j->status =
            err_say(&j->err, -ENONET, "one of the container's networks is unknown to this node");
        j->retry = true;
    }
}

static void prepare_run(void *ctx) {
    struct prepare_job *j = ctx;
    if (j->status < 0) return;
    j->status = prepare_task_run(&j->in, &j->out, &j->retry, &j->err);
}

static void keep(struct task *t, struct prepared *p) {
    prepared_free(t->parts.prepared);
    t->parts.prepared = p;
}

/* As the app writes it: the digest says what it is, this where it is. */
static const char *image_name(const Orlop__Service *s, const char *digest) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (str_eq(s->mounts[i]->image_digest, digest)) return s->mounts[i]->source;
    return s->image;
}

/* An image that is not here may come, and so may room for one that is. */
static void fetch(struct agent *a, struct prepare_job *j) {
    const Orlop__TaskSpec *spec = j->in.task;
    struct err why = {0};
    if (j->status == -EDQUOT)
        agent_images_enforce_quota(a->image_requests, spec->app, spec->image_bytes);
    if (!*j->missing) return;
    const struct agent_images_wanted w = {.digest = j->missing,
                                          .app = spec->app,
                                          .name = image_name(spec->spec, j->missing),
                                          .logins = spec->logins,
                                          .n_logins = spec->n_logins,
                                          .never_pull = spec->spec->never_pull,
                                          .image_bytes = spec->image_bytes,
                                          .machines = host_is_known(&a->core.address)};
    j->retry = agent_images_start_or_poll_fetch(a->image_requests, asession_leader_conn(a->session),
                                                &w, &why);
    j->err = why;
    if (!j->retry) err_wrap(&j->err, why.code, "image %s is not on this node", w.name);
}

static void prepare_end(struct prepare_job *j) {
    struct agent *a = j->agent;
    struct task *t = rec_task(&a->core.rec, j->id);
    ensure(t); /* it is not gone before this job has ended */
    a->core.jobs--;
    if (j->status == 0) {
        const struct spec_merged *m = &j->out->merged;
        const Orlop__Service *own = j->in.task->spec;
        bool check = m->health.enabled;
        bool images = m->n_argv != own->n_entrypoint + own->n_command;
        char command[TASK_COMMAND_MAX];
        str_join(m->argv, m->n_argv, command, sizeof command);
        keep(t, j->out);
        core_event(&a->core, &(struct rec_event){.kind = REC_EV_PREPARED,
                                                 .task = j->id,
                                                 .text = images ? command : NULL,
                                                 .health = check ? ORLOP__HEALTH__HEALTH_STARTING
                                                                 : ORLOP__HEALTH__HEALTH_NONE});
    } else {
        fetch(a, j);
        if (!str_eq(t->reason, j->err.text)) /* each sentence once */
            log_warn("task.prepare", "task=%s err=\"%s\" retry=%d", j->id, j->err.text, j->retry);
        core_event(&a->core, &(struct rec_event){.kind = REC_EV_PREPARE_FAILED,
                                                 .task = j->id,
                                                 .retry = j->retry,
                                                 .moves = *j->missing != 0,
                                                 .text = j->err.text});
    }
    arena_fini(&j->arena);
    mem_free(j);
}

static void place_next(struct prepare_job *j);

static void on_placed(void *ctx, int fd, bool file, const struct err *err) {
    struct prepare_job *j = ctx;
    const struct prepared_mount *p = &j->out->places[j->placed++];
    if (fd >= 0) {
        j->out->fds[p->mount->fd] = fd;
        p->mount->file = file;
        place_next(j);
        return;
    }
    j->err = *err;
    if (p->volume && fd != -EAGAIN) err_wrap(&j->err, fd, "volume %s", p->name);
    j->status = fd;
    j->retry = prepare_is_transient(fd);
    prepared_free(j->out);
    j->out = NULL;
    prepare_end(j);
}

/* One after the other, as another task may wait for the same. */
static void place_next(struct prepare_job *j) {
    const struct prepared *out = j->out;
    if (j->placed == out->n_places) {
        prepare_end(j);
        return;
    }
    const struct prepared_mount *p = &out->places[j->placed];
    int root = p->how.fills ? out->fds[out->spec.fd_root] : -1;
    mount_helper_mount(j->agent->places, p, root, on_placed, j);
}

static void prepare_done(void *ctx) {
    struct prepare_job *j = ctx;
    if (j->status == 0)
        place_next(j);
    else
        prepare_end(j);
}

static void refuse(struct agent *a, const struct task *t, bool retry, const char *text) {
    core_event(&a->core,
               &(struct rec_event){
                   .kind = REC_EV_PREPARE_FAILED, .task = t->id, .retry = retry, .text = text});
}

/* A volume that is to be deleted must not come to life again with its old content. One that is wanted
 * again meanwhile may still have a job on its way that deletes it. */
const char *actions_volume_going(const struct agent *a, const struct task *t) {
    const Orlop__TaskSpec *s = t->st->spec;
    for (size_t i = 0; i < s->n_volumes; i++) {
        const char *name = s->volumes[i]->name;
        if (strv_has(astore_volumes_gone(a->core.store), name) || map_get(&a->volumes_going, name))
            return name;
    }
    return NULL;
}

/* An OLD one that an earlier version has stored has no root that could be compared. */
static bool goes_on_with(const struct task *t, const struct task *old) {
    const char *root = t->st->spec->root, *other = old->st->spec->root;
    return str_empty(other) ? !str_eq(root, t->id) : str_eq(root, other);
}

/* PART of the files of those that had the slot before, from the last one that has it; SAME: only from
 * those whose root T goes on with. */
static int inherit_part(const struct agent *a, const struct task *t, const char *part, bool same,
                        struct err *err) {
    const struct task *last = NULL;
    int r = 0;
    while (r == 0 && (last = rec_predecessor(t, last))) {
        if (!same || goes_on_with(t, last))
            r = prepare_move_task_subdir(&a->core.paths, part, last->id, t->id);
        if (!same && last->st->orders.new_volumes) break; /* `up -V`: not from before it */
    }
    return r < 0 ? err_set(err, r, "cannot inherit the files of task %s", last->id) : 0;
}

/* Who follows another on a node goes on with its anonymous volumes, as with Docker, and a container that
 * is started again with its root; those between them may never have run. Here and not in the pool:
 * nobody deletes that task meanwhile. */
int actions_inherit(const struct agent *a, const struct task *t, struct err *err) {
    bool anew = t->st->orders.new_volumes;
    int r = snapdir_install_restored_parts(&a->core.paths, t, err);
    if (r == 0 && !anew) r = inherit_part(a, t, PREPARE_ANONYMOUS, false, err);
    if (r == 0) r = orphans_record_volume_allowance(&a->core.paths, t->st->spec, err);
    if (r < 0 || str_empty(t->st->spec->root)) return r;
    return inherit_part(a, t, PREPARE_ROOT, true, err);
}

static void prepare(struct agent *a, struct task *t) {
    char text[ERR_TEXT_MAX];
    struct err err = {0};
    /* First, for one that is refused as well: the old one may be deleted before the next. */
    int r = actions_inherit(a, t, &err);
    if (r < 0) {
        refuse(a, t, true, err.text);
        return;
    }
    const char *volume = actions_volume_going(a, t);
    if (volume) {
        snprintf(text, sizeof text, "waiting for volume %s to be removed", volume);
        refuse(a, t, true, text);
        return;
    }
    if (mount_helper_find_hung_source(a->places, t->st->spec, text)) {
        refuse(a, t, true, text);
        return;
    }
    /* The sweep would take the new files for nobody's. */
    r = a->sweeping ? -EINPROGRESS : aview_check_networks(a->view, t->st->spec, &err);
    if (r == -EINPROGRESS) {
        core_task_event(&a->core, REC_EV_DEFERRED, t->id);
        return;
    }
    if (r < 0) {
        refuse(a, t, r != -EADDRINUSE, err.text);
        return;
    }
    enum ports_answer ports = ports_task_status(a->ports, t->st->spec, text);
    if (ports == PORTS_UNKNOWN) core_task_event(&a->core, REC_EV_DEFERRED, t->id);
    if (ports == PORTS_REFUSED) refuse(a, t, false, text);
    if (ports != PORTS_HELD) return;
    struct prepare_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    memory_container_deny_unsafe_resume(&a->core, t);
    prepare_fill(a, j, t);
    if (j->status == 0) j->status = fill_joins(a, j, t);
    t->parts.kept_out = false;
    if (j->status == 0 && *j->in.join_pid) {
        j->status = check_tracers(a, j, t);
        t->parts.kept_out = j->status < 0; /* or two would wait for each other */
    }
    if (j->status == 0) j->status = fill_borrowed(a, j, t);
    a->core.jobs++; /* until prepare_end */
    core_queue_job(&a->core, CORE_TASKS, t->st->spec->app, prepare_run, prepare_done, j);
}

/* ---- an adopted sandbox: what was it made of ---- */

static void describe_run(void *ctx) {
    struct prepare_job *j = ctx;
    j->status = prepare_task_describe(&j->in, &j->out, &j->err);
}

/* Nothing waits for this job: its attempt may be over, and its task deleted. */
static void describe_done(void *ctx) {
    struct prepare_job *j = ctx;
    struct core *core = &j->agent->core;
    struct task *t = rec_task(&core->rec, j->id);
    bool asked = t && t->run.made == MADE_DESCRIBING && t->attempt == j->in.attempt && t->st;
    if (asked && j->status < 0 && !t->run.describe_after_ms)
        log_warn("task.describe",
                 "task=%s err=\"%s\" next=\"retry; no health check, stop signal TERM until then\"",
                 j->id, j->err.text);
    if (asked) keep(t, steal_ptr(&j->out));
    prepared_free(j->out);
    core_event(core, &(struct rec_event){.kind = REC_EV_DESCRIBED,
                                         .task = j->id,
                                         .attempt = j->in.attempt,
                                         .error = j->status});
    arena_fini(&j->arena);
    mem_free(j);
}

static void describe(struct agent *a, struct task *t) {
    struct err err = {0};
    int r = docker_socket_open(&a->docker, t, &err);
    if (r < 0 && r != -ENOENT) /* else an older release has started it */
        log_warn("task.docker", "task=%s err=\"%s\" next=\"no docker.sock until it restarts\"",
                 t->id, err.text);
    struct prepare_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    prepare_fill(a, j, t); /* networks do not matter */
    j->in.task = core_require_alloc(arena_copy(&j->arena, &t->st->spec->base));
    core_queue_job(&a->core, CORE_TASKS, j->in.task->app, describe_run, describe_done, j);
}

static void watch(struct agent *a, struct task *t) {
    struct prepared *p = t->parts.prepared; /* NULL: it is adopted */
    if (p && p->n_fds)
        prepared_release_fds_and_spec(p); /* an earlier START of this attempt has done it */
    if (t->state != TASK_RUNNING) return; /* no more, within the same step */
    actions__watch_sockets(t);
    listen_check_watch(&a->core, t);
    vm_suspension_watch(&a->core, t);
    health_watch(a->health, t);
    bool resumed = t->st && t->st->orders.swap && asnapshots_finish_memory_resume(a->snapshots, t);
    if (p && !resumed) hooks_run(&a->core, a->klink, t, HOOKS_POST_START);
}

/* ---- the keeper ---- */

/* A failed send is a connection that is gone: the next list puts it right. */
static void sent(const char *what, const struct task *t, int r) {
    if (r < 0 && r != -ENOTCONN)
        log_warn("keeper.send", "what=%s task=%s err=\"%s\"", what, t->id, err_text(r));
}

static void note_attempt(struct agent *a, const struct task *t) {
    struct err err = {0};
    struct astore_attempt at = {.boot = t->boot,
                                .attempt = t->attempt,
                                .restarts = t->restarts,
                                .failures = t->failures,
                                .health = t->run.health,
                                .halted = t->run.halted,
                                .frozen = t->run.freezing,
                                .signals = t->signals};
    int r = t->st ? astore_note_attempt(a->core.store, t->id, &at, &err) : 0;
    if (r < 0)
        log_warn("attempt.note", "task=%s err=\"%s\" next=\"rely on the monitor's record\"", t->id,
                 err.text);
}

static Orlop__Client client_of(const struct task *t) {
    const Orlop__OneOff *of = t->st->spec->spec->oneoff;
    if (of && of->attached)
        return of->input ? ORLOP__CLIENT__CLIENT_WRITES : ORLOP__CLIENT__CLIENT_READS;
    /* After a reboot the first attempt is no longer the one that somebody waits for. */
    return t->attempt == 1 && !t->ran ? t->st->orders.client : ORLOP__CLIENT__CLIENT_NONE;
}

/* The pipes of its client go along with the start, so that nothing that it prints is missed. False:
 * none is there yet. */
static bool add_client(struct agent *a, const struct task *t, struct prepared *p) {
    Orlop__Client client = client_of(t);
    int fds[3];
    if (client == ORLOP__CLIENT__CLIENT_NONE || p->n_fds == 0 || p->spec.attached) return true;
    bool writes = client == ORLOP__CLIENT__CLIENT_WRITES;
    if (attach_create_stdio_for_start(a->execs, t->id, writes && !p->spec.tty, fds) < 0)
        return false;
    Orlop__SandboxStreams *s = core_require_alloc(arena_alloc(&p->arena, sizeof *s));
    orlop__sandbox_streams__init(s);
    int32_t *const at[] = {&s->fd_stdin, &s->fd_stdout, &s->fd_stderr};
    for (size_t i = 0; i < array_len(at); i++) {
        *at[i] = fds[i] < 0 ? -1 : (int32_t) p->n_fds;
        if (fds[i] >= 0) p->fds[p->n_fds++] = fds[i];
    }
    p->spec.attached = s;
    return true;
}

/* It is prepared anew, and nothing is counted. */
static void start_later(struct agent *a, const struct task *t, const char *why) {
    core_event(&a->core, &(struct rec_event){.kind = REC_EV_START_FAILED,
                                             .task = t->id,
                                             .attempt = t->attempt,
                                             .error = -EBUSY,
                                             .phase = "agent",
                                             .text = why});
}

static void start(struct agent *a, struct task *t) {
    struct prepared *p = t->parts.prepared;
    struct err err = {0};
    if (!add_client(a, t, p)) {
        core_task_event(&a->core, REC_EV_NO_CLIENT, t->id);
        return;
    }
    note_attempt(a, t);
    if (p->n_fds == 0) {
        start_later(a, t, "the container monitor's response to the start request was lost");
        return;
    }
    if (docker_socket_open(&a->docker, t, &err) < 0) {
        start_later(a, t, err.text);
        return;
    }
    int r = klink_start(a->klink, &p->spec, p->fds, p->n_fds);
    sent("start", t, r);
    if (r == 0 && p->spec.attached) attach_on_container_started(a->execs, t->id, p->spec.tty);
    /* Used up: the keeper may be killed when its child has mounted the root, which no other can. */
    if (r == 0) prepared_release_fds_and_spec(p);
    if (r < 0 && r != -ENOTCONN) start_later(a, t, err_text(r));
}

static void send_signal(struct agent *a, struct task *t, int signal) {
    const struct prepared *p = t->parts.prepared;
    if (t->state == TASK_STOPPING) actions__watch_sockets(t);
    if (!signal && t->st) signal = t->st->orders.stop_signal;
    if (!signal) signal = p ? p->merged.stop_signal : SIGTERM;
    sent("signal", t, klink_signal(a->klink, t->id, t->boot, t->attempt, signal));
}

/* A frozen process answers no health check: they go on with it. */
static void freeze(struct agent *a, struct task *t, bool frozen) {
    char name[CGROUP_NAME_MAX];
    struct err err = {0};
    cgroup_name_of_task(&a->core.paths, t, name);
    if (frozen && memory_container_is_locked_by_criu(&a->core.paths, t))
        return; /* it is asked again */
    if (frozen) health_unwatch(t);
    bool stays = !frozen && t->parts.stilled; /* its snapshot lets it go on */
    int r = stays ? 1 : cgroup_freeze(a->core.paths.cgroup, name, frozen, &err);
    if (r < 0 && (frozen || r != -ENOENT)) /* it may have ended */
        log_warn("task.freeze", "task=%s frozen=%d err=\"%s\"", t->id, frozen, err.text);
    if (frozen && r != 0) {
        core_event(&a->core, &(struct rec_event){.kind = REC_EV_FROZEN,
                                                 .task = t->id,
                                                 .attempt = t->attempt,
                                                 .text = err.text});
    } else if (!frozen && t->state == TASK_RUNNING) {
        health_watch(a->health, t);
    }
}

/* ---- the end of a task ---- */

struct save {
    struct agent *agent;
    char id[TASK_ID_MAX];
};

static void saved(void *ctx) {
    struct save *s = ctx;
    core_task_event(&s->agent->core, REC_EV_SAVED, s->id);
    mem_free(s);
}

static void save_end(struct agent *a, const struct task *t, bool gone) {
    struct err err = {0};
    Orlop__TaskStatus status;
    task_status(t, &status);
    status.state = t->end;
    status.gone = gone;
    struct save *s = core_require_alloc(mem_zalloc(sizeof *s));
    s->agent = a;
    snprintf(s->id, sizeof s->id, "%s", t->id);
    int r = astore_stage_end(a->core.store, &status, &err);
    if (r == 0) r = writer_kick(a->core.writer, saved, s);
    if (r < 0) core_fatal("cannot store a task's final status", r);
}

/* ---- dispatch ---- */

void actions_forward_log(struct agent *a, struct task *t) {
    char name[SPEC_NAME_MAX];
    if (!t->st) return; /* a stray, or it is being deleted */
    log_forward_update(a->forwards, &t->parts.forward, t->st->spec,
                       spec_known_name(t->st->spec, name));
    if (a->syslog)
        syslog_forward_follow(a->syslog, t->st->spec, spec_known_name(t->st->spec, name));
}

/* Nothing new comes to T by the view: that is applied in which it was to leave. A newer one may be on its way. */
static bool has_left_view(struct agent *a, struct task *t) {
    uint64_t applied = aview_applied_idx(a->view), newest = astore_info(a->core.store)->idx;
    if (!t->parts.left_idx) t->parts.left_idx = newest;
    return applied == newest || applied >= t->parts.left_idx;
}

void actions_perform(struct agent *a, const struct rec_action *action) {
    struct task *t = action->task;
    switch (action->kind) {
    case REC_PREPARE:
        prepare(a, t);
        return;
    case REC_DISCARD:
        keep(t, NULL);
        return;
    case REC_START:
        start(a, t);
        return;
    case REC_DESCRIBE:
        describe(a, t);
        return;
    case REC_PRE_STOP:
        actions__watch_sockets(t);
        hooks_run(&a->core, a->klink, t, HOOKS_PRE_STOP);
        return;
    case REC_SIGNAL:
        send_signal(a, t, action->arg);
        return;
    case REC_CLOSE:
        sent("close", t, klink_close_task(a->klink, t->id));
        return;
    case REC_CLEAN:
        actions__clean(a, t, (uint32_t) action->arg);
        return;
    case REC_DRAIN_CHECK: /* while maps or proxy still send new ones, none is the last */
        if (!has_left_view(a, t) || !ports_settled(a->ports)) return;
        if (action->arg)
            conntrack_queue_drain_check(a->conns, t->st->spec);
        else
            core_task_event(&a->core, REC_EV_DRAINED, t->id);
        return;
    case REC_FORGET:
        if (t->st)
            conntrack_queue_flush(a->conns, t->st->spec,
                                  action->arg ? NET_FORGET_ALL : NET_FORGET_DATAGRAMS);
        return;
    case REC_WATCH:
        watch(a, t);
        live_update_task(a, t);
        relink_widen(&a->core, a->view, t);
        return;
    case REC_PROBE:
        if (t->state == TASK_RUNNING) health_watch(a->health, t);
        return;
    case REC_UNWATCH:
        listen_check_unwatch(t);
        vm_suspension_unwatch(t);
        health_unwatch(t);
        hooks_end(t);
        return;
    case REC_FREEZE:
        freeze(a, t, action->arg != 0);
        return;
    case REC_NOTE:
        note_attempt(a, t);
        return;
    case REC_SAVE:
        save_end(a, t, action->arg != 0);
        return;
    case REC_STATUS:
        asession_queue_task_status(a->session, t);
        logs_task_changed(a->logs, t->id);
        actions_forward_log(a, t);
        return;
    case REC_DELETE:
        actions__delete(a, t);
        return;
    case REC_RELIST:
        if (klink_list(a->klink) == -ENOMEM)
            core_fatal("cannot query the container monitor", -ENOMEM);
        return;
    }
}
