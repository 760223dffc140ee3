// SPDX-License-Identifier: Apache-2.0
/* x-orlop.canary. */
#include <string.h>

#include "manifest.h"
#include "proto/validate/check_canary.h"

enum { DEFAULT_PERCENT = 10, DEFAULT_DURATION_MS = 300000 };

static bool parse_percent(struct cf_manifest *m, const char *text, uint32_t *ret) {
    return str_ends(text, "%") &&
           str_to_u32(cf_strndup(m->c, text, strlen(text) - 1), UINT32_MAX, ret) == 0;
}

void cf_m_canary(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *n = cf_get(cf_get(service, "x-orlop"), "canary");
    const struct cf_node *share = cf_get(n, "share");
    struct err err = {0};
    if (!n) return;
    Orlop__Canary *c = s->canary = cf_m_alloc(m, sizeof *c);
    orlop__canary__init(c);
    c->percent = DEFAULT_PERCENT;
    c->duration_ms = cf_get(n, "duration") ? cf_m_ms(m, n, "duration") : DEFAULT_DURATION_MS;
    const struct cf_node *least = cf_get(n, "min_requests");
    c->has_min_requests = least != NULL;
    if (least) c->min_requests = (uint32_t) cf_m_amount(m, least, "min_requests", UINT32_MAX);
    if (share && !parse_percent(m, share->s, &c->percent))
        cf_issue(m->c, share, "value",
                 "invalid share \"%.40s\": use a whole percentage such as 10%%", share->s);
    else if (check_canary(c, &err) < 0)
        cf_issue(m->c, n, "range", "%s", err.text);
    else if (!s->n_routes)
        cf_issue(m->c, n, "conflict",
                 "a canary release splits the requests of a route: add x-orlop.route");
}
