// SPDX-License-Identifier: Apache-2.0
#include "buildah.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "dockerfile.h"
#include "proto/base/mem.h"

static void add_arg(struct strv *l, const char *s) {
    ensure(strv_add(l, s) == 0);
}

static void add_option(struct strv *l, const char *option, const char *fmt, ...) printf_like(3, 4);
static void add_option(struct strv *l, const char *option, const char *fmt, ...) {
    va_list ap;
    char *text;
    add_arg(l, option);
    va_start(ap, fmt);
    ensure(vasprintf(&text, fmt, ap) >= 0);
    va_end(ap);
    ensure(strv_take(l, text) == 0);
}

static void add_option_per_value(struct strv *l, const char *option, const char *const *values) {
    for (size_t i = 0; values && values[i]; i++) {
        add_arg(l, option);
        add_arg(l, values[i]);
    }
}

void buildah_store_args(const struct build_paths *p, struct strv *args) {
    add_arg(args, "buildah");
    add_option(args, "--storage-driver", "overlay");
    add_option(args, "--root", "%s", p->cache);
    add_option(args, "--runroot", "%s", p->run);
    add_option(args, "--storage-opt", "overlay.imagestore=%s", p->base);
    /* Buildah opens image files such as /etc/passwd outside any device cgroup. */
    add_option(args, "--storage-opt", "overlay.mountopt=nodev");
}

static void add_secrets(const struct compose_build *b, struct strv *args, struct strv *env) {
    for (size_t i = 0; i < b->n_secrets; i++) {
        const struct compose_build_secret *s = &b->secrets[i];
        if (s->file)
            add_option(args, "--secret", "id=%s,src=%s", s->id, s->file);
        else
            add_option(args, "--secret", "id=%s,env=ORLOP_BUILD_SECRET_%zu", s->id, i);
        if (!s->file)
            ensure(strv_take(env, need(mem_printf("ORLOP_BUILD_SECRET_%zu=%s", i, s->value))) == 0);
    }
}

/* "NAME=" selects the caller's SSH agent. */
static void add_ssh(const struct compose_build *b, struct strv *args) {
    for (size_t i = 0; b->ssh && b->ssh[i]; i++) {
        size_t n = strlen(b->ssh[i]);
        add_option(args, "--ssh", "%.*s", (int) (b->ssh[i][n - 1] == '=' ? n - 1 : n), b->ssh[i]);
    }
}

/* Translates Docker's docker-image:// scheme. URLs are passed on for Buildah to fetch. */
static void add_contexts(const struct compose_build *b, const struct build_paths *p,
                         struct strv *args) {
    static const char image[] = "docker-image://";
    for (size_t i = 0; b->contexts && b->contexts[i]; i++) {
        const char *text = b->contexts[i], *value = strchr(text, '=') + 1;
        int n = (int) (value - text);
        if (str_starts(value, image))
            add_option(args, "--build-context", "%.*scontainer-image://%s", n, text,
                       value + sizeof image - 1);
        else if (*value != '/')
            add_option(args, "--build-context", "%s", text);
    }
    for (size_t i = 0; i < p->folders->n; i++)
        add_option(args, "--build-context", "%s", p->folders->v[i]);
}

/* The translator lowercases stage names (dockerfile.h). */
static void add_target(const char *target, struct strv *args) {
    auto_free char *name = need(mem_strdup(target));
    for (char *p = name; *p; p++) *p = (char) tolower((unsigned char) *p);
    add_option(args, "--target", "%s", name);
}

/* "Unlimited" is -1 for Buildah. */
static void add_ulimit(struct strv *args, const char *name, uint64_t max) {
    long long n = max > INT64_MAX ? -1 : (long long) max;
    add_option(args, "--ulimit", "%s=%lld:%lld", name, n, n);
}

void buildah_build_args(const struct compose_build *b, const struct build_paths *p,
                        struct strv *args, struct strv *env) {
    /* The added capabilities complete Docker's default set. The ulimits are explicit, because
     * Buildah fails if it may not raise them to its defaults. */
    static const char *const always[] = {"build",     "--isolation",    "oci",
                                         "--network", "host",           "--pull=never",
                                         "--layers",  "--force-rm",     "--identity-label=false",
                                         "--format",  "docker",         "--cap-add",
                                         "CAP_MKNOD", "--cap-add",      "CAP_NET_RAW",
                                         "--cap-add", "CAP_AUDIT_WRITE"};
    buildah_store_args(p, args);
    for (size_t i = 0; i < array_len(always); i++) add_arg(args, always[i]);
    add_option(args, "--cgroupns", "private"); /* hides other containers' cgroups */
    add_ulimit(args, "nofile", p->files_max);
    add_ulimit(args, "nproc", p->processes_max);
    add_option_per_value(args, "--ulimit", b->ulimits);
    dockerfile_proxy_variables(b->args, env); /* for ADD */
    add_secrets(b, args, env);
    add_ssh(b, args);
    add_contexts(b, p, args);
    for (size_t i = 0; b->hosts && b->hosts[i]; i++) {
        size_t n = strcspn(b->hosts[i], "=");
        add_option(args, "--add-host", "%.*s:%s", (int) n, b->hosts[i], b->hosts[i] + n + 1);
    }
    if (b->target) add_target(b->target, args);
    if (b->shm_bytes) add_option(args, "--shm-size", "%llu", (unsigned long long) b->shm_bytes);
    if (b->no_cache) add_arg(args, "--no-cache");
    if (b->privileged) add_option(args, "--cap-add", "all");
    if (b->privileged) add_option(args, "--security-opt", "seccomp=unconfined");
    add_option(args, "--iidfile", "%s", p->id);
    add_option(args, "--ignorefile", "%s", p->ignorefile);
    add_option(args, "--file", "%s", p->dockerfile);
    add_option(args, "--runtime", "%s", p->runtime);
    add_arg(args, p->context);
}

void buildah_disable_git_protocols(struct strv *env) {
    static const char none[] = "GIT_ALLOW_PROTOCOL=none";
    if (!strv_has(env, none)) add_arg(env, none);
}

bool buildah_skip_unmatched_copy(const char *line, const struct strv *optional, char **text) {
    if (!strstr(line, "copier: stat: [") || !str_ends(line, "]: no such file or directory"))
        return false;
    for (size_t i = 0; i < optional->n; i++) {
        auto_free char *failed =
                           need(mem_printf("Error: building at STEP \"%s\": ", optional->v[i])),
                       *step = need(mem_printf("\n%s\n", optional->v[i]));
        const char *at = str_starts(line, failed) ? strstr(*text, step) : NULL;
        if (!at) continue;
        auto_free char *old = *text;
        *text = need(mem_printf("%.*s\n" DOCKERFILE_EMPTY_STEP "\n%s", (int) (at - old), old,
                                at + strlen(step)));
        return true;
    }
    return false;
}

char *buildah_missing_image(const char *line) {
    static const char *const ends[] = {": image not known",
                                       ": no stage or image found with that name"};
    for (size_t i = 0; i < array_len(ends); i++) {
        const char *end = strstr(line, ends[i]);
        if (!end) continue;
        const char *from = end;
        while (from > line && from[-1] != ' ' && from[-1] != '=' && from[-1] != '"') from--;
        return from < end ? need(mem_strndup(from, (size_t) (end - from))) : NULL;
    }
    return NULL;
}

/* Rewrites Buildah's error for users. For a missing COPY source, Buildah's text names an internal directory. */
char *buildah_explain_error(const char *line) {
    static const char under[] = "checking on sources under",
                      lacks[] = "copier: stat: ", end[] = ": no such file or directory";
    const char *s = str_starts(line, "Error: ") ? line + strlen("Error: ") : line,
               *from = strstr(s, under), *name = from ? strstr(from, lacks) : NULL,
               *view = from ? strstr(from, "/views/0/seen\"") : NULL;
    auto_free char *image = buildah_missing_image(line);
    if (image)
        return need(mem_printf("the Dockerfile does not name the image %s; if a base image needs "
                               "it, pass it with additional_contexts or --build-context",
                               image));
    if (strstr(s, "copier: get: globs [") && strstr(s, "] matched nothing"))
        return need(
            mem_printf("%s; if the name has brackets, copy its directory without a wildcard", s));
    if (strstr(s, "looking up UID/GID"))
        return need(mem_printf(
            "%s; add the user and group in an earlier step, or give --chown numeric IDs", s));
    if (strstr(s, "secret required but no secret"))
        return need(mem_printf("%s; pass it with --secret, or `secrets` under `build`", s));
    if (strstr(s, "could not find \"netavark\""))
        return need(mem_strdup("Buildah needs netavark: install the package netavark"));
    if (!name || !str_ends(name, end) || strlen(name) < sizeof lacks + sizeof end)
        return need(mem_strdup(s));
    name += sizeof lacks - 1;
    return need(mem_printf("%.*s%.*s %s", (int) (from - s), s,
                           (int) (strlen(name) - (sizeof end - 1)), name,
                           view ? DOCKERFILE_MISSING : "does not exist in the source"));
}
