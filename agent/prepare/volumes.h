// SPDX-License-Identifier: Apache-2.0
/* Creates, populates, lists and removes named volumes: STATE/volumes/NAME/{_data,app,made,before}.
 * Creation is atomic, by rename. Anonymous volumes live in their task's directory and pass to its successor.
 * Populating copies at most 128 levels and, like Docker, skips devices and sockets.
 * Everything except volumes_name_ok runs in the thread pool. */
#ifndef ORLOP_AGENT_PREPARE_VOLUMES_H
#define ORLOP_AGENT_PREPARE_VOLUMES_H

#include <stdint.h>

#include "api.pb-c.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"

enum {
    VOLUMES_PATH_MAX = 512,
    VOLUMES_DISK_MAX = VOLUMES_PATH_MAX + 16,
    VOLUMES_MADE_BYTES = 64 << 10, /* maximum size of a stored create request */
    VOLUMES_MADE_BUDGET = 16 << 20,
};

bool volumes_name_ok(const char *name);

/* Creates STATE/volumes, accessible only to root because volumes may hold setuid programs. Call before creating a
 * volume. */
must_use int volumes_make_home(const char *volumes_dir);

/* Creates DIR/_data if missing. If it is empty, copies the contents, owner and mode of TARGET in ROOT, the
 * container's root mount (-1: no copy). APP is "" for an anonymous volume. */
must_use int volumes_make(const char *dir, const char *app, int root, const char *target,
                          struct err *err);

/* The same with a quota of SIZE_BYTES; 0: unlimited. */
must_use int volumes_make_limited(const struct paths *p, const char *dir, const char *app, int root,
                                  const char *target, uint64_t size_bytes, struct err *err);

/* The same for a micro-VM. Sets PATH to the disk file, which may not exist yet. Fails if containers have written to
 * the volume. */
must_use int volumes_make_disk(const char *dir, const char *app, char path[static VOLUMES_DISK_MAX],
                               struct err *err);

/* `orlop volume create`; M must be validated. Idempotent; -EEXIST if the volume exists with other settings. */
must_use int volumes_create(const char *volumes_dir, const Orlop__VolumeCreateRequest *m,
                            struct err *err);
/* Reads the create request of volume DIR (relative to DIRFD) into A. *ret is NULL if an app created it. */
must_use int volumes_made(int dirfd, const char *dir, struct arena *a,
                          const Orlop__VolumeCreateRequest **ret);

bool volumes_is_made(const char *volumes_dir, const char *name); /* by `volume create` */
/* Stores the labels of V for volumes_list, once. A failure must not prevent a start, and the next one retries. */
void volumes_save_labels(const char *dir, const Orlop__Volume *v);

struct volumes_info {
    char *name, *app;
    int64_t created_unix_ms;
    uint64_t bytes; /* filled in by the caller */
    struct arena arena;
    const Orlop__VolumeCreateRequest *made; /* in `arena`; NULL if an app created it */
};
/* Lists all volumes, or those of tenant OF ("<tenant>@"). Free *ret with volumes_infos_free. */
must_use int volumes_list(const char *volumes_dir, const char *of, struct volumes_info **ret,
                          size_t *ret_n, struct err *err);
void volumes_infos_free(struct volumes_info *v, size_t n);

/* The caller must ensure that no task uses the volume. -ENOENT: it does not exist. */
must_use int volumes_remove(const char *volumes_dir, const char *name, struct err *err);

/* Whether a file system is mounted on the volume directory DIR, or on its `_data`. Such a volume cannot be removed. */
bool volumes_has_own_disk(const char *dir);

#endif
