// SPDX-License-Identifier: Apache-2.0
/* A helper that uses no CPU for MOUNT_HELPER_STALL_MS counts as hung, and its waiters fail. If it finishes later, its
 * mount is closed and retries succeed. It is killed once no task wants the mount, but may linger if uninterruptible. */
#include "agent/volumes/mount_helper.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/volumes/mount_server.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/platform/helper.h"

enum { POLL_INTERVAL_MS = 500, STATUS_MAX = 16 << 10 };

static const char program_name[] = "orlop-mount";

struct waiter {
    struct list node;
    const struct prepared_mount *what;
    int root;
    mount_helper_cb cb;
    void *ctx;
};

struct place {
    struct places *places;
    char *name;
    struct list waiting;  /* the helper works for the first waiter */
    struct helper helper; /* orlop-mount */
    struct helper_watch *watch;
    uint64_t switches; /* the helper's context switches at the last poll */
    int64_t moved_ms;  /* when that number last changed */
    bool hangs;
    int64_t wanted_ms;
    char text[ERR_TEXT_MAX]; /* the error message while it hangs */
};

struct places {
    struct core *core;
    struct map all; /* name -> struct place: mount sources that have waiters or are hung */
    struct timer look;
};

/* ---- waiters ---- */

static void complete_waiter(struct waiter *w, int fd, bool file, const struct err *err) {
    mount_helper_cb cb = w->cb;
    void *ctx = w->ctx;
    list_del(&w->node);
    mem_free(w);
    cb(ctx, fd, file, err);
}

static struct waiter *first_waiter(const struct place *p) {
    return list_empty(&p->waiting) ? NULL : list_entry(p->waiting.next, struct waiter, node);
}

/* ---- the helper process ---- */

static int send_request(const struct place *p, const struct waiter *w, struct err *err) {
    auto_free struct mount_request *q = mem_alloc(sizeof *q);
    if (!q) return err_set(err, -ENOMEM, "cannot send a request to %s", program_name);
    int r = mount_pack(&w->what->how, q, err);
    if (r < 0) return r;
    r = helper_send(p->helper.control, q, sizeof *q, w->root);
    return r < 0 ? err_set(err, r, "cannot send a request to %s", program_name) : 0;
}

static void on_exited(void *ctx, int wait_status);

/* The request is sent last: until then the helper cannot hang, so it is safe to wait for it after a failure. */
static int start_helper(struct place *p, const struct waiter *w, struct err *err) {
    int r = helper_start(&p->helper, (const char *[]){program_name, NULL}, -1, err);
    if (r < 0) return r;
    r = helper_watch(p->places->core->loop, p->helper.pid, on_exited, p, &p->watch);
    if (r < 0) {
        fd_close(&p->helper.control);
        return err_set(err, r, "cannot watch %s", program_name);
    }
    p->switches = 0;
    p->moved_ms = clock_mono_ms();
    r = send_request(p, w, err);
    if (r == 0) return 0;
    helper_unwatch(p->watch);
    (void) helper_stop(&p->helper, SIGKILL);
    return r;
}

/* ---- one mount source ---- */

static void mount_source_free(struct place *p) {
    (void) map_del(&p->places->all, p->name);
    if (!map_len(&p->places->all)) timer_stop(&p->places->look);
    mem_free(p->name);
    mem_free(p);
}

/* Starts a helper for the next waiter, failing those for which it cannot. Frees P if none is
 * left. */
static void serve_next_waiter(struct place *p) {
    struct err err = {0};
    p->hangs = false;
    for (struct waiter *w; (w = first_waiter(p)) && start_helper(p, w, &err) < 0;)
        complete_waiter(w, err.code, false, &err);
    if (!first_waiter(p)) mount_source_free(p);
}

static int read_response(const struct place *p, bool *ret_file, struct err *err) {
    struct mount_response a;
    int fd;
    int r = helper_recv(p->helper.control, &a, sizeof a, &fd);
    if (r <= 0) return err_say(err, -EAGAIN, "%s exited unexpectedly", program_name);
    a.err.text[sizeof a.err.text - 1] = 0;
    *ret_file = a.file;
    if (a.err.code == 0 && fd >= 0) return fd;
    fd_close(&fd);
    return err_say(err, a.err.code < 0 ? a.err.code : -EPROTO, "%s", a.err.text);
}

static void on_exited(void *ctx, int) {
    struct place *p = ctx;
    struct err err = {0};
    bool file = false;
    int fd = read_response(p, &file, &err);
    fd_close(&p->helper.control);
    struct waiter *w = p->hangs ? NULL : first_waiter(p);
    if (!w) {
        if (fd >= 0) log_info("place.answers", "place=%s", p->name);
        fd_close(&fd); /* the waiter has failed already, and will retry */
        serve_next_waiter(p);
        return;
    }
    list_del(&w->node);
    list_init(&w->node);
    serve_next_waiter(p);
    complete_waiter(w, fd, file, &err);
}

/* ---- hang detection ---- */

/* A process blocked on a server has no context switches, unlike one that is busy copying. */
static uint64_t context_switches(pid_t pid) {
    char path[48];
    auto_free char *text = NULL;
    snprintf(path, sizeof path, "/proc/%d/status", (int) pid);
    if (fd_read_file(AT_FDCWD, path, STATUS_MAX, &text, NULL) < 0) return 0;
    uint64_t sum = 0;
    for (const char *s = text; (s = strstr(s, "ctxt_switches:")); s++)
        sum += strtoull(s + strlen("ctxt_switches:"), NULL, 10);
    return sum;
}

static void report_hang_to_waiters(struct place *p) {
    struct err err = {0};
    struct waiter *w = first_waiter(p);
    if (w) mount_server_format_hang_error(&w->what->how, w->what->volume, p->text);
    log_warn("place.hangs", "what=\"%s\" next=\"retry until it responds\"", p->text);
    (void) err_say(&err, -EAGAIN, "%s", p->text);
    p->hangs = true;
    while ((w = first_waiter(p))) complete_waiter(w, err.code, false, &err);
}

static void look(struct place *p, int64_t now_ms) {
    uint64_t switches = context_switches(p->helper.pid);
    if (switches != p->switches) p->moved_ms = now_ms;
    p->switches = switches;
    if (!p->hangs && now_ms - p->moved_ms >= MOUNT_HELPER_STALL_MS) report_hang_to_waiters(p);
    if (p->hangs && now_ms - p->wanted_ms >= MOUNT_HELPER_WANTED_MS)
        (void) kill(p->helper.pid, SIGKILL);
}

/* Failed waiters do not retry synchronously, so the map does not change during the loop. */
static void on_poll(void *ctx) {
    const struct places *p = ctx;
    void *place;
    int64_t now_ms = clock_mono_ms();
    for (size_t i = 0; map_next(&p->all, &i, NULL, &place);) look(place, now_ms);
}

/* ---- interface ---- */

static struct place *mount_source_new(struct places *p, const char *name) {
    struct place *x = core_require_alloc(mem_zalloc(sizeof *x));
    x->places = p;
    x->name = core_require_alloc(mem_strdup(name));
    list_init(&x->waiting);
    if (map_set(&p->all, name, x) < 0) core_fatal("cannot track a mount", -ENOMEM);
    if (map_len(&p->all) == 1)
        timer_repeat(&p->look, p->core->loop, POLL_INTERVAL_MS, POLL_INTERVAL_MS, on_poll, p);
    return x;
}

void mount_helper_mount(struct places *p, const struct prepared_mount *what, int root,
                        mount_helper_cb cb, void *ctx) {
    struct place *x = map_get(&p->all, what->name);
    bool is_new = !x;
    if (x && x->hangs) {
        struct err err = {0};
        (void) err_say(&err, -EAGAIN, "%s", x->text);
        cb(ctx, err.code, false, &err);
        return;
    }
    struct waiter *w = core_require_alloc(mem_zalloc(sizeof *w));
    if (!x) x = mount_source_new(p, what->name);
    *w = (struct waiter){.what = what, .root = root, .cb = cb, .ctx = ctx};
    list_add_tail(&x->waiting, &w->node);
    x->wanted_ms = clock_mono_ms();
    if (is_new) serve_next_waiter(x);
}

static const char *mount_source_name(const Orlop__TaskSpec *task, const Orlop__Mount *m) {
    if (m->kind == ORLOP__MOUNT__KIND__BIND) return m->source;
    for (size_t i = 0; i < task->n_volumes; i++)
        if (m->kind == ORLOP__MOUNT__KIND__VOLUME && str_eq(task->volumes[i]->key, m->source))
            return task->volumes[i]->name;
    return "";
}

bool mount_helper_find_hung_source(struct places *p, const Orlop__TaskSpec *task,
                                   char text[static ERR_TEXT_MAX]) {
    for (size_t i = 0; map_len(&p->all) && i < task->spec->n_mounts; i++) {
        struct place *x = map_get(&p->all, mount_source_name(task, task->spec->mounts[i]));
        if (!x || !x->hangs) continue;
        x->wanted_ms = clock_mono_ms();
        memcpy(text, x->text, ERR_TEXT_MAX);
        return true;
    }
    return false;
}

int mount_helper_new(struct core *core, struct places **ret) {
    struct places *p = mem_zalloc(sizeof *p);
    if (!p) return -ENOMEM;
    p->core = core;
    *ret = p;
    return 0;
}

void mount_helper_close(struct places *p) {
    if (!p) return;
    map_each (struct place, x, &p->all) {
        ensure(list_empty(&x->waiting));
        (void) kill(x->helper.pid, SIGKILL); /* reaped by the process that inherits it */
        helper_unwatch(x->watch);
        fd_close(&x->helper.control);
        mem_free(x->name);
        mem_free(x);
    }
    map_fini(&p->all);
    timer_stop(&p->look);
    mem_free(p);
}
