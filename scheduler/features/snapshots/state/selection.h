// SPDX-License-Identifier: Apache-2.0
/* Selects a snapshot's contents: the services' containers and volumes, their nodes, and the tasks to freeze,
 * including others of the app that write to those volumes. No I/O; loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SELECTION_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SELECTION_H

#include "proto/base/str.h"
#include "scheduler/state/data/data_list.h"
#include "snapshot_api.pb-c.h"

enum {
    SELECTION_NOTES_MAX = 32,
    /* Per read-only mount, so that a media library cannot make an app's backups fail for lack of space. */
    SELECTION_PROJECT_FILES_BYTES = 256 << 20,
};

enum {
    SELECT_MEMORY = 1, /* also each container's memory */
    SELECT_BINDS = 2,  /* also the project directory's writable bind mounts with `backup: false` */
    SELECT_BACKUP =
        4, /* also read-only project files; no container files, and nothing with `backup: false` */
    SELECT_VOLUMES = 8,  /* set by selection_make_volumes */
    SELECT_MADE = 16,    /* the volumes may change their node, so fill in SnapPart.made */
    SELECT_SANDBOX = 32, /* the app is a run of a sandbox */
};

struct choice {
    struct arena arena;
    struct spec *spec;      /* pinned */
    Orlop__Snap snap;       /* without its name and its parts */
    struct map services;    /* those of `snap` */
    struct map nodes;       /* name -> Orlop__CaptureRequest */
    size_t n_places;        /* volumes, root file systems and memory images to capture */
    struct map volumes;     /* full names */
    struct map visited;     /* the volumes and host paths that are selected, or named in a note */
    struct map tasks;       /* IDs of the tasks to freeze */
    bool unfrozen;          /* capture without freezing */
    struct strv binds;      /* host paths */
    unsigned flags;         /* SELECT_* */
    struct err unavailable; /* SELECT_BACKUP: why the first data that cannot be saved was skipped */
};

/* Selects N SERVICES of A (0: all), or one service's replica SLOT. Call selection_fini even after a failure. */
must_use int selection_make(struct choice *c, const struct app *a, const char *const *services,
                            size_t n, uint32_t slot, struct err *why);
must_use int selection_make_with(struct choice *c, const struct app *a, const char *const *services,
                                 size_t n, uint32_t slot, unsigned flags, struct err *why);
/* Selects the volumes and bind mounts of A. The notes list only data that is not covered. */
must_use int selection_make_for_backup(struct choice *c, const struct app *a, struct err *why);
/* Selects only VOLUMES on N, without hooks or a `spec`. FREEZE: the tasks of A that mount them there. */
must_use int selection_make_volumes(struct choice *c, const struct app *a, const struct node *n,
                                    const char *const *volumes, size_t n_volumes, bool freeze,
                                    struct err *why);
/* Starts an empty selection for the backup of APP, which is not deployed (data_only.h). */
must_use int selection_make_data_only(struct choice *c, const struct state *s, const char *app,
                                      struct err *why);
/* Adds the volume or host path E to a backup's selection, unless that has it already. */
must_use int selection_add_entry(struct choice *c, const struct state *s, const Orlop__DataEntry *e,
                                 struct err *why);
/* Adds WHAT on N; TASK has the files, or is "". Copies both. */
must_use int selection_add_capture_target(struct choice *c, const struct node *n,
                                          Orlop__SnapPlace what, const char *task);
/* The tasks whose files are saved for a replica. During an update, its slot has tasks of two definitions. */
struct saved_replica {
    const struct task *root; /* has the writable layer for the saved definition; NULL: none has */
    const struct task *anonymous;
};
/* NEWEST is from swaps_placed_task(), and DEF is the definition that the snapshot saves. */
struct saved_replica selection_tasks_with_replica_data(const struct task *newest,
                                                       const struct spec_service *def);
void selection_fini(struct choice *c);
/* Adds a note about something that the snapshot excludes. */
void selection_note_omission(struct choice *c, const char *fmt, ...) printf_like(2, 3);
/* Makes a backup incomplete: a node could not capture all of PLACE, for the reason WHY. */
void selection_mark_unsaved(struct choice *c, const Orlop__SnapPlace *place, const char *why);
/* -EBUSY: a task that would need freezing has started since the selection. */
must_use int selection_check_still_valid(const struct choice *c, const struct state *s,
                                         struct err *why);

/* Resolves SUBJECT to a service, app or container, relative to APP, which carries the tenant. Either may be "".
 * *RET_SERVICE NULL: the whole app. */
must_use int selection_resolve_subject(const struct state *s, const char *app, const char *subject,
                                       const struct app **ret, const char **ret_service,
                                       uint32_t *ret_slot, struct err *why);

#endif
