// SPDX-License-Identifier: Apache-2.0
#include "restore_room.h"

#include "proto/base/disk.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/session/agents.h"
#include "state/coverage.h"

enum {
    ROOM_MARGIN_PERCENT = 10,
};

static uint64_t bytes_on_node(const Orlop__BackupApp *app, const char *node) {
    uint64_t bytes = 0;
    for (size_t i = 0; i < app->n_uploads; i++) {
        const Orlop__BackupUpload *u = app->uploads[i];
        if (!str_eq(u->node, node)) continue;
        for (size_t k = 0; k < u->n_parts; k++)
            bytes += u->parts[k]->bytes + u->parts[k]->listing_bytes;
    }
    return bytes;
}

/* Apps are restored one at a time, so only the largest of each node matters. */
void restore_room_record_sizes(struct arena *a, const Orlop__BackupCatalog *c,
                               Orlop__BackupRecord *record) {
    struct map by_node = {0};
    record->n_restore_sizes = 0;
    for (size_t i = 0; i < c->n_apps; i++)
        for (size_t k = 0; k < c->apps[i]->n_uploads; k++) {
            const char *node = c->apps[i]->uploads[k]->node;
            const uint64_t bytes = bytes_on_node(c->apps[i], node);
            Orlop__BackupRestoreSize *m = map_get(&by_node, node);
            if (!m && (m = pb_new(a, backup_restore_size))) {
                a->exhausted |= map_set(&by_node, node, m) < 0;
                PB_LIST_ADD(a, record, restore_sizes, m);
            }
            if (!m || bytes < m->bytes) continue;
            m->app = c->apps[i]->status->app;
            m->node = node;
            m->bytes = bytes;
        }
    map_fini(&by_node);
}

void restore_room_report_low_disk(const struct sched *s, const Orlop__BackupRecord *record,
                                  const struct problem_sink *to) {
    char needed[BACKUP_SIZE_MAX], available[BACKUP_SIZE_MAX];
    for (size_t i = 0; i < record->n_restore_sizes; i++) {
        const Orlop__BackupRestoreSize *m = record->restore_sizes[i];
        const struct node *n = state_node(&s->state, m->node);
        if (!n || !n->up) continue;
        const struct disk_space disk = agents_info_of(s->agents, n->name).disk;
        const uint64_t bytes = m->bytes + DISK_RESERVE_BYTES;
        if (!disk.bytes || disk.free_bytes >= bytes + bytes / 100 * ROOM_MARGIN_PERCENT) continue;
        problem_report(to, (struct finding){.kind = PROBLEM_BACKUP_NO_ROOM, .node = n->name},
                       "node %s has %s disk space to restore %s: that needs %s, and %s is free",
                       n->name, disk.free_bytes < bytes ? "too little" : "barely enough", m->app,
                       backup_format_size(bytes, needed),
                       backup_format_size(disk.free_bytes, available));
    }
}
