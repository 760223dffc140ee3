// SPDX-License-Identifier: Apache-2.0
/* Matches volumes by mount point, not by name: the new container gets at /data what the old one had there. The app's
 * unmounted volumes are planned last. */
#include "plan.h"
#include "proto/model/template.h"
#include "proto/validate/check.h"

#define OR_SKIP "--skip-volume %s continues without copying it"

/* Where a volume's files go. */
struct destination {
    const char *to;      /* "": anonymous */
    const char *service; /* whose container creates the volume; "": created explicitly */
    const char *target;
    json_int_t slot;
    const Orlop__Volume *declared;
};

static const json_t *find_docker_volume(const struct migration_input *in, const char *name) {
    return json_object_get(json_object_get(in->found, "Volumes"), name);
}

static bool is_planned(const struct migration *p, const char *member, const char *name) {
    json_t *each;
    size_t i;
    json_array_foreach(json_object_get(p->steps, "Volumes"), i, each) {
        if (str_eq(schema_text(each, member), name)) return true;
    }
    return false;
}

static void check_other_containers_on_volume(const struct migration_input *in, const char *name,
                                             struct migration *p) {
    json_t *other, *mount;
    size_t i, k;
    json_array_foreach(json_object_get(in->found, "Others"), i, other) {
        json_array_foreach(json_object_get(other, "Mounts"), k, mount) {
            if (!str_eq(schema_text(mount, "Name"), name)) continue;
            if (inventory_is_running(other) && schema_flag(mount, "RW"))
                inventory_add_message(
                    &p->obstacles,
                    "%s is not part of the app and may write to the volume %s: stop it first",
                    inventory_container_name(other), name);
            else
                inventory_add_message(
                    &p->notes, "%s keeps Docker's volume %s: it will not see what the app writes",
                    inventory_container_name(other), name);
        }
    }
}

/* A task that joins a namespace is placed only after its owner runs, too late to copy its volumes. */
static bool shares_namespace(const Orlop__Service *s) {
    return s && (*s->network_of || *s->pid_of || *s->ipc_of);
}

/* Returns false if the volume cannot be copied. That blocks the migration unless it is empty. */
static bool check_anonymous_volume_copyable(const struct migration_input *in, const char *name,
                                            const char *path, const struct destination *d,
                                            struct migration *p) {
    const char *why = NULL;
    if (shares_namespace(inventory_service_in(in->app, d->service)))
        why = "it shares a container's namespace";
    if (schema_flag(in->ours, "Cluster"))
        why = "such a volume does not pin its container to this node";
    if (schema_flag(in->found, "Stack")) why = "Swarm deletes it with its task";
    if (why && !in->is_empty(path))
        inventory_add_message(&p->obstacles,
                              "%s has files in an anonymous volume at %s, and %s; " OR_SKIP,
                              d->service, d->target, why, name);
    return !why;
}

static void plan_copy(const struct migration_input *in, const char *name,
                      const struct destination *d, struct migration *p) {
    const json_t *inspected = find_docker_volume(in, name),
                 *options = json_object_get(inspected, "Options");
    const char *path = schema_text(inspected, "Mountpoint");
    bool has_device = *schema_text(options, "device"),
         declares = d->declared && d->declared->n_options;
    bool exists = inventory_has_string(json_object_get(in->ours, "Volumes"), d->to);
    if (strv_has(in->skipped, name)) {
        inventory_add_message(&p->notes, "the volume %s is not copied", name);
        if (d->declared && d->declared->external && !exists && !is_planned(p, "To", d->to))
            create_push(json_object_get(p->steps, "Volumes"), json_pack("{s:s}", "To", d->to));
        return;
    }
    if (has_device)
        inventory_add_message(&p->notes, "the volume %s is used in place, not copied", name);
    if (has_device && (declares || exists)) return;
    if (*d->to && is_planned(p, "To", d->to)) {
        if (!is_planned(p, "From", name))
            inventory_add_message(&p->obstacles, "two volumes would become %s; " OR_SKIP, d->to,
                                  name);
        return;
    }
    if (!str_eq(schema_text(inspected, "Driver"), "local") || (!has_device && *path != '/') ||
        declares || (*d->to && !check_is_name(d->to, CHECK_RESOURCE_NAME_MAX))) {
        inventory_add_message(
            &p->obstacles,
            "the volume %s must be a local directory in both Docker and Orlop; " OR_SKIP, name,
            name);
        return;
    }
    if (exists)
        inventory_add_message(
            &p->obstacles,
            "volume %s already exists in Orlop: 'orlop volume rm %s' deletes it; " OR_SKIP, d->to,
            d->to, name);
    if (!*d->to && !check_anonymous_volume_copyable(in, name, path, d, p)) return;
    if (!has_device) check_other_containers_on_volume(in, name, p);
    create_push(json_object_get(p->steps, "Volumes"),
                json_pack("{s:s, s:s, s:s, s:s, s:I, s:s, s:o?}", "From", name, "Path",
                          has_device ? "" : path, "To", d->to, "Service",
                          has_device ? "" : d->service, "Slot", d->slot, "Target", d->target,
                          "Options", has_device ? json_deep_copy(options) : NULL));
}

/* A volume created by a container belongs to the app, and `down -v` removes it. An explicitly
 * created one pins its containers to this node. */
static bool needs_explicit_create(const struct migration_input *in, const Orlop__Volume *v,
                                  const Orlop__Mount *m) {
    return v->external || v->size_bytes || *m->subpath || schema_flag(in->ours, "Cluster");
}

static void plan_mount(const struct migration_input *in, const json_t *container,
                       const json_t *mount, struct migration *p) {
    char buf[TEMPLATE_VOLUME_MAX];
    const char *name = schema_text(mount, "Name");
    struct destination d = {.to = "",
                            .service = schema_text(container, "Service"),
                            .target = schema_text(mount, "Destination"),
                            .slot = schema_integer(container, "Slot")};
    const Orlop__Service *s = inventory_service_in(in->app, d.service);
    const Orlop__Mount *m = inventory_mount_in(s, d.target);
    if (!s || (m && *m->of_service)) return;
    const char *of_image =
        inventory_image_volume(inventory_image_config(in->found, container), d.target);
    if (m ? m->kind != ORLOP__MOUNT__KIND__VOLUME : !of_image) {
        if (!strv_has(in->skipped, name))
            inventory_add_message(
                &p->obstacles,
                "%s has a volume at %s, and the Compose file has none there; " OR_SKIP, d.service,
                d.target, name);
        return;
    }
    d.target = m ? m->target : of_image;
    d.declared = m ? inventory_volume_in(in->app, m->source) : NULL;
    if (d.declared) d.to = template_volume(d.declared->name, d.service, (uint32_t) d.slot, buf);
    if (m && d.declared && (shares_namespace(s) || needs_explicit_create(in, d.declared, m)))
        d.service = "";
    plan_copy(in, name, &d, p);
}

static void check_mounts_on_other_nodes(const struct migration_input *in, struct migration *p) {
    json_t *task, *mount;
    size_t i, k;
    json_array_foreach(json_object_get(in->found, "Tasks"), i, task) {
        const char *node = schema_text(task, "NodeID");
        if (!*node || str_eq(node, schema_text(in->found, "Node"))) continue;
        json_array_foreach(swarm_json_get_path(task, "Spec.ContainerSpec.Mounts"), k, mount) {
            const char *name = schema_text(mount, "Source"),
                       *service = schema_text(task, "Service");
            bool volume = str_eq(schema_text(mount, "Type"), "volume");
            if (str_eq(schema_text(mount, "Type"), "bind"))
                inventory_add_message(
                    &p->notes,
                    "%s mounts %s on another node: the path must also exist on its Orlop node",
                    service, name);
            else if (volume && *name && !strv_has(in->skipped, name) &&
                     !swarm_json_get_path(mount, "VolumeOptions.DriverConfig.Options.device"))
                inventory_add_message(&p->obstacles,
                                      "%s has its volume %s on another node (%s); " OR_SKIP,
                                      service, name, node, name);
        }
    }
}

static const Orlop__Volume *find_declared_volume(const Orlop__App *app, const char *name) {
    for (size_t i = 0; i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->name, name)) return app->volumes[i];
    return NULL;
}

void migration__plan_volumes(const struct migration_input *in, struct migration *p) {
    json_t *each, *mount;
    const char *name;
    size_t i, k;
    json_array_foreach(json_object_get(in->found, "Containers"), i, each) {
        json_array_foreach(json_object_get(each, "Mounts"), k, mount) {
            if (str_eq(schema_text(mount, "Type"), "volume") && *schema_text(mount, "Name"))
                plan_mount(in, each, mount, p);
        }
    }
    json_object_foreach(json_object_get(in->found, "Volumes"), name, each) {
        const struct destination d = {.to = name,
                                      .service = "",
                                      .target = "",
                                      .declared = find_declared_volume(in->app, name)};
        if ((d.declared || inventory_belongs_to_app(in->found, each)) &&
            !inventory_is_anonymous_volume(name) && !is_planned(p, "From", name))
            plan_copy(in, name, &d, p);
    }
    check_mounts_on_other_nodes(in, p);
}
