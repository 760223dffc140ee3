// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/stay.h - what ties a container to one node: files and devices that no other has.
 *
 * Role     a named volume is where it was first used, a directory of the host where its app was
 *          applied. A container of theirs waits for that node, however long it is down: never an
 *          empty database somewhere else. Volumes on a file server, and paths that every machine has,
 *          tie nobody. Of a tenant's volume the copies on other nodes are known, too, for its quota: a global
 *          service has one on each. They are homes under the key of stay_copy, and tie nobody either.
 *          When a node comes with another store, its volumes are lost, and nothing starts on them: until the node
 *          shows that it has them (session/volumes.h), a rollback fills them, or `volume rm` gives them up.
 * Thread   [loop]. Pure but for the last block.
 * Limits   STATE_HOMES_MAX volumes are remembered, an eighth of them of one tenant; the oldest are forgotten.
 */
#ifndef ORLOP_SCHEDULER_STATE_STAY_H
#define ORLOP_SCHEDULER_STATE_STAY_H

#include "state.h"

enum { STAY_TEXT_MAX = 200, STAY_COPY_MAX = 600 };

struct home {            /* of a volume, in state.homes */
    uint64_t size_bytes; /* that it may have; 0: no limit is known */
    bool lost;           /* it was on a former disk of the node */
    char node[];
};

const char *stay_node(const struct state *s, const char *volume); /* NULL: it is not known */
bool stay_is_on(const struct state *s, const char *volume, const char *node); /* or a copy */
/* The largest size that it has had, at home or on NODE; 0: none is known. */
uint64_t stay_size_on(const struct state *s, const char *volume, const char *node);

/* The bind mount M, or the device at PATH, means the same on every machine. */
bool stay_is_everywhere(const Orlop__Mount *m);
bool stay_is_common_device(const char *path);
/* DEF needs something of the host itself, and WHAT (STAY_TEXT_MAX) that is. */
bool stay_is_bound(const Orlop__Service *def, char *what);
bool stay_is_remote(const Orlop__Volume *v); /* on a file server */

/* T cannot go on elsewhere, because of WHAT (may be NULL): "volume data". */
bool stay_ties(const struct task *t, char *what);

/* The node that has what a new task of SVC in SLOT needs, as DEF of SPEC says, and WHAT that is. NULL: no
 * node has, or it needs nothing ("" then). */
const struct node *stay_home(const struct state *s, const struct service *svc,
                             const struct spec *spec, const struct spec_service *def, uint32_t slot,
                             char what[static STAY_TEXT_MAX]);
/* The same for named volumes only. Placement uses rule_home(), which also considers swaps. */
const struct node *stay_volume_home(const struct state *s, const struct spec *spec,
                                    const struct spec_service *def, uint32_t slot,
                                    char what[static STAY_TEXT_MAX]);

bool stay_is_lost(const struct state *s, const char *volume);
/* -ENODATA, and what people can do: VOLUME is lost; or one that T mounts. */
must_use int stay_check_volume(const struct state *s, const char *volume, struct err *why);
must_use int stay_check_volumes(const struct task *t, struct err *why); /* or a swap has it */
/* -ENOSPC: on N, a tenant's task in SLOT would make a volume anew that another node has. No quota has seen that coming. */
must_use int stay_check_copies(const struct state *s, const struct spec *spec,
                               const struct spec_service *def, uint32_t slot, const struct node *n,
                               struct err *why);
/* No revision takes the removal of VOLUME back, which is a tenant's: its files would stay, and count no more. */
bool stay_removal_stands(const struct state *s, const char *volume);
/* -ENODATA: T would make such a volume anew, and nodes have applied only up to ACKED_IDX. The planner's alone. */
must_use int stay_check_removals(const struct task *t, uint64_t acked_idx, struct err *why);
/* A volume of N that an app names; NULL: there is none. */
const char *stay_named_on(const struct state *s, const struct node *n);

/* T is placed: from now on its volumes are at home there. */
must_use int stay_settle(struct state *s, const struct task *t);
must_use int stay_remember(struct state *s, const char *volume, const char *node,
                           uint64_t size_bytes);
/* The same out of a snapshot: no other one is forgotten for it. */
must_use int stay_restore(struct state *s, const char *volume, const char *node,
                          uint64_t size_bytes);
const char *stay_copy(const char *volume, const char *node, char buf[static STAY_COPY_MAX]);
void stay_forget(struct state *s, const char *volume); /* or one copy, by its key */
void stay_forget_everywhere(struct state *s, const char *volume);
void stay_forget_node(struct state *s, const char *node);
void stay_lose_disk(struct state *s, const struct node *n);
void stay_set_lost(struct state *s, const char *volume, bool lost);

#endif
