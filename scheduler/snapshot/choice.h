// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/choice.h - what a snapshot takes, on which nodes, and who stands still for it.
 *
 * Role     the containers of the services, and their volumes. Whoever else of the app writes to those stands still, too.
 * Thread   [loop]. Pure.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_CHOICE_H
#define ORLOP_SCHEDULER_SNAPSHOT_CHOICE_H

#include "scheduler/state/state.h"
#include "snapshot_api.pb-c.h"

enum { CHOICE_NOTES_MAX = 32 };

struct choice {
    struct arena arena;
    struct spec *spec;   /* pinned */
    Orlop__Snap snap;    /* without its name and its parts */
    struct map services; /* those of `snap` */
    struct map nodes;    /* name -> Orlop__CaptureRequest */
    size_t n_places;     /* of all of these */
    struct map volumes;  /* full names */
    struct map tasks;    /* ids of those that stand still */
    bool unfrozen;       /* nobody has to */
    bool memory;         /* beside the own files of each container */
};

/* Of A; of N SERVICES (0: all); with SLOT, of that container of the one. choice_fini, whatever it returns. */
must_use int choice_make(struct choice *c, const struct app *a, char *const *services, size_t n,
                         uint32_t slot, struct err *why);
must_use int choice_make_with_memory(struct choice *c, const struct app *a, char *const *services,
                                     size_t n, uint32_t slot, struct err *why);
void choice_fini(struct choice *c);
/* What is not in it: a sentence. */
void choice_note(struct choice *c, const char *fmt, ...) printf_like(2, 3);
/* -EBUSY: somebody has come since who would have to stand still. */
must_use int choice_check(const struct choice *c, const struct state *s, struct err *why);

/* What people mean by SUBJECT at APP (either may be ""; APP has the tenant): a service, an app, a container. *RET_SERVICE NULL:
 * the whole app. */
must_use int choice_subject(const struct state *s, const char *app, const char *subject,
                            const struct app **ret, char **ret_service, uint32_t *ret_slot,
                            struct err *why);

#endif
