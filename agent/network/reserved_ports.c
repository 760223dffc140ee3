// SPDX-License-Identifier: Apache-2.0
#include "agent/network/reserved_ports.h"

#include <inttypes.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"

static bool is_recent(const struct reserved_port *x, int64_t now_mono_ms) {
    return now_mono_ms - x->seen_mono_ms < RESERVED_PORTS_MS;
}

static bool matches_port(const struct reserved_port *x, uint32_t protocol, uint32_t number) {
    return x->protocol == protocol && x->number == number;
}

static struct reserved_port *find_or_evict_entry(struct reserved_ports *k, uint32_t protocol,
                                                 uint32_t number, const char *at) {
    struct reserved_port *oldest = &k->v[0];
    for (size_t i = 0; i < k->n; i++) {
        if (matches_port(&k->v[i], protocol, number) && str_eq(k->v[i].at, at)) return &k->v[i];
        if (k->v[i].seen_mono_ms < oldest->seen_mono_ms) oldest = &k->v[i];
    }
    return k->n < RESERVED_PORTS_MAX ? &k->v[k->n++] : oldest;
}

void reserved_ports_record_use(struct reserved_ports *k, uint32_t protocol, uint32_t number,
                               const char *at, int64_t now_mono_ms) {
    struct reserved_port *x = find_or_evict_entry(k, protocol, number, at);
    *x =
        (struct reserved_port){.protocol = protocol, .number = number, .seen_mono_ms = now_mono_ms};
    snprintf(x->at, sizeof x->at, "%s", at);
}

/* Skips privileged ports: tenants cannot publish them, and the DNS server has two such sockets per
 * network. */
static void record_socket_table(struct reserved_ports *k, uint32_t protocol,
                                const struct port_owner_table *t, int64_t now_mono_ms) {
    for (size_t i = 0; i < t->n; i++)
        if (t->v[i].port >= IPPORT_RESERVED)
            reserved_ports_record_use(k, protocol, t->v[i].port, t->v[i].at, now_mono_ms);
}

void reserved_ports_record_host_sockets(struct reserved_ports *k, const struct port_owners *seen,
                                        int64_t now_mono_ms) {
    for (size_t i = k->n; i-- > 0;)
        if (!is_recent(&k->v[i], now_mono_ms)) k->v[i] = k->v[--k->n];
    record_socket_table(k, IPPROTO_TCP, &seen->tcp, now_mono_ms);
    record_socket_table(k, IPPROTO_UDP, &seen->udp, now_mono_ms);
}

bool reserved_ports_recently_used(const struct reserved_ports *k, uint32_t protocol,
                                  uint32_t number, const char *host_ip, int64_t now_mono_ms) {
    for (size_t i = 0; i < k->n; i++)
        if (matches_port(&k->v[i], protocol, number) && is_recent(&k->v[i], now_mono_ms) &&
            port_owner_conflicts(k->v[i].at, host_ip))
            return true;
    return false;
}

void reserved_ports_drop_expired(struct reserved_ports *k, uint32_t protocol, uint32_t number,
                                 const char *host_ip, int64_t now_mono_ms) {
    for (size_t i = k->n; i-- > 0;)
        if (matches_port(&k->v[i], protocol, number) && !is_recent(&k->v[i], now_mono_ms) &&
            port_owner_conflicts(k->v[i].at, host_ip))
            k->v[i] = k->v[--k->n];
}

/* One line per entry: protocol, port, address. */
void reserved_ports_serialize(const struct reserved_ports *k,
                              char ret[static RESERVED_PORTS_TEXT_MAX]) {
    size_t n = 0;
    *ret = 0;
    for (size_t i = 0; i < k->n; i++)
        n += (size_t) snprintf(ret + n, RESERVED_PORTS_TEXT_MAX - n, "%" PRIu32 " %" PRIu32 " %s\n",
                               k->v[i].protocol, k->v[i].number, k->v[i].at);
}

void reserved_ports_parse(struct reserved_ports *k, char *text, int64_t now_mono_ms) {
    char *save = NULL;
    for (char *line = strtok_r(text, "\n", &save); line; line = strtok_r(NULL, "\n", &save)) {
        uint32_t protocol, number;
        char at[PORTS_AT_MAX];
        if (sscanf(line, "%3" SCNu32 " %5" SCNu32 " %32[0-9A-F]", &protocol, &number, at) == 3)
            reserved_ports_record_use(k, protocol, number, at, now_mono_ms);
    }
}
