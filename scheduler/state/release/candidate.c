// SPDX-License-Identifier: Apache-2.0
#include "candidate.h"

#include <errno.h>

#include "app_history.h"
#include "proto/base/mem.h"

int candidate_begin(struct app *a) {
    struct releases *r = &a->release;
    if (!r->candidate) r->candidate = mem_alloc(sizeof *r->candidate);
    if (!r->candidate) return -ENOMEM;

    *r->candidate = (struct candidate){.manifest = r->newest};
    return 0;
}

void candidate_end(struct app *a) {
    if (!a->release.candidate) return;

    mem_free(steal_ptr(&a->release.candidate));
    map_each (struct service, svc, &a->services) svc->trial = TRIAL_NONE;
}

void candidate_set_accepted(struct app *a, struct spec *p) {
    struct spec *before = a->release.accepted;
    a->release.accepted = spec_ref(p);
    if (!before) return;

    map_each (struct service, svc, &a->services) {
        const struct spec_service *def = state_def_in(p, svc);
        if (!def || !spec_has_alike(before, def)) svc->has_worked = false;
    }
    spec_unref(before);
}

int candidate_add_variant(struct app *a, struct spec *p) {
    struct releases *r = &a->release;
    struct spec **variants = mem_resize(r->variants, r->n_variants + 1, sizeof *variants);
    if (!variants) return -ENOMEM;
    r->variants = variants;

    if (!p->variant) p->variant = 1;
    while (app_history_find(a, spec_id(p))) p->variant++;
    variants[r->n_variants++] = spec_ref(p);
    return 0;
}
