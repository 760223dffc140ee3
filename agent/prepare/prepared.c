// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/prepared.h"

#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { ARENA_BYTES = 16 << 20 };

void prepared_release_fds_and_spec(struct prepared *p) {
    for (size_t i = 0; i < p->n_fds; i++) fd_close(&p->fds[i]);
    p->n_fds = p->n_places = 0;
    orlop__sandbox_spec__init(&p->spec);
    arena_fini(&p->arena);
}

void prepared_release_after_exit(struct prepared *p) {
    if (!p) return;
    prepared_release_fds_and_spec(p);
    p->merged = (struct spec_merged){.stop_signal = p->merged.stop_signal};
    arena_fini(&p->kept);
}

void prepared_free(struct prepared *p) {
    if (!p) return;
    prepared_release_after_exit(p);
    strv_fini(&p->images);
    mem_free(p);
}

struct prepared *prepared_new(void) {
    struct prepared *p = mem_zalloc(sizeof *p);
    if (!p) return NULL;
    arena_init(&p->arena, ARENA_BYTES);
    arena_init(&p->kept, ARENA_BYTES);
    orlop__sandbox_spec__init(&p->spec);
    p->spec.mounts = arena_alloc(&p->arena, LIMIT_MOUNTS * sizeof(void *));
    p->fds = arena_alloc(&p->arena, PREPARED_FDS_MAX * sizeof *p->fds);
    p->places = arena_alloc(&p->arena, LIMIT_MOUNTS * sizeof *p->places);
    if (p->spec.mounts && p->fds && p->places) return p;
    prepared_free(p);
    return NULL;
}

const struct prepare_network *prepare_primary_network(const struct prepare_network *v, size_t n) {
    const struct prepare_network *internal = NULL;
    for (size_t i = 0; i < n; i++) {
        if (*v[i].macvlan_parent) continue;
        if (!v[i].internal) return &v[i];
        if (!internal) internal = &v[i];
    }
    return internal;
}
