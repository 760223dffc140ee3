// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/cdi_apply.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "agent/prepare/dirs.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/image/json.h"
#include "runtime/keeper/client.h"

enum { HOOKS_BYTES_MAX = 32 << 10 }; /* they go to the keeper in one packet with all the rest */

static bool same_name(const char *a, const char *b) {
    size_t n = strcspn(a, "=");
    return strncmp(a, b, n + 1) == 0;
}

/* They win over the service's and the image's. */
static int add_variables(const struct cdi_edits *e, struct prepared *out, struct err *err) {
    Orlop__SandboxSpec *s = &out->spec;
    const char **env = arena_alloc(&out->arena, (s->n_env + e->n_env + 1) * sizeof *env);
    if (!env) return err_set(err, -ENOMEM, "cannot build the container's environment");
    for (size_t i = 0; i < s->n_env; i++) env[i] = s->env[i];
    for (size_t i = 0; i < e->n_env; i++) {
        size_t k = 0;
        while (k < s->n_env && !same_name(env[k], e->env[i])) k++;
        env[k] = e->env[i];
        s->n_env += k == s->n_env;
    }
    s->env = env;
    return keeper_client_check(s->argv, s->n_argv, s->env, s->n_env, err);
}

static int add_groups(const struct cdi_edits *e, struct prepared *out, struct err *err) {
    Orlop__SandboxSpec *s = &out->spec;
    size_t n = s->n_extra_groups;
    uint32_t *groups = arena_alloc(&out->arena, (n + e->n_groups + 1) * sizeof *groups);
    if (!groups) return err_set(err, -ENOMEM, "cannot add the groups of CDI devices");
    for (size_t i = 0; i < n; i++) groups[i] = s->extra_groups[i];
    for (size_t i = 0; i < e->n_groups; i++) groups[n + i] = e->groups[i];
    s->extra_groups = groups;
    s->n_extra_groups = n + e->n_groups;
    return 0;
}

static size_t bytes_of(const char *const *v, size_t n) {
    size_t bytes = 0;
    for (size_t i = 0; i < n; i++) bytes += strlen(v[i]);
    return bytes;
}

/* JSON cannot hold what is no UTF-8: hooks do without it. */
static json_t *list(const char *const *v, size_t n) {
    json_t *l = json_array();
    for (size_t i = 0; l && i < n; i++) (void) json_array_append_new(l, json_string(v[i]));
    return l;
}

/* What hooks look for: where the root is, and what the process was told, as by the image's
 * NVIDIA_REQUIRE_CUDA. */
static char *config_of(const Orlop__SandboxSpec *s) {
    auto_json json_t *j =
        json_pack("{s:s, s:{s:s}, s:{s:o, s:o, s:s}}", "ociVersion", "1.0.2", "root", "path",
                  "rootfs", "process", "args", list(s->argv, s->n_argv), "env",
                  list(s->env, s->n_env), "cwd", *s->cwd ? s->cwd : "/");
    return j ? image__json_text(j) : NULL;
}

static int make_bundle(const char *private_dir, const Orlop__SandboxSpec *s,
                       char dir[static PREPARE_PATH_MAX], struct err *err) {
    auto_free char *config = config_of(s);
    char path[PREPARE_PATH_MAX + 16];
    if (!config) return err_set(err, -ENOMEM, "cannot generate config.json for CDI hooks");
    snprintf(dir, PREPARE_PATH_MAX, "%s/bundle", private_dir);
    snprintf(path, sizeof path, "%s/rootfs", dir);
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    snprintf(path, sizeof path, "%s/config.json", dir);
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    r = fd < 0 ? -errno : fd_write_all(fd, config, strlen(config));
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

static int add_hooks(const struct cdi_edits *e, const char *private_dir, struct prepared *out,
                     struct err *err) {
    Orlop__SandboxSpec *s = &out->spec;
    char dir[PREPARE_PATH_MAX];
    size_t bytes = 0;
    if (e->n_hooks == 0) return 0;
    s->hooks = arena_alloc(&out->arena, e->n_hooks * sizeof *s->hooks);
    if (!s->hooks) return err_set(err, -ENOMEM, "cannot add the hooks of CDI devices");
    for (size_t i = 0; i < e->n_hooks; i++) {
        s->hooks[s->n_hooks++] = e->hooks[i];
        bytes += bytes_of(e->hooks[i]->args, e->hooks[i]->n_args) +
                 bytes_of(e->hooks[i]->env, e->hooks[i]->n_env);
    }
    if (bytes > HOOKS_BYTES_MAX)
        return err_say(err, -E2BIG, "the CDI device hooks have more than %d KiB of arguments",
                       HOOKS_BYTES_MAX >> 10);
    int r = make_bundle(private_dir, s, dir, err);
    if (r < 0) return r;
    s->bundle = arena_strdup(&out->arena, dir);
    return s->bundle ? 0 : err_set(err, -ENOMEM, "cannot add the hooks of CDI devices");
}

int cdi_apply(const struct cdi_edits *e, const char *private_dir, struct prepared *out,
              struct err *err) {
    int r = add_variables(e, out, err);
    if (r == 0) r = add_groups(e, out, err);
    return r == 0 ? add_hooks(e, private_dir, out, err) : r;
}
