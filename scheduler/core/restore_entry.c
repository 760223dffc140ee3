// SPDX-License-Identifier: Apache-2.0
/* A restore gives the state the version of its backup. The same batch raises it again, so that only `apply` sees the old one. */
#include <errno.h>

#include "proto/base/mem.h"
#include "sched.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/persist/state_codec.h"

static int propose_with_upgrade(struct sched *s, Orlop__EntryRestore *restore,
                                const struct state *backup, sched_cb cb, void *ctx) {
    SCOPED_ARENA(a, SIZE_MAX / 2); /* bounded by the backup's size */
    Orlop__EntryRules rules = ORLOP__ENTRY_RULES__INIT;
    rules.rules = s->state.rules;
    if (compat_complete_upgrade_entry(backup, &a, &rules) < 0) return -ENOMEM;

    Orlop__Entry first = ORLOP__ENTRY__INIT, second = ORLOP__ENTRY__INIT;
    first.what_case = ORLOP__ENTRY__WHAT_RESTORE;
    first.restore = restore;
    second.what_case = ORLOP__ENTRY__WHAT_RULES;
    second.rules = &rules;
    return sched_propose(s, (Orlop__Entry *[]){&first, &second}, 2, cb, ctx);
}

int sched_propose_restore(struct sched *s, Orlop__EntryRestore *e, sched_cb cb, void *ctx,
                          struct err *why) {
    auto_free struct state *backup = mem_zalloc(sizeof *backup);
    if (!backup) return err_set(why, -ENOMEM, "restore");
    state_init(backup);

    int r =
        state_decode_as_of(backup, s->state.applied_idx, e->snapshot.data, e->snapshot.len, why);
    if (!r && backup->rules > s->state.rules)
        r = err_say(why, -ENOTSUP,
                    "the backup is from a newer version of Orlop; upgrade all nodes first");
    if (!r && (r = propose_with_upgrade(s, e, backup, cb, ctx)) < 0)
        (void) err_say(why, r, "the scheduler cannot accept changes now; nothing was changed");
    state_fini(backup);
    return r;
}
