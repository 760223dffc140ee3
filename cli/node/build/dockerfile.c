// SPDX-License-Identifier: Apache-2.0
#include "dockerfile.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "dockerfile_lines.h"
#include "proto/base/image_name.h"
#include "proto/base/timestamp.h"

#define DEFAULT_PATH "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

static int translate_all(struct reader *r, struct err *err);

/* Adds an origin to STAGE, which may be NULL, for each step of the output from offset START on. Returns their number. */
static int add_step_source_lines(const struct reader *r, json_t *stage, size_t start, unsigned line,
                                 const char *text) {
    auto_free char *position = need(
                       mem_printf("%s:%u", r->asks->name ? r->asks->name : "Dockerfile", line)),
                   *first_line = need(mem_strndup(text, strcspn(text, "\n")));
    int steps = 0;
    for (const char *at = buf_str(&r->out->text) + start, *end; (end = strchr(at, '\n')) != NULL;
         at = end + 1, steps++) {
        if (!stage) continue;
        auto_free char *step = need(mem_strndup(at, (size_t) (end - at)));
        ensure(json_array_append_new(stage, json_pack("{s:o, s:o, s:o}", "position",
                                                      dockerfile__json_string(position), "text",
                                                      dockerfile__json_string(first_line), "step",
                                                      dockerfile__json_string(step))) == 0);
    }
    return steps;
}

/* Notes the origin of the steps that were written since the last call, and returns their number. */
static int record_new_step_origins(struct reader *r, unsigned line, const char *text) {
    json_t *stage = json_array_get(r->asks->origins, json_array_size(r->asks->origins) - 1);
    const int steps = add_step_source_lines(r, stage, r->recorded, line, text);
    r->recorded = r->out->text.len;
    return steps;
}

static void record_history(struct reader *r, const char *text, int steps) {
    ensure(json_array_append_new(json_object_get(r->stage->image, "history"),
                                 json_pack("[oi]", dockerfile__json_string(text), steps)) == 0);
}

/* Buildah's WORKDIR makes no layer, so the directory exists only after a step that makes one. */
void dockerfile__create_workdir(struct reader *r) {
    if (!r->pending_workdir) return;
    dockerfile__put(r, DOCKERFILE_EMPTY_STEP "\n");
    record_history(r, "WORKDIR .",
                   record_new_step_origins(r, r->pending_workdir, "create the working directory"));
    r->pending_workdir = 0;
}

/* ---- stages ---- */

/* If a stage's last step comes from the cache, an old Buildah mounts the files from before that step. */
static void end_stage(struct reader *r) {
    size_t n = r->stages.n;
    dockerfile__create_workdir(r);
    if (n && n <= r->unseen.n && *r->unseen.v[n - 1]) {
        dockerfile__put(r, "ARG ORLOP_END=1\n");
        record_history(r, "ARG ORLOP_END=1",
                       record_new_step_origins(r, r->first_line, "finish the stage"));
    }
    r->stage = NULL;
}

void dockerfile__hoist_extra_stage(struct reader *r, const struct instruction *in, size_t start) {
    struct buf *out = &r->out->text;
    const size_t len = out->len - start;
    json_auto_t *origins = need(json_array());
    auto_free char *text = need(mem_printf("%s %s", in->keyword, in->rest)),
                   *moved = need(mem_strndup(out->data + start, len));
    (void) add_step_source_lines(r, origins, start, r->first_line, text);
    if (r->asks->origins)
        ensure(json_array_insert(r->asks->origins, json_array_size(r->asks->origins) - 1,
                                 origins) == 0);
    char *stage = out->data + r->stage->start;
    memmove(stage + len, stage, start - r->stage->start);
    memcpy(stage, moved, len);
    r->recorded += len;
    r->stage->start += len;
    r->stage->number++;
    r->n_extra_stages++;
}

/* The last stage with NAME, or NULL. */
static struct stage *find_stage(const struct reader *r, const char *name) {
    for (size_t i = r->stages.n; i-- > 0;)
        if (strcasecmp(r->stages.v[i], name) == 0) return &r->states[i];
    return NULL;
}

static struct variables copy_variables(const struct variables *from) {
    struct variables copy = {.whole = from->whole};
    for (size_t i = 0; i < from->all.n; i++) ensure(strv_add(&copy.all, from->all.v[i]) == 0);
    return copy;
}

static struct stage stage_from_parent(const struct stage *parent) {
    return (struct stage){.image = need(json_deep_copy(parent->image)),
                          .env = copy_variables(&parent->env),
                          .all = copy_variables(&parent->all),
                          .trusted = copy_variables(&parent->trusted)};
}

/* DOCUMENT is NULL for "scratch". */
static struct stage stage_from_image(const json_t *document) {
    const json_t *config = json_object_get(document, "config"),
                 *env = json_object_get(config, "Env");
    struct stage s = {.env.whole = true};
    s.image =
        need(json_pack("{s:o, s:[]}", "config",
                       json_is_object(config) ? json_deep_copy(config) : json_object(), "history"));
    for (size_t i = 0; i < json_array_size(env); i++) {
        const char *entry = json_string_value(json_array_get(env, i)),
                   *end = entry ? strchr(entry, '=') : NULL;
        if (end) variables_set(&s.env, entry, (size_t) (end - entry), end + 1);
    }
    if (!variables_find(&s.env, "PATH", 4)) variables_set(&s.env, "PATH", 4, DEFAULT_PATH);
    s.all = copy_variables(&s.env);
    if (!document) s.trusted = copy_variables(&s.env);
    return s;
}

/* Translates the base's ONBUILD instructions. Their errors report the line of the FROM. */
static int translate_onbuild_triggers(struct reader *r, bool untrusted, struct err *err) {
    json_auto_t *triggers = json_incref(json_object_get(r->stage->config, "OnBuild"));
    const char *at = r->at;
    const unsigned line = r->line;
    int e = 0;
    (void) json_object_del(r->stage->config, "OnBuild");
    r->in_trigger = true;
    r->untrusted = untrusted;
    for (size_t i = 0; e == 0 && i < json_array_size(triggers); i++) {
        r->at = json_string_value(json_array_get(triggers, i));
        r->line = line - 1;
        if (r->at)
            e = strlen(r->at) < LONGEST ? translate_all(r, err)
                                        : dockerfile__error(r, err, "a trigger is too long");
    }
    r->in_trigger = r->untrusted = false;
    r->at = at;
    r->line = line;
    return e;
}

/* BASE is an additional context, a stage or an image. */
static int begin_stage(struct reader *r, const char *base, const char *name, struct err *err) {
    static const char prefix[] = "docker-image://";
    const char *context = dockerfile__additional_context(r, base);
    const bool files = context && !str_starts(context, prefix);
    const struct stage *parent = context ? NULL : find_stage(r, base);
    const char *image = files ? "scratch" : context ? context + sizeof prefix - 1 : base;
    json_auto_t *document = NULL;
    int e = parent || str_eq(image, "scratch") ? 0 : r->asks->image(r->asks->ctx, image, &document);
    if (e < 0) return e;
    const size_t start = r->out->text.len;
    /* Buildah would take a bare digest for one of its own image IDs. */
    const bool digest = str_starts(base, "sha256:") && image_name_is_digest(base);
    dockerfile__put(r, "FROM %s%s%s%s\n", digest ? "docker.io/library/" : "",
                    parent  ? r->stages.v[parent - r->states]
                    : files ? image
                            : base,
                    *name ? " AS " : "", name);
    struct stage stage = parent ? stage_from_parent(parent) : stage_from_image(document);
    stage.config = json_object_get(stage.image, "config");
    stage.start = start;
    stage.number = r->stages.n + r->n_extra_stages;
    ensure(array_grow(&r->states, &r->states_cap, r->stages.n + 1) == 0);
    r->stage = &r->states[r->stages.n];
    *r->stage = stage;
    ensure(strv_add(&r->stages, name) == 0);
    auto_free char *text = need(mem_printf("FROM %s%s%s", base, *name ? " AS " : "", name));
    if (r->asks->origins) ensure(json_array_append_new(r->asks->origins, json_array()) == 0);
    (void) record_new_step_origins(r, r->first_line, text); /* FROM is not in the history */
    if (files) {
        dockerfile__put(r, "COPY --from=%s --chown=0:0 . /\n", base);
        dockerfile__record_source(r, base, ".");
        record_history(r, text, record_new_step_origins(r, r->first_line, text));
    }
    return translate_onbuild_triggers(r, document != NULL, err);
}

/* Rejects a foreign platform, which Buildah would misleadingly report as an unknown image. */
static int check_platform(const struct reader *r, const char *written, struct err *err) {
    const char *own = r->asks->architecture;
    auto_free char *platform = written ? dockerfile__try_expand(r, &r->global, written) : NULL;
    if (!own || str_empty(platform) || dockerfile_platform_matches(platform, own)) return 0;
    return dockerfile__error(r, err, "cannot build a stage for %.60s: this node is linux/%s",
                             platform, own);
}

bool dockerfile_platform_matches(const char *platform, const char *architecture) {
    const char *other = str_eq(architecture, "amd64")   ? "x86_64"
                        : str_eq(architecture, "arm64") ? "aarch64"
                                                        : architecture;
    if (str_eq(platform, "linux")) return true;
    const char *s = str_starts(platform, "linux/") ? platform + strlen("linux/") : platform;
    auto_free char *said = need(mem_strndup(s, strcspn(s, "/")));
    return !strchr(s, ',') && (str_eq(said, architecture) || str_eq(said, other));
}

static int translate_from(struct reader *r, const struct instruction *in, struct err *err) {
    auto_free char *base = NULL;
    struct from f;
    if (r->in_trigger) return dockerfile__error(r, err, "a trigger cannot contain FROM");
    end_stage(r);
    dockerfile__read_from(r, in->rest, &f);
    int e = f.malformed
                ? dockerfile__error(r, err, "expected FROM [--platform=PLATFORM] IMAGE [AS NAME]")
                : check_platform(r, f.platform, err);
    if (e == 0) e = dockerfile__expand(r, f.image, &base, err);
    if (e == 0)
        e = str_empty(base) ? dockerfile__error(r, err, "the name of the base image is empty")
                            : begin_stage(r, base, f.name, err);
    dockerfile__free_from(&f);
    return e;
}

/* ---- instructions ---- */

static const struct {
    const char *keyword;
    dockerfile__handler *handler;
    bool after_workdir; /* a pending WORKDIR must be created before this instruction */
    bool may_be_empty;
} handlers[] = {
    {"ADD", .handler = dockerfile__copy},
    {"ARG", .handler = dockerfile__arg},
    {"CMD", dockerfile__cmd, .may_be_empty = true},
    {"COPY", .handler = dockerfile__copy},
    {"ENTRYPOINT", dockerfile__entrypoint, .may_be_empty = true},
    {"ENV", .handler = dockerfile__env},
    {"EXPOSE", .handler = dockerfile__expose},
    {"HEALTHCHECK", .handler = dockerfile__healthcheck},
    {"LABEL", .handler = dockerfile__label},
    {"MAINTAINER", .handler = dockerfile__maintainer},
    {"ONBUILD", .handler = dockerfile__onbuild},
    {"RUN", .handler = dockerfile__run},
    {"SHELL", .handler = dockerfile__shell},
    {"STOPSIGNAL", .handler = dockerfile__stopsignal},
    {"USER", dockerfile__user, .after_workdir = true},
    {"VOLUME", .handler = dockerfile__volume},
    {"WORKDIR", dockerfile__workdir, .after_workdir = true},
};

static int translate(struct reader *r, const struct instruction *in, struct err *err) {
    size_t i = 0;
    if (str_eq(in->keyword, "FROM")) return translate_from(r, in, err);
    while (i < array_len(handlers) && !str_eq(in->keyword, handlers[i].keyword)) i++;
    if (i == array_len(handlers))
        return dockerfile__error(r, err, "unknown instruction %.40s", in->keyword);
    if (!*in->rest && !handlers[i].may_be_empty)
        return dockerfile__error(r, err, "%s needs an argument", in->keyword);
    if (!r->stage)
        return str_eq(in->keyword, "ARG")
                   ? dockerfile__global_arg(r, in, err)
                   : dockerfile__error(r, err, "only ARG can precede the first FROM");
    if (handlers[i].after_workdir) dockerfile__create_workdir(r);
    int e = handlers[i].handler(r, in, err);
    auto_free char *arguments = dockerfile__append_heredocs(in, in->rest),
                   *text = need(mem_printf("%s %s", in->keyword, arguments));
    record_history(r, text, record_new_step_origins(r, r->first_line, text));
    return e;
}

static int translate_all(struct reader *r, struct err *err) {
    struct instruction in;
    int e;
    while ((e = dockerfile__next(r, &in, err)) > 0) {
        e = translate(r, &in, err);
        dockerfile__free_instruction(&in);
        if (e < 0) break;
    }
    return e;
}

/* As in BuildKit, SOURCE_DATE_EPOCH sets the dates of the image and its history, but not of its files. */
static int apply_source_date_epoch(const struct reader *r, json_t *image, struct err *err) {
    const uint64_t end_of_year_9999 = 253402300799;
    const char *text = dockerfile__build_arg_value(r, "SOURCE_DATE_EPOCH");
    char date[TIMESTAMP_MAX];
    uint64_t seconds;
    if (!*text) return 0;
    if (str_to_u64(text, end_of_year_9999, &seconds) < 0)
        return err_say(err, -EINVAL, "SOURCE_DATE_EPOCH must be a number of seconds since 1970");
    timestamp_utc((int64_t) seconds, TIMESTAMP_RFC3339, date);
    ensure(json_object_set_new(image, "created", json_string(date)) == 0);
    return 0;
}

static int finish_target_image_config(struct reader *r, struct err *err) {
    if (!r->stages.n) return err_say(err, -EINVAL, "no FROM instruction");
    end_stage(r);
    struct stage *s =
        str_empty(r->asks->target) ? &r->states[r->stages.n - 1] : find_stage(r, r->asks->target);
    if (!s) return err_say(err, -EINVAL, "target stage '%.80s' not found", r->asks->target);
    ensure(json_object_set_new(s->config, "Env", dockerfile__json_strings(&s->env.all)) == 0);
    for (const char *const *label = r->asks->labels; label && *label; label++) {
        size_t n = strcspn(*label, "=");
        auto_free char *name = need(mem_strndup(*label, n));
        dockerfile__set_config_map_entry(s->config, "Labels", name,
                                         dockerfile__json_string(*label + n + ((*label)[n] != 0)));
    }
    r->out->image = json_incref(s->image);
    return buf_error(&r->out->text) ? err_say(err, -EFBIG, "the Dockerfile is too long")
                                    : apply_source_date_epoch(r, s->image, err);
}

int dockerfile_translate(const char *text, const struct dockerfile_ops *asks,
                         struct dockerfile *ret, struct err *err) {
    struct reader r;
    *ret = (struct dockerfile){0};
    buf_init(&ret->text, 4 * DOCKERFILE_MAX);
    dockerfile__reader_init(&r, text, asks, ret);
    dockerfile__find_mounted_stages(text, asks, &r.unseen);
    int e = translate_all(&r, err);
    if (e == 0) e = finish_target_image_config(&r, err);
    dockerfile__reader_fini(&r);
    if (e < 0) dockerfile_fini(ret);
    return e;
}

/* ---- ONBUILD of an image ---- */

/* Buildah treats "tarball:/path" as a host file, and "7" or "a3" as a prefix of a cached image
 * ID. */
static bool is_safe_from_name(const char *s) {
    for (const char *at = s; *at; at++)
        if (!isalnum((unsigned char) *at) && !strchr("._-/", *at)) return false;
    return strspn(s, "0123456789abcdef") < strlen(s);
}

/* Checks an owner or mode. Buildah parses any option that contains "--from" as --from. */
static bool is_safe_owner_or_mode(const char *s) {
    for (const char *at = s; *at; at++)
        if (!isalnum((unsigned char) *at) && !strchr("._-+:,=${}", *at)) return false;
    return !strstr(s, "--");
}

static bool is_safe_trigger_option(const char *s, size_t n) {
    auto_free char *name = need(mem_strndup(s, n));
    char *value = strchr(name, '=');
    if (!value) return str_eq(name, "--link");
    *value++ = 0;
    if (str_eq(name, "--from")) return is_safe_from_name(value);
    return (str_eq(name, "--chown") || str_eq(name, "--chmod") || str_eq(name, "--link")) &&
           is_safe_owner_or_mode(value);
}

bool dockerfile_is_safe_trigger(const char *s) {
    size_t n = 0;
    for (const char *at = s; *at; at++)
        if ((unsigned char) *at < ' ' && *at != '\t') return false;
    while (isalpha((unsigned char) s[n])) n++;
    if (!n || !isblank((unsigned char) s[n])) return false;
    if (strncasecmp(s, "FROM", n) == 0 || strncasecmp(s, "ONBUILD", n) == 0) return false;
    for (s += n; *(s += strspn(s, " \t")) == '-'; s += n) {
        n = strcspn(s, " \t");
        if (!is_safe_trigger_option(s, n)) return false;
    }
    return *s != '\\'; /* a continuation would join the next trigger */
}

void dockerfile_fini(struct dockerfile *d) {
    buf_fini(&d->text);
    strv_fini(&d->warnings);
    json_decref(steal_ptr(&d->image));
}
