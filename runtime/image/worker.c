// SPDX-License-Identifier: Apache-2.0
/* Implements reader.h with a helper process, so the agent never parses an archive. */
#include "runtime/image/worker.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "runtime/image/limits.h"
#include "runtime/image/process.h"
#include "runtime/image/reader.h"

/* For an archive to come; for what is then done with it, while others wait for the store. */
enum { ARRIVE_MINUTES = 360, WORK_MINUTES = 60, TICK_MS = 1000 };

/* Until it says something. It may be the archive that speaks: then nothing but this ends it, or
 * keeps it from the whole disk. */
static int await(struct image_store *s, int control, int minutes, struct err *err) {
    struct pollfd p = {.fd = control, .events = POLLIN};
    for (int64_t end = clock_mono_ms() + minutes * INT64_C(60000); clock_mono_ms() < end;) {
        if (poll(&p, 1, TICK_MS) > 0) return 0;
        int r = image__check_space(&s->limits, 2, s->tmp, err);
        if (r < 0) return r;
    }
    return err_say(err, -ETIMEDOUT, "orlop-import timed out after %d minutes", minutes);
}

/* 1: all of a message. 0: it has hung up. */
static int receive(struct image_store *s, const struct helper *p, int minutes,
                   struct image_worker_message *m, struct err *err) {
    int r = await(s, p->control, minutes, err);
    return r < 0 ? r : image__import_helper_recv(p, m);
}

static int converse(struct image_store *s, const struct helper *p,
                    int (*arrived)(void *ctx, struct err *err), void *ctx, bool *ret_done,
                    struct err *err) {
    struct image_worker_message m;
    int more;
    while ((more = receive(s, p, arrived ? ARRIVE_MINUTES : WORK_MINUTES, &m, err)) > 0) {
        *ret_done = m.done;
        if (m.done && m.err.code >= 0) return 0;
        if (m.done) return err_say(err, m.err.code, "%s", m.err.text);
        if (!arrived) return err_say(err, -EPROTO, "unexpected message from orlop-import");
        int r = arrived(ctx, err);
        if (r < 0) return r;
        arrived = NULL; /* once: it takes a lock */
        if (send(p->control, &m, sizeof m, MSG_NOSIGNAL) < 0) break;
    }
    return more;
}

static int run(struct image_stage *g, const char *verb, const char *what, int in,
               int (*arrived)(void *ctx, struct err *err), void *ctx, struct err *err) {
    struct helper p;
    bool done = false;
    int r = image__import_helper_start(g, verb, what, in, &p, err);
    if (r < 0) return r;
    r = converse(g->store, &p, arrived, ctx, &done, err);
    return image__import_helper_stop(&p, r, done, err);
}

int image__read_archive(struct image_stage *g, int fd, const char *name,
                        int (*arrived)(void *ctx, struct err *err), void *ctx, struct err *err) {
    return run(g, g->foreign ? "foreign" : "archive", name ? name : "", fd, arrived, ctx, err);
}

int image__read_layers(struct image_stage *g, const char *manifest_hex, struct err *err) {
    return run(g, "layers", manifest_hex, STDIN_FILENO, NULL, NULL, err);
}

int image__make_disk(struct image_stage *g, int root, struct err *err) {
    return run(g, "disk", "", root, NULL, NULL, err);
}
