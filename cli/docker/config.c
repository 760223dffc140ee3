// SPDX-License-Identifier: Apache-2.0
/* Renders a container's Config and HostConfig as the inverse of create.c, because clients send them back to recreate
 * it. Equivalent settings use one form (NanoCpus, not CpuQuota). */
#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "create_parts.h"
#include "fields.h"
#include "labels.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/model/defaults.h"

static json_t *number(uint64_t n) {
    return need(json_integer((json_int_t) n));
}

/* Takes ownership of VALUE. Returns it, or NULL if it is empty. */
static json_t *or_omit(json_t *value) {
    if (!create_is_empty_value(need(value))) return value;
    json_decref(value);
    return NULL;
}

/* Returns VALUE, or JSON null if it is empty. Clients distinguish null from 0. */
static json_t *or_null(json_t *value) {
    value = or_omit(value);
    return value ? value : json_null();
}

static json_t *joined(Orlop__KeyValue *const *v, size_t n, char separator) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < n; i++)
        create_push(list, json_sprintf("%s%c%s", v[i]->key, separator, v[i]->value));
    return list;
}

/* --- Config ------------------------------------------------------------------------------------ */

static json_t *health(const Orlop__Healthcheck *h) {
    if (!h) return need(json_null());
    json_t *test =
        need(h->disable ? json_pack("[s]", "NONE") : docker_json_string_array(h->test, h->n_test));
    json_t *j = need(json_pack("{s:o}", "Test", test));
    const struct {
        const char *name;
        uint64_t value;
    } numbers[] = {{"Interval", h->interval_ms * 1000000},
                   {"Timeout", h->timeout_ms * 1000000},
                   {"StartPeriod", h->start_period_ms * 1000000},
                   {"StartInterval", h->start_interval_ms * 1000000},
                   {"Retries", h->retries}};
    for (size_t i = 0; i < array_len(numbers); i++)
        if (numbers[i].value) create_set(j, numbers[i].name, number(numbers[i].value));
    return j;
}

static json_t *unnamed_volumes(const Orlop__Service *s) {
    json_t *all = need(json_object());
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && !*s->mounts[i]->source)
            create_set(all, s->mounts[i]->target, json_object());
    return or_null(all);
}

/* [""] overrides the image's entrypoint with none. */
static json_t *entrypoint(const Orlop__Service *s) {
    return s->has_entrypoint && !s->n_entrypoint
               ? json_pack("[s]", "")
               : docker_json_string_array(s->entrypoint, s->n_entrypoint);
}

static json_t *stop_timeout(const Orlop__Service *s) {
    return s->has_stop_grace ? number((s->stop_grace_ms + 999) / 1000) : NULL;
}

/* --- HostConfig: mounts ------------------------------------------------------------------------ */

static const char *volume_name(const Orlop__App *app, const char *key) {
    for (size_t i = 0; app && i < app->n_volumes; i++)
        if (str_eq(app->volumes[i]->key, key)) return app->volumes[i]->name;
    return key;
}

static json_t *bind_options(const Orlop__Mount *m) {
    json_t *j = need(json_object());
    if (m->create_host_path) create_set(j, "CreateMountpoint", json_true());
    if (*m->propagation) create_set(j, "Propagation", json_string(m->propagation));
    if (str_eq(m->recursive, "disabled")) create_set(j, "NonRecursive", json_true());
    if (str_eq(m->recursive, "writable")) create_set(j, "ReadOnlyNonRecursive", json_true());
    if (str_eq(m->recursive, "readonly")) create_set(j, "ReadOnlyForceRecursive", json_true());
    return j;
}

json_t *docker_render_mount(const Orlop__Mount *m, const char *source) {
    json_t *j = need(json_pack("{s:s, s:s}", "Source", source, "Target", m->target));
    if (m->read_only) create_set(j, "ReadOnly", json_true());
    if (m->kind == ORLOP__MOUNT__KIND__BIND) {
        create_set(j, "Type", json_string("bind"));
        create_set(j, "BindOptions", bind_options(m));
    } else if (m->kind == ORLOP__MOUNT__KIND__TMPFS) {
        create_set(j, "Type", json_string("tmpfs"));
        create_set(j, "TmpfsOptions",
                   json_pack("{s:o, s:o}", "SizeBytes", number(m->tmpfs_size_bytes), "Mode",
                             number(m->tmpfs_mode)));
    } else if (m->kind == ORLOP__MOUNT__KIND__IMAGE) {
        create_set(j, "Type", json_string("image"));
    } else {
        create_set(j, "Type", json_string("volume"));
        create_set(j, "VolumeOptions",
                   json_pack("{s:b, s:s}", "NoCopy", (int) m->nocopy, "Subpath", m->subpath));
    }
    return j;
}

static json_t *render_tmpfs_options(const Orlop__Mount *m) {
    struct buf b;
    buf_init(&b, 256);
    (void) buf_puts(&b, m->read_only ? "ro" : "rw");
    if (m->tmpfs_noexec) (void) buf_puts(&b, ",noexec");
    if (m->tmpfs_size_bytes)
        (void) buf_printf(&b, ",size=%lu", (unsigned long) m->tmpfs_size_bytes);
    if (m->tmpfs_mode) (void) buf_printf(&b, ",mode=%o", m->tmpfs_mode);
    if (m->tmpfs_uid) (void) buf_printf(&b, ",uid=%u", m->tmpfs_uid);
    if (m->tmpfs_gid) (void) buf_printf(&b, ",gid=%u", m->tmpfs_gid);
    json_t *j = need(json_string(buf_str(&b)));
    buf_fini(&b);
    return j;
}

/* Whether "SOURCE:TARGET[:ro]" describes M completely. */
static bool has_short_form(const Orlop__Mount *m) {
    return !*m->propagation && !*m->recursive && !*m->subpath && !m->nocopy &&
           (m->kind == ORLOP__MOUNT__KIND__VOLUME || m->create_host_path);
}

/* The entries of Binds if PLAIN, else of Mounts. Anonymous volumes are in Config.Volumes, and this API version has no image mounts. */
static json_t *mounts(const Orlop__Service *s, const Orlop__App *app, bool plain) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *m = s->mounts[i];
        bool volume = m->kind == ORLOP__MOUNT__KIND__VOLUME;
        if (m->kind == ORLOP__MOUNT__KIND__TMPFS || m->kind == ORLOP__MOUNT__KIND__IMAGE ||
            (volume && !*m->source) || has_short_form(m) != plain)
            continue;
        const char *source = volume ? volume_name(app, m->source) : m->source;
        create_push(list,
                    plain ? json_sprintf("%s:%s%s", source, m->target, m->read_only ? ":ro" : "")
                          : docker_render_mount(m, source));
    }
    return list;
}

static json_t *tmpfs_mounts(const Orlop__Service *s) {
    json_t *all = need(json_object());
    for (size_t i = 0; i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__TMPFS)
            create_set(all, s->mounts[i]->target, render_tmpfs_options(s->mounts[i]));
    return all;
}

/* --- HostConfig: limits ------------------------------------------------------------------------ */

static json_t *rates(const Orlop__Resources *r, Orlop__DeviceRate__Kind kind) {
    const char *member = kind == ORLOP__DEVICE_RATE__KIND__WEIGHT ? "Weight" : "Rate";
    json_t *list = need(json_array());
    for (size_t i = 0; i < r->n_device_rates; i++) {
        const Orlop__DeviceRate *d = r->device_rates[i];
        if (d->kind == kind)
            create_push(list, json_pack("{s:s, s:o}", "Path", d->path, member, number(d->rate)));
    }
    return or_omit(list);
}

static json_t *storage(const Orlop__Resources *r) {
    if (!r->root_bytes) return NULL;
    return json_pack("{s:o}", "size", json_sprintf("%lu", (unsigned long) r->root_bytes));
}

static json_t *ulimits(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_ulimits; i++) /* UINT64_MAX becomes -1: unlimited */
        create_push(list, json_pack("{s:s, s:I, s:I}", "Name", s->ulimits[i]->name, "Soft",
                                    (json_int_t) s->ulimits[i]->soft, "Hard",
                                    (json_int_t) s->ulimits[i]->hard));
    return list;
}

/* --- HostConfig: devices, rights ---------------------------------------------------------------- */

static json_t *render_device_number(int64_t n) {
    return n < 0 ? json_string("*") : json_sprintf("%ld", (long) n);
}

static json_t *devices(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_devices; i++)
        create_push(list, json_pack("{s:s, s:s, s:s}", "PathOnHost", s->devices[i]->source,
                                    "PathInContainer", s->devices[i]->target, "CgroupPermissions",
                                    s->devices[i]->access));
    return list;
}

static json_t *device_rules(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_device_rules; i++) {
        const Orlop__DeviceRule *r = s->device_rules[i];
        json_t *major = need(render_device_number(r->major)),
               *minor = need(render_device_number(r->minor));
        create_push(list, json_sprintf("%s %s:%s %s", r->type, json_string_value(major),
                                       json_string_value(minor), r->access));
        json_decref(major);
        json_decref(minor);
    }
    return or_null(list);
}

static json_t *device_requests(const Orlop__Service *s) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < s->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = s->device_requests[i];
        create_push(
            list,
            json_pack("{s:s, s:[o], s:[[s]]}", "Driver", *d->kind ? "cdi" : "", "DeviceIDs",
                      *d->kind ? json_sprintf("%s=%s", d->kind, d->name) : json_string(d->name),
                      "Capabilities", *d->kind ? "cdi" : "gpu"));
    }
    return or_null(list);
}

static json_t *capabilities(const char *const *v, size_t n) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < n; i++)
        create_push(list, json_sprintf("%s%s", str_eq(v[i], "ALL") ? "" : "CAP_", v[i]));
    return or_null(list);
}

static json_t *security(const Orlop__Service *s) {
    json_t *list = need(json_array());
    if (!s->privileged)
        create_push(
            list, json_string(s->new_privileges ? "no-new-privileges:false" : "no-new-privileges"));
    if (s->seccomp_unconfined) create_push(list, json_string("seccomp=unconfined"));
    if (s->apparmor_unconfined) create_push(list, json_string("apparmor=unconfined"));
    if (*s->apparmor) create_push(list, json_sprintf("apparmor=%s", s->apparmor));
    return list;
}

static json_t *groups(const Orlop__Service *s) {
    json_t *list = docker_json_string_array(s->group_names, s->n_group_names);
    for (size_t i = 0; i < s->n_group_add; i++)
        create_push(list, json_sprintf("%u", s->group_add[i]));
    return or_null(list);
}

/* --- HostConfig -------------------------------------------------------------------------------- */

static json_t *logging(const Orlop__Logging *l) {
    static const Orlop__Logging none = ORLOP__LOGGING__INIT;
    if (!l) l = &none;
    json_t *options = need(json_object());
    const char *const texts[][2] = {{"syslog-address", l->address},
                                    {"syslog-facility", l->facility},
                                    {"syslog-format", l->format},
                                    {"tag", l->tag}};
    for (size_t i = 0; i < array_len(texts); i++)
        if (*texts[i][1]) create_set(options, texts[i][0], json_string(texts[i][1]));
    if (l->max_size_bytes)
        create_set(options, "max-size", json_sprintf("%lu", (unsigned long) l->max_size_bytes));
    if (l->max_files) create_set(options, "max-file", json_sprintf("%u", l->max_files));
    return need(
        json_pack("{s:s, s:o}", "Type", *l->driver ? l->driver : "json-file", "Config", options));
}

static json_t *restart(const Orlop__RestartPolicy *r) {
    static const char *const policies[] = {"no", "no", "always", "on-failure", "unless-stopped"};
    size_t policy = r ? (size_t) r->condition : 0;
    return need(json_pack("{s:s, s:i}", "Name",
                          policy < array_len(policies) ? policies[policy] : "no",
                          "MaximumRetryCount", r ? (int) r->max_attempts : 0));
}

static json_t *render_field(enum container_field_id id, const Orlop__TaskInfo *t,
                            const Orlop__Service *s, const struct docker_related *x) {
    static const Orlop__Resources none = ORLOP__RESOURCES__INIT;
    const Orlop__Resources *r = s->resources ? s->resources : &none;
    const char *word = container_fields[id].word;
    if (word)
        return json_boolean(docker_is_standalone(s->service_labels, s->n_service_labels, word));
    switch (id) {
#define FIELD(name, flags, type, of, swarm, value, ...)                                            \
    case FIELD_##name:                                                                             \
        return value;
#include "fields.def"
    }
    return NULL;
}

json_t *docker_render_config_fields(unsigned mask, const Orlop__TaskInfo *t,
                                    const Orlop__Service *s, const struct docker_related *around) {
    json_t *j = need(json_object());
    for (enum container_field_id id = 0; container_fields[id].name; id++) {
        json_t *value = container_fields[id].flags & mask ? render_field(id, t, s, around) : NULL;
        if (value) create_set(j, container_fields[id].name, value);
    }
    return j;
}
