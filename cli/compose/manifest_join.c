// SPDX-License-Identifier: Apache-2.0
/* Converts shared namespaces: network_mode, pid and ipc. */
#include <string.h>

#include "load.h"
#include "manifest.h"

static const struct cf_node *services_of(const struct cf_manifest *m) {
    return cf_get(m->model, "services");
}

/* Where the mode leads: *ret_service, or NULL and a mode that needs nobody. Who shares with one
 * that shares is with that one's host; depends_on has no circles, the manifest's check says so. */
static const char *settle(struct cf_manifest *m, const struct cf_node *n, const char *key,
                          const char **ret_service) {
    const char *mode = cf_get_str(n, key), *service = NULL;
    for (uint32_t i = 0; mode && i <= services_of(m)->n; i++) {
        const char *next = NULL;
        if (str_starts(mode, "service:"))
            next = mode + strlen("service:");
        else if (str_starts(mode, "container:"))
            next = cf_service_of_container(m->c, services_of(m), mode + strlen("container:"));
        else
            break;
        if (!next) {
            cf_refuse(m->c, cf_get(n, key),
                      "container \"%.200s\" is not in this app: its namespaces cannot be shared",
                      mode + strlen("container:"));
            return NULL;
        }
        service = next;
        mode = cf_get_str(cf_get(services_of(m), next), key);
    }
    *ret_service = service;
    return mode;
}

static void depend(struct cf_manifest *m, Orlop__Service *s, const char *on) {
    for (size_t i = 0; i < s->n_depends_on; i++) {
        if (!str_eq(s->depends_on[i]->service, on)) continue;
        s->depends_on[i]->optional = false;
        return;
    }
    Orlop__Dependency *d = cf_m_alloc(m, sizeof *d);
    orlop__dependency__init(d);
    d->service = cf_m_text(m, on);
    d->condition = ORLOP__DEPENDENCY__CONDITION__STARTED;
    CF_M_ADD(m, s->depends_on, s->n_depends_on, d);
}

/* *FIELD is the mode when it is one of MODES, *FIELD_OF the service. */
static void namespace(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n,
                      const char *key, const char *const *modes, const char **field,
                      const char **field_of) {
    const char *service = NULL, *mode = settle(m, n, key, &service);
    if (mode && cf_is_word(mode, modes)) {
        *field = cf_m_text(m, mode);
    } else if (service) {
        *field_of = cf_m_text(m, service);
        depend(m, s, service);
    }
}

static void no_place(struct cf_manifest *m, const struct cf_node *n, const char *key,
                     const char *beside) {
    const struct cf_node *v = cf_get(n, key);
    if (v && !cf_is_empty(v))
        cf_refuse(m->c, v, "`%s` cannot be used with `%s: %.60s`", key, beside,
                  cf_get_str(n, beside));
}

/* As with Docker. */
static void no_effect(struct cf_manifest *m, const struct cf_node *n, const char *key,
                      const char *beside) {
    const struct cf_node *v = cf_get(n, key);
    if (v && !cf_is_empty(v))
        cf_warn(m->c, v, "ignored", "`%s` has no effect with `%s: %.60s`", key, beside,
                cf_get_str(n, beside));
}

bool cf_m_uses_bridge(const struct cf_node *service) {
    static const char *const modes[] = {"bridge", "default", NULL};
    const char *mode = cf_get_str(service, "network_mode");
    return mode && cf_is_word(mode, modes);
}

void cf_m_joins(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    static const char *const networks[] = {"host", "none", NULL}, *const host[] = {"host", NULL};
    namespace(m, s, n, "network_mode", networks, &s->network_mode, &s->network_of);
    namespace(m, s, n, "pid", host, &s->pid_mode, &s->pid_of);
    namespace(m, s, n, "ipc", host, &s->ipc_mode, &s->ipc_of);
    if (*s->network_mode || *s->network_of) no_place(m, n, "mac_address", "network_mode");
    if (*s->network_mode) no_effect(m, n, "ports", "network_mode");
    if (*s->network_of) no_place(m, n, "ports", "network_mode");
    if (*s->network_of) no_place(m, n, "dns", "network_mode");
    if (*s->ipc_mode || *s->ipc_of) no_effect(m, n, "shm_size", "ipc");
}
