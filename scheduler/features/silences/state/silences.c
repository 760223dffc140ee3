// SPDX-License-Identifier: Apache-2.0
#include "silences.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/state_feature.h"

enum { ROW_BUDGET = 64 << 10, TEXT_MAX = 200 };

bool silence_matches(const Orlop__Silence *m, struct silence_subject of) {
    const bool code = str_ends(m->code, "*") ? strncmp(m->code, of.code, strlen(m->code) - 1) == 0
                                             : !*m->code || str_eq(m->code, of.code);
    return code && (!*m->app || str_eq(m->app, of.app)) && (!*m->node || str_eq(m->node, of.node));
}

int64_t silences_until_ms(const struct state *s, struct silence_subject of, int64_t now_ms) {
    int64_t until_ms = 0;
    map_each (const Orlop__Silence, m, &s->silences)
        if (m->until_unix_ms > now_ms && m->until_unix_ms > until_ms && silence_matches(m, of))
            until_ms = m->until_unix_ms;
    return until_ms;
}

static int check_add(const struct state *s, const Orlop__SilenceAddRequest *r, struct err *why) {
    const Orlop__Silence *m = r->silence;
    if (!m || (!*m->code && !*m->app && !*m->node))
        return err_say(why, -EINVAL, "a silence needs a code, an app or a node; '*' is every code");
    if (r->duration_ms <= 0 || r->duration_ms > (int64_t) SILENCE_DAYS_MAX * 24 * 3600 * 1000)
        return err_say(why, -EINVAL, "a silence lasts for up to %d days", SILENCE_DAYS_MAX);
    const char *const texts[] = {m->code, m->app, m->node, m->user, m->comment};
    for (size_t i = 0; i < array_len(texts); i++)
        if (strlen(texts[i]) > TEXT_MAX)
            return err_say(why, -EINVAL, "the texts of a silence have at most %d bytes", TEXT_MAX);
    if (map_len(&s->silences) < SILENCES_MAX) return 0;
    return err_say(why, -ENOSPC, "a cluster has at most %d silences", SILENCES_MAX);
}

static int put_silence(struct state *s, const Orlop__Silence *m, struct err *why) {
    void *row, *old = map_get(&s->silences, m->id);
    int r = row_new(&m->base, ROW_BUDGET, "silence", &row, why);
    if (r < 0) return r;
    r = map_set(&s->silences, m->id, row);
    row_free(r < 0 ? row : old);
    return r;
}

static int add_silence(struct state *s, const Orlop__SilenceAddRequest *r, struct buf *response,
                       struct err *why) {
    char id[24];
    size_t len;
    int e = check_add(s, r, why);
    if (e < 0) return e;
    Orlop__Silence m = *r->silence;
    /* Silences from a restored backup can already use this ID. */
    for (uint64_t n = s->applied_idx; snprintf(id, sizeof id, "%" PRIu64, n) > 0; n++)
        if (!map_get(&s->silences, id)) break;
    m.id = id;
    m.until_unix_ms = s->now_ms + r->duration_ms;
    e = put_silence(s, &m, why);
    if (e < 0) return e;
    auto_free uint8_t *packed = pb_pack(&m.base, &len);
    return packed ? buf_add(response, packed, len) : -ENOMEM;
}

static int remove_silence(struct state *s, const Orlop__SilenceRemoveRequest *r, struct err *why) {
    Orlop__Silence *m = map_get(&s->silences, r->id);
    if (!m || m->until_unix_ms <= s->now_ms)
        return err_say(why, -ENOENT, "there is no silence %.40s", r->id);
    m->until_unix_ms = s->now_ms;
    return 0;
}

static int apply_entry(struct state *s, const Orlop__Entry *e, struct buf *response,
                       struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_SILENCE_ADD)
        return add_silence(s, e->silence_add, response, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_SILENCE_REMOVE)
        return remove_silence(s, e->silence_remove, why);
    if (e->what_case != ORLOP__ENTRY__WHAT_SILENCE_END) return ENTRY_NOT_HANDLED;
    row_free(map_del(&s->silences, e->silence_end->id));
    return 0;
}

static int admit_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                       struct err *why) {
    const Orlop__SilenceAddRequest *add = request;
    if (what != ORLOP__ENTRY__WHAT_SILENCE_ADD) return 0;
    if (add->silence) pb_forget_unknown(&add->silence->base);
    return check_add(s, add, why);
}

static int save(struct arena *a, const struct state *s, Orlop__Snapshot *out) {
    out->silences = rows_list(a, &s->silences, &out->n_silences);
    return out->silences ? 0 : -ENOMEM;
}

static int load(struct state *s, const Orlop__Snapshot *m, struct err *why) {
    int r = m->n_silences > SILENCES_MAX ? -EINVAL : 0;
    for (size_t i = 0; !r && i < m->n_silences; i++) r = put_silence(s, m->silences[i], why);
    return state_load_result(r, "a silence", why);
}

/* A silence from a clock that was far ahead would hide problems until that time. */
static int expire_all_silences(struct state *s) {
    map_each (Orlop__Silence, m, &s->silences)
        if (m->until_unix_ms > s->now_ms) m->until_unix_ms = s->now_ms;
    return 0;
}

static void fini(struct state *s) {
    rows_fini(&s->silences, row_free);
}

const struct state_feature silences_state = {
    .apply = apply_entry,
    .admit = admit_write,
    .save = save,
    .load = load,
    .clamp_times = expire_all_silences,
    .fini = fini,
};
