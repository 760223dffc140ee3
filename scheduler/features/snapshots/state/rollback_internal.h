// SPDX-License-Identifier: Apache-2.0
/* The state of one rollback plan, shared by the files that make it. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_INTERNAL_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_ROLLBACK_INTERNAL_H

#include "proto/base/str.h"
#include "rollback.h"

struct rollback {
    struct arena *arena;
    const struct state *s;
    const struct rollback_options *options;
    const Orlop__Snap *snap; /* with only the selected services */
    const struct app *app;   /* NULL: it is not there */
    struct spec *spec;       /* the snapshot's */
    struct map volumes;      /* name -> a fill of it */
    struct map bind_nodes;   /* service -> the node that gets its bind mounts */
    struct strv host_paths;  /* that are replaced */
    bool by_volume;          /* the options name volumes instead of services */
    uint32_t last_node;      /* the position of next_accepting_node() */
    Orlop__Swap *swap;
};

/* Sets by_volume. -ENOENT unless the options name only saved services, or only saved volumes. */
must_use int rollback__resolve_operands(struct rollback *b, struct err *why);

/* P NULL: PLACE is only set aside. NULL: out of memory. */
Orlop__SwapFill *rollback__add_part_restore(struct rollback *b, const Orlop__SnapPlace *place,
                                            const struct node *n, const Orlop__SnapPart *p);
must_use int rollback__plan_volume_restore(struct rollback *b, const Orlop__SnapPart *p,
                                           struct err *why);
/* Explains why no node can supply P. */
must_use int rollback__fail_part_unavailable(const struct rollback *b, const Orlop__SnapPart *p,
                                             struct err *why);
void rollback__note(struct rollback *b, const char *fmt, ...) printf_like(2, 3);

/* Adds fills for the bind mounts, and notes for those that stay. Volumes must be planned first. */
must_use int rollback__plan_bind_restores(struct rollback *b, struct err *why);
/* Adds the fills for options->path. */
must_use int rollback__plan_path_restore(struct rollback *b, struct err *why);

#endif
