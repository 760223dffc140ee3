// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/mounts.h - the mounts of an attempt: volumes, binds, tmpfs, and the files that we make for
 * it.
 *
 * Role     within prepare_task.c: adds SandboxMounts and their descriptors to a struct prepared.
 *          What the service mounts at a place wins over what we would put there.
 * Thread   [pool]
 */
#ifndef ORLOP_AGENT_PREPARE_MOUNTS_H
#define ORLOP_AGENT_PREPARE_MOUNTS_H

#include "agent/cdi/cdi.h"
#include "agent/prepare/prepared.h"
#include "agent/prepare/room.h"
#include "agent/prepare/volumes.h"

struct microvm;

struct mounts {
    const struct prepare_input *in;
    struct prepared *out;
    const struct image_config *image;
    const char *private_dir; /* of this attempt, made */
    struct microvm *vm;      /* what is no tmpfs goes there; NULL: a container */
    struct room room;        /* for a container's files in private_dir */
    unsigned next_file;
    size_t content_bytes; /* of secrets and configs, as they are written */
    size_t n_images;      /* mounted so far */
};

must_use int mounts_add_service(struct mounts *m,
                                struct err *err); /* volumes, binds, tmpfs; image VOLUMEs */
/* Of devices by name. What they mount lies over what the service has at the same place. */
must_use int mounts_add_described(struct mounts *m, const struct cdi_edits *e, struct err *err);
must_use int mounts_add_files(struct mounts *m, struct err *err); /* secrets, configs, /etc files */
/* The folder of TASK's anonymous volume at TARGET; false: there is none. [any] */
bool mounts_find_anonymous(const struct paths *p, const char *task, const char *target,
                           char ret[static VOLUMES_PATH_MAX]);
/* Parents before what lies in them. */
void mounts_sort(struct prepared *out);

#endif
