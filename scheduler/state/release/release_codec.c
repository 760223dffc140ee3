// SPDX-License-Identifier: Apache-2.0
#include "release_codec.h"

#include <errno.h>

#include "app_history.h"
#include "candidate.h"
#include "legacy.h"
#include "proto/validate/check.h"

int release_encode(const struct app *a, struct arena *arena, Orlop__SnapshotApp *out) {
    const struct releases *r = &a->release;
    if (legacy_applies(a)) return 0;

    Orlop__SnapshotRelease *m = out->release = pb_new(arena, snapshot_release);
    if (!m) return -ENOMEM;
    m->accepted = spec_id(r->accepted);
    m->running = spec_id(a->spec);
    m->has_candidate = r->candidate != NULL;
    m->candidate_failed = r->candidate && r->candidate->failed;

    m->variants = arena_alloc(arena, (r->n_variants + 1) * sizeof *m->variants);
    m->variant_ids = arena_alloc(arena, (r->n_variants + 1) * sizeof *m->variant_ids);
    if (!m->variants || !m->variant_ids) return -ENOMEM;
    for (size_t i = 0; i < r->n_variants; i++) {
        m->variants[m->n_variants++] = r->variants[i]->app;
        m->variant_ids[m->n_variant_ids++] = spec_id(r->variants[i]);
    }
    return 0;
}

static int damaged(const struct app *a, struct err *err) {
    return err_say(err, -EBADMSG, "Raft snapshot: the releases of app %s are damaged", a->name);
}

static int decode_variant(struct app *a, const Orlop__App *manifest, uint64_t id, struct err *err) {
    const uint64_t variant = id >> SPEC_VARIANT_SHIFT;
    int r = check_app_stored(manifest, NULL);
    if (r == -ENOMEM) return r;
    if (r < 0 || !variant || app_history_find(a, id)) return damaged(a, err);

    struct spec *p;
    r = spec_copy_sealed(manifest, id - (variant << SPEC_VARIANT_SHIFT), &p);
    if (r < 0) return r;
    p->variant = (uint16_t) variant;
    r = candidate_add_variant(a, p);
    spec_unref(p);
    return r;
}

int release_decode(struct app *a, const Orlop__SnapshotRelease *m, struct err *err) {
    if (!m) return 0;
    if (m->n_variants != m->n_variant_ids) return damaged(a, err);

    for (size_t i = 0; i < m->n_variants; i++) {
        const int r = decode_variant(a, m->variants[i], m->variant_ids[i], err);
        if (r < 0) return r;
    }

    struct spec *accepted = app_history_find(a, m->accepted);
    struct spec *running = app_history_find(a, m->running);
    if (!accepted || !running) return damaged(a, err);
    a->release.newest = a->spec;
    a->spec = spec_ref(running);
    candidate_set_accepted(a, accepted);

    if (!m->has_candidate) return 0;
    if (candidate_begin(a) < 0) return -ENOMEM;
    a->release.candidate->failed = m->candidate_failed;
    return 0;
}

void release_encode_service(const struct service *svc, Orlop__SnapshotService *out) {
    out->trial = svc->trial;
    out->proven = svc->has_worked;
    out->repeated = svc->repeats_migration;
    out->skipped = svc->is_skipped;
    legacy_encode_service(svc, out);
}

int release_decode_service(struct service *svc, const Orlop__SnapshotService *m, struct err *err) {
    const struct app *a = svc->app;
    const struct candidate *c = a->release.candidate;
    const bool is_in_candidate =
        c && !a->removing && !svc->removed && !svc->oneoff && spec_find(c->manifest, svc->name);
    if (m->trial > TRIAL_UNTESTED || (m->trial && !is_in_candidate)) return damaged(a, err);

    svc->trial = m->trial;
    svc->has_worked = m->proven;
    svc->repeats_migration = m->repeated;
    svc->is_skipped = m->skipped;
    return legacy_decode_service(svc, m, err);
}
