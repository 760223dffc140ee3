// SPDX-License-Identifier: Apache-2.0
/* volumes and tmpfs -> Mount; secrets and configs of a service -> ContentUse. */
#include <string.h>

#include "manifest.h"
#include "proto/base/subpath.h"
#include "proto/model/docker_socket.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"

static Orlop__Mount *new_mount(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *at,
                               const char *target) {
    Orlop__Mount *mount = cf_m_alloc(m, sizeof *mount);
    orlop__mount__init(mount);
    cf_check_value(m->c, at, target ? target : "", value_target);
    mount->target = cf_m_text(m, target);
    CF_M_ADD(m, s->mounts, s->n_mounts, mount);
    return mount;
}

/* Where Docker and its like are asked. A folder made in its place would be in their way for ever. */
static bool is_engine_socket(const char *path) {
    static const char *const names[] = {"docker.sock", "podman.sock", "containerd.sock", NULL};
    const char *slash = strrchr(path, '/');
    return slash && cf_is_word(slash + 1, names);
}

static void bind_mount(struct cf_manifest *m, Orlop__Mount *mount, const struct cf_node *v) {
    const char *source = cf_get_str(v, "source"),
               *full = source ? cf_path_expand(m->c, source) : NULL;
    const struct cf_node *options = cf_get(v, "bind"),
                         *create = cf_get(options, "create_host_path");
    if (!full && source && subpath_of(source, "~") && !cf_env_get(&m->c->env, "HOME"))
        cf_note_missing_variable(m->c, "HOME");
    if (!full)
        cf_issue(m->c, v, "volume-spec",
                 "\"%.200s\" cannot be the source of a bind mount: expected a path",
                 source ? source : "");
    cf_refuse_sent_path(m->c, v, full);
    mount->kind = ORLOP__MOUNT__KIND__BIND;
    mount->source = cf_m_text(m, full);
    mount->create_host_path = !create || cf_get_bool(options, "create_host_path");
    bool engine = full && is_engine_socket(full);
    mount->is_socket = engine && mount->create_host_path; /* else its absence is an error */
    if (engine && !docker_socket_is_path(full))
        cf_warn(m->c, v, "ignored",
                "Orlop has no such socket: %.200s is mounted only if another engine provides it, "
                "and that engine cannot see this app",
                full);
    const char *spread = cf_get_str(options, "propagation"),
               *recursive = cf_get_str(options, "recursive");
    if (spread && !str_eq(spread, "private") && !str_eq(spread, "rprivate"))
        mount->propagation = cf_m_text(m, spread);
    if (recursive && !str_eq(recursive, "enabled")) mount->recursive = cf_m_text(m, recursive);
}

static void volume(struct cf_manifest *m, Orlop__Mount *mount, const struct cf_node *v) {
    const struct cf_node *options = cf_get(v, "volume");
    mount->kind = ORLOP__MOUNT__KIND__VOLUME;
    mount->source = cf_m_text(m, cf_get_str(v, "source"));
    mount->nocopy = cf_get_bool(options, "nocopy");
    mount->subpath = cf_m_text(m, cf_get_str(options, "subpath"));
}

static void tmpfs(struct cf_manifest *m, Orlop__Mount *mount, const struct cf_node *v) {
    const struct cf_node *options = cf_get(v, "tmpfs"), *source = cf_get(v, "source");
    mount->kind = ORLOP__MOUNT__KIND__TMPFS;
    if (source) cf_warn(m->c, source, "ignored", "a tmpfs has no source");
    mount->tmpfs_size_bytes = cf_m_amount(m, cf_get(options, "size"), "size", CHECK_BYTES_MAX);
    mount->tmpfs_mode = cf_m_mode(m, options);
}

static void image(struct cf_manifest *m, Orlop__Mount *mount, const struct cf_node *v) {
    const struct cf_node *source = cf_get(v, "source");
    mount->kind = ORLOP__MOUNT__KIND__IMAGE;
    mount->source = cf_m_text(m, source ? source->s : "");
    cf_check_value(m->c, source ? source : v, mount->source, value_image);
    mount->subpath = cf_m_text(m, cf_get_str(cf_get(v, "image"), "subpath"));
}

static void note_relative_bind(struct compose_project *c, const char *service,
                               const struct cf_node *v) {
    struct cf_node *source = cf_get(v, "source");
    const char *target = cf_get_str(v, "target");
    if (!source || !target || !source->was_relative) return;
    size_t n = strlen(c->directory);
    if (str_starts(source->s, c->directory) && strchr("/", source->s[n]))
        source = cf_new_str(c, cf_printf(c, ".%s", source->s + n), source);
    if (!c->relative_binds) c->relative_binds = cf_new(c, CF_MAP, v);
    if (!cf_get(c->relative_binds, service))
        cf_put(c, c->relative_binds, cf_strdup(c, service), cf_new(c, CF_MAP, v));
    cf_put(c, cf_get(c->relative_binds, service), target, source);
}

const char *compose_relative_bind(const struct compose_project *p, const char *service,
                                  const char *target) {
    return cf_get_str(cf_get(p->relative_binds, service), target);
}

/* The short syntax files `:z` under `bind`, also for a volume. */
static bool has_options(const struct cf_node *options) {
    return options && options->n > (cf_get(options, "selinux") ? 1U : 0U);
}

static void add_volume(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *v) {
    static const struct {
        const char *type;
        void (*read)(struct cf_manifest *m, Orlop__Mount *mount, const struct cf_node *v);
    } kinds[] = {{"volume", volume}, {"bind", bind_mount}, {"tmpfs", tmpfs}, {"image", image}};
    const char *type = cf_get_str(v, "type");
    size_t k = 0;
    while (k < array_len(kinds) && !(type && str_eq(type, kinds[k].type))) k++;
    if (k == array_len(kinds)) {
        const struct cf_node *at = cf_get(v, "type");
        cf_refuse(m->c, at ? at : v, "mounts of type %.40s are not supported",
                  type ? type : "(none)");
        return;
    }
    for (size_t i = 0; i < array_len(kinds); i++)
        if (i != k && has_options(cf_get(v, kinds[i].type)))
            cf_warn(m->c, cf_get(v, kinds[i].type), "ignored",
                    "a mount of type %s ignores %s options", type, kinds[i].type);
    Orlop__Mount *mount = new_mount(m, s, v, cf_get_str(v, "target"));
    mount->read_only = cf_get_bool(v, "read_only");
    kinds[k].read(m, mount, v);
    cf_m_mount_backup(m, s, mount, v);
    if (mount->kind == ORLOP__MOUNT__KIND__BIND) note_relative_bind(m->c, s->name, v);
}

/* One option of "/run:size=64m,mode=1777". */
static void tmpfs_option(struct cf_manifest *m, Orlop__Mount *mount, const struct cf_node *at,
                         const char *option) {
    /* The defaults. Access time options only save disk writes, which a tmpfs does not have. */
    static const char *const usual[] = {"rw",       "nosuid",  "nodev",      "exec",
                                        "relatime", "noatime", "nodiratime", "strictatime"};
    int64_t size;
    uint32_t *id = str_starts(option, "uid=")   ? &mount->tmpfs_uid
                   : str_starts(option, "gid=") ? &mount->tmpfs_gid
                                                : NULL;
    for (size_t i = 0; i < array_len(usual); i++)
        if (str_eq(option, usual[i])) return;
    if (str_eq(option, "ro")) {
        mount->read_only = true;
    } else if (str_eq(option, "noexec")) {
        mount->tmpfs_noexec = true;
    } else if (str_starts(option, "size=") && !cf_parse_size(option + 5, &size) && size >= 0 &&
               (uint64_t) size <= CHECK_BYTES_MAX) {
        mount->tmpfs_size_bytes = (uint64_t) size;
    } else if (str_starts(option, "mode=") && option[5] && strlen(option + 5) <= 4 &&
               strspn(option + 5, "01234567") == strlen(option + 5)) {
        for (const char *p = option + 5; *p; p++)
            mount->tmpfs_mode = mount->tmpfs_mode * 8 + (uint32_t) (*p - '0');
    } else if (!id || str_to_u32(option + 4, UINT32_MAX - 1, id) < 0) {
        cf_refuse(m->c, at,
                  "tmpfs option \"%.60s\" is not supported: use size=, mode=, uid=, gid= "
                  "(numbers), ro or noexec",
                  option);
    }
}

static void add_tmpfs(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const char *options = strchr(n->s, ':');
    size_t len = options ? (size_t) (options - n->s) : strlen(n->s);
    Orlop__Mount *mount = new_mount(m, s, n, cf_path_clean(m->c, cf_strndup(m->c, n->s, len)));
    mount->kind = ORLOP__MOUNT__KIND__TMPFS;
    for (const char *p = options ? options + 1 : ""; *p;) {
        size_t part = strcspn(p, ",");
        if (part) tmpfs_option(m, mount, n, cf_strndup(m->c, p, part));
        p += part + (p[part] ? 1 : 0);
    }
}

/* ---- volumes_from ---- */

static bool has_target(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; target && i < s->n_mounts; i++)
        if (str_eq(s->mounts[i]->target, target)) return true;
    return false;
}

/* "service", "service:ro": what that one mounts, but for targets of our own. That no service leads
 * back to itself has been checked with the dependencies. */
static void add_from(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    const char *colon = strchr(n->s, ':'), *access = colon ? colon + 1 : "rw";
    const char *name = colon ? cf_strndup(m->c, n->s, (size_t) (colon - n->s)) : n->s;
    const struct cf_node *other = cf_get(cf_get(m->model, "services"), name);
    const struct cf_node *volumes = cf_get(other, "volumes"), *from = cf_get(other, "volumes_from");
    if (!other || (!str_eq(access, "ro") && !str_eq(access, "rw"))) {
        cf_refuse(m->c, n,
                  "volumes from \"%.100s\" are not supported: name a service in this file, "
                  "optionally with :ro or :rw",
                  n->s);
        return;
    }
    if (cf_get(m->visited, name)) return; /* all of its targets are there: ways to it may be many */
    cf_put(m->c, m->visited, name, cf_new_bool(m->c, true, n));
    for (uint32_t i = 0; volumes && i < volumes->n; i++) {
        const struct cf_node *v = volumes->items[i];
        const char *type = cf_get_str(v, "type");
        if (has_target(s, cf_get_str(v, "target")) || (type && str_eq(type, "tmpfs"))) continue;
        size_t before = s->n_mounts;
        add_volume(m, s, v);
        if (s->n_mounts > before && s->mounts[before]->kind == ORLOP__MOUNT__KIND__VOLUME &&
            !*s->mounts[before]->source)
            s->mounts[before]->of_service = cf_m_text(m, name);
        if (s->n_mounts > before && str_eq(access, "ro")) s->mounts[before]->read_only = true;
    }
    for (uint32_t i = 0; from && i < from->n; i++) {
        size_t before = s->n_mounts;
        add_from(m, s, from->items[i]);
        for (size_t k = before; k < s->n_mounts && str_eq(access, "ro"); k++)
            s->mounts[k]->read_only = true;
    }
}

const char *compose_volumes_from(const struct compose_project *p, const char *service, size_t i) {
    const struct cf_node *list =
        cf_get(cf_get(cf_get(p->model, "services"), service), "volumes_from");
    return list && i < list->n ? list->items[i]->s : NULL;
}

/* ---- secrets and configs ---- */

static uint32_t id_of(struct cf_manifest *m, const struct cf_node *use, const char *key) {
    const char *s = cf_get_str(use, key);
    uint32_t id = 0;
    if (s && str_to_u32(s, UINT32_MAX - 1, &id) < 0)
        cf_issue(m->c, cf_get(use, key), "cast", "%s must be a number, not \"%.60s\"", key, s);
    return id;
}

static Orlop__ContentUse *use(struct cf_manifest *m, const struct cf_node *n,
                              const char *directory) {
    Orlop__ContentUse *u = cf_m_alloc(m, sizeof *u);
    orlop__content_use__init(u);
    const char *target = cf_get_str(n, "target");
    u->source = cf_m_text(m, cf_get_str(n, "source"));
    u->target = cf_m_text(m, target ? cf_path_join(m->c, directory, target) : "");
    cf_check_value(m->c, n, u->target, value_target);
    u->mode = cf_m_mode(m, n);
    u->uid = id_of(m, n, "uid");
    u->gid = id_of(m, n, "gid");
    /* What all may read stays root's. */
    u->of_user = !cf_get(n, "uid") && !cf_get(n, "gid") && u->mode && !(u->mode & 04);
    return u;
}

/* --- docker.sock --- */

/* Where the file has M; what comes by `volumes_from` has the service. */
static const struct cf_node *place_of(const struct cf_node *service, const Orlop__Mount *mount) {
    const struct cf_node *list = cf_get(service, "volumes");
    for (uint32_t i = 0; list && i < list->n; i++) {
        const char *target = cf_get_str(list->items[i], "target");
        if (target && str_eq(target, mount->target)) return list->items[i];
    }
    return service;
}

static Orlop__Service__DockerApi right_of(const char *word) {
    return str_eq(word, "all")    ? ORLOP__SERVICE__DOCKER_API__ALL
           : str_eq(word, "app")  ? ORLOP__SERVICE__DOCKER_API__APP
           : str_eq(word, "node") ? ORLOP__SERVICE__DOCKER_API__NODE
                                  : ORLOP__SERVICE__DOCKER_API__READ;
}

/* `:ro` holds nobody back with Docker, but who writes it means that. */
static void docker_api(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct cf_node *said = cf_get(cf_get(service, "x-orlop"), "docker_api"), *writes = NULL;
    bool mounted = false;
    if (said) s->docker_api = right_of(said->s);
    for (size_t i = 0; i < s->n_mounts; i++) {
        const Orlop__Mount *v = s->mounts[i];
        if (v->kind != ORLOP__MOUNT__KIND__BIND || !docker_socket_is_path(v->source)) continue;
        cf_tick(m->c); /* docker_socket_is looks at all mounts */
        mounted = true;
        if (docker_socket_is(s, v) && !v->read_only) writes = place_of(service, v);
        if (!docker_socket_is(s, v) && s->docker_api != ORLOP__SERVICE__DOCKER_API__NODE)
            cf_warn(m->c, place_of(service, v), "ignored",
                    "%.200s is inside a mounted host directory: the container gets the node's "
                    "%.200s there, not its own socket",
                    v->target, v->source);
    }
    if (said && !mounted)
        cf_issue(m->c, said, "conflict",
                 "the service does not mount /var/run/docker.sock: add it to `volumes`");
    if (!said && writes) s->docker_api = ORLOP__SERVICE__DOCKER_API__ALL;
    if (s->docker_api == ORLOP__SERVICE__DOCKER_API__ALL && docker_socket_wanted(s))
        cf_warn(m->c, said ? said : writes, "docker-api",
                "docker.sock gives this service root access to every node, so it runs only on "
                "scheduler nodes unless a constraint names a node or role (a tenant's service gets "
                "the tenant's permissions and runs anywhere); restrict it with `:ro` or `x-orlop: "
                "{docker_api: app}`");
}

static void use_api_socket(struct cf_manifest *m, Orlop__Service *s,
                           const struct cf_node *service) {
    static const char path[] = "/var/run/docker.sock";
    if (!cf_get_bool(service, "use_api_socket") || has_target(s, path)) return;
    Orlop__Mount *mount = new_mount(m, s, service, path);
    mount->kind = ORLOP__MOUNT__KIND__BIND;
    mount->source = mount->target;
    mount->create_host_path = mount->is_socket = true;
}

void cf_m_mounts(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *service) {
    const struct {
        const char *key;
        void (*add)(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n);
    } lists[] = {{"volumes", add_volume}, {"tmpfs", add_tmpfs}, {"volumes_from", add_from}};
    m->visited = cf_new(m->c, CF_MAP, NULL);
    for (size_t k = 0; k < array_len(lists); k++) {
        const struct cf_node *list = cf_get(service, lists[k].key);
        for (uint32_t i = 0; list && i < list->n; i++) {
            lists[k].add(m, s, list->items[i]);
        }
    }
    use_api_socket(m, s, service);
    docker_api(m, s, service);
    const struct cf_node *secrets = cf_get(service, "secrets"),
                         *configs = cf_get(service, "configs");
    for (uint32_t i = 0; secrets && i < secrets->n; i++)
        CF_M_ADD(m, s->secrets, s->n_secrets, use(m, secrets->items[i], "/run/secrets"));
    for (uint32_t i = 0; configs && i < configs->n; i++)
        CF_M_ADD(m, s->configs, s->n_configs, use(m, configs->items[i], "/"));
}
