// SPDX-License-Identifier: Apache-2.0
#include "orphans.h"

#include <stdio.h>

#include "cli/compose/pre_start.h"
#include "proto/base/mem.h"

void orphans_find(const Orlop__AppStatusAnswer *now, const struct strv *file, struct strv *ret) {
    for (size_t i = 0; now && !now->removing && i < now->n_services; i++) {
        const Orlop__ServiceStatus *s = now->services[i];
        if (s->rejected || pre_start_is_step(s->service, file)) continue;
        for (size_t k = 0; !strv_has(file, s->service) && k < s->n_tasks; k++)
            if (s->tasks[k]->newest) ensure(strv_add(ret, s->tasks[k]->name) == 0);
    }
}

void orphans_warn(const struct strv *containers) {
    if (!containers->n) return;
    fputs("orlop: warning: Found orphan containers ([", stderr);
    for (size_t i = 0; i < containers->n; i++)
        fprintf(stderr, "%s%s", i ? " " : "", containers->v[i]);
    fputs(
        "]) for this project. If you removed or renamed this service in your compose file, you can "
        "run this command with the --remove-orphans flag to clean it up.\n",
        stderr);
}
