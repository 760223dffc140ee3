// SPDX-License-Identifier: Apache-2.0
#include "route_compat.h"

#include <errno.h>

#include "proto/validate/route.h"

/* An older scheduler would store the options as unknown fields, and serve the route without them. */
static int downgrade_route_options(struct client *c, const Orlop__App *app, struct arena *a) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct err err;
    const Orlop__VersionAnswer *version;
    int r = client_call(c, ORLOP__METHOD__VERSION, &q, a, &version);
    if (r) return r;
    for (size_t i = 0; i < app->n_services; i++)
        if (route_downgrade_for_state_version(app->services[i], version->state_version, &err) < 0)
            return cli_fail(EXIT_FAILED, "%s", err.text);
    return 0;
}

int route_compat_check(struct client *c, const Orlop__App *app, struct arena *a) {
    static char nothing[] = "";
    Orlop__RouteListRequest q = ORLOP__ROUTE_LIST_REQUEST__INIT;
    struct err err = {0};
    bool any = false;
    Orlop__RouteListAnswer *answer;
    for (size_t i = 0; i < app->n_services; i++)
        any |= app->services[i]->n_routes || *app->services[i]->unread_labels;
    if (!any) return 0;
    q.app = app->name;
    int r = client_try(c, ORLOP__METHOD__ROUTE_LIST, &q, a, &answer, &err);
    if (r == 0) return downgrade_route_options(c, app, a);
    /* An older scheduler returns EPERM to a tenant for an unknown method. */
    if (r != -ENOSYS && r != -EPERM) return cli_fail(cli_exit_of(r), "%s", err.text);
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        if (s->n_routes && !s->routes[0]->of_labels)
            return cli_fail(EXIT_FAILED,
                            "service %s: the scheduler is too old for routes: upgrade it", s->name);
        s->n_routes = 0;
        s->unread_labels = nothing;
    }
    return 0;
}
