// SPDX-License-Identifier: Apache-2.0
/* A non-blocking packet socket for path probes (probe_frame.h). Nodes are addressed by number. No call takes the
 * kernel's routing lock, so the event loop may use it. */
#ifndef ORLOP_NET_PROBE_SOCKET_H
#define ORLOP_NET_PROBE_SOCKET_H

#include <stdint.h>

#include "probe_frame.h"
#include "proto/base/err.h"

struct probe_socket {
    int fd;
    int device;   /* the overlay device; 0: it is missing */
    uint32_t mtu; /* of that device */
};

struct probe_packet {
    uint32_t node;
    uint8_t type; /* enum probe_type */
    uint32_t bytes;
    uint8_t flags;
};

must_use int probe_socket_open(struct probe_socket *s);
void probe_socket_close(struct probe_socket *s);
/* Follows the overlay device, which may have been recreated or resized. */
void probe_socket_refresh_device(struct probe_socket *s);
/* The payload of a full-size probe, and its size as an IP packet between the nodes. */
uint32_t probe_socket_max_payload_bytes(const struct probe_socket *s, bool encrypted);
uint32_t probe_socket_max_wire_bytes(const struct probe_socket *s, bool encrypted, bool ipv6);
/* What the agent responds to REQUEST where the fast path is not loaded. */
struct probe_packet probe_response_to(struct probe_packet request);
/* An error counts as a lost packet. */
void probe_socket_send(const struct probe_socket *s, struct probe_packet p);
/* False: no more packets. A malformed packet has node 0. */
bool probe_socket_receive(const struct probe_socket *s, struct probe_packet *ret);

#endif
