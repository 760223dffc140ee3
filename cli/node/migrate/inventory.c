// SPDX-License-Identifier: Apache-2.0
#include "inventory.h"

#include <stdarg.h>
#include <stdio.h>

#include "cli/images/ignore.h"
#include "proto/base/image_name.h"

enum { SENTENCE_MAX = 1024, SLOT_MAX = 1 << 20 };

const char *inventory_string_at_path(const json_t *of, const char *path) {
    const char *text = json_string_value(swarm_json_get_path(of, path));
    return text ? text : "";
}

const char *inventory_label(const json_t *of, const char *key) {
    const json_t *labels = swarm_json_get_path(of, "Config.Labels");
    if (!labels) labels = swarm_json_get_path(of, "Spec.Labels");
    return schema_text(labels ? labels : json_object_get(of, "Labels"), key);
}

bool inventory_belongs_to_app(const json_t *found, const json_t *thing) {
    return str_eq(
        inventory_label(thing, schema_flag(found, "Stack") ? SWARM_STACK : INVENTORY_PROJECT),
        schema_text(found, "Name"));
}

const char *inventory_container_name(const json_t *container) {
    const char *name = schema_text(container, "Name");
    return name + (*name == '/');
}

bool inventory_is_running(const json_t *container) {
    return json_is_true(swarm_json_get_path(container, "State.Running"));
}

bool inventory_is_anonymous_volume(const char *volume) {
    return !*volume || (strlen(volume) == IMAGE_HEX_LEN && image_is_hex(volume, IMAGE_HEX_LEN));
}

const char *inventory_service_key(const json_t *found, const json_t *service) {
    const char *name = inventory_string_at_path(service, "Spec.Name"),
               *stack = schema_text(found, "Name");
    size_t n = strlen(stack);
    return str_starts(name, stack) && name[n] == '_' ? name + n + 1 : name;
}

json_t *inventory_image_config(const json_t *found, const json_t *container) {
    return json_object_get(
        json_object_get(json_object_get(found, "Images"), schema_text(container, "Image")),
        "Config");
}

json_t *inventory_first_container(const json_t *found, const char *service) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        if (str_eq(schema_text(each, "Service"), service)) return each;
    }
    return NULL;
}

size_t inventory_count_containers(const json_t *found, const char *service) {
    json_t *each;
    size_t i, n = 0;
    json_array_foreach(json_object_get(found, "Containers"), i, each) {
        n += str_eq(schema_text(each, "Service"), service);
    }
    return n;
}

bool inventory_has_string(const json_t *texts, const char *text) {
    json_t *each;
    size_t i;
    json_array_foreach(texts, i, each) {
        if (json_is_string(each) && str_eq(json_string_value(each), text)) return true;
    }
    return false;
}

void inventory_add_unique_string(json_t *texts, const char *text) {
    if (!inventory_has_string(texts, text)) create_push(texts, json_string_nocheck(text));
}

void inventory_add_message(struct strv *to, const char *fmt, ...) {
    char text[SENTENCE_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    str_make_printable(text, "");
    if (!strv_has(to, text)) ensure(strv_add(to, text) == 0);
}

const Orlop__Service *inventory_service_in(const Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return app->services[i];
    return NULL;
}

static size_t len_without_trailing_slashes(const char *path) {
    size_t n = strlen(path);
    while (n > 1 && path[n - 1] == '/') n--;
    return n;
}

const Orlop__Mount *inventory_mount_in(const Orlop__Service *s, const char *target) {
    size_t n = len_without_trailing_slashes(target);
    for (size_t i = 0; s && i < s->n_mounts; i++)
        if (len_without_trailing_slashes(s->mounts[i]->target) == n &&
            strncmp(s->mounts[i]->target, target, n) == 0)
            return s->mounts[i];
    return NULL;
}

const char *inventory_image_volume(const json_t *image, const char *target) {
    auto_free char *wanted = ignore_normalize_path(target);
    const char *path;
    json_t *value;
    json_object_foreach(json_object_get(image, "Volumes"), path, value) {
        auto_free char *clean = ignore_normalize_path(path);
        if (str_eq(clean, wanted)) return path;
    }
    return NULL;
}

const Orlop__Volume *inventory_volume_in(const Orlop__App *app, const char *key) {
    for (size_t i = 0; i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key)) return app->volumes[i];
    return NULL;
}

/* --- assigning containers to the app ----------------------------------------------------------- */

static void add_app_container(json_t *found, json_t *container, const char *service,
                              json_int_t slot) {
    create_set(container, "Service", json_string(service));
    create_set(container, "Slot", json_integer(slot > 0 && slot < SLOT_MAX ? slot : 1));
    create_push(json_object_get(found, "Containers"), json_incref(container));
}

/* The project and service labels are not enough: every container inherits them from an image that
 * Compose built. */
bool inventory_is_compose_replica(const json_t *container) {
    return str_eq(inventory_label(container, INVENTORY_COMPOSE "oneoff"), "False");
}

static bool is_replica(const json_t *found, const json_t *container) {
    return inventory_belongs_to_app(found, container) && inventory_is_compose_replica(container);
}

static uint32_t compose_container_number(const json_t *container) {
    uint32_t n;
    return str_to_u32(inventory_label(container, INVENTORY_COMPOSE "container-number"), SLOT_MAX,
                      &n)
               ? 0
               : n;
}

/* Docker's numbers may have gaps, slots have none. */
static json_int_t replica_slot_number(const json_t *found, const json_t *all, size_t at) {
    const json_t *container = json_array_get(all, at);
    const char *service = inventory_label(container, INVENTORY_COMPOSE "service");
    json_t *each;
    json_int_t slot = 1;
    size_t i;
    json_array_foreach(all, i, each) {
        if (!is_replica(found, each) ||
            !str_eq(inventory_label(each, INVENTORY_COMPOSE "service"), service))
            continue;
        slot += compose_container_number(each) == compose_container_number(container)
                    ? i < at
                    : compose_container_number(each) < compose_container_number(container);
    }
    return slot;
}

void inventory_select_project_containers(json_t *found, const json_t *all) {
    json_t *each;
    size_t i;
    create_set(found, "Containers", json_array());
    create_set(found, "Others", json_array());
    json_array_foreach(all, i, each) {
        if (is_replica(found, each))
            add_app_container(found, each, inventory_label(each, INVENTORY_COMPOSE "service"),
                              replica_slot_number(found, all, i));
        else
            create_push(json_object_get(found, "Others"), json_incref(each));
    }
}

static json_t *find_by_member(const json_t *list, const char *member, const char *value) {
    json_t *each;
    size_t i;
    json_array_foreach(list, i, each) {
        if (*value && str_eq(schema_text(each, member), value)) return each;
    }
    return NULL;
}

/* Returns the newest task of each slot. Swarm also lists older ones. */
static json_t *newest_tasks(const json_t *tasks) {
    json_t *slots = need(json_object()), *each;
    size_t i;
    json_array_foreach(tasks, i, each) {
        json_int_t slot = schema_integer(each, "Slot");
        auto_free char *key =
            need(mem_printf("%s %lld %s", schema_text(each, "ServiceID"), (long long) slot,
                            slot ? "" : schema_text(each, "NodeID")));
        const json_t *other = json_object_get(slots, key);
        if (!other || strcmp(schema_text(each, "CreatedAt"), schema_text(other, "CreatedAt")) > 0)
            create_set(slots, key, json_incref(each));
    }
    return slots;
}

void inventory_select_stack_containers(json_t *found, const json_t *all, const json_t *tasks) {
    json_t *slots = newest_tasks(tasks), *each;
    const char *key;
    size_t i;
    create_set(found, "Containers", json_array());
    create_set(found, "Others", json_array());
    create_set(found, "Tasks", json_array());
    json_object_foreach(slots, key, each) {
        const json_t *service = find_by_member(json_object_get(found, "Services"), "ID",
                                               schema_text(each, "ServiceID"));
        json_t *container = find_by_member(
            all, "Id", inventory_string_at_path(each, "Status.ContainerStatus.ContainerID"));
        if (!service) continue;
        create_set(each, "Service", json_string(inventory_service_key(found, service)));
        create_push(json_object_get(found, "Tasks"), json_incref(each));
        if (container)
            add_app_container(found, container, schema_text(each, "Service"),
                              schema_integer(each, "Slot"));
    }
    json_array_foreach(all, i, each) {
        if (!inventory_belongs_to_app(found, each))
            create_push(json_object_get(found, "Others"), json_incref(each));
    }
    json_decref(slots);
}
