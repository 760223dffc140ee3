// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/serve.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/helper.h"
#include "runtime/fetch/blob.h"
#include "runtime/fetch/manifest.h"
#include "runtime/fetch/push.h"

struct server {
    int control;
    struct registry *registry;
    pthread_mutex_t mutex;
    pthread_cond_t less;
    unsigned threads; /* guarded by mutex */
};

struct job {
    struct server *server;
    struct fetch_blob blob;
    int fd;
    struct registry_conn line;
};

/* Ignores errors: if the agent has disconnected, the reply is not needed. */
static void send_reply(const struct server *s, const struct fetch_reply *a) {
    (void) helper_send(s->control, a, sizeof *a, -1);
}

static void send_failure(const struct server *s, const char *hex, int code, const struct err *err) {
    struct fetch_reply a = {.kind = FETCH_FAILED, .err = *err};
    a.err.code = code;
    if (code == -EBADMSG) (void) snprintf(a.hex, sizeof a.hex, "%s", hex);
    send_reply(s, &a);
}

static void report_retry_wait(void *ctx, const char *why) {
    struct fetch_reply a = {.kind = FETCH_WAITING};
    (void) snprintf(a.err.text, sizeof a.err.text, "%s", why);
    send_reply(ctx, &a);
}

/* --- blobs ----------------------------------------------------------------------------------- */

static void report_transfer_progress(void *ctx, uint64_t bytes) {
    const struct job *j = ctx;
    struct fetch_reply a = {.kind = FETCH_BYTES, .bytes = bytes};
    memcpy(a.hex, j->blob.hex, sizeof a.hex);
    send_reply(j->server, &a);
}

static void job_end(struct job *j) {
    struct server *s = j->server;
    registry_conn_fini(&j->line);
    fd_close(&j->fd);
    mem_free(j);
    pthread_mutex_lock(&s->mutex);
    s->threads--;
    pthread_cond_signal(&s->less);
    pthread_mutex_unlock(&s->mutex);
}

static void *transfer_thread(void *ctx) {
    struct job *j = ctx;
    struct err err = {0};
    int r = registry_conn_init(&j->line, j->server->registry);
    if (r < 0) (void) err_set(&err, r, "cannot transfer a layer");
    bool push = j->server->registry->image->mode == FETCH_PUSH, was_there = false;
    if (r == 0)
        r = push ? push_blob(&j->line, &j->blob, j->fd, report_transfer_progress, j, &was_there,
                             &err)
                 : fetch_blob(&j->line, &j->blob, j->fd, report_transfer_progress, j, &err);
    if (r < 0)
        send_failure(j->server, j->blob.hex, r, &err);
    else {
        struct fetch_reply a = {.kind = FETCH_LOADED, .bytes = was_there ? 0 : j->blob.size};
        memcpy(a.hex, j->blob.hex, sizeof a.hex);
        send_reply(j->server, &a);
    }
    job_end(j);
    return NULL;
}

static int start_registry_transfer(struct server *s, const struct fetch_blob *b, int fd) {
    pthread_t thread;
    struct job *j = mem_zalloc(sizeof *j);
    if (!j) return -ENOMEM;
    *j = (struct job){.server = s, .blob = *b, .fd = fd};
    pthread_mutex_lock(&s->mutex);
    s->threads++;
    pthread_mutex_unlock(&s->mutex);
    int r = -pthread_create(&thread, NULL, transfer_thread, j);
    if (r < 0)
        job_end(j); /* closes FD */
    else
        (void) pthread_detach(thread);
    return r;
}

static void serve_blob_requests(struct server *s) {
    struct fetch_blob b;
    struct err err = {0};
    int fd;
    while (helper_recv(s->control, &b, sizeof b, &fd) > 0) {
        int r = fd < 0 ? -EPROTO : start_registry_transfer(s, &b, fd);
        if (r < 0) send_failure(s, b.hex, r, (err_set(&err, r, "cannot transfer a layer"), &err));
    }
}

static void wait_for_threads(struct server *s) {
    pthread_mutex_lock(&s->mutex);
    while (s->threads) pthread_cond_wait(&s->less, &s->mutex);
    pthread_mutex_unlock(&s->mutex);
    pthread_mutex_destroy(&s->mutex);
    pthread_cond_destroy(&s->less);
}

/* --- the manifest ---------------------------------------------------------------------------- */

static int fetch_manifest_or_ping(struct server *s, int manifest, struct fetch_reply *ret,
                                  struct err *err) {
    auto_free struct registry_conn *l = mem_zalloc(sizeof *l);
    int r = l ? registry_conn_init(l, s->registry) : -ENOMEM;
    if (r < 0) return err_set(err, r, "cannot send a registry request");
    ret->kind = FETCH_FOUND;
    r = s->registry->image->mode == FETCH_PULL ? fetch_manifest(l, manifest, ret, err)
                                               : registry_ping(l, err);
    registry_conn_fini(l);
    return r;
}

void fetch_serve(int control, struct registry *r, int manifest, bool abandon) {
    struct server s = {.control = control, .registry = r};
    struct fetch_reply found = {0};
    struct err err = {0};
    pthread_mutex_init(&s.mutex, NULL); /* these cannot fail with default attributes */
    pthread_cond_init(&s.less, NULL);
    r->waiting = report_retry_wait;
    r->ctx = &s;
    int e = fetch_manifest_or_ping(&s, manifest, &found, &err);
    if (e < 0)
        send_failure(&s, "", e, &err);
    else
        send_reply(&s, &found);
    serve_blob_requests(&s);
    if (!abandon) wait_for_threads(&s);
}
