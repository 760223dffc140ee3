// SPDX-License-Identifier: Apache-2.0
#include "fetch_scope.h"

#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/model/restore_operand.h"
#include "scheduler/features/snapshots/state/binds.h"
#include "scheduler/features/snapshots/state/subset.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/data/data_records.h"
#include "scheduler/state/data/locality.h"

static char *container_path_to_part_subpath(struct arena *a, const struct spec *spec,
                                            const struct spec_service *def, const char *path,
                                            const Orlop__SnapPlace *place) {
    const Orlop__Mount *m =
        subpath_is_clean_absolute(path) ? subset_innermost_mount(def->def, path) : NULL;
    if (!m) return NULL;
    const bool is_bind = binds_is_host_path(def->def, m);
    if (!is_bind && !subset_mounts_volume(spec, def, m, place->volume)) return NULL;
    const char *base = is_bind ? m->source : m->subpath, *rest = subpath_of(path, m->target);
    auto_free char *source = mem_printf("%s%s%s", base, *base && *rest ? "/" : "", rest);
    a->exhausted |= !source;
    const char *found = source && is_bind ? subpath_of(source, place->path) : source;
    return found ? arena_strdup(a, found) : NULL;
}

char *fetch_scope_requested_subpath(struct arena *a, const struct spec *spec,
                                    const Orlop__BackupFetchRequest *q,
                                    const Orlop__SnapPlace *place) {
    for (size_t i = 0; i < q->n_services; i++) {
        const struct spec_service *def = spec_find(spec, q->services[i]);
        if (restore_operand_matches_volume(q->services[i], tenant_bare(place->volume))) {
            if (!*q->path) return arena_strdup(a, "");
            if (!def)
                return subpath_is_clean_absolute(q->path) ? arena_strdup(a, q->path + 1) : NULL;
        }
        if (def && subset_service_uses_place(spec, def, place))
            return *q->path ? container_path_to_part_subpath(a, spec, def, q->path, place)
                            : arena_strdup(a, "");
    }
    return NULL;
}

const struct node *fetch_scope_destination_node(const struct state *s,
                                                const Orlop__BackupFetchRequest *q,
                                                const Orlop__SnapPlace *place) {
    if (*place->volume) {
        const char *name = locality_node(s, place->volume);
        return name ? state_node(s, name) : NULL;
    }
    const struct service *svc = state_service(s, q->app, q->services[0]);
    return svc ? swaps_bind_node(svc, 1) : data_records_bind_node(s, q->app, place->path);
}
