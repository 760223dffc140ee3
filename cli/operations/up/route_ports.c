// SPDX-License-Identifier: Apache-2.0
#include "route_ports.h"

#include <jansson.h>
#include <stdio.h>

#include "proto/validate/route.h"

/* Traefik takes the lowest port. 80 comes first, because earlier releases always used it. */
static uint32_t choose_exposed_port(json_t *exposed) {
    uint32_t lowest = 0, port;
    for (void *it = json_object_iter(exposed); it; it = json_object_iter_next(exposed, it)) {
        char text[16];
        snprintf(text, sizeof text, "%s", json_object_iter_key(it));
        if (str_ends(text, "/tcp")) text[strlen(text) - strlen("/tcp")] = 0;
        if (str_to_u32(text, UINT16_MAX, &port) < 0 || !port) continue;
        if (port == ROUTE_HTTP_PORT) return port;
        if (!lowest || port < lowest) lowest = port;
    }
    return lowest ? lowest : ROUTE_HTTP_PORT;
}

bool route_ports_need_image(const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_routes; i++)
        if (s->routes[i]->default_port) return true;
    return false;
}

void route_ports_set_from_image(Orlop__Service *s, const Orlop__ImageInfo *image) {
    json_t *root = json_loads(image->config_json, 0, NULL);
    uint32_t port =
        choose_exposed_port(json_object_get(json_object_get(root, "config"), "ExposedPorts"));
    json_decref(root);
    for (size_t i = 0; i < s->n_routes; i++)
        if (s->routes[i]->default_port) s->routes[i]->port = port;
}
