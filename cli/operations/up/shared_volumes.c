// SPDX-License-Identifier: Apache-2.0
#include "shared_volumes.h"

#include <stdio.h>

#include "cli/output/render.h"
#include "proto/base/str.h"
#include "proto/model/template.h"

/* Excludes per-slot volumes, and those with driver options (such as NFS), which are meant to be
 * shared. */
static bool is_single_local_volume(const Orlop__App *app, const char *key) {
    for (size_t i = 0; i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key))
            return !app->volumes[i]->n_options &&
                   !template_has(app->volumes[i]->name, TEMPLATE_TASK_SLOT);
    return false;
}

void shared_volumes_warn(const Orlop__App *app, const Orlop__Service *s, uint32_t before,
                         uint32_t replicas) {
    if (before > 1 || replicas < 2 || s->mode == ORLOP__SERVICE__MODE__GLOBAL) return;
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        if (m->kind != ORLOP__MOUNT__KIND__VOLUME || m->read_only ||
            !is_single_local_volume(app, m->source))
            continue;
        render_message(
            "orlop: all replicas of %s write to the volume %s: fine for shared files, but a "
            "database needs one per replica, '%s-{{.Task.Slot}}:%s'",
            s->name, m->source, m->source, m->target);
    }
}
