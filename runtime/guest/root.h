// SPDX-License-Identifier: Apache-2.0
/* Builds the guest workload's root, volumes and injected files as detached mounts. */
#ifndef ORLOP_GUEST_ROOT_H
#define ORLOP_GUEST_ROOT_H

#include "guest.pb-c.h"
#include "proto/base/err.h"

/* Mounts the image with a writable layer on a disk or in memory. */
must_use int root_mount_overlay(const Orlop__GuestStart *s, struct err *err);

/* Mounts a volume's subpath. An empty volume is first populated from IMAGE_ROOT. */
must_use int root_create_volume_mount(const Orlop__GuestDisk *d, int image_root, struct err *err);

/* File number N, in memory, read only. */
must_use int root_create_file_mount(const Orlop__GuestFile *f, size_t n, struct err *err);
must_use int root_rewrite_file(const Orlop__GuestFile *f, size_t n, struct err *err);

/* Flushes all writes to the disks. */
must_use int root_clone_init_binary_mount(struct err *err); /* a read-only mount of orlop-guest */
void root_sync_and_unmount_disks(void);

#endif
