// SPDX-License-Identifier: Apache-2.0
#include "agent/images/builds.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "images.pb-c.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/bus/tunnel.h"
#include "proto/codec/arena.h"
#include "proto/platform/helper.h"
#include "proto/platform/sys.h"

enum { REQUEST_BYTES = 64 << 10 };

/* Freed when both the process and the stream have ended. */
struct agent_build {
    struct agent_build **slot;
    pid_t pid;
    struct helper_watch *process;
    struct bus_conn *scheduler; /* the stream's connection */
    bool has_tunnel;
};

/* ---- requests from builders ---- */

static struct bus_conn *scheduler_conn_of_builder(const struct agent_builds *all, pid_t builder) {
    for (size_t i = 0; i < AGENT_BUILDS_MAX; i++)
        if (all->running[i] && all->running[i]->pid == builder) return all->running[i]->scheduler;
    return NULL;
}

/* Starts or polls the fetch of NAME@DIGEST. -EINPROGRESS until the builder finds the image in the store. */
static void fetch_base_image(struct agent_builds *all, struct bus_stream *s, const uint8_t *body,
                             size_t len) {
    SCOPED_ARENA(a, REQUEST_BYTES);
    struct err why = {0};
    const Orlop__ImageRef *q = arena_unpack(&a, &orlop__image_ref__descriptor, body, len);
    const char *at = q ? strchr(q->name, '@') : NULL;
    char hex[IMAGE_HEX_MAX];
    if (!at || image_digest_parse(at + 1, hex, NULL) < 0) {
        bus_fail(s, -EBADMSG, "malformed request");
        return;
    }
    const struct agent_images_wanted w = {.digest = at + 1,
                                          .app = "",
                                          .name = q->name,
                                          .machines = host_is_known(&all->core->address)};
    struct bus_conn *scheduler =
        scheduler_conn_of_builder(all, bus_conn_peer(bus_stream_conn(s)).pid);
    bool retry = agent_images_start_or_poll_fetch(all->images, scheduler, &w, &why);
    bus_fail(s, retry && why.code == -EAGAIN ? -EINPROGRESS : -EIO, "%s", why.text);
}

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    struct agent_builds *all = ctx;
    bool allowed = method == ORLOP__METHOD__IMAGE_LIST || method == ORLOP__METHOD__IMAGE_RESOLVE ||
                   method == ORLOP__METHOD__IMAGE_IMPORT;
    if (method == ORLOP__IMAGES_METHOD__IMAGE_KEEP)
        fetch_base_image(all, s, body, len);
    else if (!allowed || !agent_images_request(all->images, s, method, body, len))
        bus_fail(s, -ENOSYS, "builders cannot call method %u", method);
}

static int listen_to_builders(struct agent_builds *all, struct err *err) {
    static const struct bus_conn_ops ops = {.request = on_request};
    char path[PATHS_FULL_MAX], url[PATHS_FULL_MAX + 8];
    if (all->listener) return 0;
    snprintf(url, sizeof url, "ipc://%s", paths_run(&all->core->paths, "build.sock", path));
    return bus_listen(all->bus, url, &ops, all, &all->listener, err);
}

/* ---- builder processes ---- */

static void free_if_ended(struct agent_build *b) {
    if (b->process || b->scheduler || b->has_tunnel) return;
    if (b->slot) *b->slot = NULL;
    mem_free(b);
}

static void on_builder_exit(void *ctx, int status) {
    struct agent_build *b = ctx;
    log_info("build.ended", "pid=%d status=0x%x", (int) b->pid, (unsigned) status);
    b->process = NULL;
    free_if_ended(b);
}

static void on_stream_freed(void *ctx) {
    struct agent_build *b = ctx;
    b->scheduler = NULL;
    free_if_ended(b);
}

static void on_tunnel_closed(void *ctx, const struct err *err) {
    struct agent_build *b = ctx;
    (void) err;
    b->has_tunnel = false;
    free_if_ended(b);
}

/* REQUEST becomes its standard input. */
static int spawn_builder(struct paths *p, int request, int channel, pid_t *ret, struct err *err) {
    char path[PROGRAM_PATH_MAX];
    const char *argv[] = {
        (char[]){"orlop"}, (char[]){"build"}, (char[]){"--as-builder"}, p->state, p->run, NULL};
    const struct program_fd fds[] = {{request, STDIN_FILENO}, {channel, HELPER_CONTROL}};
    int r = program_find(argv[0], "../../bin", path, err);
    if (r < 0) return r;
    r = program_spawn(path, argv, fds, array_len(fds), true, ret);
    return r < 0 ? err_set(err, r, "cannot start %s", path) : 0;
}

static int start_build(struct agent_builds *all, struct agent_build *b, struct bus_stream *s,
                       const uint8_t *body, size_t len, struct err *err) {
    auto_fd int request = sys_memfd_create("build", MFD_CLOEXEC);
    int r = request < 0 ? request : fd_pwrite_all(request, body, len, 0);
    if (r < 0) return err_set(err, r, "cannot store the request");

    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot create a socket");
    auto_fd int ours = pair[0], theirs = pair[1];
    r = listen_to_builders(all, err);
    if (r == 0) r = spawn_builder(&all->core->paths, request, theirs, &b->pid, err);
    if (r < 0) return r;
    r = helper_watch(all->core->loop, b->pid, on_builder_exit, b, &b->process);
    if (r < 0) return err_set(err, r, "cannot watch the builder");
    b->has_tunnel = tunnel_new(all->core->loop, ours, s, on_tunnel_closed, b) != NULL;
    if (!b->has_tunnel) return err_say(err, -ENOMEM, "out of memory");
    (void) steal_fd(&ours);
    b->scheduler = bus_stream_conn(s);
    bus_stream_on_free(s, on_stream_freed, b);
    return 0;
}

void agent_builds_start_builder(struct agent_builds *all, struct bus_stream *s, const uint8_t *body,
                                size_t len) {
    struct err err = {0};
    size_t i = 0;
    while (i < AGENT_BUILDS_MAX && all->running[i]) i++;
    if (i == AGENT_BUILDS_MAX) {
        bus_fail(s, -EBUSY, "the node is already running %d builds; retry later", AGENT_BUILDS_MAX);
        return;
    }
    struct agent_build *b = all->running[i] = mem_zalloc(sizeof *b);
    if (!b) {
        bus_fail(s, -ENOMEM, "out of memory");
        return;
    }
    b->slot = &all->running[i];
    if (start_build(all, b, s, body, len, &err) < 0) bus_fail(s, err.code, "%s", err.text);
    free_if_ended(b);
}

void agent_builds_close(struct agent_builds *all) {
    for (size_t i = 0; i < AGENT_BUILDS_MAX; i++) {
        struct agent_build *b = steal_ptr(&all->running[i]);
        if (!b) continue;
        b->slot = NULL;
        if (b->process) {
            (void) kill(b->pid, SIGKILL);
            helper_unwatch(steal_ptr(&b->process));
        }
        free_if_ended(b);
    }
    if (all->listener) bus_listener_close(steal_ptr(&all->listener));
}
