// SPDX-License-Identifier: Apache-2.0
#include "agent/cdi/file.h"

#include <errno.h>
#include <linux/mount.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/value.h"
#include "runtime/image/json.h"

enum { MODE = 0666, MAJOR_MAX = 4095, MINOR_MAX = 1048575 };

/* A key that is passed over would be a device that is half there (SPEC.md: loading fails on it). */
static int only(json_t *obj, const char *const *known, struct err *err) {
    if (!json_is_object(obj)) return err_say(err, -EINVAL, "it must be an object");
    for (void *i = json_object_iter(obj); i; i = json_object_iter_next(obj, i)) {
        const char *key = json_object_iter_key(i);
        const char *const *k = known;
        while (*k && !str_eq(*k, key)) k++;
        if (!*k) return err_say(err, -EINVAL, "unknown key \"%.60s\"", key);
    }
    return 0;
}

static int text(struct arena *a, json_t *obj, const char *key, const char *fallback,
                const char **ret, struct err *err) {
    const char *s = NULL;
    int r = image__json_string(obj, key, &s, err);
    if (r < 0) return r;
    *ret = arena_strdup(a, s ? s : fallback);
    return *ret ? 0 : err_set(err, -ENOMEM, "cannot parse the CDI file");
}

static int path(struct arena *a, json_t *obj, const char *key, const char *fallback,
                const char **ret, struct err *err) {
    int r = text(a, obj, key, fallback, ret, err);
    if (r < 0) return r;
    return value_path(*ret, NULL) < 0
               ? err_say(err, -EINVAL, "\"%s\" must be an absolute path, not \"%.80s\"", key, *ret)
               : 0;
}

/* Untouched when absent. */
static int number(json_t *obj, const char *key, uint32_t max, uint32_t *ret, struct err *err) {
    uint64_t v = 0;
    int r = image__json_u64(obj, key, &v, err);
    if (r < 0 || !json_is_integer(json_object_get(obj, key))) return r;
    if (v > max) return err_say(err, -EINVAL, "\"%s\" must be at most %u", key, max);
    *ret = (uint32_t) v;
    return 0;
}

/* Strings, with a NULL behind the last. */
static int texts(struct arena *a, json_t *obj, const char *key, size_t max, const char ***ret,
                 size_t *ret_n, struct err *err) {
    json_t *list = NULL;
    int r = image__json_array(obj, key, &list, err);
    size_t n = json_array_size(list);
    if (r < 0) return r;
    if (n > max) return err_say(err, -EINVAL, "\"%s\" has more than %zu entries", key, max);
    const char **v = arena_alloc(a, (n + 1) * sizeof *v);
    for (size_t i = 0; v && i < n; i++) {
        const char *s = json_string_value(json_array_get(list, i));
        if (!s) return err_say(err, -EINVAL, "\"%s\" must be a list of strings", key);
        if (!(v[i] = arena_strdup(a, s))) v = NULL;
    }
    *ret = v;
    *ret_n = n;
    return v ? 0 : err_set(err, -ENOMEM, "cannot parse the CDI file");
}

/* ---- one edit of each kind ---- */

static int add_node(json_t *o, struct arena *a, struct cdi_edits *e, struct err *err) {
    static const char *const keys[] = {"path",        "hostPath", "type", "major", "minor",
                                       "permissions", "fileMode", "uid",  "gid",   NULL};
    struct cdi_node n = {.mode = MODE};
    const char *type = "";
    int r = only(o, keys, err);
    if (r == 0) r = path(a, o, "path", "", &n.path, err);
    if (r == 0) r = path(a, o, "hostPath", n.path, &n.host_path, err);
    if (r == 0) r = text(a, o, "type", "", &type, err);
    if (r == 0) r = text(a, o, "permissions", "", &n.access, err);
    if (r == 0) r = number(o, "major", MAJOR_MAX, &n.major, err);
    if (r == 0) r = number(o, "minor", MINOR_MAX, &n.minor, err);
    if (r == 0) r = number(o, "fileMode", UINT32_MAX, &n.mode, err);
    if (r == 0) r = number(o, "uid", UINT32_MAX - 1, &n.uid, err);
    if (r == 0) r = number(o, "gid", UINT32_MAX - 1, &n.gid, err);
    if (r < 0) return r;
    n.type = str_eq(type, "u") ? 'c' : *type;
    if (*type && (type[1] || !strchr("bcu", *type)))
        return err_say(err, -EINVAL, "device type \"%.20s\" is not supported: use b or c", type);
    if (!*n.access) n.access = "rwm";
    if (str_eq(n.access, "none")) n.access = "";
    if (strspn(n.access, "rwm") != strlen(n.access) || strlen(n.access) > 3)
        return err_say(err, -EINVAL, "invalid permissions \"%.20s\": use r, w and m, or \"none\"",
                       n.access);
    n.has_numbers = n.type && n.major;
    e->nodes[e->n_nodes++] = n;
    return 0;
}

static int add_option(const char *word, struct cdi_mount *m, struct err *err) {
    static const struct {
        const char *word;
        unsigned attribute;
    } known[] = {{"bind", 0},
                 {"private", 0},
                 {"rprivate", 0},
                 {"rw", 0},
                 {"relatime", 0},
                 {"nosuid", MOUNT_ATTR_NOSUID},
                 {"nodev", MOUNT_ATTR_NODEV},
                 {"noexec", MOUNT_ATTR_NOEXEC}};
    m->recursive = m->recursive || str_eq(word, "rbind");
    m->read_only = m->read_only || str_eq(word, "ro");
    if (str_eq(word, "rbind") || str_eq(word, "ro")) return 0;
    for (size_t i = 0; i < array_len(known); i++) {
        if (!str_eq(word, known[i].word)) continue;
        m->attributes |= known[i].attribute;
        return 0;
    }
    return err_say(err, -EINVAL, "mount option \"%.40s\" is not supported", word);
}

static int add_mount(json_t *o, struct arena *a, struct cdi_edits *e, struct err *err) {
    static const char *const keys[] = {"hostPath", "containerPath", "type", "options", NULL};
    struct cdi_mount m = {0};
    const char *type = "";
    const char **options = NULL;
    size_t n = 0;
    int r = only(o, keys, err);
    if (r == 0) r = path(a, o, "hostPath", "", &m.source, err);
    if (r == 0) r = path(a, o, "containerPath", "", &m.target, err);
    if (r == 0) r = text(a, o, "type", "", &type, err);
    if (r == 0 && *type && !str_eq(type, "bind") && !str_eq(type, "none"))
        r = err_say(err, -EINVAL, "mount type \"%.40s\" is not supported: use bind", type);
    if (r == 0) r = texts(a, o, "options", 32, &options, &n, err);
    for (size_t i = 0; r == 0 && i < n; i++) r = add_option(options[i], &m, err);
    if (r == 0) e->mounts[e->n_mounts++] = m;
    return r;
}

static int add_hook(json_t *o, struct arena *a, struct cdi_edits *e, struct err *err) {
    static const char *const keys[] = {"hookName", "path", "args", "env", "timeout", NULL};
    const char *when = "", *program = "";
    uint32_t seconds = CDI_HOOK_SECONDS_MAX;
    Orlop__SandboxHook *h = arena_alloc(a, sizeof *h);
    if (!h) return err_set(err, -ENOMEM, "cannot parse the CDI file");
    orlop__sandbox_hook__init(h);
    int r = only(o, keys, err);
    if (r == 0) r = text(a, o, "hookName", "", &when, err);
    if (r == 0) r = path(a, o, "path", "", &program, err);
    if (r == 0 && !str_eq(when, "createContainer"))
        r = err_say(err, -EINVAL,
                    "hook %.80s: stage \"%.20s\" is not supported, only createContainer", program,
                    when);
    if (r == 0) r = texts(a, o, "args", LIMIT_HOOK_WORDS, &h->args, &h->n_args, err);
    if (r == 0) r = texts(a, o, "env", CDI_VARIABLES_MAX, &h->env, &h->n_env, err);
    if (r == 0) r = number(o, "timeout", UINT32_MAX, &seconds, err);
    if (r < 0) return r;
    if (seconds == 0) return err_say(err, -EINVAL, "\"timeout\" must be above 0");
    h->path = arena_strdup(a, program);
    h->timeout_ms = 1000 * (seconds < CDI_HOOK_SECONDS_MAX ? seconds : CDI_HOOK_SECONDS_MAX);
    e->hooks[e->n_hooks++] = h;
    return h->path ? 0 : err_set(err, -ENOMEM, "cannot parse the CDI file");
}

static int add_variable(json_t *o, struct arena *a, struct cdi_edits *e, struct err *err) {
    const char *s = json_string_value(o);
    if (!s || !strchr(s, '=') || *s == '=')
        return err_say(err, -EINVAL, "a variable must be \"NAME=value\"");
    e->env[e->n_env] = arena_strdup(a, s);
    return e->env[e->n_env++] ? 0 : err_set(err, -ENOMEM, "cannot parse the CDI file");
}

/* SPEC.md: 0 is ignored. */
static int add_group(json_t *o, struct arena *a, struct cdi_edits *e, struct err *err) {
    json_int_t id = json_integer_value(o);
    (void) a;
    if (!json_is_integer(o) || id < 0 || id >= UINT32_MAX)
        return err_say(err, -EINVAL, "a group must be a number");
    if (id) e->groups[e->n_groups++] = (uint32_t) id;
    return 0;
}

/* ---- all of them ---- */

int cdi_file_edits(json_t *obj, struct arena *a, struct cdi_edits *ret, struct err *err) {
    const struct {
        const char *key;
        int (*add)(json_t *o, struct arena *a, struct cdi_edits *e, struct err *err);
        const size_t *n;
        size_t max;
    } kinds[] = {
        {"env", add_variable, &ret->n_env, CDI_VARIABLES_MAX},
        {"deviceNodes", add_node, &ret->n_nodes, CDI_NODES_MAX},
        {"mounts", add_mount, &ret->n_mounts, CDI_MOUNTS_MAX},
        {"hooks", add_hook, &ret->n_hooks, LIMIT_HOOKS},
        {"additionalGids", add_group, &ret->n_groups, CDI_GROUPS_MAX},
        {"additionalGIDs", add_group, &ret->n_groups, CDI_GROUPS_MAX}}; /* SPEC.md has both */
    const char *known[array_len(kinds) + 1] = {NULL};
    for (size_t i = 0; i < array_len(kinds); i++) known[i] = kinds[i].key;
    json_t *edits = NULL;
    int r = image__json_object(obj, "containerEdits", &edits, err);
    if (r < 0 || !edits) return r;
    r = only(edits, known, err);
    for (size_t k = 0; r == 0 && k < array_len(kinds); k++) {
        json_t *list = NULL;
        r = image__json_array(edits, kinds[k].key, &list, err);
        for (size_t i = 0; r == 0 && i < json_array_size(list); i++) {
            if (*kinds[k].n == kinds[k].max)
                return err_say(err, -EINVAL, "more than %zu %s", kinds[k].max, kinds[k].key);
            r = kinds[k].add(json_array_get(list, i), a, ret, err);
            if (r < 0) return err_wrap(err, r, "%s[%zu]", kinds[k].key, i);
        }
    }
    return r;
}

/* ---- the file ---- */

/* 0.3.0 is the first one with this form; later ones add keys, which are refused by name. */
static int check_version(json_t *doc, struct err *err) {
    const char *s = NULL;
    int r = image__json_string(doc, "cdiVersion", &s, err);
    if (r < 0) return r;
    bool known = s && ((str_starts(s, "0.") && s[2] >= '3' && s[2] <= '9') || str_starts(s, "1."));
    return known ? 0
                 : err_say(err, -EINVAL, "cdiVersion \"%.20s\" is not supported: use 0.3.0 to 1.x",
                           s ? s : "");
}

static int check_devices(json_t *doc, struct err *err) {
    static const char *const keys[] = {"name", "annotations", "containerEdits", NULL};
    auto_json json_t *names = json_object();
    json_t *list = NULL;
    int r = image__json_array(doc, "devices", &list, err);
    if (r == 0 && !json_array_size(list)) return err_say(err, -EINVAL, "it has no devices");
    for (size_t i = 0; r == 0 && i < json_array_size(list); i++) {
        json_t *d = json_array_get(list, i);
        const char *name = NULL;
        r = only(d, keys, err);
        if (r == 0) r = image__json_string(d, "name", &name, err);
        if (r == 0) r = value_device_name(name ? name : "", err);
        if (r == 0 && json_object_get(names, name))
            r = err_say(err, -EINVAL, "duplicate device \"%.60s\"", name);
        if (r == 0 && json_object_set_new(names, name, json_true()) < 0)
            r = err_set(err, -ENOMEM, "cannot parse the CDI file");
        if (r < 0) return err_wrap(err, r, "devices[%zu]", i);
    }
    return r;
}

static int check(json_t *doc, struct err *err) {
    static const char *const keys[] = {"cdiVersion", "kind",           "annotations",
                                       "devices",    "containerEdits", NULL};
    const char *kind = NULL;
    int r = json_is_object(doc) ? check_version(doc, err)
                                : err_say(err, -EINVAL, "it must be an object");
    if (r == 0) r = only(doc, keys, err);
    if (r == 0) r = image__json_string(doc, "kind", &kind, err);
    if (r == 0) r = value_device_kind(kind ? kind : "", err);
    return r == 0 ? check_devices(doc, err) : r;
}

int cdi_file_load(const char *name, const char *data, size_t n, json_t **ret, struct err *err) {
    auto_json json_t *doc = NULL;
    if (!str_ends(name, ".yaml")) {
        int r = image__json_load(data, n, name, &doc, err);
        if (r < 0) return r;
    }
    int r = doc ? 0 : cdi_yaml_load(data, n, &doc, err);
    if (r == 0) r = check(doc, err);
    if (r < 0) return err_wrap(err, r, "%s", name);
    *ret = json_incref(doc);
    return 0;
}
