// SPDX-License-Identifier: Apache-2.0
/* The saved memory that micro-VMs map privately, so that they share the pages that they do not change. Each image is a sealed
 * memfd, which nobody can write to, and lasts at least while a VM has it open. Thread-safe. */
#ifndef ORLOP_AGENT_PREPARE_SHARED_MEMORY_H
#define ORLOP_AGENT_PREPARE_SHARED_MEMORY_H

#include <pthread.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "proto/base/map.h"

struct shared_memory {
    pthread_mutex_t mutex;
    struct map images;      /* "TENANT@TREE" -> struct image */
    _Atomic uint64_t bytes; /* may be read without the mutex */
    uint64_t most_bytes;
};

void shared_memory_init(struct shared_memory *all, uint64_t most_bytes);
void shared_memory_fini(struct shared_memory *all); /* running VMs are unaffected */

/* Returns a descriptor of the image of FILE, which is the memory in TENANT's snapshot tree TREE, and has BYTES. The VM must keep
 * it open. -ENOSPC: the images would exceed their limit. [pool] */
must_use int shared_memory_open(struct shared_memory *all, const char *tenant, const char *tree,
                                int file, uint64_t bytes);
/* Call some time after a micro-VM has exited. [pool] */
void shared_memory_drop_unused(struct shared_memory *all);

#endif
