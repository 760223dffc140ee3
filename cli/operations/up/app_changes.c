// SPDX-License-Identifier: Apache-2.0
#include "app_changes.h"

#include <stdio.h>
#include <string.h>

#include "cli/operations/up/revisions.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static void add_warning_if_value_changed(const char *noun, const Orlop__Content *item,
                                         Orlop__Content *const *old, size_t n_old,
                                         struct strv *ret) {
    for (size_t i = 0; i < n_old; i++) {
        if (!str_eq(old[i]->name, item->name) ||
            revisions_messages_equal(&old[i]->base, &item->base))
            continue;
        auto_free char *text =
            need(mem_printf("the rollback restores an earlier value of %s %s; if that value is no "
                            "longer valid, deploy the current one with 'orlop up'",
                            noun, item->name));
        ensure(strv_add(ret, text) == 0);
    }
}

static bool services_use_secret_or_config(const Orlop__App *app, const struct args *services,
                                          const Orlop__Content *item, bool secret) {
    for (int i = 0; services && i < services->n; i++) {
        const Orlop__Service *s = revisions_find_service(app, services->operands[i]);
        for (size_t k = 0; s && k < (secret ? s->n_secrets : s->n_configs); k++)
            if (str_eq((secret ? s->secrets : s->configs)[k]->source, item->name)) return true;
    }
    return !services || !services->n;
}

void app_changes_list_rollback_warnings(const Orlop__App *before, const Orlop__App *after,
                                        const struct args *services, struct strv *ret) {
    if (!before || !after) return;
    for (size_t i = 0; i < after->n_secrets; i++)
        if (services_use_secret_or_config(after, services, after->secrets[i], true))
            add_warning_if_value_changed("secret", after->secrets[i], before->secrets,
                                         before->n_secrets, ret);
    for (size_t i = 0; i < after->n_configs; i++)
        if (services_use_secret_or_config(after, services, after->configs[i], false))
            add_warning_if_value_changed("config", after->configs[i], before->configs,
                                         before->n_configs, ret);
}

void app_changes_warn_rolled_back_secrets(const Orlop__App *before, const Orlop__App *after,
                                          const struct args *services) {
    auto_strv struct strv warnings = {0};
    app_changes_list_rollback_warnings(before, after, services, &warnings);
    for (size_t i = 0; i < warnings.n; i++) fprintf(stderr, "orlop: warning: %s\n", warnings.v[i]);
}

static const Orlop__App *fetch_app_spec(struct client *c, const Orlop__AppSpecRequest *q,
                                        struct arena *a) {
    Orlop__AppSpecAnswer *response;
    int r = client_try(c, ORLOP__METHOD__APP_SPEC, q, a, &response, NULL);
    return r < 0 ? NULL : response->app;
}

const Orlop__App *app_changes_fetch_revision(struct client *c, char *app, uint64_t revision,
                                             struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = app;
    q.revision = revision;
    return fetch_app_spec(c, &q, a);
}

const Orlop__App *app_changes_fetch_accepted(struct client *c, char *app, struct arena *a) {
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    q.app = app;
    q.as_accepted = true;
    return fetch_app_spec(c, &q, a);
}
