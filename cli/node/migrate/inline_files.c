// SPDX-License-Identifier: Apache-2.0
#include "inline_files.h"

#include <stdio.h>

#define REMEDY                                                                                     \
    "which a generated file would lose: set the project's variables (sudo drops them), or pass a " \
    "complete file with -f"

static json_t *load_uninterpolated_compose(const struct compose_options *files) {
    struct compose_options o = *files;
    struct compose_project *p = NULL;
    auto_free char *text = NULL;
    size_t n = 0;
    FILE *out = need(open_memstream(&text, &n));
    o.no_interpolate = o.no_env_resolution = o.no_consistency = o.permissive = true;
    bool loaded = compose_load(&o, &p) == 0 && compose_print_json(p, out) == 0;
    ensure(fclose(out) == 0);
    compose_project_free(p);
    return loaded ? json_loadb(text, n, 0, NULL) : NULL;
}

static void reject_inline_secret_or_config(const json_t *model, const char *service,
                                           const char *kind, struct migration *p) {
    json_t *use;
    size_t i;
    json_array_foreach(
        json_object_get(json_object_get(json_object_get(model, "services"), service), kind), i,
        use) {
        const char *name =
            json_is_string(use) ? json_string_value(use) : schema_text(use, "source");
        const json_t *definition = json_object_get(json_object_get(model, kind), name);
        if (json_object_get(definition, "environment") || json_object_get(definition, "content"))
            inventory_add_message(&p->obstacles, "%s uses %s.%s, " REMEDY, service, kind, name);
    }
}

void inline_files_check_project(const json_t *found, const struct compose_options *files,
                                struct migration *p) {
    json_auto_t *model = load_uninterpolated_compose(files);
    json_t *each;
    size_t i;
    if (!model)
        inventory_add_message(
            &p->obstacles,
            "the project's files cannot be read, and only they show secrets and configs "
            "with `content` or `environment`: write a file with --dry-run --output "
            "FILE, add any of those, and pass it with -f");
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        reject_inline_secret_or_config(model, schema_text(each, "Service"), "secrets", p);
        reject_inline_secret_or_config(model, schema_text(each, "Service"), "configs", p);
    }
}

static bool is_mount_target_or_parent(const json_t *container, const char *path) {
    json_t *mount;
    size_t i;
    json_array_foreach(json_object_get(container, "Mounts"), i, mount) {
        const char *target = schema_text(mount, "Destination");
        if (str_starts(target, path) && strchr("/", target[strlen(path)])) return true;
    }
    return false;
}

int inline_files_check_containers(const struct engine *e, const json_t *found,
                                  struct migration *p) {
    json_t *each, *change;
    size_t i, k;
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        json_auto_t *id = need(json_pack("[s]", schema_text(each, "Id"))), *changes = NULL;
        int r = engine_capture_lines(e, "diff", id, &changes);
        if (r) return r;
        json_array_foreach(changes, k, change) {
            const char *line = json_string_value(change);
            if (str_starts(line, "A /run/secrets/") && !is_mount_target_or_parent(each, line + 2))
                inventory_add_message(&p->obstacles, "%s has %s, " REMEDY,
                                      schema_text(each, "Service"), line + 2);
        }
    }
    return 0;
}
