// SPDX-License-Identifier: Apache-2.0
/* Lists the entries of the inventory (data_inventory.h). Pure; event loop only.
 * A list owns its entries, so it stays valid across applies. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_LIST_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_LIST_H

#include "data_mounts.h"
#include "locality.h"
#include "proto/base/str.h"

enum { DATA_KEY_MAX = 4608, DATA_TEXT_MAX = 1024 };

/* In backups, the app that has the volumes of no app. */
#define DATA_NO_APP "orlop-volumes"

struct data_list {
    Orlop__DataEntry **v; /* sorted by app, kind, name and node */
    size_t n;
    struct arena arena;
};
#define auto_data_list __attribute__((cleanup(data_list_fini)))

struct data_filter {
    const char *app;    /* a full name, or "<tenant>@" for all of a tenant; NULL or "": all */
    const char *node;   /* NULL or "": all */
    bool project_files; /* also entries of that kind */
    bool losses;        /* also those of data_is_loss */
    bool unsaved;       /* also those of data_unsaved.h */
};

/* Call data_list_fini even after -ENOMEM. */
must_use int data_list(const struct state *s, struct data_filter filter, struct data_list *ret);
void data_list_fini(struct data_list *list); /* LIST may be zeroed */

/* E is no copy: it records that its node has lost the data, and that its service did not wait for it. */
static inline bool data_is_loss(const Orlop__DataEntry *e) {
    return e->lost && e->diverged;
}
/* Identifies E among all entries. */
const char *data_key(const Orlop__DataEntry *e, char buf[static DATA_KEY_MAX]);
/* For qsort, on pointers to entries. */
int data_compare(const void *a, const void *b);
/* "volume shop_data" */
const char *data_describe(const Orlop__DataEntry *e, char buf[static DATA_TEXT_MAX]);
/* Whether PART, of the snapshot SNAP, has a copy of E. */
bool data_is_in_snapshot_part(const Orlop__DataEntry *e, const Orlop__Snap *snap,
                              const Orlop__SnapPart *part);
/* Whether backups exclude E although no user has asked for that. */
bool data_cannot_be_saved(const struct state *s, const Orlop__DataEntry *e);
/* Of the deployed apps that use VOLUME, the one with which backups save it. NULL: there is none. */
const struct app *data_volume_backup_owner(const struct state *s, const char *volume);
/* The app NAME, unless it is down or being removed. */
const struct app *data_deployed_app(const struct state *s, const char *name);

#endif
