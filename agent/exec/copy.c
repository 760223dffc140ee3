// SPDX-License-Identifier: Apache-2.0
/* Copies files to or from a container as a tar stream. File systems can block indefinitely, so each copy has its own
 * thread, connected to an exec session by a pipe. A client disconnect closes the pipe, which ends the thread. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/core/job_thread.h"
#include "agent/exec/internal.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/fs/tree.h"
#include "runtime/linux/userns.h"

enum { COPIES_MAX = 16, COPIES_TENANT_MAX = 4, COPY_BUDGET = 64 << 10 };

struct copy {
    struct fair_share place; /* entry in execs.copies */
    struct session *session;
    const struct execs_ops *ops;
    struct copy_files files;
    struct arena arena; /* of the request */
    const Orlop__CopyRequest *request;
    int root;
    int tar;   /* the thread's end of the pipe */
    int notes; /* pipe for warnings, shown on the client's stderr */
    int status;
    size_t left_out;
    struct err err;
};

/* ---- the thread ---- */

static int copy_files(struct copy *c) {
    const Orlop__CopyRequest *r = c->request;
    uint32_t first_id = c->files.pid ? userns_of_root(c->root) : 0;
    const struct tree_copy how = {.path = r->path,
                                  .write = r->write,
                                  .follow = r->follow,
                                  .one_mount = r->one_mount,
                                  .into = r->into,
                                  .owners = r->owners,
                                  .changes = r->changes,
                                  .disks_only = c->place.owner.set,
                                  .first_id = first_id};
    sys_obey_quotas(true); /* volume quotas also apply to uploaded files */
    if (first_id) userns_create_files_as(first_id);
    int done = tree_copy(&how, c->root, c->tar, &c->left_out, &c->err);
    if (first_id) userns_create_files_as(0);
    sys_obey_quotas(false);
    return done;
}

static void close_copy_fds(struct copy *c) {
    fd_close(&c->root);
    fd_close(&c->tar);
    fd_close(&c->notes);
}

static void run_copy_thread(void *arg) {
    struct copy *c = arg;
    if (c->root < 0) c->root = c->ops->open_root(&c->files, &c->err);
    c->status = c->root;
    if (c->status >= 0) c->status = copy_files(c);
    if (c->status >= 0) tree_warn_skipped(c->left_out, c->notes);
    close_copy_fds(c);
}

/* ---- completion ---- */

static void on_done(void *ctx) {
    struct copy *c = ctx;
    struct session *x = c->session;
    fair_share_release(&c->place);
    if (x->state != EXEC_OVER && c->status < 0) {
        session__fail(x, c->status, c->err.text);
    } else if (x->state != EXEC_OVER) {
        x->state = EXEC_DRAINING;
        session__drain(x);
        if (x->state != EXEC_OVER) session__want(x);
    }
    arena_fini(&c->arena);
    mem_free(c);
    session__released(x);
}

/* ---- opening ---- */

/* For a micro-VM, a process inside the guest does the copy. */
static int start_copy_inside_vm(struct session *x, const Orlop__CopyRequest *r, struct err *err) {
    struct pipes p = {{-1, -1, -1}};
    Orlop__KeeperExec e = ORLOP__KEEPER_EXEC__INIT;
    Orlop__KeeperCopy c = ORLOP__KEEPER_COPY__INIT;
    c.path = r->path;
    c.write = r->write;
    c.into = r->into;
    c.owners = r->owners;
    c.follow = r->follow;
    c.one_mount = r->one_mount;
    c.changes = r->changes;
    e.task = r->task;
    e.copy = &c;
    int code = pipes__make(x, true, &p);
    if (code == 0) code = exec__send_keeper_request(x, &e, &p, -1);
    pipes__close(&p);
    return code < 0 ? err_set(err, code, "cannot start the copy") : 0;
}

static int start_thread(struct copy *c) {
    static const struct job_thread_ops thread_ops = {.run = run_copy_thread, .done = on_done};
    int r = job_thread_start(c->session->execs->loop, &thread_ops, c, NULL);
    return r < 0 ? err_set(&c->err, r, "cannot start the copy thread") : 0;
}

static void on_root_mounted(void *ctx, int root, const struct err *err) {
    struct copy *c = ctx;
    c->root = root;
    if (root < 0) c->err = *err;
    int r = root < 0 ? root : start_thread(c);
    if (r == 0) return;
    c->status = r;
    close_copy_fds(c);
    on_done(c);
}

static int start_copy(struct session *x, struct copy *c) {
    struct pipes p = {{-1, -1, -1}};
    struct execs *e = x->execs;
    int r = e->ops->files(e->ctx, c->request->task, &c->files, &c->err);
    if (r < 0) return r;
    if (c->files.machine) return start_copy_inside_vm(x, c->request, &c->err);
    r = pipes__make(x, true, &p);
    c->tar = steal_fd(&p.fds[c->request->write ? IN : OUT]);
    c->notes = steal_fd(&p.fds[ERR]);
    pipes__close(&p);
    if (r < 0) return err_set(&c->err, r, "cannot start the copy");
    fair_share_take(&e->copies, &c->place, x->place.app);
    if (c->files.pid)
        r = start_thread(c);
    else
        e->ops->mount_root(e->ctx, c->request, on_root_mounted, c);
    if (r < 0) {
        fair_share_release(&c->place);
        return r;
    }
    x->handles++; /* until on_done */
    session__report_started(x);
    return 0;
}

void copy_handle_request(struct execs *e, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct copy *c = mem_zalloc(sizeof *c);
    struct session *x = NULL;
    if (c) arena_init(&c->arena, COPY_BUDGET);
    if (c) c->request = arena_unpack(&c->arena, &orlop__copy_request__descriptor, body, len);
    if (c && (!c->request || !*c->request->path))
        bus_fail(s, -EINVAL, "malformed copy request");
    else if (!c)
        bus_fail(s, -ENOMEM, "out of memory");
    else if (!fair_share_is_free(&e->copies, e->ops->app(e->ctx, c->request->task), COPIES_MAX,
                                 COPIES_TENANT_MAX))
        bus_fail(s, -EBUSY, "too many copies in progress on the container's node; retry later");
    else
        x = session__new(e, s, c->request->task, false);
    if (x) {
        c->session = x;
        c->ops = e->ops;
        c->tar = c->notes = c->root = -1;
        int r = start_copy(x, c);
        if (r == 0 && !c->files.machine) return; /* on_done frees C */
        if (r < 0) session__fail(x, c->err.code, c->err.text);
        close_copy_fds(c);
    }
    if (c) arena_fini(&c->arena);
    mem_free(c);
}
