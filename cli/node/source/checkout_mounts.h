// SPDX-License-Identifier: Apache-2.0
/* The checkout ends with the deployment, so its writable bind mounts become paths in volumes (proto/model/checkout_mount.h).
 * Each top-level name of the project's directory has its own volume. A mount of the directory itself, or of one above it,
 * has one volume for everything in it. */
#ifndef ORLOP_CLI_SOURCE_CHECKOUT_MOUNTS_H
#define ORLOP_CLI_SOURCE_CHECKOUT_MOUNTS_H

#include "manifest.pb-c.h"
#include "proto/codec/arena.h"

/* Whether M is a bind mount of a path in the checkout. */
bool checkout_mounts_includes(const Orlop__Mount *m);

/* DIRECTORY is the project's. ACCEPTED is the app's release, or NULL. The mounts of the commit's files are left as bind mounts,
 * for client_binds.h. Returns an exit code, and prints all errors. */
must_use int checkout_mounts_convert(Orlop__App *app, const char *directory,
                                     const Orlop__App *accepted, struct arena *a);

#endif
