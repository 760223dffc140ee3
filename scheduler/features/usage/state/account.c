// SPDX-License-Identifier: Apache-2.0
#include "account.h"

#include "scheduler/features/tenants/state/quota_math.h"

const char *usage_account_key(const char *tenant, int64_t created_ms,
                              char buf[static USAGE_KEY_MAX]) {
    snprintf(buf, USAGE_KEY_MAX, "%.*s %020jd", TENANT_NAME_MAX, tenant, (intmax_t) created_ms);
    return buf;
}

bool usage_reservations_equal(const Orlop__UsageReservation *a, const Orlop__UsageReservation *b) {
    static const Orlop__UsageReservation none = ORLOP__USAGE_RESERVATION__INIT;
    if (!a) a = &none;
    if (!b) b = &none;
    return a->cpu_millis == b->cpu_millis && a->memory_mib == b->memory_mib &&
           a->disk_mib == b->disk_mib;
}

/* Days are sorted, so a DAY before the last stored day is counted in that last day. */
static Orlop__UsageDay *get_or_append_day(Orlop__UsageAccount *m, Orlop__UsageDay *storage,
                                          int64_t day) {
    if (m->n_days && m->days[m->n_days - 1]->day >= day) return m->days[m->n_days - 1];
    Orlop__UsageDay *d = m->days[m->n_days] = &storage[m->n_days];
    m->n_days++;
    orlop__usage_day__init(d);
    d->day = day;
    return d;
}

static void accrue_reserved_usage(Orlop__UsageAccount *m, Orlop__UsageDay *storage, int64_t from_ms,
                                  int64_t to_ms) {
    while (from_ms < to_ms) {
        const int64_t day = from_ms / USAGE_DAY_MS, midnight_ms = (day + 1) * USAGE_DAY_MS;
        const int64_t ms = (to_ms < midnight_ms ? to_ms : midnight_ms) - from_ms;
        Orlop__UsageDay *d = get_or_append_day(m, storage, day);
        quota_add(&d->reserved_cpu_usec, m->reserved->cpu_millis, (uint64_t) ms);
        quota_add(&d->memory_mib_ms, m->reserved->memory_mib, (uint64_t) ms);
        quota_add(&d->disk_mib_ms, m->reserved->disk_mib, (uint64_t) ms);
        from_ms += ms;
    }
}

static void add_day_totals(Orlop__UsageDay *to, const Orlop__UsageDay *d) {
    quota_add(&to->cpu_usec, d->cpu_usec, 1);
    quota_add(&to->sent_bytes, d->sent_bytes, 1);
    quota_add(&to->reserved_cpu_usec, d->reserved_cpu_usec, 1);
    quota_add(&to->memory_mib_ms, d->memory_mib_ms, 1);
    quota_add(&to->disk_mib_ms, d->disk_mib_ms, 1);
    quota_add(&to->uncounted_ms, d->uncounted_ms, 1);
}

Orlop__UsageAccount *usage_account_advance(struct arena *a, const Orlop__UsageAccount *m,
                                           int64_t now_ms, const Orlop__UsageAmount *used) {
    const int64_t today = now_ms / USAGE_DAY_MS;
    const size_t room = m->n_days + 2; /* the interval can span midnight */
    Orlop__UsageAccount *next = arena_alloc(a, sizeof *next);
    Orlop__UsageDay *storage = arena_alloc(a, room * sizeof *storage);
    Orlop__UsageDay **days = arena_alloc(a, room * sizeof *days);
    if (!next || !storage || !days) return NULL;
    *next = *m;
    next->days = days;
    next->n_days = 0;
    next->counted_unix_ms = now_ms;
    for (size_t i = 0; i < m->n_days; i++) /* a later day is from a clock that was ahead */
        add_day_totals(
            get_or_append_day(next, storage, m->days[i]->day < today ? m->days[i]->day : today),
            m->days[i]);
    const bool reserves = !usage_reservations_equal(m->reserved, NULL);
    if (reserves && m->counted_unix_ms >= now_ms - USAGE_GAP_MAX_MS)
        accrue_reserved_usage(next, storage, m->counted_unix_ms, now_ms);
    else if (reserves)
        quota_add(&get_or_append_day(next, storage, today)->uncounted_ms,
                  (uint64_t) now_ms - (uint64_t) m->counted_unix_ms, 1);
    if (used)
        add_day_totals(
            get_or_append_day(next, storage, today),
            &(Orlop__UsageDay){.cpu_usec = used->cpu_usec, .sent_bytes = used->sent_bytes});
    for (; next->n_days > USAGE_DAYS_KEPT; next->n_days--) next->days++;
    return next;
}
