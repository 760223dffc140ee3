// SPDX-License-Identifier: Apache-2.0
/* Converts `x-orlop.egress`, a rule or a list of rules, to a policy (proto/model/egress.h). */
#include "manifest.h"
#include "proto/model/egress.h"

void cf_m_egress(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *rules = cf_get(cf_get(service, "x-orlop"), "egress");
    struct err err = {0};
    size_t size = 1;
    if (!rules) return;
    for (uint32_t i = 0; i < rules->n; i++) size += strlen(rules->items[i]->s) + 1;
    char *end = cf_m_alloc(m, size);
    s->egress = end;
    for (uint32_t i = 0; i < rules->n; i++)
        end = stpcpy(stpcpy(end, i ? "," : ""), rules->items[i]->s);
    /* An unset variable must not lift the restriction. */
    if (!*s->egress)
        cf_issue(m->c, rules, "value", "`egress` is empty: use `none` to allow nothing");
    else if (egress_check_service(s, &err) < 0)
        cf_issue(m->c, rules, "value", "%s", err.text);
}
