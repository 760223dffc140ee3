// SPDX-License-Identifier: Apache-2.0
#include "load.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "member_list.h"
#include "peers.h"
#include "proto/base/host.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "scheduler/session/agents.h"

enum { MINUTE_MS = 60 * 1000 };

void cluster__sync_member_list(struct cluster *c) {
    const struct state *s = &c->sched->state;
    if (!s->n_members || s->members_idx <= c->book_idx) return;
    memcpy(c->book, s->members, sizeof c->book);
    c->n_book = s->n_members;
    c->book_idx = s->members_idx;
    member_list_save(c);
    peers_sync(c);
    agents_send_members(c->sched->agents);
}

static int listen_on_scheduler_port(struct cluster *c, struct err *err) {
    char url[32];
    const struct member *self = member_list_find(c, 0, member_list_own_name(c));
    if (!self || !*self->address) return 0;
    snprintf(c->address, sizeof c->address, "%s", self->address);
    if (c->listener) return 0;
    char host[HOST_MAX];
    const char *colon;
    uint32_t port = DEFAULT_PORT;
    struct host_ip ip;
    host_of(self->address, host, &colon);
    if (*colon && str_to_u32(colon + 1, 65535, &port) < 0)
        return err_say(err, -EINVAL, "invalid scheduler address '%s'", self->address);
    bool v6 = host_to_ip(host, &ip) && host_is_v6(&ip);
    snprintf(url, sizeof url, "tls://%s:%u", v6 ? "[::]" : "0.0.0.0", port);
    return bus_listen(c->sched->bus, url, c->port_ops, c->sched, &c->listener, err);
}

int cluster_load_identity_and_listen(struct cluster *c, struct err *err) {
    struct identity *id;
    int r = identity_load(c->dir, &id, err);
    if (r == -ENOENT) return 0;
    if (r == 0) r = bus_set_identity(c->sched->bus, id, err);
    if (r < 0) return r;
    identity_free(c->identity);
    c->identity = id;
    if (identity_info(id)->role != ROLE_SCHEDULER) return 0;
    if (!c->closing)
        timer_repeat(&c->minute, c->sched->loop, MINUTE_MS, MINUTE_MS, c->ops->minute, c);
    member_list_load(c);
    r = listen_on_scheduler_port(c, err);
    if (r == 0) peers_sync(c);
    return r;
}
