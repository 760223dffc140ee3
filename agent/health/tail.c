// SPDX-License-Identifier: Apache-2.0
#include "agent/health/tail.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { READ_BYTES = 4096, READS_MAX = 16 /* as much as a pipe holds */ };

struct tail {
    uv_poll_t poll;
    int in, out;
    size_t n, read; /* kept; of all that came */
    char text[TAIL_MAX + 1];
};

static void keep(struct tail *t, const char *chunk, size_t len) {
    size_t new = len < TAIL_MAX ? len : TAIL_MAX;
    size_t old = t->n + new > TAIL_MAX ? TAIL_MAX - new : t->n;
    memmove(t->text, t->text + t->n - old, old);
    memcpy(t->text + old, chunk + len - new, new);
    t->n = old + new;
    t->read += len;
}

static void read_pipe(struct tail *t) {
    char chunk[READ_BYTES];
    ssize_t n;
    for (int i = 0; i < READS_MAX && (n = read(t->in, chunk, sizeof chunk)) > 0; i++)
        keep(t, chunk, (size_t) n);
}

static void on_output(uv_poll_t *p, int status, int events) {
    struct tail *t = container_of(p, struct tail, poll);
    (void) status;
    (void) events;
    read_pipe(t);
    if (t->read >= TAIL_READ_MAX) uv_poll_stop(p);
}

int tail_new(uv_loop_t *loop, struct tail **ret) {
    int p[2];
    if (pipe2(p, O_CLOEXEC) < 0) return -errno;
    struct tail *t = mem_zalloc(sizeof *t);
    int r = t ? uv_poll_init(loop, &t->poll, p[0]) : -ENOMEM; /* makes our end non-blocking */
    if (r < 0) {
        fd_close(&p[0]);
        fd_close(&p[1]);
        mem_free(t);
        return r;
    }
    t->in = p[0];
    t->out = p[1];
    uv_poll_start(&t->poll, UV_READABLE, on_output);
    *ret = t;
    return 0;
}

static void on_closed(uv_handle_t *h) {
    struct tail *t = container_of((uv_poll_t *) h, struct tail, poll);
    fd_close(&t->in);
    fd_close(&t->out);
    mem_free(t);
}

void tail_free(struct tail *t) {
    if (t) uv_close((uv_handle_t *) &t->poll, on_closed);
}

int tail_fd(const struct tail *t) {
    return t->out;
}

void tail_reset(struct tail *t) {
    read_pipe(t); /* of the one before */
    t->n = t->read = 0;
    uv_poll_start(&t->poll, UV_READABLE, on_output);
}

/* Behind the rest of one whose beginning was not kept. */
static char *first_character(struct tail *t) {
    char *p = t->text;
    while (p < t->text + 3 && ((unsigned char) *p & 0xc0) == 0x80) p++;
    return p;
}

void tail_copy(struct tail *t, char ret[static TAIL_MAX + 1]) {
    read_pipe(t);
    for (size_t i = 0; i < t->n; i++) ret[i] = (char) (t->text[i] ? t->text[i] : '?');
    ret[t->n] = '\0';
    str_make_printable(ret, "\n\r\t");
}

/* The status travels as protobuf text: it must be UTF-8 without NUL. */
const char *tail_summary(struct tail *t, int32_t wait_status) {
    read_pipe(t);
    while (t->n && (t->text[t->n - 1] == '\n' || t->text[t->n - 1] == ' ')) t->n--;
    t->text[t->n] = 0;
    if (!t->n) {
        snprintf(t->text, sizeof t->text, "exit code %d",
                 WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : -1);
        return t->text;
    }
    char *text = first_character(t);
    for (char *p = text; (p = strchr(p, '\n'));) *p = ' '; /* it is shown in one line */
    if (str_is_utf8(text, (size_t) (t->text + t->n - text))) return text;
    for (char *p = text; p < t->text + t->n; p++)
        if (!*p) *p = '?';
    str_make_printable(text, "");
    t->n = (size_t) (text - t->text) + strlen(text);
    return text;
}
