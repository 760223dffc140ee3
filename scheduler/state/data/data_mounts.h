// SPDX-License-Identifier: Apache-2.0
/* The named volumes and host paths of a service: which mounts they are, which node has them, and why a copy of the app
 * omits some. The inventory (data_list.h), snapshots and moves all read this. Pure; event loop only.
 *
 *   for (struct data_mount d = data_mounts(svc, spec, def, slot); data_mounts_next(&d);) ... */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_MOUNTS_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_MOUNTS_H

#include "volname.h"

#define DATA_KIND(name) ORLOP__DATA_ENTRY__KIND__##name

enum data_omission {
    DATA_INCLUDED,
    DATA_STORED_ELSEWHERE, /* a volume with driver_opts */
    DATA_SHARED,           /* a volume that another app uses too */
    DATA_SYSTEM_PATH,      /* system_paths.h */
    DATA_OUTSIDE_PROJECT,  /* any other host path that is not saved, such as a read-only one */
};

struct data_mount {
    Orlop__DataEntry__Kind kind; /* VOLUME, BIND or PROJECT_FILE */
    const char *name;            /* the full name or the host path; valid until the next step */
    const Orlop__Mount *mount;
    const Orlop__Volume *volume; /* NULL for a host path */
    bool node_local;             /* false: a network volume, or a path that every node has */
    uint32_t slot;

    const struct service *svc;
    const struct spec *spec;
    const struct spec_service *def;
    uint32_t only_slot;
    size_t next;
    char buf[TEMPLATE_VOLUME_MAX];
};

/* DEF is the definition of SVC in SPEC. SLOT 0: all replicas, and the first one even if there are none. */
static inline struct data_mount data_mounts(const struct service *svc, const struct spec *spec,
                                            const struct spec_service *def, uint32_t slot) {
    return (struct data_mount){.svc = svc, .spec = spec, .def = def, .only_slot = slot};
}
bool data_mounts_next(struct data_mount *d);
/* NULL: no node has it yet. */
const struct node *data_mount_node(const struct data_mount *d);
/* For DATA_SHARED, *RET_OTHER is another app that uses it. */
enum data_omission data_mount_backup_exclusion(const struct data_mount *d,
                                               const struct app **ret_other);

/* The task of SLOT whose node has the container's files; NULL: none has had a node. */
const struct task *swaps_placed_task(const struct service *svc, uint32_t slot);
/* The node that has the bind mounts of SLOT; NULL: unknown. */
const struct node *swaps_bind_node(const struct service *svc, uint32_t slot);
static inline bool data_has_backups_off(const Orlop__Service *def) {
    return def->snapshot && def->snapshot->no_backup;
}
/* Whether DEF or its mount M has `backup: false`. */
bool data_mount_has_backups_off(const Orlop__Service *def, const Orlop__Mount *m);

#endif
