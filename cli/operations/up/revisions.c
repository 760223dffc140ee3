// SPDX-License-Identifier: Apache-2.0
#include "revisions.h"

#include <string.h>

#include "proto/base/mem.h"
#include "up.h"

bool revisions_equal(const ProtobufCMessage *a, const ProtobufCMessage *b) {
    size_t n, m;
    auto_free uint8_t *x = need(pb_pack(a, &n));
    auto_free uint8_t *y = need(pb_pack(b, &m));
    return n == m && memcmp(x, y, n) == 0;
}

const Orlop__Service *revisions_service(const Orlop__App *app, const char *name) {
    return up_find_service(app, name, strlen(name));
}

bool revisions_same_service(const Orlop__Service *a, const Orlop__Service *b) {
    if (!a || !b) return a == b;
    Orlop__Service x = *a; /* shallow: packed and dropped */
    x.replicas = b->replicas;
    return revisions_equal(&x.base, &b->base);
}

bool revisions_same_rest(const Orlop__App *a, const Orlop__App *b) {
    Orlop__App x = *a, y = *b;
    x.n_services = y.n_services = 0;
    return revisions_equal(&x.base, &y.base);
}

bool revisions_differ(const Orlop__App *a, const Orlop__App *b, const struct args *names) {
    for (int i = 0; i < names->n; i++)
        if (!revisions_same_service(revisions_service(a, names->operands[i]),
                                    revisions_service(b, names->operands[i])))
            return true;
    if (names->n) return false;
    for (size_t i = 0; i < a->n_services; i++)
        if (!revisions_same_service(a->services[i], revisions_service(b, a->services[i]->name)))
            return true;
    return a->n_services != b->n_services || !revisions_same_rest(a, b);
}

uint64_t revisions_good(const Orlop__AppStatusAnswer *now, const Orlop__AppSpecAnswer *newest,
                        const struct args *names) {
    uint64_t good = 0;
    for (size_t i = 0; i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        bool meant = !names->n || up_is_named(names, s->service);
        if (s->good_revision && meant && (!good || s->good_revision < good))
            good = s->good_revision;
    }
    for (size_t i = 0; i < newest->n_kept; i++)
        if (newest->kept[i] == good) return good;
    return 0;
}
