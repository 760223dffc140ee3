// SPDX-License-Identifier: Apache-2.0
#include "origin.h"

#include <string.h>

#include "proto/base/str.h"

int environment_index(const Orlop__Service *def, struct environment *ret) {
    const Orlop__Origin *o = def->origin;
    int r = 0;
    *ret = (struct environment){0};
    for (size_t i = 0; !r && i < def->n_environment; i++)
        r = map_set(&ret->values, def->environment[i]->key,
                    str_writable(def->environment[i]->value));
    for (size_t i = 0; !r && o && i < o->n_from_env_files; i++)
        r = map_set(&ret->of_files, o->from_env_files[i], ret);
    for (size_t i = 0; !r && o && i < o->n_interpolations; i++) {
        Orlop__Interpolation *m = o->interpolations[i];
        if (str_starts(m->setting, ORIGIN_ENVIRONMENT))
            r = map_set(&ret->interpolated, m->setting + strlen(ORIGIN_ENVIRONMENT), m);
    }
    return r;
}

void environment_fini(struct environment *e) {
    map_fini(&e->values);
    map_fini(&e->interpolated);
    map_fini(&e->of_files);
}

Orlop__Interpolation *origin_find(const Orlop__Service *def, const char *setting) {
    for (size_t i = 0; def->origin && i < def->origin->n_interpolations; i++)
        if (str_eq(def->origin->interpolations[i]->setting, setting))
            return def->origin->interpolations[i];
    return NULL;
}
