// SPDX-License-Identifier: Apache-2.0
/* Translates RUN. step.h resolves the targets of its mounts, because it knows WORKDIR. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/images/ignore.h"
#include "dockerfile_lines.h"
#include "step.h"

#define STEP_OPTION " --mount=type=tmpfs,target=" STEP_FILE

enum { SHOWN_MAX = 200 };

struct mount {
    const char *type, *target, *source, *from, *id, *env, *uid, *gid, *mode, *size,
        *sharing; /* NULL: not given */
    bool read_only, writes, required;
};

struct run {
    struct buf binds, others; /* Buildah's options */
    struct strv secrets;      /* "ID,UID,GID,MODE" */
    const char *cache_namespace;
    bool no_network;
    bool one_lock, locked; /* see put_cache_mount_lock */
};

static bool is_type(const struct mount *m, const char *type) {
    return str_eq(m->type ? m->type : "bind", type);
}

/* Expands PART ("KEY=VALUE"), or returns false. `from` and `type` cannot use a base image's
 * variables, which are untrusted. */
static bool put_expanded_field(const struct reader *r, const char *part, struct buf *to) {
    size_t key = strspn(part, "abcdefghijklmnopqrstuvwxyz-");
    if (part[key] != '=') return false;
    bool seen = !str_starts(part, "from=") && !str_starts(part, "type=");
    auto_free char *value = dockerfile__expand_safe_option(r, part + key + 1, seen);
    if (value) buf_printf(to, "%.*s=%s", (int) key, part, value);
    return value != NULL;
}

/* Unquotes and expands OPTION. The caller frees the result. Returns NULL and sets ERR on
 * failure. */
static char *expand_mount(const struct reader *r, const char *option, struct err *err) {
    auto_free char *bare = need(mem_zalloc(strlen(option) + 1));
    char *rest = bare;
    struct buf b;
    int e = 0;
    for (char *to = bare; *option; option++)
        if (*option != '"' && *option != '\'') *to++ = *option;
    buf_init(&b, LONGEST);
    for (const char *part; e == 0 && (part = strsep(&rest, ",")) != NULL;) {
        if (!strchr(part, '$'))
            buf_puts(&b, part);
        else if (!put_expanded_field(r, part, &b))
            e = dockerfile__error(r, err, "--mount: %.100s " NO_PLAIN_VALUE, part);
        if (rest) buf_putc(&b, ',');
    }
    if (e == 0 && buf_error(&b)) e = dockerfile__error(r, err, "--mount is too long");
    char *filled = e == 0 ? need(mem_strdup(buf_str(&b))) : NULL;
    buf_fini(&b);
    return filled;
}

static void to_lower(char *s) {
    for (; *s; s++) *s = (char) tolower((unsigned char) *s);
}

static bool read_mount_flag(struct mount *m, const char *key, char *value) {
    if (value) to_lower(value);
    bool set = !value || str_eq(value, "true") || str_eq(value, "t") || str_eq(value, "1");
    if (!set && !str_eq(value, "false") && !str_eq(value, "f") && !str_eq(value, "0")) return false;
    if (str_eq(key, "required")) {
        m->required = set;
        return true;
    }
    bool ro = str_eq(key, "ro") || str_eq(key, "readonly");
    m->read_only = ro == set;
    m->writes = ro != set;
    return ro || str_eq(key, "rw") || str_eq(key, "readwrite");
}

static bool read_mount_field(struct mount *m, const char *key, char *value) {
    const struct {
        const char *key, **to;
    } known[] = {{"type", &m->type},     {"target", &m->target},
                 {"dst", &m->target},    {"destination", &m->target},
                 {"source", &m->source}, {"src", &m->source},
                 {"from", &m->from},     {"id", &m->id},
                 {"env", &m->env},       {"uid", &m->uid},
                 {"gid", &m->gid},       {"mode", &m->mode},
                 {"size", &m->size},     {"sharing", &m->sharing}};
    for (size_t i = 0; value && i < array_len(known); i++) {
        if (!str_eq(known[i].key, key)) continue;
        if (str_eq(key, "type") || str_eq(key, "sharing")) to_lower(value);
        *known[i].to = *value ? value : NULL;
        return true;
    }
    /* Buildah's options for SELinux have no effect on a view. */
    return str_eq(key, "z") || str_eq(key, "relabel") || read_mount_flag(m, key, value);
}

/* M points into TEXT afterwards. */
static int read_mount(const struct reader *r, char *text, struct mount *m, struct err *err) {
    for (char *rest = text, *value; (value = strsep(&rest, ",")) != NULL;) {
        char *key = strsep(&value, "=");
        to_lower(key);
        if (!read_mount_field(m, key, value))
            return dockerfile__error(r, err, "--mount: unknown or invalid option '%.40s'", key);
    }
    if (m->env && !is_type(m, "secret"))
        return dockerfile__error(r, err, "--mount: env= requires type=secret");
    if (is_type(m, "secret") || is_type(m, "ssh")) return 0;
    if (!is_type(m, "bind") && !is_type(m, "cache") && !is_type(m, "tmpfs"))
        return dockerfile__error(r, err,
                                 "--mount: the type must be bind, cache, tmpfs, secret or ssh");
    return m->target ? 0 : dockerfile__error(r, err, "--mount lacks a target");
}

/* ---- Buildah's options ---- */

static void put_field(struct buf *to, const char *key, const char *prefix, const char *value) {
    if (!value) return;
    const char *quote = strpbrk(value, " \t") ? "\"" : "";
    buf_printf(to, "%s=%s%s%s%s", key, prefix, quote, value, quote);
}

static void put_encoded_mount_target(struct buf *to, const char *key, const char *mark,
                                     const char *target) {
    auto_free char *prefix = need(mem_printf(STEP_MOUNT "%s/t=", mark));
    put_field(to, key, prefix, target);
}

static void put_attributes(struct buf *to, const struct mount *m) {
    put_field(to, ",uid", "", m->uid);
    put_field(to, ",gid", "", m->gid);
    put_field(to, ",mode", "", m->mode);
    if (m->required) buf_puts(to, ",required=true");
}

/* Buildah 1.28 releases only the lock of a step's last cache, so the next step that needs another one hangs. There, all
 * steps with locked caches share the lock of one extra cache. */
#define COMMON_LOCK " --mount=type=cache,target=" STEP_UPPER ".lock,id=lock,sharing=locked"

static void put_cache_mount_lock(struct run *run) {
    run->locked = true;
    if (!run->one_lock) buf_puts(&run->others, ",sharing=locked");
}

/* A cache with `from` is an overlay on its source. As with BuildKit, a changed source starts a new cache. The lock keeps
 * two overlays from sharing an upper directory. */
static void put_cache_overlay_mount(const struct mount *m, const char *digest, struct run *run) {
    struct buf *to = &run->others;
    char sum[FILES_HEX];
    auto_free char *id = ignore_normalize_path(m->id ? m->id : m->target),
                   *source = ignore_normalize_path(m->source ? m->source : ""),
                   *all = need(mem_printf("%s%s,%s,%s", run->cache_namespace, digest, source, id));
    files_sha256(all, strlen(all), sum);
    put_field(to, " --mount=type=cache,target", STEP_UPPER, m->target);
    buf_printf(to, ",id=%.16s", sum);
    put_cache_mount_lock(run);
}

/* Only the text of a step counts for Buildah's cache, so the target includes a digest. The type is omitted, or Buildah 1.39
 * would add its own digest, which depends on times. */
static int put_bind(struct reader *r, const struct mount *m, struct run *run, struct err *err) {
    struct buf *to = &run->binds;
    const bool cache = is_type(m, "cache");
    const char *given = m->from ? m->from : "", *source = m->source ? m->source : "";
    const char *context = m->from ? dockerfile__additional_context(r, given) : "/";
    auto_free char *from = dockerfile__find_stage_name(r, given);
    char digest[FILES_HEX] = "1", mark[FILES_HEX + 2];
    int e = r->asks->digest(r->asks->ctx, from ? from : given, from ? buf_str(&r->out->text) : NULL,
                            source, digest, err);
    if (e == -ENOENT && !m->from)
        return dockerfile__error(r, err, "%.100s " DOCKERFILE_MISSING, source);
    if (e == 0 && m->writes && !m->from)
        e = r->asks->show(r->asks->ctx, &(struct dockerfile_part){.root = ""}, &from, err);
    if (e < 0) return e;
    const bool overlay =
        cache || (m->writes && m->from && r->asks->buildah < BUILDAH_DISCARDS_WRITES);
    snprintf(mark, sizeof mark, "%s%s%s", context && *context == '/' ? STEP_CHOWN : "",
             !overlay       ? ""
             : m->read_only ? STEP_OVERLAY_RO
                            : STEP_OVERLAY,
             digest);
    put_encoded_mount_target(to, " --mount=target", mark, m->target);
    put_field(to, ",source", "", m->source);
    put_field(to, ",from", "", from ? from : m->from);
    if (cache)
        put_cache_overlay_mount(m, digest, run);
    else if (m->writes)
        buf_puts(to, ",rw");
    return 0;
}

/* An old Buildah uses the ID as a path, so that one cache could contain another. With BuildKit, another owner or mode
 * selects another cache. Buildah applies its umask to the mode, so the step sets it again. */
static void put_cache(const struct mount *m, struct run *run) {
    struct buf *to = &run->others;
    char sum[FILES_HEX], mark[32] = STEP_FROM_NOTHING;
    unsigned long uid = m->uid ? strtoul(m->uid, NULL, 10) : 0,
                  gid = m->gid ? strtoul(m->gid, NULL, 10) : 0,
                  mode = m->mode ? strtoul(m->mode, NULL, 8) : 0755;
    auto_free char *id = ignore_normalize_path(m->id ? m->id : m->target),
                   *all = need(
                       mem_printf("%s/%s,%lu,%lu,%lo", run->cache_namespace, id, uid, gid, mode));
    files_sha256(all, strlen(all), sum);
    if (m->mode) snprintf(mark, sizeof mark, STEP_MODE "%lo", mode);
    put_encoded_mount_target(to, " --mount=type=cache,target", mark, m->target);
    buf_printf(to, ",id=%.16s%s", sum, m->read_only ? ",ro" : "");
    if (m->sharing && (str_eq(m->sharing, "locked") || str_eq(m->sharing, "private")))
        put_cache_mount_lock(run);
    else
        put_field(to, ",sharing", "", m->sharing);
    put_attributes(to, m);
}

/* Buildah has one file for each secret of a step. */
static int check_and_record_secret_attrs(const struct reader *r, const char *id,
                                         const struct mount *m, struct strv *secrets,
                                         struct err *err) {
    auto_free char *entry = need(mem_printf("%s,%s,%s,%s", id, m->uid ? m->uid : "",
                                            m->gid ? m->gid : "", m->mode ? m->mode : ""));
    for (size_t i = 0; i < secrets->n; i++)
        if (strncmp(secrets->v[i], entry, strlen(id) + 1) == 0 && !str_eq(secrets->v[i], entry))
            return dockerfile__error(
                r, err, "give all mounts of the secret %.60s the same uid, gid and mode", id);
    ensure(strv_add(secrets, entry) == 0);
    return 0;
}

static int put_secret(const struct reader *r, const struct mount *m, struct run *run,
                      struct err *err) {
    const char *slash = m->target ? strrchr(m->target, '/') : NULL;
    const char *id = m->source ? m->source : m->id ? m->id : slash ? slash + 1 : m->target;
    struct buf *to = &run->others;
    if (!id) return dockerfile__error(r, err, "--mount: a secret needs an id or a target");
    auto_free char *usual = need(mem_printf("/run/secrets/%s", id));
    if (m->env) {
        put_field(to, " --mount=type=secret,target", STEP_MOUNT STEP_FROM_NOTHING "/e=", m->env);
        put_field(to, ",id", "", id);
        put_attributes(to, m);
        if (!m->target) return 0;
    }
    put_encoded_mount_target(to, " --mount=type=secret,target", STEP_FROM_NOTHING,
                             m->target ? m->target : usual);
    put_field(to, ",id", "", id);
    put_attributes(to, m);
    return check_and_record_secret_attrs(r, id, m, &run->secrets, err);
}

static int put_mount(struct reader *r, const char *option, struct run *run, struct err *err) {
    auto_free char *text = expand_mount(r, option, err);
    struct mount m = {0};
    int e = text ? read_mount(r, text, &m, err) : -EINVAL;
    if (e < 0) return e;
    if (is_type(&m, "bind") || (is_type(&m, "cache") && m.from)) return put_bind(r, &m, run, err);
    if (is_type(&m, "secret")) return put_secret(r, &m, run, err);
    if (is_type(&m, "cache")) {
        put_cache(&m, run);
        return 0;
    }
    buf_printf(&run->others, " --mount=type=%s", m.type);
    put_encoded_mount_target(&run->others, ",target", STEP_FROM_NOTHING, m.target);
    put_field(&run->others, ",id", "", m.id);
    put_field(&run->others, ",tmpfs-size", "", m.size);
    put_attributes(&run->others, &m);
    return 0;
}

static int read_run_option(struct reader *r, const char *option, struct run *run, struct err *err) {
    static const char mount[] = "--mount=";
    if (str_starts(option, mount)) return put_mount(r, option + sizeof mount - 1, run, err);
    if (str_eq(option, "--security=sandbox")) return 0;
    if (str_starts(option, "--security=") || str_starts(option, "--device="))
        return dockerfile__error(
            r, err, "%.40s is not supported; set build.privileged in the Compose file", option);
    if (!str_starts(option, "--network="))
        return dockerfile__error(r, err, "RUN has no option %.40s", option);
    run->no_network = str_eq(option, "--network=none");
    if (run->no_network || str_eq(option, "--network=default") ||
        (str_eq(option, "--network=host") && r->asks->host_network))
        return 0;
    return dockerfile__error(r, err,
                             "%.40s: a step can only use the build's network, or none; set "
                             "build.network in the Compose file",
                             option);
}

/* ---- the command ---- */

static json_t *run_command_argv(const struct reader *r, const struct instruction *in,
                                const char *text) {
    static const char as_file[] = "f=$(mktemp) && printf %s \"$0\" >\"$f\" && chmod +x \"$f\" "
                                  "&& \"$f\"; r=$?; rm -f \"$f\"; exit $r";
    if (!in->n_docs) return dockerfile__command_argv(r, text);
    if (in->n_docs > 1 || strpbrk(text, " \t")) {
        auto_free char *script = dockerfile__append_heredocs(in, text);
        return dockerfile__shell_command(r, script);
    }
    const char *body = in->docs[0].body;
    return str_starts(body, "#!")
               ? need(json_pack("[ssso]", "/bin/sh", "-c", as_file, dockerfile__json_string(body)))
               : dockerfile__shell_command(r, body);
}

/* Takes ownership of COMMAND. As in Docker, changing the proxy variables does not invalidate the cache. */
static int write_step_command_file(const struct reader *r, json_t *command, bool no_network,
                                   char name[static FILES_HEX], struct err *err) {
    json_auto_t *step =
        need(json_pack("{s:o, s:o, s:b}", "args", command, "env",
                       dockerfile__json_strings(&r->stage->all.all), "no_network", no_network));
    auto_free char *key = need(json_dumps(step, JSON_COMPACT));
    auto_strv struct strv proxies = {0};
    files_sha256(key, strlen(key), name);
    dockerfile_proxy_variables(r->asks->arguments, &proxies);
    for (size_t i = 0; i < proxies.n; i++)
        ensure(json_array_insert_new(json_object_get(step, "env"), i,
                                     dockerfile__json_string(proxies.v[i])) == 0);
    auto_free char *path = need(mem_printf(DOCKERFILE_STEPS_DIR "/%s.json", name)),
                   *text = need(json_dumps(step, JSON_COMPACT));
    return r->asks->put_file(r->asks->ctx, path, text, err);
}

/* Writes a command that never runs, but appears in errors that progress.h cannot map to a line. It must not contain
 * an option, a heredoc or a continuation, or be too long. */
static void put_display_only_command(struct reader *r, const char *text) {
    size_t n = strnlen(text, SHOWN_MAX);
    if (!isgraph((unsigned char) *text)) dockerfile__put(r, "?");
    for (size_t i = 0; i < n; i++) {
        buf_putc(&r->out->text, text[i]);
        if (str_starts(text + i, "<<")) buf_putc(&r->out->text, '\\');
    }
    dockerfile__put(r, "%s\n", text[n] || text[n - 1] == '\\' ? "..." : "");
}

/* Binds come first, because Buildah 1.28 gives a mount without a type that of the previous one. */
int dockerfile__run(struct reader *r, const struct instruction *in, struct err *err) {
    const char *s = in->rest, *next;
    char name[FILES_HEX];
    struct run run = {.one_lock = r->asks->buildah < BUILDAH_RELEASES_LOCKS,
                      .cache_namespace = dockerfile__build_arg_value(r, "BUILDKIT_CACHE_MOUNT_NS")};
    int e = 0;
    if (*dockerfile__build_arg_value(r, "BUILDKIT_SANDBOX_HOSTNAME"))
        return dockerfile__error(
            r, err, "BUILDKIT_SANDBOX_HOSTNAME is not supported; remove that build argument");
    buf_init(&run.binds, LONGEST);
    buf_init(&run.others, LONGEST);
    for (char *option; e == 0 && (next = dockerfile__next_option(r, s, &option)) != NULL;
         s = next) {
        e = read_run_option(r, option, &run, err);
        mem_free(option);
    }
    if (run.one_lock && run.locked) buf_puts(&run.others, COMMON_LOCK);
    if (e == 0 && !*s) e = dockerfile__error(r, err, "RUN needs a command");
    if (e == 0)
        e = write_step_command_file(r, run_command_argv(r, in, s), run.no_network, name, err);
    if (e == 0) {
        dockerfile__put(r, "RUN%s%s" STEP_OPTION "%s.json ", buf_str(&run.binds),
                        buf_str(&run.others), name);
        put_display_only_command(r, s);
    }
    r->pending_workdir = 0; /* the RUN step creates the working directory */
    buf_fini(&run.binds);
    buf_fini(&run.others);
    strv_fini(&run.secrets);
    return e;
}

/* ---- internal steps ---- */

/* Takes ownership of VALUE. Runs as root: the stage's user may not exist yet, which Buildah rejects for a RUN. */
static int put_internal_run_step(struct reader *r, const json_t *config, const char *action,
                                 json_t *value, struct err *err) {
    const char *user = json_string_value(json_object_get(config, "User"));
    json_auto_t *step = need(json_pack("{s:[], s:{s:o}}", "args", STEP_INTERNAL, action, value));
    auto_free char *text = need(json_dumps(step, JSON_COMPACT)),
                   *quoted = str_empty(user) ? NULL : dockerfile__quote(user);
    char name[FILES_HEX];
    files_sha256(text, strlen(text), name);
    auto_free char *path = need(mem_printf(DOCKERFILE_STEPS_DIR "/%s.json", name));
    if (quoted) dockerfile__put(r, "USER 0\n");
    dockerfile__put(r, "RUN" STEP_OPTION "%s.json %s\n", name, action);
    if (quoted) dockerfile__put(r, "USER %s\n", quoted);
    return r->asks->put_file(r->asks->ctx, path, text, err);
}

int dockerfile__put_setgid_record_step(struct reader *r, const char *path, struct err *err) {
    auto_free char *full = dockerfile__absolute_path(r, path);
    if (!r->asks->may_inherit_setgid || !r->asks->may_inherit_setgid(r->asks->ctx, full)) return 0;
    int e = put_internal_run_step(r, r->stage->config, STEP_RECORD_SETGID,
                                  dockerfile__json_string(full), err);
    return e < 0 ? e : 1;
}

int dockerfile__put_setgid_repair_step(struct reader *r, bool inherit_group, struct err *err) {
    return put_internal_run_step(r, r->stage->config, STEP_REPAIR_SETGID,
                                 json_boolean(inherit_group), err);
}

int dockerfile__put_exclude_chmod_step(struct reader *r, const char *name,
                                       const struct strv *patterns, const char *mode,
                                       struct err *err) {
    json_t *how = need(json_pack("{s:o, s:o, s:s}", "name", dockerfile__json_string(name),
                                 "exclude", dockerfile__json_strings(patterns), "mode", mode));
    return put_internal_run_step(r, NULL, STEP_EDIT_FILES, how, err);
}
