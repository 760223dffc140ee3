// SPDX-License-Identifier: Apache-2.0
/* Test restores, and the advice for a lost node. Both use snapshots as well as backups. */
#include <errno.h>

#include "restore_hint.h"
#include "scheduler/features/backups/state/backups.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/snapshots/state/info.h"
#include "verify.h"

static struct verifier *verifier_of(const struct sched *s) {
    return feature_data(s, &verify_feature);
}

static void start_verifier(struct sched *s) {
    verifier_of(s)->sched = s;
}

static void tick_verifier(struct sched *s, bool may_plan) {
    verify_tick(verifier_of(s), may_plan);
}

static void free_verifier(struct sched *s) {
    verify_fini(verifier_of(s));
}

static void handle_verify(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SnapVerifyRequest *r = (const void *) req;
    struct verify_order o = {.app = r->app, .timeout_s = r->timeout_s, .stream = stream};
    struct err why = {0};
    if (!r->backup) {
        const Orlop__Snap *m = *r->snapshot ? snap_lookup(&s->state, r->app, r->snapshot, &why)
                                            : verify_newest_snapshot(&s->state, r->app, NULL);
        if (m) o.app = m->app;
        if (m) o.snapshot = m->name;
        if (!m && !why.code)
            err_say(&why, -ENOENT,
                    "app %.64s has no snapshot to verify by default; name one from `orlop snapshot "
                    "ls`, or run `orlop snapshot create`",
                    tenant_bare(r->app));
    } else if (!backups_get(&s->state)) {
        err_say(&why, -ENOENT, "backups are not set up; see `orlop backup setup`");
    }
    if (why.code || verify_begin(verifier_of(s), &o, &why) < 0)
        bus_fail(stream, why.code, "%s", why.text);
}

static const struct method_binding methods[] = {
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_VERIFY, .handler = handle_verify},
    {0},
};

const struct feature verify_feature = {
    .methods = methods,
    .data_size = sizeof(struct verifier),
    .start = start_verifier,
    .fini = free_verifier,
    .tick = tick_verifier,
    .why_service = restore_hint,
};
