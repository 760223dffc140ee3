// SPDX-License-Identifier: Apache-2.0
/* Namespaces and volumes shared with other containers. Each is a separate app, which no Compose key can refer to. */
#include <errno.h>
#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "proto/base/mem.h"
#include "proto/model/shared_ns.h"

static const char *const modes[] = {"NetworkMode", "PidMode", "IpcMode"};

char *create_text_before_colon(const json_t *text) {
    return need(mem_strndup(json_string_value(text), strcspn(json_string_value(text), ":")));
}

json_t *docker_referenced_containers(const json_t *body) {
    static const char *const lists[] = {"VolumesFrom", "Links"};
    const json_t *host = json_object_get(body, "HostConfig");
    json_t *all = need(json_object()), *each;
    size_t k;
    for (size_t i = 0; i < array_len(modes); i++) {
        const char *name = shared_ns_container(schema_text(host, modes[i]));
        if (name) create_set(all, name, json_null());
    }
    for (size_t i = 0; i < array_len(lists); i++)
        json_array_foreach(json_object_get(host, lists[i]), k, each) {
            auto_free char *name = create_text_before_colon(each);
            create_set(all, name, json_null());
        }
    return all;
}

int create_find_referenced_container(const json_t *others, const char *field, const char *name,
                                     const json_t **ret, struct err *err) {
    *ret = json_object_get(others, name);
    if (json_is_object(*ret)) return 0;
    return err_say(err, -EINVAL, "HostConfig.%s: No such container: %.200s", field, name);
}

/* --- namespaces -------------------------------------------------------------------------------- */

int create_resolve_namespace_modes(json_t *host, const json_t *others, struct err *err) {
    for (size_t i = 0; i < array_len(modes); i++) {
        const char *name = shared_ns_container(schema_text(host, modes[i]));
        const json_t *other;
        if (!name) continue;
        if (create_find_referenced_container(others, modes[i], name, &other, err) < 0)
            return -EINVAL;
        const char *other_mode = schema_text(json_object_get(other, "HostConfig"), modes[i]);
        create_set(host, modes[i],
                   shared_ns_container(other_mode) || str_eq(other_mode, "host")
                       ? json_string(other_mode)
                       : json_sprintf(SHARED_NS_CONTAINER "%s", schema_text(other, "Id")));
    }
    return 0;
}

void create_clear_container_ns_modes(json_t *host) {
    for (size_t i = 0; i < array_len(modes); i++)
        if (shared_ns_container(schema_text(host, modes[i])))
            create_set(host, modes[i], json_string(i ? "" : "none"));
}

void create_set_container_ns_modes(Orlop__Service *s, const json_t *host, struct arena *a) {
    const char **const fields[] = {&s->network_mode, &s->pid_mode, &s->ipc_mode};
    for (size_t i = 0; i < array_len(modes); i++)
        if (shared_ns_container(schema_text(host, modes[i])))
            *fields[i] = need(arena_strdup(a, schema_text(host, modes[i])));
}

/* --- volumes ----------------------------------------------------------------------------------- */

static int add_mounts_of_container(json_t *to, const json_t *other, bool read_only,
                                   struct err *err) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(other, "Mounts"), i, each) {
        const char *type = schema_text(each, "Type"), *target = schema_text(each, "Destination"),
                   *source = schema_text(each, str_eq(type, "volume") ? "Name" : "Source");
        if (!str_eq(type, "volume") && !str_eq(type, "bind")) continue;
        if (!*source)
            return err_say(err, -EINVAL,
                           "HostConfig.VolumesFrom: the volume of %s at %s is anonymous and cannot "
                           "be shared outside its app",
                           schema_text(other, "Name"), target);
        create_set(to, target,
                   json_sprintf("%s:%s%s", source, target,
                                read_only || !schema_flag(each, "RW") ? ":ro" : ""));
    }
    return 0;
}

int create_collect_volumes_from(const json_t *host, const json_t *others, json_t *ret,
                                struct err *err) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(host, "VolumesFrom"), i, each) {
        auto_free char *name = create_text_before_colon(each);
        const char *mode = json_string_value(each) + strlen(name);
        const json_t *other;
        if (*mode && !str_eq(mode, ":ro") && !str_eq(mode, ":rw"))
            return err_say(err, -EINVAL, "HostConfig.VolumesFrom: invalid mode: %.64s", mode + 1);
        if (create_find_referenced_container(others, "VolumesFrom", name, &other, err) < 0 ||
            add_mounts_of_container(ret, other, str_eq(mode, ":ro"), err) < 0)
            return -EINVAL;
    }
    return 0;
}
