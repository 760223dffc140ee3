// SPDX-License-Identifier: Apache-2.0
/* Converts runtime options: namespaces, sysctls, names and groups. */
#include <string.h>

#include "manifest.h"
#include "proto/base/sysctl.h"
#include "proto/model/settings.h"
#include "proto/model/userns_mode.h"
#include "proto/model/value.h"

/* ---- uts ---- */

static void host_uts(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    static const char *const own[] = {"hostname", "domainname"};
    if (!cf_get(n, "uts")) return;
    s->host_uts = true;
    for (size_t i = 0; i < array_len(own); i++)
        if (cf_get(n, own[i]))
            cf_refuse(m->c, cf_get(n, own[i]), "`%s` cannot be used with `uts: host`", own[i]);
}

/* ---- security_opt, sysctls, group_add ---- */

/* Of "name:value" and "name=value", the value, when NAME is the name. */
static const char *option(const char *text, const char *name) {
    size_t len = strlen(name);
    if (strncmp(text, name, len) != 0) return NULL;
    if (!text[len]) return "true";
    return text[len] == ':' || text[len] == '=' ? text + len + 1 : NULL;
}

static char *apparmor_profile(struct cf_manifest *m, const struct cf_node *n, const char *name) {
    cf_check_value(m->c, n, name, value_apparmor);
    return cf_m_text(m, name);
}

/* Containers get no SELinux label, which is what most of these options are for. */
static void selinux_label(struct cf_manifest *m, const struct cf_node *n, const char *label) {
    static const char *const unconfined[] = {"disable", "type:spc_t", "type:container_runtime_t",
                                             "type:unconfined_t", NULL};
    if (!cf_is_word(label, unconfined))
        cf_warn(m->c, n, "ignored", "`label` has no effect: containers get no SELinux label");
}

static void security(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    static const char *const yes[] = {"true", "True", "TRUE", "t", "T", "1", NULL};
    static const char *const no[] = {"false", "False", "FALSE", "f", "F", "0", NULL};
    const char *privileges = option(n->s, "no-new-privileges"), *seccomp = option(n->s, "seccomp"),
               *apparmor = option(n->s, "apparmor"), *label = option(n->s, "label"),
               *paths = option(n->s, "systempaths");
    if (privileges && cf_is_word(privileges, no))
        s->new_privileges = true;
    else if (seccomp && str_eq(seccomp, "unconfined"))
        s->seccomp_unconfined = true;
    else if (seccomp && !str_eq(seccomp, "default") && !str_eq(seccomp, "builtin"))
        s->seccomp_profile = cf_m_seccomp(m, n, seccomp);
    else if (paths && str_eq(paths, "unconfined"))
        s->system_paths_unconfined = true;
    else if (apparmor && str_eq(apparmor, "unconfined"))
        s->apparmor_unconfined = true;
    else if (apparmor)
        s->apparmor = apparmor_profile(m, n, apparmor);
    else if (label)
        selinux_label(m, n, label);
    else if (!(privileges && cf_is_word(privileges, yes)) && !seccomp) /* these are the defaults */
        cf_refuse(m->c, n, "security option \"%.100s\" is not supported", n->s);
}

static void userns_mode(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const char *mode = cf_get_str(n, "userns_mode"), *conflict = userns_conflict(s);
    if (!mode || !str_eq(mode, "auto")) return;
    if (conflict)
        cf_refuse(m->c, cf_get(n, "userns_mode"), "a user namespace cannot be combined with `%s`",
                  conflict);
    else
        s->userns_mode = cf_m_text(m, USERNS_MODE_PRIVATE);
}

static void sysctls(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *map) {
    bool host = str_eq(s->network_mode, "host") || *s->network_of, ipc = *s->ipc_mode || *s->ipc_of;
    struct cf_node *own = cf_new(m->c, CF_MAP, map);
    for (uint32_t i = 0; map && i < map->n; i++) {
        const char *key = map->entries[i].key;
        if (sysctl_is_namespaced(key, host, ipc))
            cf_put(m->c, own, key, map->entries[i].value);
        else
            cf_refuse(
                m->c, map->entries[i].value,
                "sysctl \"%.100s\" is not supported: it is outside the container's namespaces",
                key);
    }
    cf_m_pairs(m, own, &s->sysctls, &s->n_sysctls);
}

/* What is no number is a name of the image's /etc/group. */
static void groups(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *list) {
    size_t room = list ? list->n : 0;
    if (room) s->group_add = cf_m_alloc(m, room * sizeof *s->group_add);
    for (size_t i = 0; i < room; i++) {
        uint32_t id;
        const char *text = list->items[i]->s;
        if (str_to_u32(text, UINT32_MAX - 1, &id) == 0) {
            s->group_add[s->n_group_add++] = id;
            continue;
        }
        cf_check_value(m->c, list->items[i], text, value_group);
        CF_M_ADD(m, s->group_names, s->n_group_names, cf_m_text(m, text));
    }
}

/* ---- resolv.conf ---- */

static void resolver_words(struct cf_manifest *m, const struct cf_node *list, const char ***v,
                           size_t *n) {
    for (uint32_t i = 0; list && i < list->n; i++)
        if (*list->items[i]->s) CF_M_ADD(m, *v, *n, cf_m_text(m, list->items[i]->s));
}

/* An empty one is asked for where no domain is to be searched, the node's neither: ".", as there. */
static void search_domains(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *list) {
    resolver_words(m, list, &s->dns_search, &s->n_dns_search);
    if (list && list->n && !s->n_dns_search)
        CF_M_ADD(m, s->dns_search, s->n_dns_search, cf_m_text(m, "."));
}

/* ---- all of it ---- */

#define READ_FLAG(key) cf_get_bool(n, key)
#define READ_TRISTATE(key) cf_get_bool(n, key)
#define READ_SCORE(key) (int32_t) cf_int(cf_get(n, key))
#define READ_SIZE(key) (cf_get(n, key)->negative ? 0 : cf_get(n, key)->u)
#define READ_DOMAIN(key) cf_m_text(m, cf_get_str(n, key))
#define READ(kind, key, service, ...)                                                              \
    if (cf_get(n, #key)) s->service = READ_##kind(#key);

void cf_m_runtime(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const char *cgroup = cf_get_str(n, "cgroup");
    const struct cf_node *options = cf_get(n, "security_opt");
    SETTINGS(READ)
    s->oom_score_adj_is_zero = cf_get(n, "oom_score_adj") && !s->oom_score_adj;
    cf_m_joins(m, s, n);
    host_uts(m, s, n);
    s->host_cgroup = cgroup && str_eq(cgroup, "host");
    cf_m_devices(m, s, n);
    userns_mode(m, s, n);
    for (uint32_t i = 0; options && i < options->n; i++) security(m, s, options->items[i]);
    sysctls(m, s, cf_get(n, "sysctls"));
    groups(m, s, cf_get(n, "group_add"));
    if (*s->ipc_mode || *s->ipc_of) s->shm_size_bytes = 0; /* /dev/shm is not its own */
    if (!*s->network_of) cf_m_texts(m, cf_get(n, "dns"), &s->dns, &s->n_dns);
    search_domains(m, s, cf_get(n, "dns_search"));
    resolver_words(m, cf_get(n, "dns_opt"), &s->dns_options, &s->n_dns_options);
}
