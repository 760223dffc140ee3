// SPDX-License-Identifier: Apache-2.0
#include "agent/images/incoming.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"

struct arrival *incoming_new(struct list *all, const char *digest) {
    struct arrival *v = mem_zalloc(sizeof *v);
    if (!v) return NULL;
    atomic_init(&v->stage, -1);
    v->refs = 1;
    snprintf(v->digest, sizeof v->digest, "%s", digest);
    list_add_tail(all, &v->link);
    return v;
}

void incoming_set_staging_dir(struct arrival *v, int stage) {
    atomic_store(&v->stage, fcntl(stage, F_DUPFD_CLOEXEC, 0)); /* on failure, no peer can read it */
}

struct arrival *incoming_find(struct list *all, const char *digest) {
    list_each_entry (struct arrival, v, all, link)
        if (str_eq(v->digest, digest)) return v;
    return NULL;
}

void incoming_end_download(struct arrival *v) {
    v->over = true;
    list_del(&v->link);
    incoming_unref(v);
}

void incoming_unref(struct arrival *v) {
    if (!v || --v->refs) return;
    int stage = atomic_load(&v->stage);
    fd_close(&stage);
    mem_free(v);
}

int incoming_open_spool_file(struct arrival *v) {
    int stage = atomic_load(&v->stage);
    int fd = stage < 0 ? -ENOENT : image_spool_open(stage);
    return fd == -ENOENT && !v->over ? -EAGAIN : fd;
}

int incoming_is_complete_at(const struct arrival *v, uint64_t at) {
    if (v->whole && at >= v->bytes) return 1;
    return v->over ? -EPIPE : 0;
}
