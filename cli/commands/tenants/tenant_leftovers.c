// SPDX-License-Identifier: Apache-2.0
/* Lists everything that keeps `orlop tenant rm` from removing a tenant. */
#include <stdio.h>

#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "sandbox.pb-c.h"
#include "snapshot_api.pb-c.h"
#include "tenant_support.h"

enum { NAMES_SHOWN = 20 };

static const struct leftover_kind {
    uint32_t method; /* the first field of its response is the list */
    const char *key, *plural, *command;
} kinds[] = {
    {ORLOP__METHOD__APP_LIST, "name", "apps", "down -p"},
    {ORLOP__SANDBOX_METHOD__SANDBOX_LIST, "id", "sandboxes", "sandbox rm"},
    {ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_LIST, "id", "sandbox templates",
     "sandbox template rm"},
    {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, "name", "snapshots", "snapshot rm"},
    {ORLOP__METHOD__VOLUME_LIST, "name", "volumes", "volume rm"},
    {ORLOP__METHOD__CONTENT_LIST, "name", "secrets and configs", "secret rm [--config]"},
    {ORLOP__METHOD__NETWORK_LIST, "name", "networks", "network rm"},
    {ORLOP__METHOD__IMAGE_LIST, "names", "images", "image rm"},
};

static void add_name(struct strv *names, const json_t *name) {
    const char *text = json_string_value(name);
    if (text && !strv_has(names, text)) ensure(strv_add(names, text) == 0);
}

static void print_leftovers_of_kind(struct client *c, const char *tenant,
                                    const struct leftover_kind *k) {
    static const Orlop__Empty all = ORLOP__EMPTY__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    auto_strv struct strv names = {0};
    const json_t *item, *name;
    void *response;
    size_t i, n;
    if (client_try_untyped(c, k->method, &all.base, &a, &response, NULL) < 0) return;
    json_auto_t *list = render_json_of(response);
    json_array_foreach(json_object_get(list, method_response_type(k->method)->fields[0].name), i,
                       item) {
        add_name(&names, json_object_get(item, k->key));
        json_array_foreach(json_object_get(item, k->key), n, name) add_name(&names, name);
    }
    if (!names.n) return;
    fprintf(stderr, "  %s (orlop --tenant %s %s NAME):", k->plural, tenant, k->command);
    for (i = 0; i < names.n && i < NAMES_SHOWN; i++)
        fprintf(stderr, " %s", render_printable(names.v[i]));
    if (names.n > NAMES_SHOWN) fprintf(stderr, " and %zu more", names.n - NAMES_SHOWN);
    fputc('\n', stderr);
}

void tenant_print_leftovers(struct client *c, const char *tenant) {
    fprintf(stderr, "orlop: tenant %s still has:\n", tenant);
    client_act_for(c, tenant);
    for (size_t i = 0; i < array_len(kinds); i++) print_leftovers_of_kind(c, tenant, &kinds[i]);
    client_act_for(c, "");
}
