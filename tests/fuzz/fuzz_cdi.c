// SPDX-License-Identifier: Apache-2.0
/* A CDI file: a driver's tool wrote it, and root reads it. The first byte chooses JSON or YAML.
 * What is accepted is what the rest of a start relies on. */
#include <stddef.h>
#include <stdint.h>

#include "agent/cdi/file.h"
#include "proto/base/str.h"
#include "runtime/image/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void check(const struct cdi_edits *e) {
    for (size_t i = 0; i < e->n_env; i++) ensure(strchr(e->env[i], '='));
    for (size_t i = 0; i < e->n_nodes; i++) {
        const struct cdi_node *d = &e->nodes[i];
        ensure(*d->path == '/' && *d->host_path == '/' && *d->access);
        ensure(!d->has_numbers || d->type == 'b' || d->type == 'c');
    }
    for (size_t i = 0; i < e->n_mounts; i++)
        ensure(*e->mounts[i].source == '/' && *e->mounts[i].target == '/');
    for (size_t i = 0; i < e->n_hooks; i++) {
        const Orlop__SandboxHook *h = e->hooks[i];
        ensure(*h->path == '/' && h->timeout_ms && h->timeout_ms <= CDI_HOOK_SECONDS_MAX * 1000);
        for (size_t k = 0; k < h->n_args; k++) ensure(h->args[k]);
    }
    for (size_t i = 0; i < e->n_groups; i++) ensure(e->groups[i]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n) {
    static struct cdi_edits edits;
    auto_json json_t *doc = NULL;
    struct arena a;
    struct err err = {0};
    if (n == 0 || n > 1 << 16) return 0;
    const char *name = data[0] == 'y' ? "x.yaml" : "x.json";
    if (cdi_file_load(name, (const char *) data + 1, n - 1, &doc, &err) < 0) {
        ensure(err.code && *err.text);
        return 0;
    }
    arena_init(&a, 1 << 20);
    edits = (struct cdi_edits){.n_env = 0};
    if (cdi_file_edits(doc, &a, &edits, &err) == 0) check(&edits);
    json_t *list = json_object_get(doc, "devices");
    for (size_t i = 0; i < json_array_size(list); i++) {
        edits = (struct cdi_edits){.n_env = 0};
        if (cdi_file_edits(json_array_get(list, i), &a, &edits, &err) == 0) check(&edits);
    }
    arena_fini(&a);
    return 0;
}
