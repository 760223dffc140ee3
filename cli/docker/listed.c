// SPDX-License-Identifier: Apache-2.0
#include "listed.h"

#include "cli/cli.h"
#include "cli/link/container.h"
#include "cli/screen/render.h"
#include "runtime/base/mem.h"

enum { STATUS_MAX = 64 << 10 };

/* Of what runs: nobody answers at the others'. */
static json_t *ports_of(const Orlop__TaskInfo *t, const Orlop__Service *s, bool runs) {
    json_t *list = need(json_array());
    for (size_t i = 0; runs && i < t->n_ports; i++) {
        const Orlop__Port *p = t->ports[i];
        const char *type = p->protocol == ORLOP__PORT__PROTOCOL__UDP ? "udp" : "tcp";
        if (p->slot && p->slot != t->slot) continue;
        ensure(json_array_append_new(
                   list, p->published ? json_pack("{s:s, s:i, s:i, s:s}", "IP",
                                                  str_empty(p->host_ip) ? "0.0.0.0" : p->host_ip,
                                                  "PrivatePort", (int) p->target, "PublicPort",
                                                  (int) p->published, "Type", type)
                                      : json_pack("{s:i, s:s}", "PrivatePort", (int) p->target,
                                                  "Type", type)) == 0);
    }
    for (size_t i = 0; runs && i < s->n_expose; i++)
        ensure(json_array_append_new(
                   list, json_pack("{s:i, s:s}", "PrivatePort", (int) s->expose[i]->port, "Type",
                                   s->expose[i]->protocol == ORLOP__PORT__PROTOCOL__UDP ? "udp"
                                                                                        : "tcp")) ==
               0);
    return list;
}

static const Orlop__Service *service_of(const Orlop__TaskInfo *t, const Orlop__App *app) {
    static const Orlop__Service none = ORLOP__SERVICE__INIT;
    for (size_t i = 0; app && i < app->n_services; i++)
        if (str_eq(app->services[i]->name, t->service)) return app->services[i];
    return &none;
}

json_t *docker_listed_container(const Orlop__TaskInfo *t, const struct docker_around *x) {
    const Orlop__Service *s = service_of(t, x->app);
    const char *state = render_container_state(t);
    struct buf status;
    buf_init(&status, STATUS_MAX);
    render_status(t, &status);
    json_t *j = need(json_pack(
        "{s:s, s:[o], s:s, s:s, s:s, s:I, s:o, s:o, s:s, s:s, s:{s:o}, s:{s:o}, s:o}", "Id",
        container_id(t->container, t->task), "Names", json_sprintf("/%s", t->name), "Image",
        t->image, "ImageID", t->image_digest, "Command", t->command, "Created",
        (json_int_t) (docker_created_ms(t) / 1000), "Ports",
        ports_of(t, s, str_eq(state, "running")), "Labels", docker_labels(t), "State", state,
        "Status", buf_str(&status), "HostConfig", "NetworkMode", docker_network_mode(t, s, x),
        "NetworkSettings", "Networks", docker_networks_of(t, s, x), "Mounts", docker_mounts(s, x)));
    buf_fini(&status);
    return j;
}
