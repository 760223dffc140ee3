// SPDX-License-Identifier: Apache-2.0
#include "credentials_extract.h"

#include "proto/validate/check.h"
#include "scheduler/state/policy.h"

int credentials_extract(const struct state *s, Orlop__App *app, Orlop__RegistryLogin ***ret,
                        size_t *ret_n, struct err *why) {
    char key[TENANT_FULL_MAX];
    int r = check_logins(app->logins, app->n_logins, why);
    if (r < 0) return r;
    for (size_t i = 0; i < app->n_logins; i++) {
        pb_forget_unknown(&app->logins[i]->base);
        app->logins[i]->tenant = protobuf_c_empty_string;
    }
    const struct app *a = state_app(s, state_app_key(s, app, key));
    bool kept = a && !a->removing;
    *ret = app->logins;
    *ret_n = app->n_logins;
    app->logins = kept ? a->spec->app->logins : NULL;
    app->n_logins = kept ? a->spec->app->n_logins : 0;
    return 0;
}
