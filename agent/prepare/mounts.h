// SPDX-License-Identifier: Apache-2.0
/* Adds a container's mounts to a struct prepared: volumes, binds, tmpfs and generated files. The service's own
 * mounts override generated ones. Runs in the thread pool. */
#ifndef ORLOP_AGENT_PREPARE_MOUNTS_H
#define ORLOP_AGENT_PREPARE_MOUNTS_H

#include "agent/cdi/cdi.h"
#include "agent/prepare/prepared.h"
#include "agent/prepare/tmpfs_quota.h"
#include "agent/prepare/volumes.h"

struct microvm;

struct mounts {
    const struct prepare_input *in;
    struct prepared *out;
    const struct image_config *image;
    const char *private_dir; /* this attempt's; must exist */
    struct microvm *vm;      /* receives all mounts except tmpfs; NULL for a container */
    struct room room;        /* quota for files in private_dir */
    unsigned next_file;
    size_t content_bytes; /* of secrets and configs, as they are written */
    size_t n_images;      /* mounted so far */
    /* Set only for a stopped container (stopped_fs.h). */
    struct err *unavailable; /* a mount that fails gets the descriptor -1, and its error here */
    bool reuse_volumes;      /* no volume is populated again, and no anonymous one created */
};

must_use int mounts_add_service(struct mounts *m,
                                struct err *err); /* volumes, binds, tmpfs; image VOLUMEs */
/* Adds CDI mounts, which cover the service's mounts at the same target. */
must_use int mounts_add_cdi(struct mounts *m, const struct cdi_edits *e, struct err *err);
must_use int mounts_add_files(struct mounts *m, struct err *err); /* secrets, configs, /etc files */
/* Finds the directory of TASK's anonymous volume at TARGET, if any. [any] */
bool mounts_find_anonymous(const struct paths *p, const char *task, const char *target,
                           char ret[static VOLUMES_PATH_MAX]);
/* Sorts parents before their children. */
void mounts_sort(struct prepared *out);

#endif
