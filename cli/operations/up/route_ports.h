// SPDX-License-Identifier: Apache-2.0
/* Takes the port of routes from the image's EXPOSE, for Traefik labels that name no port. */
#ifndef ORLOP_CLI_OPERATIONS_UP_ROUTE_PORTS_H
#define ORLOP_CLI_OPERATIONS_UP_ROUTE_PORTS_H

#include "cli/client/client.h"

#define ROUTE_PORTS_UNKNOWN                                                                        \
    "no node can report the image's EXPOSE, so the route uses port 80: set the label "             \
    "traefik.http.services.NAME.loadbalancer.server.port"

/* Whether a route of S has `default_port`. */
bool route_ports_need_image(const Orlop__Service *s);
/* Sets the port of those routes. IMAGE is the response to IMAGE_INSPECT. */
void route_ports_set_from_image(Orlop__Service *s, const Orlop__ImageInfo *image);

#endif
