// SPDX-License-Identifier: Apache-2.0
/* Reads `build` and `pull_policy`, which are not part of the manifest. Unsupported build options are reported only
 * when the image is built. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>

#include "load.h"
#include "manifest.h"
#include "proto/base/timespan.h"
#include "sops.h"

const char *cf_image_name(struct compose_project *c, const char *service, const struct cf_node *n) {
    const char *name = cf_get_str(n, "image");
    return name || !cf_get(n, "build") ? name : cf_printf(c, "%s-%s", c->name, service);
}

/* ---- build ---- */

static void append_string(struct compose_project *c, const char ***list, char *word) {
    size_t n = 0;
    while (*list && (*list)[n]) n++;
    const char **grown = cf_alloc(c, (n + 2) * sizeof *grown);
    if (n) memcpy(grown, *list, n * sizeof *grown);
    grown[n] = word;
    *list = grown;
}

/* Returns N's text, expanded if it is a path. */
static const char *text_or_expanded_path(struct compose_project *c, const struct cf_node *n) {
    const char *full = n->unit == CF_UNIT_PATH ? cf_path_expand(c, n->s) : n->s;
    return full ? full : n->s;
}

static const char **map_to_key_value_list(struct compose_project *c, const struct cf_node *map) {
    const char **list = NULL;
    for (uint32_t i = 0; map && i < map->n; i++)
        append_string(c, &list,
                      cf_printf(c, "%s=%s", map->entries[i].key,
                                text_or_expanded_path(c, map->entries[i].value)));
    return list;
}

/* An entry without a path uses the caller's SSH agent. */
static const char **ssh_keys(struct compose_project *c, const struct cf_node *map) {
    const char **list = NULL;
    for (uint32_t i = 0; map && i < map->n; i++) {
        const char *path = map->entries[i].value->s,
                   *full = str_empty(path) ? NULL : cf_path_expand(c, path);
        append_string(c, &list, cf_printf(c, "%s=%s", map->entries[i].key, full ? full : path));
    }
    return list;
}

/* "service:X" is X's image. */
static void add_contexts(struct compose_project *c, struct compose_build *b,
                         const struct cf_node *map) {
    static const char prefix[] = "service:";
    const struct cf_node *services = cf_get(c->model, "services");
    for (uint32_t i = 0; map && i < map->n; i++) {
        const struct cf_node *v = map->entries[i].value;
        const char *value = text_or_expanded_path(c, v), *other = NULL;
        if (str_starts(value, "oci-layout://"))
            cf_refuse(c, v,
                      "an OCI layout is not supported here: 'orlop image import' it, and use "
                      "docker-image://NAME");
        if (str_starts(value, prefix)) other = value + sizeof prefix - 1;
        if (other)
            value =
                cf_printf(c, "docker-image://%s", cf_image_name(c, other, cf_get(services, other)));
        if (other) append_string(c, &b->services, cf_strdup(c, other));
        append_string(c, &b->contexts, cf_printf(c, "%s=%s", map->entries[i].key, value));
    }
}

static const char **sequence_to_string_list(struct compose_project *c, const struct cf_node *seq) {
    const char **list = NULL;
    for (uint32_t i = 0; seq && i < seq->n; i++)
        append_string(c, &list, cf_strdup(c, seq->items[i]->s));
    return list;
}

static const char **ulimits(struct compose_project *c, const struct cf_node *map) {
    const char **list = NULL;
    for (uint32_t i = 0; map && i < map->n; i++) {
        const struct cf_node *v = map->entries[i].value;
        append_string(c, &list,
                      cf_printf(c, "%s=%lld:%lld", map->entries[i].key,
                                (long long) cf_int(cf_get(v, "soft")),
                                (long long) cf_int(cf_get(v, "hard"))));
    }
    return list;
}

/* A pipe must stay unread, and the build reports a file that is missing. */
static void refuse_encrypted_file(struct compose_project *c, const struct cf_node *at,
                                  const char *path) {
    struct stat st;
    if (stat(path, &st) < 0 || !S_ISREG(st.st_mode) ||
        cf_file_bytes(c, path, 1 << 20, &c->pending, &c->pending_len) < 0)
        return;
    const bool encrypted = sops_is_encrypted(c->pending, c->pending_len);
    explicit_bzero(c->pending, c->pending_len);
    mem_free(steal_ptr(&c->pending));
    if (encrypted)
        cf_issue(c, at, "encrypted",
                 "the file of a build secret is not decrypted; put its value into an encrypted "
                 ".env, and use `environment`");
}

/* A build gets a secret that is not in a file as a string. */
static const char *stored_secret_text(struct compose_project *c, const struct cf_node *at,
                                      const struct cf_stored_file *f) {
    if (strlen(f->data) != f->len || sops_is_encrypted(f->data, f->len))
        cf_issue(c, at, "value", "the stored file of a build secret must be unencrypted text");
    return f->data;
}

/* As in Compose, the target is the ID for `RUN --mount=type=secret`. */
static void add_secret(struct compose_project *c, struct compose_build *b,
                       const struct cf_node *use) {
    static const char below[] = "/run/secrets/";
    const char *source = cf_get_str(use, "source"), *target = cf_get_str(use, "target");
    const struct cf_node *n = cf_get(cf_get(c->model, "secrets"), source ? source : "");
    const struct cf_node *file = cf_get(n, "file"), *env = cf_get(n, "environment");
    struct compose_build_secret *s = &b->secrets[b->n_secrets++];
    s->id = target && str_starts(target, below) ? target + sizeof below - 1 : target;
    const struct cf_stored_file *stored = file ? cf_stored_find_file(c, file->s) : NULL;
    if (stored)
        s->value = stored_secret_text(c, file, stored);
    else if (file)
        s->file = text_or_expanded_path(c, file);
    if (s->file) refuse_encrypted_file(c, file, s->file);
    if (env) s->value = cf_variable(c, cf_file(c, env->file)->env, env->s, env);
    if (env && !s->value)
        cf_issue(c, env, "environment", "environment variable \"%.100s\" is not set", env->s);
    if (!file && !env) cf_refuse(c, use, "a build secret needs `file` or `environment`");
    if (cf_get(use, "uid") || cf_get(use, "gid") || cf_get(use, "mode"))
        cf_warn(c, use, "ignored",
                "uid, gid and mode are ignored: set them with `RUN --mount` in the Dockerfile");
}

const char *compose_host_arch(void) {
    static struct utsname u;
    ensure(uname(&u) == 0);
    return str_eq(u.machine, "x86_64")    ? "amd64"
           : str_eq(u.machine, "aarch64") ? "arm64"
                                          : u.machine;
}

const char *compose_arch_of(const char *platform) {
    static const char *const names[][2] = {
        {"amd64", "amd64"}, {"x86_64", "amd64"}, {"arm64", "arm64"}, {"aarch64", "arm64"}};
    const char *s = str_starts(platform, "linux/") ? platform + strlen("linux/") : platform;
    for (size_t i = 0; !strchr(s, ',') && i < array_len(names); i++)
        if (str_starts(s, names[i][0]) && strcspn(s, "/") == strlen(names[i][0]))
            return names[i][1];
    return NULL;
}

/* As in Docker, an HTTP URL without ".git" would be an archive. */
bool compose_is_git_url(const char *context) {
    static const char *const prefixes[] = {"git://", "ssh://", "file://", "git@", "github.com/"};
    for (size_t i = 0; i < array_len(prefixes); i++)
        if (str_starts(context, prefixes[i])) return true;
    return (str_starts(context, "https://") || str_starts(context, "http://")) &&
           str_starts(context + strcspn(context, "#") - strlen(".git"), ".git");
}

static const char *parse_platform_arch(struct compose_project *c, const struct cf_node *platform) {
    const char *arch = compose_arch_of(platform->s);
    if (!arch && !str_eq(platform->s, "linux"))
        cf_refuse(c, platform, "an image for %.60s cannot be built: use linux/amd64 or linux/arm64",
                  platform->s);
    return arch;
}

/* The service's `platform` chooses among several `platforms`. */
static const char *target_arch(struct compose_project *c, const struct cf_node *service,
                               const struct cf_node *build) {
    const struct cf_node *platform = cf_get(service, "platform"), *all = cf_get(build, "platforms");
    const char *arch = NULL;
    if (platform && !str_empty(platform->s)) return parse_platform_arch(c, platform);
    for (uint32_t i = 0; all && i < all->n; i++) {
        const char *next = parse_platform_arch(c, all->items[i]);
        if (arch && next && !str_eq(arch, next))
            cf_refuse(
                c, all->items[i],
                "an image is built for one architecture: choose it with the service's `platform`");
        arch = next;
    }
    return arch;
}

/* Rejects unsupported values that the schema tables cannot express. */
static void reject_unsupported_build_values(struct compose_project *c, const struct cf_node *n) {
    const struct cf_node *context = cf_get(n, "context"), *entitlements = cf_get(n, "entitlements");
    if (context && context->unit != CF_UNIT_PATH && !compose_is_git_url(context->s))
        cf_refuse(c, context,
                  "`context: %.200s` is not supported: use a directory or a Git URL; an HTTP URL "
                  "must end in .git",
                  context->s);
    for (uint32_t i = 0; entitlements && i < entitlements->n; i++)
        if (!str_eq(entitlements->items[i]->s, "network.host"))
            cf_refuse(c, entitlements->items[i], "`%.60s` is not supported: only network.host is",
                      entitlements->items[i]->s);
}

static struct compose_build *convert_build(struct compose_project *c, const char *service,
                                           const struct cf_node *s, const struct cf_node *n) {
    struct compose_build *b = cf_alloc(c, sizeof *b);
    const struct cf_node *secrets = cf_get(n, "secrets"), *shm = cf_get(n, "shm_size");
    b->service = service;
    b->image = cf_image_name(c, service, s);
    b->context = text_or_expanded_path(c, cf_get(n, "context"));
    b->arch = target_arch(c, s, n);
    b->constraints =
        sequence_to_string_list(c, cf_get(cf_get(cf_get(s, "deploy"), "placement"), "constraints"));
    b->dockerfile = cf_get_str(n, "dockerfile");
    b->dockerfile_inline = cf_get_str(n, "dockerfile_inline");
    b->target = cf_get_str(n, "target");
    b->network = cf_get_str(n, "network");
    b->shm_bytes = shm && !shm->negative ? shm->u : 0;
    b->no_cache = cf_get_bool(n, "no_cache") || cf_get(n, "no_cache_filter");
    b->pull = cf_get_bool(n, "pull");
    b->privileged = cf_get_bool(n, "privileged");
    b->args = map_to_key_value_list(c, cf_get(n, "args"));
    b->labels = map_to_key_value_list(c, cf_get(n, "labels"));
    add_contexts(c, b, cf_get(n, "additional_contexts"));
    b->ssh = ssh_keys(c, cf_get(n, "ssh"));
    b->ulimits = ulimits(c, cf_get(n, "ulimits"));
    b->tags = sequence_to_string_list(c, cf_get(n, "tags"));
    b->hosts = sequence_to_string_list(c, cf_get(n, "extra_hosts"));
    b->secrets = cf_alloc(c, (secrets ? secrets->n + 1 : 1) * sizeof *b->secrets);
    for (uint32_t i = 0; secrets && i < secrets->n; i++) add_secret(c, b, secrets->items[i]);
    return b;
}

struct build_query {
    const char *service;
    const struct compose_build *build;
};

static void load_build(struct compose_project *c, void *arg) {
    struct build_query *q = arg;
    const struct cf_node *services = cf_get(c->model, "services");
    const struct cf_node *s = cf_get(services, q->service), *n = cf_get(s, "build");
    if (!n) s = cf_get(c->unselected, q->service), n = cf_get(s, "build");
    if (!n) return;
    cf_refuse_keys(c, n, cf_key_of(&cf_service_table, "build"));
    reject_unsupported_build_values(c, n);
    q->build = convert_build(c, cf_strdup(c, q->service), s, n);
}

int compose_build_of(struct compose_project *c, const char *service,
                     const struct compose_build **ret) {
    struct build_query q = {.service = service};
    size_t errors = c->n_errors;
    int r = cf_guard(c, load_build, &q);
    if (r < 0) cf_no_memory_issue(c);
    cf_sort_issues(c);
    if (r < 0 || c->n_errors > errors) return r < 0 ? r : -EINVAL;
    if (!q.build) return -ENOENT;
    *ret = q.build;
    return 0;
}

/* ---- pull_policy ---- */

/* Parses a duration such as "1w2d12h". Returns 0 if it is invalid. */
static uint64_t parse_duration_ms(const char *s) {
    int64_t ns = 0;
    if (timespan_parse(s, &ns, NULL) == -ERANGE) ns = INT64_MAX;
    return ns > 0 ? (uint64_t) ns / 1000000 : 0;
}

struct compose_pull compose_pull_of(const struct compose_project *c, const char *service) {
    const struct cf_node *s = cf_get(cf_get(c->model, "services"), service);
    const char *policy = cf_get_str(s, "pull_policy"), *after = cf_get_str(s, "pull_refresh_after"),
               *platform = cf_get_str(s, "platform");
    struct compose_pull p = {.when = COMPOSE_PULL_MISSING,
                             .platform = platform ? platform : "",
                             .built = cf_get(s, "build") != NULL};
    if (!policy) return p;
    if (str_eq(policy, "always")) p.when = COMPOSE_PULL_ALWAYS;
    if (str_eq(policy, "never")) p.when = COMPOSE_PULL_NEVER;
    if (str_eq(policy, "build")) p.when = COMPOSE_PULL_BUILD;
    if (str_eq(policy, "daily")) p.stale_ms = parse_duration_ms("1d");
    if (str_eq(policy, "weekly")) p.stale_ms = parse_duration_ms("1w");
    if (str_starts(policy, "every_")) p.stale_ms = parse_duration_ms(policy + strlen("every_"));
    if (str_eq(policy, "refresh")) p.stale_ms = after ? parse_duration_ms(after) : 0;
    if (p.stale_ms) p.when = COMPOSE_PULL_STALE;
    if (!p.stale_ms && str_eq(policy, "refresh")) p.when = COMPOSE_PULL_ALWAYS;
    return p;
}
