// SPDX-License-Identifier: Apache-2.0
#include "release.h"

#include "scheduler/state/accepted.h"
#include "scheduler/state/data/bind_mounts.h"
#include "scheduler/state/data/data_inventory.h"

struct spec *release_pin_accepted(const struct app *a) {
    return accepted_pin_combined_spec(a);
}

const struct spec *release_claim(const struct app *a, size_t index) {
    return index ? NULL : a->spec;
}

bool release_is_stateful(const struct service *svc, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        const bool is_volume =
            m->kind == ORLOP__MOUNT__KIND__VOLUME && (*m->source || *m->of_service);
        if (!m->read_only && (is_volume || binds_is_host_path(def, m))) return true;
    }
    list_each (it, &svc->tasks)
        if (data_in_task(list_entry(it, struct task, service_link))) return true;
    return false;
}
