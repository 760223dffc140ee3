// SPDX-License-Identifier: Apache-2.0
#include "caller.h"

#include <errno.h>

#include "bus.pb-c.h"
#include "scheduler/core/roles.h"

int caller_wrap(struct arena *a, const struct bus_peer *peer, struct scope *q) {
    Orlop__ForMember m = ORLOP__FOR_MEMBER__INIT;
    m.name = (char *) (uintptr_t) peer->name;
    m.role = (char *) (uintptr_t) role_name(peer->role);
    m.id = peer->id;
    m.key = (ProtobufCBinaryData){sizeof peer->key, (uint8_t *) (uintptr_t) peer->key};
    m.method = q->method;
    m.body = (ProtobufCBinaryData){q->len, (uint8_t *) (uintptr_t) q->body};
    uint8_t *body = arena_alloc(a, protobuf_c_message_get_packed_size(&m.base));
    if (!body) return -ENOMEM;
    q->len = protobuf_c_message_pack(&m.base, body);
    q->body = body;
    q->method = ORLOP__METHOD__FOR_MEMBER;
    return 0;
}

int caller_unwrap(const struct sched *s, struct arena *a, struct bus_peer *peer, struct scope *q,
                  struct err *why) {
    int r = roles_check(s, peer, NEED_PEER, why);
    if (r < 0) return r;
    const Orlop__ForMember *m = arena_unpack(a, &orlop__for_member__descriptor, q->body, q->len);
    if (!m || strlen(m->name) >= sizeof peer->name || m->key.len != sizeof peer->key)
        return err_say(why, -EBADMSG, "malformed request");
    *peer = (struct bus_peer){.uid = (uid_t) -1, .role = role_of_name(m->role), .id = m->id};
    memcpy(peer->name, m->name, strlen(m->name));
    memcpy(peer->key, m->key.data, sizeof peer->key);
    q->method = m->method;
    q->body = m->body.data;
    q->len = m->body.len;
    return 0;
}
