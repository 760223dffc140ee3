// SPDX-License-Identifier: Apache-2.0
/* x-orlop.snapshot. */
#include <string.h>

#include "manifest.h"
#include "proto/model/schedule.h"

enum { KEEP_DAY_MS = 24 * 3600 * 1000 };

static Orlop__Hook *snapshot_hook(struct cf_manifest *m, const struct cf_node *command) {
    if (!command) return NULL;
    Orlop__Hook *h = cf_m_alloc(m, sizeof *h);
    orlop__hook__init(h);
    cf_m_texts(m, command, &h->command, &h->n_command);
    if (!h->n_command) cf_issue(m->c, command, "value", "the command is empty");
    return h;
}

/* "30", "7d", "12h". False: it is none of these. */
static bool read_keep(struct cf_manifest *m, const char *text, Orlop__SnapshotPolicy *p) {
    uint32_t days;
    int64_t ns;
    if (str_to_u32(text, SCHEDULE_SNAPSHOTS_MAX, &p->keep_count) == 0) return p->keep_count > 0;
    if (str_ends(text, "d") &&
        str_to_u32(cf_strndup(m->c, text, strlen(text) - 1), UINT16_MAX, &days) == 0)
        p->keep_ms = (uint64_t) days * KEEP_DAY_MS;
    else if (!cf_parse_duration(text, &ns) && ns > 0)
        p->keep_ms = (uint64_t) ns / 1000000;
    return p->keep_ms >= 1000;
}

void cf_m_snapshot(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *x = cf_get(cf_get(service, "x-orlop"), "snapshot");
    const struct cf_node *text = cf_get(x, "schedule"), *keep = cf_get(x, "keep"),
                         *zone = cf_get(x, "timezone");
    struct schedule when;
    struct err err;
    if (!x) return;
    Orlop__SnapshotPolicy *p = s->snapshot = cf_m_alloc(m, sizeof *p);
    orlop__snapshot_policy__init(p);
    p->before = snapshot_hook(m, cf_get(x, "before"));
    p->after = snapshot_hook(m, cf_get(x, "after"));
    cf_m_texts(m, cf_get(x, "copies"), &p->copies, &p->n_copies);
    if (!text && (keep || zone))
        cf_issue(m->c, keep ? keep : zone, "required", "this key requires a snapshot `schedule`");
    if (!text) return;
    if (schedule_parse(text->s, NULL, &when, &err) < 0)
        cf_issue(m->c, text, "value", "%s", err.text);
    p->schedule = cf_m_text(m, text->s);
    p->zone = cf_m_zone(m, zone);
    if (!read_keep(m, keep ? keep->s : "7d", p))
        cf_issue(m->c, keep, "value",
                 "invalid retention \"%.40s\": use an age such as 7d, or a count from 1 to %d",
                 keep->s, SCHEDULE_SNAPSHOTS_MAX);
}
