// SPDX-License-Identifier: Apache-2.0
#include "dockerfile.h"

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "cli/core/duration.h"
#include "dockerfile_lines.h"
#include "proto/base/image_name.h"

static void put_raw(struct reader *r, const struct instruction *in) {
    if (in->filled) {
        dockerfile__put(r, "%s %s\n", in->keyword, in->rest);
        return;
    }
    buf_add(&r->out->text, in->raw, in->raw_len);
    if (in->raw_len && in->raw[in->raw_len - 1] != '\n') buf_putc(&r->out->text, '\n');
}

/* ---- stages ---- */

static void make_folder(struct reader *r) {
    if (r->no_folder) dockerfile__put(r, "COPY --from=" DOCKERFILE_WORKDIR " . /\n");
    r->no_folder = false;
}

/* Where a stage's last step comes from the cache, Buildah brings the stage's files up to date only for a COPY that it has
 * seen beforehand. So that step is one that changes nothing; of an ARG without a value it would warn. */
static void end_with_nothing(struct reader *r) {
    size_t n = r->stages.n;
    if (n && n <= r->unseen.n && *r->unseen.v[n - 1]) dockerfile__put(r, "ARG ORLOP_END=1\n");
}

static void end_stage(struct reader *r) {
    make_folder(r);
    dockerfile__keep_variables(r);
    for (size_t i = 0; i < r->volumes.n; i++) dockerfile__put(r, "VOLUME %s\n", r->volumes.v[i]);
    strv_fini(&r->volumes);
    end_with_nothing(r);
    if (r->shells.n) { /* who begins with this stage has its shell */
        mem_free(r->shells.v[r->shells.n - 1]);
        r->shells.v[r->shells.n - 1] = r->shell ? r->shell : need(mem_strdup(""));
    } else {
        mem_free(r->shell);
    }
    r->shell = NULL;
}

/* Whether a mount of TEXT has a variable. */
static bool needs_images(const char *text) {
    for (const char *at = text; (at = strstr(at, "--mount=")) != NULL;) {
        at += strcspn(at, " \t\n$");
        if (*at == '$') return true;
    }
    return false;
}

/* CONTEXT: what the Compose file has in the place of IMAGE, or NULL. */
static int ask_image(struct reader *r, const char *image, const char *context) {
    static const char prefix[] = "docker-image://";
    if (context) image = str_starts(context, prefix) ? context + sizeof prefix - 1 : "scratch";
    if (!r->asks_images || str_empty(image)) return 0;
    r->seen.whole = str_eq(image, "scratch");
    return r->seen.whole ? 0 : r->asks->environment(r->asks->ctx, image, &r->seen);
}

/* What FROM begins with: a stage, a context, or an image, which is noted. */
static int begin(struct reader *r, const char *image, bool ask, const char **ret_context) {
    /* Buildah 1.28 skips a stage that only a variable names, as in FROM base-$TARGETARCH. */
    auto_free char *meant = dockerfile__value(r, &r->global, image),
                   *stage = dockerfile__stage(r, meant ? meant : image);
    const char *context = dockerfile__context(r, image);
    dockerfile__note_named(r, meant);
    dockerfile__take_variables(r, image, context ? NULL : stage);
    *ret_context = context && !str_starts(context, "docker-image://") ? context : NULL;
    for (size_t i = 0; stage && !context && i < r->stages.n; i++) {
        if (!str_eq(r->stages.v[i], stage)) continue;
        mem_free(r->shell);
        r->shell = *r->shells.v[i] ? need(mem_strdup(r->shells.v[i])) : NULL;
    }
    /* Buildah would take a bare digest for one of its own image IDs. */
    if (!context && meant && str_starts(meant, "sha256:") && image_name_is_digest(meant))
        dockerfile__put(r, " docker.io/library/%s", meant);
    else
        dockerfile__put(r, " %s", *ret_context ? "scratch" : stage ? stage : image);
    if (!stage && !context && *image && !strchr(image, '$') && !str_eq(image, "scratch") &&
        !strv_has(&r->out->bases, image))
        ensure(strv_add(&r->out->bases, image) == 0);
    if (!context && meant) context = dockerfile__context(r, meant);
    return ask && (context || !stage) ? ask_image(r, meant, context) : 0;
}

/* Buildah would look for an image of that kind, and say that it knows none of this name. */
static int check_platform(const struct reader *r, const char *written, struct err *err) {
    const char *own = r->asks->architecture;
    auto_free char *platform = written ? dockerfile__value(r, &r->global, written) : NULL;
    if (!own || str_empty(platform) || dockerfile_is_for(platform, own)) return 0;
    return dockerfile__error(r, err, "cannot build a stage for %.60s: this node is linux/%s",
                             platform, own);
}

bool dockerfile_is_for(const char *platform, const char *architecture) {
    const char *other = str_eq(architecture, "amd64")   ? "x86_64"
                        : str_eq(architecture, "arm64") ? "aarch64"
                                                        : architecture;
    if (str_eq(platform, "linux")) return true;
    const char *s = str_starts(platform, "linux/") ? platform + strlen("linux/") : platform;
    auto_free char *said = need(mem_strndup(s, strcspn(s, "/")));
    return !strchr(s, ',') && (str_eq(said, architecture) || str_eq(said, other));
}

static int from(struct reader *r, const struct instruction *in, struct err *err) {
    struct from f;
    const char *context;
    dockerfile__read_from(in->rest, &f);
    int e = check_platform(r, f.platform, err);
    end_stage(r);
    dockerfile__put(r, "FROM%s%.*s", f.n_options ? " " : "", (int) f.n_options, in->rest);
    int asked = begin(r, f.image, e == 0, &context);
    dockerfile__put(r, "%s%s\n", *f.name ? " AS " : "", f.name);
    ensure(strv_add(&r->stages, f.name) == 0);
    ensure(strv_add(&r->shells, "") == 0);
    if (context) dockerfile__put(r, "COPY --from=%s . /\n", f.image);
    for (size_t i = 0; i < r->arguments.n; i++) /* those of the stage that it begins with */
        dockerfile__put(r, "%s %s%s", i ? "" : "ARG", r->arguments.v[i],
                        i + 1 < r->arguments.n ? "" : "\n");
    dockerfile__free_from(&f);
    return e < 0 ? e : asked;
}

/* It is written at the end of its stage, where a variable may have another value. */
static void keep_volume(struct reader *r, const char *words) {
    struct variables_text t = {.at = words, .escape = r->escape};
    auto_free char *now = NULL;
    bool known = strchr(words, '$') && !strchr(words, '\'') &&
                 variables_expand(&r->own, &t, &now, NULL) == 0 && !strpbrk(now, "$\n");
    ensure(strv_add(&r->volumes, known ? now : words) == 0);
}

/* ---- RUN ---- */

/* What the shell gets: the heredoc alone, or the command with it, which the shell itself understands. */
static char *script_of(const struct instruction *in, const char *command) {
    struct buf b;
    bool alone = in->n_docs == 1 && !strpbrk(command, " \t");
    buf_init(&b, LONGEST);
    if (!alone) buf_printf(&b, "%s\n", command);
    for (size_t i = 0; i < in->n_docs; i++)
        buf_printf(&b, alone ? "%s" : "%s%s\n", in->docs[i].body, in->docs[i].name);
    return need(buf_take(&b));
}

static int run(struct reader *r, const struct instruction *in, struct err *err) {
    static const char script_file[] = "f=$(mktemp) && printf %s \"$0\" >\"$f\" && chmod +x \"$f\" "
                                      "&& \"$f\"; r=$?; rm -f \"$f\"; exit $r";
    bool doc = in->n_docs && !r->asks->heredocs;
    r->no_folder = false; /* a step makes it */
    if (!doc && !str_starts(in->rest, "--")) {
        put_raw(r, in);
        return 0;
    }
    const char *s;
    int e = dockerfile__run_options(r, in->rest, &s, err);
    if (e < 0) return e;
    if (!doc) {
        dockerfile__put(r, " %s\n", s);
        dockerfile__put_docs(r, in);
        return 0;
    }
    auto_free char *script = script_of(in, s);
    bool program = str_starts(script, "#!");
    json_t *words = r->shell && !program ? json_loads(r->shell, 0, NULL) : NULL;
    if (!json_is_array(words)) {
        json_decref(words);
        words = need(json_pack("[s, s]", "/bin/sh", "-c"));
    }
    if (program) ensure(json_array_append_new(words, json_string(script_file)) == 0);
    dockerfile__put(r, " ");
    dockerfile__put_exec(r, words, script);
    dockerfile__put(r, "\n");
    json_decref(words);
    return 0;
}

/* ---- what the image runs ---- */

/* Buildah would have /bin/sh run the words S. */
static void put_command(struct reader *r, const char *keyword, const char *s) {
    json_auto_t *exec = *s == '[' ? json_loads(s, 0, NULL) : NULL;
    json_t *words = r->shell && !json_is_array(exec) ? json_loads(r->shell, 0, NULL) : NULL;
    if (json_is_array(words)) {
        dockerfile__put(r, "%s ", keyword);
        dockerfile__put_exec(r, words, s);
        dockerfile__put(r, "\n");
    } else {
        dockerfile__put(r, "%s %s\n", keyword, s);
    }
    json_decref(words);
}

/* HEALTHCHECK [--interval=1s] CMD words */
static int healthcheck(struct reader *r, const struct instruction *in, struct err *err) {
    static const char start[] = "--start-interval=";
    const char *s = in->rest, *next;
    struct buf head;
    int64_t start_ns = 0;
    int e = 0;
    buf_init(&head, LONGEST);
    buf_puts(&head, "HEALTHCHECK");
    for (char *option; (next = dockerfile__option(s, &option)) != NULL; s = next) {
        if (!str_starts(option, start))
            buf_printf(&head, " %s", option);
        else if (duration_parse(option + sizeof start - 1, &start_ns) < 0 || start_ns < 0)
            e = dockerfile__error(r, err, "invalid duration in %.60s", option);
        mem_free(option);
    }
    if (strncasecmp(s, "cmd", 3) == 0 && (s[3] == ' ' || s[3] == '\t')) {
        buf_puts(&head, " CMD");
        put_command(r, buf_str(&head), s + 3 + strspn(s + 3, " \t"));
    } else {
        put_raw(r, in);
    }
    r->start_interval |= start_ns > 0;
    if (r->start_interval)
        dockerfile__put(r, "LABEL " DOCKERFILE_START_INTERVAL "=%lld\n", (long long) start_ns);
    buf_fini(&head);
    return e;
}

/* ---- all of it ---- */

/* Those that neither need the folder of WORKDIR nor say what becomes of it. */
static bool leaves_folder(const char *keyword) {
    static const char *const all[] = {
        "ENV",        "ARG",         "LABEL",   "EXPOSE", "CMD",    "ENTRYPOINT", "SHELL",
        "STOPSIGNAL", "HEALTHCHECK", "ONBUILD", "RUN",    "VOLUME", "MAINTAINER"};
    for (size_t i = 0; i < array_len(all); i++)
        if (str_eq(all[i], keyword)) return true;
    return false;
}

/* ONBUILD of the file itself: a later stage may begin with this one. */
static void note_trigger(const struct reader *r, const char *s) {
    if (dockerfile_is_add(s) && strchr(s, '$')) dockerfile__note_open_source(r);
    while ((s = strstr(s, "from=")) != NULL) {
        s += strlen("from=");
        auto_free char *word = need(mem_strndup(s, strcspn(s, ", \t"))),
                       *name = dockerfile__option_value(r, word, false);
        dockerfile__note_named(r, name);
    }
}

static int translate(struct reader *r, struct instruction *in, struct err *err) {
    const char *k = in->keyword;
    int e = dockerfile__expand(r, in, err);
    if (e < 0) return e;
    dockerfile__put_cache_key(r, in);
    dockerfile__learn(r, in);
    if (!leaves_folder(k)) make_folder(r);
    if (str_eq(k, "RUN")) return run(r, in, err);
    if (str_eq(k, "COPY") || str_eq(k, "ADD")) return dockerfile__copy(r, in, err);
    if (str_eq(k, "HEALTHCHECK")) return healthcheck(r, in, err);
    if (str_eq(k, "FROM")) return from(r, in, err);
    if (str_eq(k, "ONBUILD")) note_trigger(r, in->rest);
    if (str_eq(k, "VOLUME"))
        keep_volume(r, in->rest);
    else if (r->shell && (str_eq(k, "CMD") || str_eq(k, "ENTRYPOINT")))
        put_command(r, k, in->rest);
    else
        put_raw(r, in);
    if (str_eq(k, "WORKDIR")) r->no_folder = !str_eq(in->rest, "/");
    if (!str_eq(k, "SHELL")) return 0;
    mem_free(r->shell);
    r->shell = need(mem_strdup(in->rest));
    return 0;
}

int dockerfile_translate(const char *text, const struct dockerfile_ops *asks,
                         struct dockerfile *ret, struct err *err) {
    struct reader r;
    struct instruction in;
    int e;
    *ret = (struct dockerfile){0};
    buf_init(&ret->text, 4 * DOCKERFILE_MAX);
    dockerfile__begin(&r, text, asks, ret);
    dockerfile__indirect_uses(text, asks, &r.unseen);
    r.asks_images = asks->environment && needs_images(text);
    while ((e = dockerfile__next(&r, &in, err)) > 0) {
        e = translate(&r, &in, err);
        dockerfile__free(&in);
        if (e < 0) break;
    }
    if (e == 0) end_stage(&r);
    if (e == 0 && buf_error(&ret->text)) e = err_say(err, -EFBIG, "the Dockerfile is too long");
    strv_fini(&r.stages);
    strv_fini(&r.shells);
    strv_fini(&r.unseen);
    strv_fini(&r.volumes);
    dockerfile__end_variables(&r);
    mem_free(r.shell);
    if (e < 0) dockerfile_fini(ret);
    return e;
}

/* ---- ONBUILD of an image ---- */

/* To Buildah "tarball:/path" is a file of this machine, and "7" or "a3" any image of its cache whose id begins so. */
static bool is_plain_name(const char *s) {
    for (const char *at = s; *at; at++)
        if (!isalnum((unsigned char) *at) && !strchr("._-/", *at)) return false;
    return strspn(s, "0123456789abcdef") < strlen(s);
}

/* An owner or a mode. Buildah takes any option that has "--from" somewhere in it for that one. */
static bool is_plain_value(const char *s) {
    for (const char *at = s; *at; at++)
        if (!isalnum((unsigned char) *at) && !strchr("._-+:,=${}", *at)) return false;
    return !strstr(s, "--");
}

static bool is_plain_option(const char *s, size_t n) {
    auto_free char *name = need(mem_strndup(s, n));
    char *value = strchr(name, '=');
    if (!value) return str_eq(name, "--link");
    *value++ = 0;
    if (str_eq(name, "--from")) return is_plain_name(value);
    return (str_eq(name, "--chown") || str_eq(name, "--chmod") || str_eq(name, "--link")) &&
           is_plain_value(value);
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
        if (!is_plain_option(s, n)) return false;
    }
    return *s != '\\'; /* it would go on in the next one */
}

bool dockerfile_is_add(const char *trigger) {
    return strncasecmp(trigger, "ADD", 3) == 0;
}

void dockerfile_fini(struct dockerfile *d) {
    buf_fini(&d->text);
    strv_fini(&d->bases);
    strv_fini(&d->names);
    strv_fini(&d->contents);
}
