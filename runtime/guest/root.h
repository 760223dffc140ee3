// SPDX-License-Identifier: Apache-2.0
/* runtime/guest/root.h - the workload's files, of the machine's disks and of what came over the channel.
 *
 * Role     each is made as a detached mount, as the agent makes them for a container on the host.
 * Thread   [guest]
 */
#ifndef ORLOP_GUEST_ROOT_H
#define ORLOP_GUEST_ROOT_H

#include "guest.pb-c.h"
#include "runtime/base/err.h"

/* The image, read only, with a layer above for what is written: a disk of its own, or memory. */
must_use int root_make(const Orlop__GuestStart *s, struct err *err);

/* What lies at the sub path of a volume. One that is empty first gets what IMAGE_ROOT has at its target. */
must_use int root_volume(const Orlop__GuestDisk *d, int image_root, struct err *err);

/* File number N, in memory, read only. */
must_use int root_file(const Orlop__GuestFile *f, size_t n, struct err *err);
must_use int root_rewrite_file(const Orlop__GuestFile *f, size_t n, struct err *err);

/* All that was written is on the disks. */
void root_release(void);

#endif
