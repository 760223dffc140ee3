// SPDX-License-Identifier: Apache-2.0
/* Service settings that micro-VMs do not support, shared by the Compose loader and validation. The functions are
 * pure. */
#ifndef ORLOP_PROTO_MODEL_MICROVM_H
#define ORLOP_PROTO_MODEL_MICROVM_H

#include <stddef.h>
#include <stdint.h>

#include "manifest.pb-c.h"

#define MICROVM_CLASS "microvm" /* Service.isolation */

/* In STATE: NAME/boot and NAME/lib/modules of each guest kernel that x-orlop.kernel can choose. */
#define MICROVM_KERNELS "kernels"

bool microvm_wanted(const Orlop__Service *s);

/* Whether the root disk of S's micro-VM is data, which is never silently replaced. */
static inline bool microvm_disk_is_data(const Orlop__Service *s) {
    return s->suspend_after_ms || *s->sandbox;
}

/* Whether APP is a run of a sandbox, which the scheduler manages and lists do not show. */
static inline bool sandbox_is_app(const Orlop__App *app) {
    return app->n_services == 1 && *app->services[0]->sandbox;
}

/* Node memory that placement reserves for one micro-VM of S. */
uint64_t microvm_total_memory_bytes(const Orlop__Service *s);

/* The node's and KVM's page tables for a full guest without huge pages: 8 bytes each for 4 KiB. */
static inline uint64_t microvm_page_table_bytes(uint64_t guest_bytes) {
    return guest_bytes / 256;
}

/* Sets Service.reserves_page_tables in APP (may be NULL). The leader calls this before it
 * logs an app, so that older log entries keep the reservations with which they were placed. */
void microvm_set_page_table_reservations(const Orlop__App *app);

struct microvm_refusal {
    const char *key; /* of the Compose file */
    const char *why; /* the reason, as part of an error message */
};

/* Iterates over the unsupported settings of S. Start with *AT = 0. Returns false at the end. */
bool microvm_next_unsupported_setting(const Orlop__Service *s, size_t *at,
                                      struct microvm_refusal *ret);

/* Why the `suspend_after` of S is invalid, or NULL. */
const char *microvm_suspend_error(const Orlop__Service *s);

bool microvm_is_kernel_name(const char *name);
/* Why the `kernel` of S is invalid, or NULL. */
const char *microvm_kernel_error(const Orlop__Service *s);

#endif
