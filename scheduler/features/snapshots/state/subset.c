// SPDX-License-Identifier: Apache-2.0
#include "subset.h"

#include <errno.h>

#include "binds.h"
#include "info.h"
#include "pb_list.h"
#include "scheduler/state/data/volname.h"

enum { SUBSET_SERVICES_MAX = 32 }; /* each service is compared with all parts */

bool subset_mounts_volume(const struct spec *p, const struct spec_service *def,
                          const Orlop__Mount *mount, const char *volume) {
    char name[TEMPLATE_VOLUME_MAX];
    const Orlop__Volume *v = volname_mounted(p, mount);
    if (!v || !*volume) return false;
    volname_of(v, def->def, 1, name);
    if (!template_has(v->name, TEMPLATE_TASK_SLOT)) return str_eq(name, volume);
    /* The slot number begins where the names of two slots first differ. */
    char second[TEMPLATE_VOLUME_MAX];
    size_t at = 0;
    volname_of(v, def->def, 2, second);
    while (name[at] && name[at] == second[at] && name[at] == volume[at]) at++;
    for (uint32_t slot = 0; volume[at] >= '0' && volume[at] <= '9' && slot <= SLOTS_MAX; at++) {
        slot = slot * 10 + (uint32_t) (volume[at] - '0');
        if (slot && str_eq(volname_of(v, def->def, slot, name), volume)) return true;
    }
    return false;
}

const Orlop__Mount *subset_innermost_mount(const Orlop__Service *def, const char *path) {
    const Orlop__Mount *found = NULL;
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        if (subpath_of(path, m->target) && (!found || strlen(m->target) > strlen(found->target)))
            found = m;
    }
    return found;
}

bool subset_service_uses_place(const struct spec *p, const struct spec_service *def,
                               const Orlop__SnapPlace *place) {
    if (*place->service) return str_eq(place->service, def->def->name);
    if (snap_is_bind(place)) return binds_mounts_at_or_below(def->def, place->path);
    for (size_t i = 0; i < def->def->n_mounts; i++)
        if (subset_mounts_volume(p, def, def->def->mounts[i], place->volume)) return true;
    return false;
}

int subset_filter_by_services(struct arena *a, const struct spec *p, const Orlop__Snap *m,
                              const char *const *services, size_t n, Orlop__Snap *ret,
                              struct err *why) {
    if (n > SUBSET_SERVICES_MAX)
        return err_say(why, -E2BIG, "select at most %d services", SUBSET_SERVICES_MAX);
    *ret = *m;
    ret->n_services = ret->n_parts = 0;
    for (size_t i = 0; i < n; i++) PB_LIST_ADD_WORD(a, ret, services, services[i]);
    for (size_t i = 0; i < m->n_parts; i++) {
        size_t k = 0;
        while (k < n &&
               !subset_service_uses_place(p, spec_find(p, services[k]), m->parts[i]->place))
            k++;
        if (k < n) PB_LIST_ADD(a, ret, parts, m->parts[i]);
    }
    return a->exhausted ? -ENOMEM : 0;
}
