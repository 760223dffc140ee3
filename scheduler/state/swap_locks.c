// SPDX-License-Identifier: Apache-2.0
#include "swap_locks.h"

#include <errno.h>

#include "proto/base/str.h"
#include "rows.h"

const Orlop__Swap *snaps_find_app_swap(const struct state *s, const char *app) {
    return map_len(&s->swaps) ? map_get(&s->swaps, app) : NULL;
}

const Orlop__Swap *snaps_next_swap(const struct state *s, size_t *pos) {
    return map_next_value(&s->swaps, pos);
}

const Orlop__Swap *snaps_swap_of_volume(const struct state *s, const char *volume) {
    return map_len(&s->locked_volumes) ? map_get(&s->locked_volumes, volume) : NULL;
}

bool snaps_swap_includes_service(const Orlop__Swap *w, const char *service) {
    for (size_t i = 0; i < w->n_services; i++)
        if (str_eq(w->services[i], service)) return true;
    return false;
}

const char *snaps_swap_kind_name(const Orlop__Swap *w) {
    if (w->failover) return "failover";
    return w->kind == ORLOP__SWAP__KIND__CLONE  ? "clone"
           : w->kind == ORLOP__SWAP__KIND__MOVE ? "move"
                                                : "rollback";
}

bool swaps_is_undo_stopping_tasks(const Orlop__Swap *w) {
    return w && w->back && w->phase == ORLOP__SWAP__PHASE__STOPPING;
}

static int refuse_in_undo(const Orlop__Swap *w, struct err *why) {
    return err_say(why, -EBUSY,
                   "the %s of app %s is being undone: wait for its containers to end, or "
                   "`orlop kill` them",
                   snaps_swap_kind_name(w), tenant_bare(w->app));
}

int swaps_check_none_in_progress(const struct state *s, const char *app, struct err *why) {
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    if (!w || w->phase >= ORLOP__SWAP__PHASE__STARTING) return 0;
    if (swaps_is_undo_stopping_tasks(w)) return refuse_in_undo(w, why);
    return err_say(why, -EBUSY,
                   "a %s of app %s is under way: wait for it, or `orlop restore %s --undo`",
                   snaps_swap_kind_name(w), tenant_bare(app), tenant_bare(app));
}

int swaps_check_removal(const struct state *s, const char *app, struct err *why) {
    const Orlop__Swap *w = snaps_find_app_swap(s, app);
    if (swaps_is_undo_stopping_tasks(w)) return refuse_in_undo(w, why);
    if (!w || w->phase != ORLOP__SWAP__PHASE__SWAPPING) return 0;
    return err_say(why, -EBUSY,
                   "the files of app %s are being swapped: `orlop why` says what that waits for",
                   tenant_bare(app));
}

int swaps_check_volume(const struct state *s, const char *volume, struct err *why) {
    const Orlop__Swap *w = snaps_swap_of_volume(s, volume);
    if (!w) return 0;
    return err_say(
        why, -EBUSY,
        "volume %s is kept for the %s of app %s until the app runs, or until `orlop restore "
        "--accept` or `--undo`",
        tenant_bare(volume), snaps_swap_kind_name(w), tenant_bare(w->app));
}

const struct node *snaps_swap_node(const struct state *s, const struct service *svc,
                                   uint32_t slot) {
    const Orlop__Swap *w = snaps_find_app_swap(s, svc->app->name);
    for (size_t i = 0; w && w->phase == ORLOP__SWAP__PHASE__STARTING && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (f->place->slot == slot && (w->back ? f->was_here : *f->tree || !f->was_here) &&
            str_eq(f->place->service, svc->name))
            return state_node(s, f->node);
    }
    return NULL;
}

const struct task *swaps_last_assigned(const struct task *t) {
    while (t && !t->node) t = t->older;
    return t && !t->forget ? t : NULL;
}

bool swaps_will_restart_slot(const struct service *svc, uint32_t slot) {
    const struct state *s = svc->app->state;
    const Orlop__Swap *w = snaps_find_app_swap(s, svc->app->name);
    if (s->rules < RULES_RESTORE_CORDONED || !w || !snaps_swap_includes_service(w, svc->name))
        return false;
    if (w->phase == ORLOP__SWAP__PHASE__STARTING)
        return w->back || w->kind == ORLOP__SWAP__KIND__ROLLBACK;
    const struct task *t = swaps_last_assigned(state_newest(svc, slot));
    return w->phase == ORLOP__SWAP__PHASE__FAILED && t && t->created_ms < w->since_unix_ms;
}

bool swaps_has_anonymous(const struct task *t) {
    while (t && !t->status.anonymous) t = t->older;
    return t != NULL;
}

int swaps__tag_task_with_swap(const struct state *s, struct task *t) {
    const Orlop__Swap *w = snaps_find_app_swap(s, t->service->app->name);
    if (!w || w->phase != ORLOP__SWAP__PHASE__STARTING ||
        !snaps_swap_includes_service(w, t->service->name))
        return 0;
    Orlop__TaskOrders *orders = task__mutable_orders(t);
    if (!orders) return -ENOMEM;
    orders->swap = w->id;
    orders->swap_back = w->back;
    return 0;
}
