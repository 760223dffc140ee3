// SPDX-License-Identifier: Apache-2.0
/* The catalog of a cluster backup, with a bare Snapshot as its state. A restore onto one new node is either refused with a
 * message, or gives a state that has only that node. */
#include "proto/base/mem.h"
#include "scheduler/features/backups/state/restore_plan.h"
#include "scheduler/state/persist/state_codec.h"
#include "tests/lib/made.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The precondition of restore_plan_make, which op_read_catalog establishes. */
static bool is_complete(const Orlop__BackupCatalog *c) {
    for (size_t i = 0; i < c->n_apps; i++) {
        const Orlop__BackupApp *app = c->apps[i];
        if (!app->status || (app->n_uploads && !(app->snap && app->manifest))) return false;
        for (size_t u = 0; u < app->n_uploads; u++)
            for (size_t p = 0; p < app->uploads[u]->n_parts; p++)
                if (!app->uploads[u]->parts[p]->place) return false;
    }
    return c->info;
}

static const struct state *new_cluster(void) {
    static struct state s;
    const Orlop__Inventory inventory = ORLOP__INVENTORY__INIT;
    if (s.applied_idx) return &s;
    state_init(&s);
    s.rules = STATE_VERSION_NEWEST;
    made_node(&s, "new", &inventory, NULL, 0);
    return &s;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    Orlop__BackupRestoreRequest request = ORLOP__BACKUP_RESTORE_REQUEST__INIT;
    Orlop__BackupRepository repository = ORLOP__BACKUP_REPOSITORY__INIT;
    struct err err = {0};
    struct state restored;
    SCOPED_ARENA(a, 64 << 20);
    const Orlop__BackupCatalog *catalog =
        arena_unpack(&a, &orlop__backup_catalog__descriptor, data, size);
    if (!catalog || !is_complete(catalog)) return 0;
    request.repository = &repository;
    struct restore_plan p = {.arena = &a,
                             .present = new_cluster(),
                             .request = &request,
                             .catalog = catalog,
                             .image_node = "new"};
    if (restore_plan_make(&p, catalog->state, &err) < 0) {
        ensure(*err.text);
        return 0;
    }
    state_init(&restored);
    ensure(state_decode_as_of(&restored, p.present->applied_idx, p.packed.data, p.packed.len,
                              &err) == 0);
    ensure(map_len(&restored.nodes) == 1 && state_node(&restored, "new") &&
           !map_len(&restored.tasks));
    state_fini(&restored);
    return 0;
}
