// SPDX-License-Identifier: Apache-2.0
#include "agent/network/faults.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/vec.h"

static int add_fault(struct faults *f, enum fault_kind kind, uint64_t id, const char *why) {
    if (vec_reserve(f, 1) < 0) return -ENOMEM;
    struct fault *new = &f->v[f->n++];
    new->kind = kind;
    new->id = id;
    snprintf(new->why, sizeof new->why, "%s", why);
    return 0;
}

int faults_collect_unapplied(struct faults *ret, struct net *n, const struct wanted *w) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < w->n_networks; i++) {
        struct err err = {0};
        uint32_t id = w->networks[i]->id;
        if (!net_refuses(n, id)) continue;
        if (net_check_refused(n, id, &err) == 0) err.text[0] = 0;
        r = add_fault(ret, FAULT_NETWORK, id, err.text);
    }
    for (size_t i = 0; r == 0 && i < w->n_services; i++) {
        struct err err = {0};
        if (net_check_service(n, w->services[i]->id, &err) < 0)
            r = add_fault(ret, FAULT_SERVICE, w->services[i]->id, err.text);
    }
    for (size_t i = 0; r == 0 && i < w->n_local; i++)
        if (!net_has_task(n, w->local[i].address))
            r = add_fault(ret, FAULT_ADDRESS, w->local[i].address, "");
    return r;
}

static bool is_rechecked_by_update(const struct wanted *w, const struct fault *f) {
    if (w->whole) return true;
    for (size_t i = 0; f->kind == FAULT_SERVICE && i < w->n_services; i++)
        if (w->services[i]->id == f->id) return true;
    for (size_t i = 0; f->kind == FAULT_SERVICE && i < w->n_services_gone; i++)
        if (w->services_gone[i] == f->id) return true;
    for (size_t i = 0; f->kind == FAULT_ADDRESS && i < w->n_addresses; i++)
        if (w->addresses[i] == f->id) return true;
    return false;
}

int faults_merge_update(struct faults *f, struct faults *found, const struct wanted *w) {
    size_t n = 0;
    for (size_t i = 0; i < f->n; i++)
        if (!is_rechecked_by_update(w, &f->v[i])) f->v[n++] = f->v[i];
    f->n = n;
    int r = 0;
    for (size_t i = 0; r == 0 && i < found->n; i++)
        r = add_fault(f, found->v[i].kind, found->v[i].id, found->v[i].why);
    faults_fini(found);
    return r;
}

const struct fault *faults_get(const struct faults *f, enum fault_kind kind, uint64_t id) {
    for (size_t i = 0; i < f->n; i++)
        if (f->v[i].kind == kind && f->v[i].id == id) return &f->v[i];
    return NULL;
}

void faults_fini(struct faults *f) {
    mem_free(f->v);
    *f = (struct faults){0};
}
