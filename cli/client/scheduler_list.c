// SPDX-License-Identifier: Apache-2.0
#include "scheduler_list.h"

#include "proto/base/mem.h"
#include "proto/base/str.h"

static Orlop__Member *find_address(const Orlop__Members *list, const char *address) {
    for (size_t i = 0; i < list->n_members; i++)
        if (str_eq(list->members[i]->address, address)) return list->members[i];
    return NULL;
}

bool scheduler_list_merge(const Orlop__Members *known, const Orlop__Members *current,
                          struct arena *a, Orlop__Members *ret) {
    /* A follower may lag behind the one that was asked before, but a restored cluster also has a lower index. */
    const bool may_remove = current->idx >= known->idx;
    bool differs = false;
    if (!current->n_members) return false;

    orlop__members__init(ret);
    ret->idx = may_remove ? current->idx : known->idx;
    ret->members = arena_alloc(a, (known->n_members + current->n_members) * sizeof *ret->members);
    if (!ret->members) return false;

    for (size_t i = 0; i < known->n_members; i++) {
        Orlop__Member *old = known->members[i], *now = find_address(current, old->address);
        if (now || !old->id || !may_remove) ret->members[ret->n_members++] = now ? now : old;
        differs |= now ? now->id != old->id : old->id && may_remove;
    }
    for (size_t i = 0; i < current->n_members; i++) {
        if (find_address(known, current->members[i]->address)) continue;
        ret->members[ret->n_members++] = current->members[i];
        differs = true;
    }
    return differs;
}
