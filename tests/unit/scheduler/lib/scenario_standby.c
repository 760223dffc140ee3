// SPDX-License-Identifier: Apache-2.0
/* Standby copies and failovers, as the leader writes them. */
#include <stdlib.h>

#include "scenario_int.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/standby/state/failover.h"
#include "scheduler/state/admission/only_copy.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/rules.h"

static const char tree[] = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

static void add_scheduler(struct scenario *sc, const char *node) {
    Orlop__Member member = ORLOP__MEMBER__INIT;
    Orlop__EntryMember e = ORLOP__ENTRY_MEMBER__INIT;
    Orlop__EntryNodeUp up = ORLOP__ENTRY_NODE_UP__INIT;
    up.node = member.node = node;
    up.leased = true;
    e.member = &member;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_MEMBER, &e);
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_NODE_UP, &up);
}

static int record_copy(struct scenario *sc, const struct standby *b, struct err *why) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__StandbyCopy ready = ORLOP__STANDBY_COPY__INIT, spare = ready;
    Orlop__Standby row = ORLOP__STANDBY__INIT;
    Orlop__EntryStandby e = ORLOP__ENTRY_STANDBY__INIT;
    const struct node *n = b->node ? b->node : standby_choose_node(b, why);
    if (!n || standby_check_primary_volumes(b, why) < 0) return -1;
    for (size_t i = 0; i < b->n_volumes; i++) {
        Orlop__SnapPart *p = pb_new(&a, snap_part);
        ensure(p && (p->place = pb_new(&a, snap_place)));
        p->place->kind = ORLOP__SNAP_PLACE__KIND__VOLUME;
        p->place->volume = arena_strdup(&a, b->volumes[i]);
        p->tree = tree;
        PB_LIST_ADD(&a, &ready, parts, p);
    }
    ready.swap = 1000 * sc->s.applied_idx;
    ready.unix_ms = sc->now_ms;
    spare.swap = ready.swap + 1;
    row.app = b->owner->app->name;
    row.service = b->owner->name;
    row.primary = b->primary->name;
    row.node = n->name;
    row.store = (ProtobufCBinaryData){sizeof n->store, (uint8_t *) (uintptr_t) n->store};
    row.ready = &ready;
    row.spare = &spare;
    e.row = &row;
    e.expected_mod = b->row ? b->row->mod : 0;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_STANDBY, &e);
    return 0;
}

static struct disk_fault parse_disk_fault(const char *word) {
    struct disk_report state = {.space = {.bytes = 1 << 30, .free_bytes = 1 << 29}};
    if (str_eq(word, "filling")) state.space.free_bytes = 50 << 20;
    if (str_eq(word, "full")) state.space.free_bytes = 0;
    if (str_eq(word, "hung")) state.stalled_ms = DISK_HUNG_MS;
    state.read_only = str_eq(word, "read-only");
    return disk_fault_update((struct disk_fault){0}, &state, &(struct disk_report){0}, 0);
}

static int fail_over(struct scenario *sc, const struct standby *b, const char **w, size_t n,
                     struct err *why) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__FailoverPlan plan = ORLOP__FAILOVER_PLAN__INIT;
    Orlop__RequestId id;
    const struct standby_facts facts = {.silent_ms = strtoll(w[4], NULL, 10),
                                        .age_known = n > 5,
                                        .age_ms = n > 5 ? strtoll(w[5], NULL, 10) : 0,
                                        .primary_disk = parse_disk_fault(n > 7 ? w[6] : ""),
                                        .primary_fault_ms = n > 7 ? strtoll(w[7], NULL, 10) : 0,
                                        .standby_disk = parse_disk_fault(n > 8 ? w[8] : "")};
    const bool automatic = str_eq(w[3], "auto");
    if (failover_needs_fence(b, &facts, sc->now_ms))
        buf_printf(sc->out, "  the primary is fenced\n");
    int r = automatic ? failover_plan_if_due(&a, b, &facts, &begin, why)
                      : failover_plan(&a, b, &facts, &plan, &begin, why);
    if (r < 0) return r;
    if (automatic && !r) return err_say(why, -1, "not due");
    if (begin.swap->failover->forced && !str_eq(w[3], "force"))
        return plan.needs_force ? err_say(why, -1, "needs force")
                                : err_say(why, -1, "%u ms left", (unsigned) plan.wait_ms);
    for (size_t i = 0; i < begin.swap->n_fills; i++) /* as a move captures it later */
        if (!begin.swap->fills[i]->was_here && *begin.swap->fills[i]->place->volume)
            begin.swap->fills[i]->tree = tree;
    scenario__request_id(sc, &id);
    begin.request = &id;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_SWAP_BEGIN, arena_copy(&a, &begin.base));
    return 0;
}

static void list_standbys(struct scenario *sc) {
    const Orlop__Standby *m;
    for (size_t i = 0; (m = snaps_next_standby(&sc->s, &i));)
        buf_printf(sc->out, "  %s %s on %s%s\n", m->app, m->service, m->node,
                   standbys_is_last_copy(&sc->s, m) ? ", the last copy" : "");
}

/* `policies APP`: the services with a standby, and those that need a lease. */
static void list_policies(struct scenario *sc, const struct app *a) {
    struct standby b;
    void *value;
    for (size_t i = 0; standby_next(a, &i, &b);)
        buf_printf(sc->out, "  %s is copied every %u ms\n", b.owner->name,
                   (unsigned) b.policy->every_ms);
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        const struct spec_service *def = rule_wanted(value);
        if (def && def->def->start_needs_lease)
            buf_printf(sc->out, "  %s needs a lease\n", def->def->name);
    }
}

/* `may-restore [new]`: whether this cluster, or a new one, accepts the last backup without --force. */
static void check_state_restore(struct scenario *sc, bool on_new_cluster) {
    static struct state backup, empty;
    struct err why = {0};
    state_init(&backup);
    state_init(&empty);
    ensure(state_decode_as_of(&backup, sc->s.applied_idx, sc->backup, sc->backup_len, &why) == 0);
    if (only_copy_check_restore(on_new_cluster ? &empty : &sc->s, &backup, &why) < 0)
        buf_printf(sc->out, "  refused: %s\n", why.text);
    state_fini(&backup);
    state_fini(&empty);
}

bool scenario__standby(struct scenario *sc, const char **w, size_t n) {
    struct standby b;
    struct err why = {0};
    if (str_eq(w[0], "scheduler")) {
        add_scheduler(sc, w[1]);
    } else if (str_eq(w[0], "standbys")) {
        list_standbys(sc);
    } else if (str_eq(w[0], "policies")) {
        list_policies(sc, state_app(&sc->s, w[1]));
    } else if (str_eq(w[0], "may-restore")) {
        check_state_restore(sc, n > 1);
    } else if (str_eq(w[0], "standby") || str_eq(w[0], "failover")) {
        ensure(standby_of(state_service(&sc->s, w[1], w[2]), &b));
        if ((n > 4 ? fail_over(sc, &b, w, n, &why) : record_copy(sc, &b, &why)) < 0)
            buf_printf(sc->out, "  refused: %s\n", why.text);
    } else {
        return false;
    }
    return true;
}
