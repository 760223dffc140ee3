// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/fake_node.h - a node that only pretends, on a thread of its own, for the scheduler of members.h. */
#ifndef ORLOP_TEST_FAKE_NODE_H
#define ORLOP_TEST_FAKE_NODE_H

#include <stdatomic.h>
#include <uv.h>

#include "proto/bus/bus.h"
#include "proto/identity/identity.h"

constexpr uint32_t STRANGER = 0xc6336405; /* 198.51.100.5: each says that it is known to have it */

/* Static: their threads go on when a check has failed. */
struct fake_node {
    const char *name;
    const char *_Atomic digest; /* of each image that it is asked for; NULL: it has none */
    bool mute;                  /* it answers no request, and says that it lives */
    /* What it answers to METHOD in the place of that; true: it has. */
    bool (*_Atomic says)(struct bus_stream *s, uint32_t method);
    char url[160];
    struct identity *id;                  /* NULL: on the scheduler's machine */
    uint32_t address;                     /* that it says to have */
    const char *hostname, *other_address; /* NULL: none */
    uint8_t key;                          /* the first byte of that for WireGuard; 0: it has none */
    atomic_int refused;                   /* errno with which its session has ended */
    atomic_uint unproven;                 /* the last address of a peer that it was told to doubt */
    uv_thread_t thread;
    uv_loop_t loop;
    uv_async_t stop;
    uv_timer_t beat;
    struct bus *bus;
    struct bus_conn *conn;
    struct bus_stream *session;
    uint64_t inc, number;
    atomic_bool synced;
    atomic_uint asked, passwords;
    atomic_ullong image_bytes; /* of the last IMAGE_PULL */
    atomic_uint seconds;       /* of the last USAGE_HISTORY */
};

void node_start(struct fake_node *n);
void node_stop(struct fake_node *n); /* frees its identity */

#endif
