// SPDX-License-Identifier: Apache-2.0
#include "image_import.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/fdio.h"
#include "cli/output/render.h"
#include "image_pull.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/tenant_image.h"
#include "proto/platform/program.h"

enum { CHUNK_MAX = 64 << 10, ANSWER_MAX = 4 << 20, SHOW_MS = 200 };

struct import {
    const char *source;
    const char *name; /* name NULL: what the archive says */
    struct client *client;
    struct bus_stream *stream; /* NULL: over */
    struct inlet in;
    pid_t tar; /* packs a directory; 0: none */
    int tar_status;
    bool end, show, built;
    int fd, read_error;
    char pending[CHUNK_MAX];
    size_t n_pending;
    uint64_t sent, size; /* size 0: unknown */
    int64_t shown_at;
    char *ret_digest; /* may be NULL */
    struct buf answer;
    struct err err;
};

static void show(struct import *m, bool last) {
    char sent[RENDER_BYTES_MAX], size[RENDER_BYTES_MAX];
    int64_t now = clock_mono_ms();
    if (!m->show || (!last && now - m->shown_at < SHOW_MS)) return;
    m->shown_at = now;
    fprintf(stderr, "\r%s: %s%s%s\033[K%s", m->source, render_bytes(m->sent, sent),
            m->size ? " of " : "", m->size ? render_bytes(m->size, size) : "", last ? "\n" : "");
}

/* An archive that ended because its packing failed is none. */
static void send_end(struct import *m) {
    if (m->tar) m->tar_status = program_wait(m->tar);
    m->tar = 0;
    if (m->tar_status)
        bus_cancel(m->stream);
    else
        bus_end(m->stream);
    m->end = false;
}

static void pump(struct import *m) {
    if (!m->stream) return;
    if (m->n_pending) {
        int r = bus_send(m->stream, m->pending, m->n_pending);
        if (r == -EAGAIN) {
            inlet_off(&m->in);
            return;
        }
        m->sent += m->n_pending;
        m->n_pending = 0;
        show(m, false);
    }
    if (m->end)
        send_end(m);
    else
        inlet_on(&m->in);
}

static void on_input(void *ctx, const char *data, ssize_t n) {
    struct import *m = ctx;
    if (n < 0) {
        m->read_error = (int) n;
        if (m->stream) bus_cancel(m->stream);
        return;
    }
    if (n == 0)
        m->end = true;
    else
        memcpy(m->pending, data, (size_t) n);
    m->n_pending = (size_t) n;
    pump(m);
}

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct import *m = ctx;
    (void) s;
    buf_add(&m->answer, body, len);
}

static void on_end(void *ctx, struct bus_stream *s) {
    (void) ctx;
    bus_end(s);
}

static void on_writable(void *ctx, struct bus_stream *s) {
    (void) s;
    pump(ctx);
}

static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct import *m = ctx;
    (void) s;
    m->stream = NULL;
    m->err = *err;
    inlet_off(&m->in);
}

static const struct bus_stream_ops ops = {on_data, on_end, on_writable, on_closed};

/* All that an image can hold of DIR: owners, attributes (ACLs are some), links; nothing of other
 * file systems. Only files of a root file system may have holes: the blobs of a layout are hashed. */
int image_import_pack_directory(const char *dir, pid_t *ret_tar) {
    auto_free char *layout = need(mem_printf("%s/oci-layout", dir));
    bool holes = access(layout, F_OK) < 0;
    const char *argv[] = {
        (char[]){"tar"},
        (char[]){"--create"},
        (char[]){"--file=-"},
        (char[]){"--format=pax"},
        (char[]){"--pax-option=delete=atime,delete=ctime"},
        (char[]){"--sort=name"},
        (char[]){"--numeric-owner"},
        (char[]){"--xattrs"},
        (char[]){"--xattrs-include=*"},
        (char[]){"--one-file-system"},
        (char[]){"--warning=no-file-ignored"}, /* sockets mean nothing in an image */
        (char[]){"--directory"},
        dir,
        (char[]){"."},
        holes ? (char[]){"--sparse"} : NULL,
        NULL};
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) < 0) return -errno;
    const struct program_fd out = {fds[1], STDOUT_FILENO};
    (void) unsetenv("TAR_OPTIONS");
    (void) setenv("LC_ALL", "C", 1); /* names are bytes */
    int r = program_spawn("/bin/tar", argv, &out, 1, false, ret_tar);
    fd_close(&fds[1]);
    if (r < 0) fd_close(&fds[0]);
    return r < 0 ? r : fds[0];
}

static int open_source(struct import *m) {
    struct stat st;
    if (str_eq(m->source, "-")) {
        m->fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
        return m->fd < 0 ? cli_fail(EXIT_FAILED, "the standard input is closed") : 0;
    }
    if (stat(m->source, &st) < 0)
        return cli_fail(errno == ENOENT ? EXIT_NOT_FOUND : EXIT_FAILED, "%s: %s", m->source,
                        err_text(errno));
    if (S_ISDIR(st.st_mode)) {
        m->fd = image_import_pack_directory(m->source, &m->tar);
        return m->fd < 0 ? cli_fail(EXIT_FAILED, "pack %s: tar: %s", m->source, err_text(m->fd))
                         : 0;
    }
    if (!S_ISREG(st.st_mode) && !S_ISFIFO(st.st_mode))
        return cli_fail(EXIT_FAILED, "%s is neither a file nor a directory nor a pipe", m->source);
    m->size = S_ISREG(st.st_mode) ? (uint64_t) st.st_size : 0;
    m->fd = open(m->source, O_RDONLY | O_CLOEXEC);
    return m->fd < 0 ? cli_fail(EXIT_FAILED, "%s: %s", m->source, err_text(errno)) : 0;
}

/* The name that was asked for, of all that the image has by now. */
static const char *name_of(const struct import *m, const Orlop__ImageInfo *info) {
    size_t n = m->name ? strlen(m->name) : 0;
    for (size_t i = 0; n && i < info->n_names; i++) {
        const char *have = info->names[i];
        if (str_starts(have, m->name) && (have[n] == 0 || have[n] == ':')) return have;
    }
    return info->n_names ? info->names[0] : "<none>";
}

static void say_loaded(const Orlop__ImageInfo *info) {
    for (size_t i = 0; i < info->n_names; i++) printf("Loaded image: %s\n", info->names[i]);
    if (!info->n_names) printf("Loaded image ID: %s\n", info->digest);
}

static int say_result(struct import *m, enum import_print says) {
    if (m->read_error)
        return cli_fail(EXIT_FAILED, "read %s: %s", m->source, err_text(m->read_error));
    if (m->tar_status)
        return cli_fail(EXIT_FAILED, "cannot archive %s: see the errors from tar", m->source);
    if (m->err.code)
        return cli_fail(cli_exit_of(m->err.code) == EXIT_NOT_RUNNING ? EXIT_NOT_RUNNING
                                                                     : EXIT_FAILED,
                        "%s: %s", m->source, m->err.text[0] ? m->err.text : err_text(m->err.code));
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__ImageInfo *info =
        arena_unpack(&a, &orlop__image_info__descriptor, buf_str(&m->answer), m->answer.len);
    char size[RENDER_BYTES_MAX];
    if (info) image_make_printable(info);
    if (info && info->n_names == 1 && image_name_is_of_tenant(info->names[0])) {
        auto_free char *own = need(tenant_image_name_from_stored(info->names[0]));
        info->names[0] = need(arena_strdup(&a, own));
        int r = image_await_name(m->client, own, info->digest); /* only the log has that name */
        if (r) return r;
    }
    if (info && m->ret_digest) snprintf(m->ret_digest, IMPORT_DIGEST_MAX, "%s", info->digest);
    if (info && says == IMPORT_PRINT_DIGEST)
        puts(info->digest);
    else if (info && says == IMPORT_PRINT_LOADED)
        say_loaded(info);
    else if (info && says == IMPORT_PRINT_ALL)
        printf("%s  %s  %s\n", name_of(m, info), info->digest,
               render_bytes(info->size_bytes, size));
    if (info && (says == IMPORT_PRINT_LOADED || says == IMPORT_PRINT_ALL))
        image_warn_missing_platforms(name_of(m, info), info, "imported");
    return info ? EXIT_OK : cli_fail(EXIT_FAILED, "malformed response from the scheduler");
}

static int transfer(struct import *m, const char *name) {
    Orlop__ImageImportRequest q = ORLOP__IMAGE_IMPORT_REQUEST__INIT;
    if (name) q.name = name;
    q.built = m->built;
    int r = inlet_open(&m->in, client_loop(m->client), m->fd, on_input, m);
    if (r == 0)
        r = client_request(m->client, ORLOP__METHOD__IMAGE_IMPORT, &q.base, &ops, m, &m->stream);
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err_text(r));
    inlet_on(&m->in);
    for (bool stopped = false; m->stream;) {
        client_run_once(m->client);
        if (stopped || !client_interrupted(m->client) || !m->stream) continue;
        stopped = true;
        bus_cancel(m->stream);
    }
    show(m, true);
    return client_interrupted(m->client) ? EXIT_INTERRUPTED : 0;
}

/* A pipe can be sent only once, so a node that is just starting is waited for with a question that may be repeated. */
static int await_node(struct client *c) {
    char name[] = "none"; /* no matter which: it is the answer that counts */
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    struct err err = {0};
    Orlop__ImageInfo *answer;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    q.name = name;
    int r = client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &a, &answer, &err);
    return r == -EINTR ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
}

/* Only a built image has RET_DIGEST. */
static int import(struct client *c, const char *source, const char *name, enum import_print says,
                  char *ret_digest, bool *ret_no_space) {
    static struct import m; /* not for the stack */
    memset(&m, 0, sizeof m);
    m.source = source;
    m.name = name;
    m.client = c;
    m.ret_digest = ret_digest;
    m.built = ret_digest != NULL;
    m.fd = -1;
    m.show = says == IMPORT_PRINT_ALL && isatty(STDERR_FILENO);
    buf_init(&m.answer, ANSWER_MAX);
    int r = open_source(&m);
    if (!r) r = await_node(c);
    if (!r) r = transfer(&m, name);
    inlet_close(&m.in);
    client_run_once(c); /* the epoll goes before what it watches */
    fd_close(&m.fd);    /* a tar that still packs gets SIGPIPE */
    if (m.tar) (void) program_wait(m.tar);
    if (!r) r = say_result(&m, says);
    if (ret_no_space && m.err.code == -ENOSPC) *ret_no_space = true;
    buf_fini(&m.answer);
    return r;
}

int image_import_run(struct client *c, const char *source, const char *name,
                     enum import_print says) {
    return import(c, source, name, says, NULL, NULL);
}

int image_import_built_result(struct client *c, char *source, const char *name,
                              char ret_digest[static IMPORT_DIGEST_MAX], bool *ret_no_space) {
    return import(c, source, name, IMPORT_PRINT_NOTHING, ret_digest, ret_no_space);
}

int image_await_name(struct client *c, const char *name, const char *digest) {
    enum { TIMEOUT_MS = 30000, POLL_INTERVAL_MS = 50 };
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = name;
    for (int64_t deadline = clock_mono_ms() + TIMEOUT_MS; clock_mono_ms() < deadline;) {
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        struct err err = {0};
        Orlop__ImageInfo *response;
        int r = client_try(c, ORLOP__METHOD__IMAGE_RESOLVE, &q, &a, &response, &err);
        if (r < 0 && r != -ENOENT)
            return cli_fail(cli_exit_of(r), "image '%s': %s", name, err.text);
        if (r == 0 && str_eq(response->digest, digest)) return 0;
        if (client_wait(c, POLL_INTERVAL_MS) < 0) return EXIT_INTERRUPTED;
    }
    return cli_fail(EXIT_FAILED,
                    "the name %s does not refer to the new image %s: another command has changed "
                    "it, or the leader has changed; retry",
                    name, digest);
}
