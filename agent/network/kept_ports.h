// SPDX-License-Identifier: Apache-2.0
/* agent/network/kept_ports.h - ports that programs of this machine have, or had a moment ago.
 *
 * Role     pure. Who restarts a program finds its port again: no tenant gets it until nobody was seen there for
 *          KEPT_PORTS_MS. As text it outlives a reboot, after which Orlop may be faster than the program.
 * Thread   [any], one owner.
 * Limits   KEPT_PORTS_MAX; of more the one that was seen least lately is forgotten.
 */
#ifndef ORLOP_AGENT_NETWORK_KEPT_PORTS_H
#define ORLOP_AGENT_NETWORK_KEPT_PORTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/network/portholder.h"

enum {
    KEPT_PORTS_MINUTES = 10,
    KEPT_PORTS_MS = KEPT_PORTS_MINUTES * 60000,
    KEPT_PORTS_MAX = 1024,
    KEPT_PORTS_TEXT_MAX = KEPT_PORTS_MAX * (PORTS_AT_MAX + 16)
};

struct kept_port {
    uint32_t protocol, number;
    char at[PORTS_AT_MAX]; /* the address that the program listens at, as /proc/net has it */
    int64_t seen_mono_ms;
};

struct kept_ports {
    struct kept_port v[KEPT_PORTS_MAX];
    size_t n;
};

/* A program listens there. */
void kept_ports_note(struct kept_ports *k, uint32_t protocol, uint32_t number, const char *at,
                     int64_t now_mono_ms);
/* Programs listen at all of SEEN. What was free for long is forgotten: the text would bring it back. */
void kept_ports_note_all(struct kept_ports *k, const struct portholders *seen, int64_t now_mono_ms);
/* Was there a program a moment ago that leaves no place for one more at HOST_IP ("" = any)? */
bool kept_ports_has(const struct kept_ports *k, uint32_t protocol, uint32_t number,
                    const char *host_ip, int64_t now_mono_ms);
/* It is somebody else's now; nothing happens to what kept_ports_has(). */
void kept_ports_taken(struct kept_ports *k, uint32_t protocol, uint32_t number, const char *host_ip,
                      int64_t now_mono_ms);

void kept_ports_write(const struct kept_ports *k, char ret[static KEPT_PORTS_TEXT_MAX]);
/* Each as if it had just been seen. What is no port is passed over. */
void kept_ports_read(struct kept_ports *k, char *text, int64_t now_mono_ms);

#endif
