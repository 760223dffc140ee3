// SPDX-License-Identifier: Apache-2.0
/* Converts host devices, device cgroup rules, CDI devices and GPU requests. */
#include <string.h>
#include <strings.h>

#include "manifest.h"
#include "proto/model/device_kinds.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"

/* ---- devices ---- */

static Orlop__DeviceRequest *add_request(struct cf_manifest *m, Orlop__Service *s, const char *kind,
                                         const char *name) {
    Orlop__DeviceRequest *d = cf_m_alloc(m, sizeof *d);
    orlop__device_request__init(d);
    d->kind = cf_m_text(m, kind);
    d->name = cf_m_text(m, name);
    CF_M_ADD(m, s->device_requests, s->n_device_requests, d);
    return d;
}

/* "vendor.com/class=name"; AT is where it stands. */
static void add_described(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *at,
                          const char *full) {
    const char *name = strchr(full, '=') + 1;
    const char *kind = cf_strndup(m->c, full, (size_t) (name - 1 - full));
    cf_check_value(m->c, at, kind, value_device_kind);
    cf_check_value(m->c, at, name, value_device_name);
    add_request(m, s, kind, name);
}

static void add_file(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n,
                     const char *source, const char *target, const char *access) {
    if (access && (!*access || strlen(access) > 3 || strspn(access, "rwm") != strlen(access)))
        cf_issue(m->c, n, "device", "invalid permissions \"%.20s\": use r, w and m", access);
    Orlop__Device *d = cf_m_alloc(m, sizeof *d);
    orlop__device__init(d);
    d->source = cf_m_text(m, source);
    d->target = cf_m_text(m, cf_path_clean(m->c, target));
    d->access = cf_m_text(m, access ? access : "rwm");
    CF_M_ADD(m, s->devices, s->n_devices, d);
}

static void add_device(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const char *source = cf_m_text(m, cf_get_str(n, "source")),
               *target = cf_m_text(m, cf_get_str(n, "target")),
               *access = cf_get_str(n, "permissions");
    cf_refuse_sent_path(m->c, n, source);
    if (*source == '/' && *target == '/')
        add_file(m, s, n, source, target, access);
    else if (!cf_is_cdi_device(source))
        cf_issue(m->c, n, "device",
                 "invalid device \"%.100s\": use a host path, or vendor.com/class=name", source);
    else if (!str_eq(source, target) || (access && !str_eq(access, "rwm")))
        cf_refuse(m->c, n, "the node's CDI files define the target and permissions of \"%.100s\"",
                  source);
    else
        add_described(m, s, n, source);
}

/* A number or "*"; *at moves behind it. */
static bool device_number(const char **at, int64_t *ret) {
    if (**at == '*') {
        (*at)++;
        *ret = -1;
        return true;
    }
    const char *p = *at;
    for (*ret = 0; *p >= '0' && *p <= '9' && *ret < 1 << 24; p++) *ret = *ret * 10 + (*p - '0');
    bool any = p > *at;
    *at = p;
    return any;
}

/* "c 1:3 mr" */
static void add_rule(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const char *p = n->s;
    int64_t major = 0, minor = 0;
    bool good = *p && strchr("abc", *p) && p[1] == ' ';
    const char type[] = {*p, '\0'};
    if (good) p += 2;
    good = good && device_number(&p, &major) && *p++ == ':' && device_number(&p, &minor);
    good = good && *p++ == ' ' && *p && strlen(p) <= 3 && strspn(p, "rwm") == strlen(p);
    if (!good || major > 4095 || minor > 1048575) {
        cf_issue(m->c, n, "device",
                 "invalid device rule \"%.60s\": write for example \"c 10:229 rwm\"", n->s);
        return;
    }
    Orlop__DeviceRule *r = cf_m_alloc(m, sizeof *r);
    orlop__device_rule__init(r);
    r->type = cf_m_text(m, type);
    r->major = major;
    r->minor = minor;
    r->access = cf_m_text(m, p);
    CF_M_ADD(m, s->device_rules, s->n_device_rules, r);
}

/* ---- gpus, deploy.resources.reservations.devices ---- */

enum { COUNT_MAX = 128 };

static bool has_word(const struct cf_node *list, const char *word) {
    for (uint32_t i = 0; list && i < list->n; i++)
        if (str_eq(list->items[i]->s, word)) return true;
    return false;
}

/* The kind of device that a request means; "" = GPUs, the node knows whose; NULL after an issue. */
static const char *kind_of(struct cf_manifest *m, const struct cf_node *n) {
    static const struct {
        const char *vendor, *kind;
    } vendors[] = {{"nvidia", DEVICE_KIND_NVIDIA}, {"amd", DEVICE_KIND_AMD}};
    const struct cf_node *driver = cf_get(n, "driver"), *can = cf_get(n, "capabilities");
    for (size_t i = 0; i < array_len(vendors); i++)
        if (driver ? str_eq(driver->s, vendors[i].vendor) : has_word(can, vendors[i].vendor))
            return vendors[i].kind;
    if (!driver && (!can || has_word(can, "gpu"))) return "";
    if (driver)
        cf_refuse(m->c, driver, "driver \"%.60s\" is not supported: use nvidia, amd or cdi",
                  driver->s);
    else
        cf_refuse(m->c, can, "devices other than GPUs need `driver: cdi` and `device_ids`");
    return NULL;
}

static void add_count(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *count,
                      const char *kind) {
    int64_t n = cf_int(count);
    if (n > COUNT_MAX) {
        cf_issue(m->c, count, "range", "count must be `all`, or at most %d", COUNT_MAX);
        return;
    }
    if (n < 0) add_request(m, s, kind, "all");
    int have = 0; /* as in Docker, two counts overlap */
    for (size_t i = 0; i < s->n_device_requests; i++) {
        const Orlop__DeviceRequest *d = s->device_requests[i];
        have += d->any && (!*kind || !*d->kind || str_eq(d->kind, kind));
    }
    for (int i = have; i < n; i++) add_request(m, s, kind, cf_printf(m->c, "%d", i))->any = true;
}

/* KIND NULL: only a full name will do. */
static void add_id(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *id,
                   const char *kind) {
    if (cf_is_cdi_device(id->s)) {
        add_described(m, s, id, id->s);
    } else if (kind) {
        cf_check_value(m->c, id, id->s, value_device_name);
        add_request(m, s, kind, id->s);
    } else {
        cf_issue(m->c, id, "device", "invalid CDI device \"%.100s\": use vendor.com/class=name",
                 id->s);
    }
}

static void add_gpus(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const struct cf_node *ids = cf_get(n, "device_ids"), *count = cf_get(n, "count"),
                         *driver = cf_get(n, "driver");
    bool by_name = driver && str_eq(driver->s, "cdi");
    const char *kind = by_name ? NULL : kind_of(m, n);
    if (by_name && !ids)
        cf_issue(m->c, driver, "required",
                 "the driver cdi needs `device_ids` such as vendor.com/class=name");
    if (!kind && !by_name) return;
    if (kind && count) add_count(m, s, count, kind);
    for (uint32_t i = 0; ids && i < ids->n; i++) add_id(m, s, ids->items[i], kind);
}

/* NVIDIA's runtime chooses GPUs by this variable, which CUDA images set to "all". */
static void add_visible_gpus(struct cf_manifest *m, Orlop__Service *s,
                             const struct cf_node *service) {
    const struct cf_node *visible =
        cf_get(cf_get(service, "environment"), "NVIDIA_VISIBLE_DEVICES");
    const char *list = cf_is(visible, CF_STR) ? visible->s : "all";
    if (str_eq(list, "void") || str_eq(list, "none")) return;
    while (*(list += strspn(list, ", "))) {
        size_t n = strcspn(list, ", ");
        add_id(m, s, cf_new_str(m->c, cf_strndup(m->c, list, n), visible), DEVICE_KIND_NVIDIA);
        list += n;
    }
}

/* ---- generic_resources ---- */

/* The CDI kind that a resource stands for: "" for any GPU, NULL if it is only counted. */
static const char *device_kind_of(const char *resource) {
    if (strcasecmp(resource, "gpu") == 0) return "";
    if (strcasecmp(resource, "nvidia-gpu") == 0) return DEVICE_KIND_NVIDIA;
    if (strcasecmp(resource, "amd-gpu") == 0) return DEVICE_KIND_AMD;
    return value_device_kind(resource, NULL) == 0 ? resource : NULL;
}

static bool has_resource(const Orlop__Service *s, const char *kind) {
    for (size_t i = 0; i < s->n_generic_resources; i++)
        if (str_eq(s->generic_resources[i]->kind, kind)) return true;
    for (size_t i = 0; i < s->n_device_requests; i++)
        if (str_eq(s->device_requests[i]->resource, kind)) return true;
    return false;
}

static void add_generic(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const struct cf_node *spec = cf_get(n, "discrete_resource_spec"), *kind = cf_get(spec, "kind"),
                         *value = cf_get(spec, "value");
    const char *device = kind ? device_kind_of(kind->s) : NULL;
    int64_t count = value ? cf_int(value) : 0;
    int max = device ? COUNT_MAX : GENERIC_COUNT_MAX;
    if (!kind || (!device && !check_is_name(kind->s, CHECK_NAME_MAX))) {
        cf_issue(m->c, kind ? kind : n, "device",
                 "discrete_resource_spec needs a kind such as gpu, licence or vendor.com/class");
    } else if (count < 0 || count > max) {
        cf_issue(m->c, value, "range", "value must be from 0 to %d", max);
    } else if (has_resource(s, kind->s)) {
        cf_issue(m->c, kind, "conflict", "%s is reserved twice", kind->s);
    } else if (device) {
        for (int i = 0; i < count; i++) {
            Orlop__DeviceRequest *d = add_request(m, s, device, cf_printf(m->c, "%d", i));
            d->any = true;
            d->resource = cf_m_text(m, kind->s);
        }
    } else if (count) {
        Orlop__GenericResource *g = cf_m_alloc(m, sizeof *g);
        orlop__generic_resource__init(g);
        g->kind = cf_m_text(m, kind->s);
        g->count = (uint32_t) count;
        CF_M_ADD(m, s->generic_resources, s->n_generic_resources, g);
    }
}

/* ---- all of it ---- */

static void each(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *list,
                 void (*add)(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n)) {
    for (uint32_t i = 0; list && i < list->n; i++) add(m, s, list->items[i]);
}

void cf_m_devices(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const struct cf_node *resources = cf_get(cf_get(n, "deploy"), "resources");
    each(m, s, cf_get(n, "devices"), add_device);
    each(m, s, cf_get(n, "device_cgroup_rules"), add_rule);
    each(m, s, cf_get(n, "gpus"), add_gpus);
    each(m, s, cf_get(cf_get(resources, "reservations"), "devices"), add_gpus);
    each(m, s, cf_get(cf_get(resources, "reservations"), "generic_resources"), add_generic);
    const char *runtime = cf_get_str(n, "runtime");
    if (runtime && str_eq(runtime, "nvidia") && !s->n_device_requests) add_visible_gpus(m, s, n);
}
