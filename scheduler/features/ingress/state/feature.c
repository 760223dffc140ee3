// SPDX-License-Identifier: Apache-2.0
/* Registers ingress with the state machine. */
#include <errno.h>

#include "given_certificate.h"
#include "ingress_config.h"
#include "own_hosts.h"
#include "routes.h"
#include "scheduler/state/state_feature.h"

static int apply_ingress_entry(struct state *s, const Orlop__Entry *e, struct buf *,
                               struct err *why) {
    if (e->what_case == ORLOP__ENTRY__WHAT_ROUTE_SET) return apply__route_set(s, e->route_set, why);
    if (e->what_case == ORLOP__ENTRY__WHAT_CERTIFICATE)
        return apply__certificate(s, e->certificate, why);
    return ENTRY_NOT_HANDLED;
}

static int admit_ingress_write(const struct state *s, Orlop__Entry__WhatCase what,
                               const void *request, struct err *why) {
    if (what == ORLOP__ENTRY__WHAT_ROUTE_SET) return ingress_admit_settings(s, request, why);
    return 0;
}

/* A container that bound a proxy port while HAProxy is down, as after a reboot, would get the
 * requests for all routes. */
static bool is_proxy_port(const struct state *s, const Orlop__Port *port) {
    const Orlop__Routing *r = ingress_settings(s)->routing;
    const bool is_own_port = own_hosts_exist(r) && port->published >= own_route_port(0) &&
                             port->published < own_route_port(OWN_ROUTES);
    return r->n_nodes && port->protocol == ORLOP__PORT__PROTOCOL__TCP &&
           (port->published == r->http_port || port->published == r->https_port || is_own_port);
}

/* A tenant update may change the host names that its routes can use. */
static void resend_routes(struct state *s) {
    routes_mark_services_changed(s, NULL);
}

/* Unusable labels are not an error as such, but a typo must not take a served site offline. */
static int check_labels_keep_routes(const struct state *s, const struct app *a,
                                    const struct spec *p, struct err *why) {
    if (!a || a->removing || !ingress_settings(s)->routing->n_nodes) return 0;
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *d = p->app->services[i];
        const struct spec_service *old = *d->unread_labels ? spec_find(a->spec, d->name) : NULL;
        if (old && old->def->n_routes)
            return err_say(why, -EINVAL,
                           "service %s: its Traefik labels would lose their routes: %s", d->name,
                           d->unread_labels);
    }
    return 0;
}

static int prepare_routes(const struct state *s, const struct app *a, struct spec *p,
                          bool at_admission, struct err *why) {
    int e = routes_claim_for_revision(s, a, p, at_admission, why);
    if (!e) e = own_hosts_check_revision(ingress_settings(s)->routing, p, why);
    if (!e && at_admission) e = check_labels_keep_routes(s, a, p, why);
    return !e && at_admission ? given_certificate_admit(s, p, why) : e;
}

const struct state_feature ingress_state = {
    .apply = apply_ingress_entry,
    .admit = admit_ingress_write,
    .save = ingress_save_state,
    .load = ingress_load_state,
    .fini = ingress_fini,
    .clamp_times = ingress_clamp_times,
    .prepare_revision = prepare_routes,
    .reserves_port = is_proxy_port,
    .tenant_changing = resend_routes,
};
