// SPDX-License-Identifier: Apache-2.0
/* orlop-import: the sandboxed helper that unpacks an archive for the agent (see worker.h). */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/image/archive/confine.h"
#include "runtime/image/reader.h"
#include "runtime/image/worker.h"

static int say(bool done, const struct err *err) {
    struct image_worker_message m = {.done = done, .err = *err};
    return send(HELPER_CONTROL, &m, sizeof m, MSG_NOSIGNAL) == sizeof m ? 0 : -errno;
}

static bool agent_is_there(void) {
    char c;
    return recv(HELPER_CONTROL, &c, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && errno == EAGAIN;
}

/* The agent takes its store's lock, or hangs up. */
static int on_arrived(void *ctx, struct err *err) {
    struct image_worker_message m;
    (void) ctx;
    int r = say(false, err);
    if (r == 0 && recv(HELPER_CONTROL, &m, sizeof m, 0) != sizeof m) r = -ECANCELED;
    return r < 0 ? err_set(err, r, "the agent has disconnected") : 0;
}

/* The store as the agent has it open and locked: its directories alone. */
static int open_store(char *path, const char *stage, struct image_store *s, struct image_stage *g,
                      struct err *err) {
    const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    auto_free char *own = mem_printf("%s/tmp/%s", path, stage);
    int r = own ? image__confine(path, own, &s->dir, &g->dir, err)
                : err_set(err, -ENOMEM, "cannot import the image");
    if (r < 0) return r;
    s->path = path;
    s->limits = image__limits_default;
    s->blobs = openat(s->dir, "blobs/sha256", flags);
    s->layers = openat(s->dir, "layers", flags);
    g->store = s;
    return s->blobs < 0 || s->layers < 0 ? err_set(err, -errno, "cannot open %s", path) : 0;
}

int main(int argc, char *argv[]) {
    struct image_store s = {0};
    struct image_stage g = {0};
    struct err err = {0};
    /* With the thread that asked goes the lock under which we work. */
    if (argc < 5 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || !agent_is_there()) {
        (void) fputs("orlop-import is started by `orlop agent`\n", stderr);
        return 2;
    }
    int r = open_store(argv[1], argv[2], &s, &g, &err);
    if (argc > 5) g.room = strtoull(argv[5], NULL, 10);
    g.foreign = str_eq(argv[3], "foreign");
    if (r == 0 && (g.foreign || str_eq(argv[3], "archive")))
        r = image__read_archive(&g, STDIN_FILENO, str_empty(argv[4]) ? NULL : argv[4], on_arrived,
                                NULL, &err);
    else if (r == 0 && str_eq(argv[3], "layer"))
        r = image__read_layer(&g, argv[4], &err);
    else if (r == 0 && str_eq(argv[3], "disk"))
        r = image__make_disk(&g, STDIN_FILENO, &err);
    else if (r == 0)
        r = image__read_layers(&g, argv[4], &err);
    err.code = r;
    /* What runs at exit, as a sanitizer's, may need calls that the filter refuses. */
    _exit(say(true, &err) < 0);
}
