// SPDX-License-Identifier: Apache-2.0
/* The commands about who is in the cluster: tenants, and the roles that machines have joined with. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scenario_int.h"

static uint32_t number_of(const char **w, size_t n, const char *key) {
    uint32_t v = 0;
    for (size_t i = 2; i < n; i++)
        if (str_starts(w[i], key)) ensure(str_to_u32(w[i] + strlen(key), UINT32_MAX, &v) == 0);
    return v;
}

static void set_tenant(struct scenario *sc, const char **w, size_t n) {
    Orlop__TenantSetRequest r = ORLOP__TENANT_SET_REQUEST__INIT;
    Orlop__Tenant t = ORLOP__TENANT__INIT;
    Orlop__RequestId id;
    const char *hosts[WORDS_MAX];
    scenario__request_id(sc, &id);
    t.name = w[1];
    t.tasks = number_of(w, n, "tasks=");
    t.cpu_millis = number_of(w, n, "cpu=");
    t.memory_bytes = (uint64_t) number_of(w, n, "memory=") << 20;
    t.volumes = number_of(w, n, "volumes=");
    t.ports = number_of(w, n, "ports=");
    t.disk_bytes = (uint64_t) number_of(w, n, "disk=") << 20;
    t.hosts = hosts;
    for (size_t i = 2; i < n; i++) {
        if (str_starts(w[i], "isolation=")) t.isolation = w[i] + strlen("isolation=");
        if (str_starts(w[i], "host=")) hosts[t.n_hosts++] = w[i] + strlen("host=");
    }
    r.request = &id;
    r.wanted = &t;
    r.create = !map_get(&sc->s.tenants, t.name);
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_TENANT_SET, &r);
}

static void add_ca(struct scenario *sc) {
    Orlop__StoredCa ca = ORLOP__STORED_CA__INIT;
    Orlop__EntryCa e = ORLOP__ENTRY_CA__INIT;
    ca.name = ca.cert = ca.key = "ca";
    e.add = &ca;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_CA, &e);
}

static void add_token(struct scenario *sc, const char *role, ProtobufCBinaryData hash) {
    Orlop__TokenCreateRequest r = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    Orlop__RequestId id;
    scenario__request_id(sc, &id);
    r.request = &id;
    r.role = role;
    r.hash = hash;
    r.ttl_ms = 1000;
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_TOKEN_CREATE, &r);
}

/* The first one makes the cluster, and needs no token. */
static void admit(struct scenario *sc, const char *name, const char *role) {
    Orlop__StoredPrincipal p = ORLOP__STORED_PRINCIPAL__INIT;
    Orlop__EntryPrincipal e = ORLOP__ENTRY_PRINCIPAL__INIT;
    uint8_t digest[CERT_KEY_LEN];
    p.id = map_len(&sc->s.identities.principals) + 1;
    memset(digest, (int) p.id, sizeof digest);
    p.name = name;
    p.role = role;
    p.key = (ProtobufCBinaryData){sizeof digest, digest};
    p.ca = "ca";
    e.principal = &p;
    if (p.id == 1)
        add_ca(sc);
    else
        add_token(sc, role, e.token = p.key);
    scenario__apply_one(sc, ORLOP__ENTRY__WHAT_PRINCIPAL, &e);
}

static void demote(struct scenario *sc, const char *name) {
    ensure(identities_demote(&sc->s, name) == 0);
}

bool scenario__who(struct scenario *sc, const char **w, size_t n) {
    if (str_eq(w[0], "tenant"))
        set_tenant(sc, w, n);
    else if (str_eq(w[0], "admit") && n == 3)
        admit(sc, w[1], w[2]);
    else if (str_eq(w[0], "demote") && n == 2)
        demote(sc, w[1]);
    else
        return false;
    return true;
}
