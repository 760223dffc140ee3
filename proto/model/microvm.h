// SPDX-License-Identifier: Apache-2.0
/* Service settings that micro-VMs do not support, shared by the Compose loader and validation. The functions are
 * pure. */
#ifndef ORLOP_PROTO_MODEL_MICROVM_H
#define ORLOP_PROTO_MODEL_MICROVM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "manifest.pb-c.h"

#define MICROVM_CLASS "microvm" /* Service.isolation */

bool microvm_wanted(const Orlop__Service *s);

/* Node memory that placement reserves for one micro-VM of S. */
uint64_t microvm_bytes(const Orlop__Service *s);

/* The node's and KVM's page tables for a full guest without huge pages: 8 bytes each for 4 KiB. */
static inline uint64_t microvm_page_table_bytes(uint64_t guest_bytes) {
    return guest_bytes / 256;
}

/* Sets Service.reserves_page_tables in APP (may be NULL) for the state version RULES. The leader calls this before it
 * logs an app, so that older log entries keep the reservations with which they were placed. */
void microvm_set_reservations(const Orlop__App *app, uint32_t rules);

struct microvm_refusal {
    const char *key; /* of the Compose file */
    const char *why; /* the reason, as part of an error message */
};

/* Iterates over the unsupported settings of S. Start with *AT = 0. Returns false at the end. */
bool microvm_refuses(const Orlop__Service *s, size_t *at, struct microvm_refusal *ret);

/* Why the `suspend_after` of S is invalid, or NULL. */
const char *microvm_suspend_error(const Orlop__Service *s);

#endif
