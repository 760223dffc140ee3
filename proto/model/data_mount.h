// SPDX-License-Identifier: Apache-2.0
/* Which data a mount means. A volume's key does not tell, because revisions can give it different names. Pure. */
#ifndef ORLOP_PROTO_MODEL_DATA_MOUNT_H
#define ORLOP_PROTO_MODEL_DATA_MOUNT_H

#include "manifest.pb-c.h"

/* Whether M, a mount of DEF, is a volume or a writable host path. */
bool data_mount_holds_data(const Orlop__Service *def, const Orlop__Mount *m);
/* DEF's mount at PATH, or NULL. */
Orlop__Mount *data_mount_at(const Orlop__Service *def, const char *path);
/* NULL unless M, a mount in APP, is a named volume. */
const Orlop__Volume *data_mount_volume(const Orlop__App *app, const Orlop__Mount *m);
/* The host path that a volume's N driver OPTIONS bind-mount, or NULL. */
const char *data_mount_bound_path(Orlop__KeyValue *const *options, size_t n);
/* The volume's name without its tenant, or the host path. An anonymous volume is named by its target. */
const char *data_mount_name(const Orlop__App *app, const Orlop__Mount *m);

/* Whether DEF, a service of OTHER, has the data of M, a mount in APP: at the same path, or elsewhere if that path is free. */
bool data_mount_stays(const Orlop__App *app, const Orlop__Mount *m, const Orlop__App *other,
                      const Orlop__Service *def);
/* Whether DEF can write to that data, at any path. */
bool data_mount_is_written_by(const Orlop__App *app, const Orlop__Mount *m, const Orlop__App *other,
                              const Orlop__Service *def);
/* The path at which SERVICE has data in BEFORE that does not stay in AFTER, or NULL. */
const char *data_mount_find_moved(const Orlop__App *before, const Orlop__App *after,
                                  const char *service);

#endif
