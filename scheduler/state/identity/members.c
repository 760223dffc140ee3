// SPDX-License-Identifier: Apache-2.0
#include "members.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"
#include "scheduler/state/tables.h"

const struct member *state_member(const struct state *s, uint64_t id) {
    for (size_t i = 0; i < s->n_members; i++)
        if (s->members[i].id == id) return &s->members[i];
    return NULL;
}

const struct member *state_member_on(const struct state *s, const char *node) {
    for (size_t i = 0; i < s->n_members; i++)
        if (str_eq(s->members[i].node, node)) return &s->members[i];
    return NULL;
}

static void delete_member(struct state *s, const struct member *m) {
    size_t at = (size_t) (m - s->members);
    s->n_members--;
    memmove(&s->members[at], &s->members[at + 1], (s->n_members - at) * sizeof *m);
}

static int append_member(struct state *s, uint64_t id, const Orlop__Member *m, struct err *why) {
    if (!*m->node || strlen(m->node) >= sizeof s->members->node ||
        strlen(m->address) >= sizeof s->members->address)
        return err_say(why, -EINVAL, "a scheduler needs a node's name and an address");
    if (s->n_members == STATE_MEMBERS_MAX)
        return err_say(why, -ENOSPC, "a cluster has at most %d schedulers", STATE_MEMBERS_MAX);
    struct member *n = &s->members[s->n_members++];
    *n = (struct member){.id = id};
    snprintf(n->node, sizeof n->node, "%s", m->node);
    snprintf(n->address, sizeof n->address, "%s", m->address);
    if (id >= s->next_member) s->next_member = id + 1;
    return 0;
}

static void emit_members_changed(struct state *s) {
    s->members_idx = s->applied_idx;
    state__emit(s, CHANGE_MEMBERS, NULL, NULL, NULL, NULL);
}

static int remove_member(struct state *s, uint64_t id, struct err *why) {
    const struct member *m = state_member(s, id);
    if (!m) return err_say(why, -ENOENT, "no such scheduler");
    if (s->n_members == 1) return err_say(why, -EBUSY, "%s is the only scheduler", m->node);
    int r = identities_demote(s, m->node);
    if (r < 0) return r;
    delete_member(s, m);
    emit_members_changed(s);
    return 0;
}

/* Replaces the node's previous entry, as after an address change or a rejoin with an empty disk. ID
 * 1 is reserved for the founding scheduler. */
int apply__member(struct state *s, const Orlop__EntryMember *e, struct err *why) {
    if (!e->member) return err_say(why, -EINVAL, "the membership log entry names no scheduler");
    if (e->remove) return remove_member(s, e->member->id, why);
    uint64_t id = e->member->id, next = s->next_member > 1 ? s->next_member : 2;
    if (id && id >= next && s->n_members)
        return err_say(why, -EINVAL, "unknown scheduler ID %lu", (unsigned long) id);
    if (id && s->n_members && !state_member(s, id))
        return err_say(why, -EKEYREVOKED, "scheduler %lu was removed", (unsigned long) id);
    struct member was[STATE_MEMBERS_MAX];
    size_t n = s->n_members;
    memcpy(was, s->members, sizeof was);
    if (state_member(s, id)) delete_member(s, state_member(s, id));
    const struct member *same = state_member_on(s, e->member->node);
    if (same) delete_member(s, same);
    int r = append_member(s, id ? id : next, e->member, why);
    if (r == 0) {
        emit_members_changed(s);
        return 0;
    }
    memcpy(s->members, was, sizeof was);
    s->n_members = n;
    return r;
}

int members_list(const struct state *s, struct arena *a, Orlop__Member ***ret, size_t *ret_n) {
    Orlop__Member *all = arena_alloc(a, (s->n_members + 1) * sizeof *all);
    *ret = arena_alloc(a, (s->n_members + 1) * sizeof **ret);
    if (!all || !*ret) return -ENOMEM;
    for (size_t i = 0; i < s->n_members; i++) {
        orlop__member__init(&all[i]);
        all[i].id = s->members[i].id;
        all[i].node = s->members[i].node;
        all[i].address = s->members[i].address;
        (*ret)[i] = &all[i];
    }
    *ret_n = s->n_members;
    return 0;
}

int members_restore(struct state *s, const Orlop__Snapshot *m, struct err *err) {
    for (size_t i = 0; i < m->n_members; i++) {
        struct err why = {0};
        if (!m->members[i]->id || state_member(s, m->members[i]->id) ||
            append_member(s, m->members[i]->id, m->members[i], &why) < 0)
            return err_say(err, -EBADMSG, "the list of schedulers is damaged");
    }
    if (m->next_member > s->next_member) s->next_member = m->next_member;
    s->members_idx = s->applied_idx;
    return 0;
}
