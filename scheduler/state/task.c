// SPDX-License-Identifier: Apache-2.0
#include "task.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "state.h"

static char empty_text[] = "";
static const struct task_more no_more = {.orders = ORLOP__TASK_ORDERS__INIT,
                                         .health_output = empty_text,
                                         .last_end = empty_text,
                                         .not_resumed = empty_text,
                                         .displaced_files = empty_text};

/* --- the container's id ---------------------------------------------------------------------- */

enum { HEAD_DIGITS = 4 };
static const char digits[] = "0123456789abcdef";

int32_t task_parse_id_prefix(const char *prefix) {
    int32_t head = 0;
    if (strspn(prefix, digits) < HEAD_DIGITS) return -1;
    for (size_t i = 0; i < HEAD_DIGITS; i++)
        head = head << 4 | (int32_t) (strchr(digits, prefix[i]) - digits);
    return head;
}

uint16_t task_head(struct task *t) {
    if (!t->has_head) t->container_head = container_id_first_16_bits(task_root(t));
    t->has_head = true;
    return t->container_head;
}

/* --- conversion to messages ------------------------------------------------------------------- */

void task_export_status(const struct task *t, Orlop__TaskStatus *ret) {
    const struct task_status *st = &t->status;
    const struct task_more *more = t->more;
    orlop__task_status__init(ret);
    ret->task = t->id;
    ret->boot = st->boot;
    ret->attempt = st->attempt;
    ret->state = st->state;
    ret->health = st->health;
    ret->exit_known = st->exit_known;
    ret->exit_code = st->exit_code;
    ret->oom = st->oom;
    ret->reason = st->reason;
    ret->command = st->command;
    ret->gone = st->gone;
    ret->started_unix_ms = st->started_unix_ms;
    ret->ended_unix_ms = st->ended_unix_ms;
    ret->pid = st->pid;
    ret->restarts = st->restarts;
    ret->failures = st->failures;
    ret->paused = st->paused;
    ret->suspended = st->suspended;
    ret->anonymous = st->anonymous;
    ret->anonymous_unchanged = st->anonymous_unchanged;
    ret->default_apparmor = st->default_apparmor;
    ret->setup_blocked = st->setup_blocked;
    ret->unmonitored = st->unmonitored;
    ret->n_silent_ports = st->n_silent_ports;
    ret->silent_ports = (uint32_t *) (uintptr_t) more->silent_ports;
    ret->n_heard_ports = more->n_heard_ports;
    ret->heard_ports = (uint32_t *) (uintptr_t) more->heard_ports;
    ret->signal = more->signal;
    ret->health_output = more->health_output;
    ret->last_end = more->last_end;
    ret->resumed = more->resumed;
    ret->not_resumed = more->not_resumed;
    ret->displaced_files = more->displaced_files;
    ret->last_exit_known = more->last_exit_known;
    ret->last_exit_code = more->last_exit_code;
    ret->late_crashes = more->late_crashes;
    ret->last_ended_unix_ms = more->last_ended_unix_ms;
}

Orlop__TaskStatus *task_status_to_message(const struct task *t, struct arena *a) {
    Orlop__TaskStatus *m = arena_alloc(a, sizeof *m);
    if (m) task_export_status(t, m);
    return m;
}

Orlop__TaskAddress **task_addresses_to_messages(const struct task *t, struct arena *a) {
    Orlop__TaskAddress **v = arena_alloc(a, (t->n_addresses + 1U) * sizeof *v);
    for (size_t i = 0; v && i < t->n_addresses; i++) {
        v[i] = arena_alloc(a, sizeof **v);
        if (!v[i]) return NULL;
        orlop__task_address__init(v[i]);
        v[i]->network = t->addresses[i].network;
        v[i]->address = t->addresses[i].address;
    }
    return v;
}

/* --- changes --------------------------------------------------------------------------------- */

static void free_text(char *text) {
    if (text != empty_text) mem_free(text);
}

static int set_text(char **at, const char *text) {
    if (str_eq(*at, text ? text : "")) return 0;
    char *copy = str_empty(text) ? empty_text : mem_strdup(text);
    if (!copy) return -ENOMEM;
    free_text(*at);
    *at = copy;
    return 0;
}

struct task_more *task__ensure_rare_fields(struct task *t) {
    struct task_more *more = t->more == &no_more ? mem_dup(&no_more, sizeof no_more)
                                                 : (struct task_more *) (uintptr_t) t->more;
    if (more) t->more = more;
    return more;
}

void task__init(struct task *t, char *id) {
    *t = (struct task){.id = id, .more = &no_more, .addresses = &t->only_address};
    t->status.reason = t->status.command = empty_text;
}

void task__fini(struct task *t) {
    free_text(t->status.reason);
    free_text(t->status.command);
    free_text(t->more->health_output);
    free_text(t->more->last_end);
    free_text(t->more->not_resumed);
    free_text(t->more->displaced_files);
    mem_free(t->more->devices);
    if (t->more != &no_more) mem_free(task__ensure_rare_fields(t));
    if (t->addresses != &t->only_address) mem_free(t->addresses);
}

Orlop__TaskOrders *task__mutable_orders(struct task *t) {
    struct task_more *more = task__ensure_rare_fields(t);
    return more ? &more->orders : NULL;
}

int task__set_orders(struct task *t, const Orlop__TaskOrders *orders) {
    Orlop__TaskOrders known = *orders;
    known.base = no_more.orders.base; /* drop unknown fields */
    if (t->more == &no_more && !orlop__task_orders__get_packed_size(&known)) return 0;
    Orlop__TaskOrders *own = task__mutable_orders(t);
    if (own) *own = known;
    return own ? 0 : -ENOMEM;
}

int task__set_first_task_id(struct task *t, const char *root) {
    if (str_eq(root, task_root(t))) return 0;
    struct task_more *more = task__ensure_rare_fields(t);
    if (!more) return -ENOMEM;
    snprintf(more->root, sizeof more->root, "%s", root);
    t->has_head = false;
    return 0;
}

/* Input validation enforces the same limit. */
static uint8_t copy_ports(uint32_t to[static LIMIT_STATUS_PORTS], const uint32_t *from, size_t n) {
    n = n < LIMIT_STATUS_PORTS ? n : LIMIT_STATUS_PORTS;
    if (n) memcpy(to, from, n * sizeof *to);
    return (uint8_t) n;
}

static bool has_rare_fields(const Orlop__TaskStatus *m) {
    return m->signal || m->n_silent_ports || m->n_heard_ports || !str_empty(m->health_output) ||
           !str_empty(m->last_end) || m->last_exit_known || m->last_exit_code ||
           m->last_ended_unix_ms || m->late_crashes || m->resumed || !str_empty(m->not_resumed) ||
           !str_empty(m->displaced_files);
}

static int set_rare_fields(struct task *t, const Orlop__TaskStatus *from) {
    if (t->more == &no_more && !has_rare_fields(from)) return 0;
    struct task_more *to = task__ensure_rare_fields(t);
    if (!to) return -ENOMEM;
    to->signal = from->signal;
    to->last_exit_known = from->last_exit_known;
    to->last_exit_code = from->last_exit_code;
    to->late_crashes = from->late_crashes;
    to->last_ended_unix_ms = from->last_ended_unix_ms;
    t->status.n_silent_ports =
        copy_ports(to->silent_ports, from->silent_ports, from->n_silent_ports);
    to->n_heard_ports = copy_ports(to->heard_ports, from->heard_ports, from->n_heard_ports);
    to->resumed = from->resumed;
    int r = set_text(&to->health_output, from->health_output);
    if (r == 0) r = set_text(&to->not_resumed, from->not_resumed);
    if (r == 0) r = set_text(&to->displaced_files, from->displaced_files);
    return r < 0 ? r : set_text(&to->last_end, from->last_end);
}

void task__set_anonymous(struct task *t, bool anonymous) {
    t->status.anonymous = anonymous;
    if (anonymous) t->service->had_anonymous = true;
}

int task__set_status(struct task *t, const Orlop__TaskStatus *from) {
    struct task_status *to = &t->status;
    to->boot = from->boot;
    to->attempt = from->attempt;
    to->state = from->state;
    to->health = from->health;
    to->exit_known = from->exit_known;
    to->exit_code = from->exit_code;
    to->oom = from->oom;
    to->started_unix_ms = from->started_unix_ms;
    to->ended_unix_ms = from->ended_unix_ms;
    to->pid = from->pid;
    to->restarts = from->restarts;
    to->failures = from->failures;
    to->paused = from->paused;
    to->suspended = from->suspended;
    task__set_anonymous(t, from->anonymous);
    to->anonymous_unchanged = from->anonymous_unchanged;
    to->default_apparmor |= from->default_apparmor; /* reported only while it runs */
    to->setup_blocked = from->setup_blocked;
    to->unmonitored = from->unmonitored;
    int r = set_text(&to->reason, from->reason);
    /* The command never changes, and a restarted agent no longer reports it. */
    if (!r && !str_empty(from->command)) r = set_text(&to->command, from->command);
    return r < 0 ? r : set_rare_fields(t, from);
}

int task__set_reason(struct task *t, const char *reason) {
    return set_text(&t->status.reason, reason);
}

int task__set_addresses(struct task *t, Orlop__TaskAddress *const *v, size_t n) {
    struct task_address *to = n > 1 ? mem_array(n, sizeof *to) : &t->only_address;
    if (!to) return -ENOMEM;
    ensure(n <= UINT8_MAX);
    if (t->addresses != &t->only_address) mem_free(t->addresses);
    for (size_t i = 0; i < n; i++) to[i] = (struct task_address){v[i]->network, v[i]->address};
    t->addresses = to;
    t->n_addresses = (uint8_t) n;
    return 0;
}
