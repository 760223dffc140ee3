// SPDX-License-Identifier: Apache-2.0
/* `orlop restore`. The log continues with a higher incarnation, so agents fetch a full task set, which includes
 * serving containers, and report before they are reconciled. An agent that knows a still higher incarnation raises
 * it in its Hello (session.c). The schedulers are kept; so are the CA and the members, unless the cluster had no CA
 * yet. */
#include <errno.h>
#include <string.h>

#include "apply_internal.h"
#include "apply_release.h"
#include "proto/base/mem.h"
#include "scheduler/state/identities.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/persist/restore_running.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/state_feature.h"

/* Decodes into a scratch state first, so that a damaged backup cannot destroy the current one. */
static int check_decodes(uint64_t idx, const ProtobufCBinaryData *data, struct err *why) {
    struct state *s = mem_zalloc(sizeof *s);
    if (!s) return -ENOMEM;
    state_init(s);
    int r = state_decode_as_of(s, idx, data->data, data->len, why);
    state_fini(s);
    mem_free(s);
    return r;
}

int apply__restore(struct state *s, const Orlop__EntryRestore *e, struct err *why) {
    int r = check_decodes(s->applied_idx, &e->snapshot, why);
    if (r < 0) return r;
    auto_free uint8_t *old = NULL;
    size_t old_len = 0;
    if (s->rules >= RULES_RESTORE_KEEPS && state_encode(s, &old, &old_len) < 0) return -ENOMEM;
    struct member members[STATE_MEMBERS_MAX];
    size_t n_members = s->n_members;
    uint64_t next_member = s->next_member, members_idx = s->members_idx;
    uint64_t inc = s->inc, idx = s->applied_idx, term = s->term;
    int64_t now_ms = s->now_ms;
    state_observer observer = s->observer;
    void *ctx = s->observer_ctx;
    struct identities who = s->identities;
    memcpy(members, s->members, sizeof members);
    struct replaced_state replaced = {
        .tenants = s->tenants, .users_kept = s->rules >= RULES_RESTORE_PARTS && map_len(&who.cas)};
    s->identities = (struct identities){0};
    s->tenants = (struct map){0};
    state_fini(s);
    r = state_decode_as_of(s, idx, e->snapshot.data, e->snapshot.len, why);
    if (r < 0) return -ENOMEM; /* check_decodes has ruled out other errors */
    s->inc = (inc > s->inc ? inc : s->inc) + 1;
    s->restored = true;
    s->applied_idx = s->tombs_since = idx;
    s->term = term;
    if (now_ms > s->now_ms) s->now_ms = now_ms;
    memcpy(s->members, members, sizeof members);
    s->n_members = n_members;
    struct identities *none = map_len(&who.cas) ? &s->identities : &who; /* one cluster, one CA */
    identities_fini(none);
    if (none != &who)
        s->identities = who;
    else if (identities_forget_keys(s) < 0 || identities_unpin_scheduler_key(s) < 0)
        return -ENOMEM;
    s->next_member = next_member;
    s->members_idx = members_idx;
    /* First, because a service that a swap keeps stopped would adopt no container. */
    if (STATE_FEATURES_CALL(backup_restored, s, &replaced) < 0) return -ENOMEM;
    apply__fail_restored_candidates(s);
    if (old && restore_adopt_running_tasks(s, old, old_len) < 0) return -ENOMEM;
    state_observe(s, observer, ctx);
    state__emit(s, CHANGE_RESTORED, NULL, NULL, NULL, NULL);
    return 0;
}
