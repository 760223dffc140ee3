// SPDX-License-Identifier: Apache-2.0
#include "build_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/images/files.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "spec.h"

/* --- directory or service --------------------------------------------------------------------- */

static bool is_directory(const char *path) {
    struct stat st;
    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static bool has_dockerfile(const char *dir) {
    auto_free char *path = need(mem_printf("%s/Dockerfile", dir));
    return access(path, F_OK) == 0;
}

/* These options apply only to the build of a directory. */
static bool has_directory_options(const struct build_dir_options *o) {
    return o->tags.n || o->labels.n || o->secrets.n || o->hosts.n || o->contexts.n || o->target ||
           o->platform || o->network;
}

enum build_dir_choice build_dir_classify_operands(const struct build_dir_options *o,
                                                  const char *const *operands, int n,
                                                  const struct strv *services) {
    if (has_directory_options(o)) return BUILD_DIR_YES;
    if (n != 1) return BUILD_DIR_NO;
    const char *s = operands[0];
    if (strchr(s, '/') || str_eq(s, ".") || str_eq(s, "..") || str_eq(s, "-")) return BUILD_DIR_YES;
    if (!is_directory(s)) return BUILD_DIR_NO;
    if (!services) return BUILD_DIR_ASK;
    if (strv_has(services, s)) return has_dockerfile(s) ? BUILD_DIR_BOTH : BUILD_DIR_NO;
    return BUILD_DIR_YES;
}

void build_dir_options_fini(struct build_dir_options *o) {
    struct strv *const all[] = {&o->tags, &o->labels, &o->secrets, &o->hosts, &o->contexts};
    for (size_t i = 0; i < array_len(all); i++) strv_fini(all[i]);
}

/* --- converting options to a Compose build definition ----------------------------------------- */

/* Allocates the result in A. Prints the error and returns NULL on failure. */
static char *absolute_path(struct arena *a, const char *path) {
    char full[PATH_MAX];
    if (realpath(path, full)) return need(arena_strdup(a, full));
    (void) cli_fail(EXIT_NOT_FOUND, "%s: %s", path, err_text(-errno));
    return NULL;
}

/* Parses "id=token,src=file" or "id=token,env=TOKEN". By default the ID names the variable or
 * file. */
static int parse_secret(const char *text, struct compose_build_secret *ret) {
    const char *file = NULL, *variable = NULL;
    bool known = true, of_env = false;
    for (char *save, *one = strtok_r(str_writable(text), ",", &save); one;
         one = strtok_r(NULL, ",", &save)) {
        const char *value = strchr(one, '=') ? strchr(one, '=') + 1 : "";
        if (str_starts(one, "id="))
            ret->id = value;
        else if (str_starts(one, "src=") || str_starts(one, "source="))
            file = value;
        else if (str_starts(one, "env="))
            variable = value;
        else
            known &= str_eq(one, "type=file") || str_eq(one, "type=env");
        of_env |= str_eq(one, "type=env");
    }
    if (!known || str_empty(ret->id))
        return cli_fail(EXIT_USAGE, "--secret: expected id=NAME,src=FILE or id=NAME,env=VARIABLE");
    if (of_env && !variable) variable = file ? file : ret->id;
    if (!file && !variable) *(getenv(ret->id) ? &variable : &file) = ret->id;
    if (variable) ret->value = getenv(variable);
    if (variable && !ret->value)
        return cli_fail(EXIT_USAGE, "--secret: the variable %s is not set", variable);
    if (!variable && access(file, F_OK) < 0)
        return cli_fail(EXIT_NOT_FOUND, "%s: %s", file, err_text(-errno));
    if (!variable) ret->file = file;
    if (!variable && is_directory(ret->file))
        return cli_fail(EXIT_USAGE, "--secret: %s is a directory", file);
    return 0;
}

/* "NAME:ADDRESS" -> "NAME=ADDRESS" */
static const char **normalize_extra_hosts(struct arena *a, const struct strv *list) {
    const char **ret = need(arena_alloc(a, (list->n + 1) * sizeof *ret));
    for (size_t i = 0; i < list->n; i++) {
        ret[i] = need(arena_strdup(a, list->v[i]));
        char *colon = strchr(ret[i], ':');
        if (colon && !strchr(ret[i], '=')) *colon = '=';
    }
    return ret;
}

/* Makes directories absolute. Prints the error and returns NULL on failure. */
static const char **resolve_build_contexts(struct arena *a, const struct strv *list) {
    const char **ret = need(arena_alloc(a, (list->n + 1) * sizeof *ret));
    for (size_t i = 0; i < list->n; i++) {
        const char *value = strchr(list->v[i], '=');
        ret[i] = list->v[i];
        if (!value || value == list->v[i] || (!strstr(value, "://") && !is_directory(value + 1))) {
            (void) cli_fail(EXIT_USAGE,
                            "--build-context %s: expected NAME=DIR or NAME=docker-image://IMAGE",
                            list->v[i]);
            return NULL;
        }
        if (strstr(value, "://")) continue;
        const char *full = absolute_path(a, value + 1);
        if (!full) return NULL;
        auto_free char *text =
            need(mem_printf("%.*s=%s", (int) (value - list->v[i]), list->v[i], full));
        ret[i] = need(arena_strdup(a, text));
    }
    return ret;
}

/* "-" reads the Dockerfile from stdin, as in `docker build`. */
static int set_dockerfile_path_or_stdin(struct arena *a, const char *path,
                                        struct compose_build *b) {
    if (!path) return 0;
    if (compose_is_git_url(b->context) && !str_eq(path, "-")) { /* relative to the context */
        b->dockerfile = path;
        return 0;
    }
    if (!str_eq(path, "-")) return (b->dockerfile = absolute_path(a, path)) ? 0 : EXIT_NOT_FOUND;
    auto_free char *text = NULL;
    struct err err = {0};
    if (files_read_text("-", BUILD_DOCKERFILE_MAX, &text, &err) < 0)
        return cli_fail(EXIT_FAILED, "read the standard input: %s", err.text);
    b->dockerfile_inline = need(arena_strdup(a, text));
    return 0;
}

/* Rejects options that Buildah would ignore, or report with a confusing message. */
static int check_options(const char *dir, const struct build_dir_options *f) {
    const char *network = f->network ? f->network : "default";
    if (!f->tags.n)
        return cli_fail(EXIT_USAGE, "the image needs a name: 'orlop build -t NAME %s'", dir);
    if (!str_empty(f->platform) && !str_eq(f->platform, "linux") && !compose_arch_of(f->platform))
        return cli_fail(EXIT_USAGE,
                        "cannot build an image for %s: use either linux/amd64 or linux/arm64",
                        f->platform);
    if (!str_eq(network, "default") && !str_eq(network, "host") && !str_eq(network, "none"))
        return cli_fail(EXIT_USAGE, "--network %s: expected default, host or none", network);
    for (size_t i = 0; i < f->hosts.n; i++)
        if (!strpbrk(f->hosts.v[i], ":="))
            return cli_fail(EXIT_USAGE, "--add-host %s: expected NAME:ADDRESS", f->hosts.v[i]);
    for (size_t i = 0; i < f->labels.n; i++)
        if (!strcspn(f->labels.v[i], "="))
            return cli_fail(EXIT_USAGE, "--label %s: expected NAME=VALUE", f->labels.v[i]);
    if (str_eq(dir, "-"))
        return cli_fail(
            EXIT_USAGE,
            "the context must be a directory; '-f - DIR' reads the Dockerfile from standard input");
    if (!is_directory(dir) && !compose_is_git_url(dir))
        return cli_fail(EXIT_NOT_FOUND, "%s is not a directory%s", dir,
                        strchr(dir, ':') ? " or a Git URL; an HTTP URL must end in .git" : "");
    return 0;
}

static int convert_options(struct arena *a, const char *dir, const char *dockerfile,
                           const struct build_dir_options *f, struct compose_build *b) {
    b->context = is_directory(dir) ? absolute_path(a, dir) : dir;
    b->arch = f->platform ? compose_arch_of(f->platform) : NULL;
    b->image = f->tags.v[0];
    b->tags = need(arena_alloc(a, (f->tags.n + 1) * sizeof *b->tags));
    for (size_t i = 1; i < f->tags.n; i++) b->tags[i - 1] = f->tags.v[i];
    b->labels = need(arena_alloc(a, (f->labels.n + 1) * sizeof *b->labels));
    for (size_t i = 0; i < f->labels.n; i++) b->labels[i] = f->labels.v[i];
    b->target = str_empty(f->target) ? NULL : f->target;
    b->network = f->network;
    b->hosts = normalize_extra_hosts(a, &f->hosts);
    b->contexts = resolve_build_contexts(a, &f->contexts);
    b->secrets = need(arena_alloc(a, (f->secrets.n + 1) * sizeof *b->secrets));
    int r = b->context && b->contexts ? set_dockerfile_path_or_stdin(a, dockerfile, b) : EXIT_USAGE;
    for (; !r && b->n_secrets < f->secrets.n; b->n_secrets++)
        r = parse_secret(f->secrets.v[b->n_secrets], &b->secrets[b->n_secrets]);
    for (size_t i = 0; !r && b->dockerfile_inline && i < b->n_secrets; i++)
        if (b->secrets[i].file && str_eq(b->secrets[i].file, "/dev/stdin"))
            r = cli_fail(EXIT_USAGE, "--secret: standard input is already used for the Dockerfile");
    return r;
}

int build_dir_run(struct cli *cli, struct client *c, const char *dir, const char *dockerfile,
                  const struct build_dir_options *f, const struct build_options *o) {
    struct compose_build b = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = check_options(dir, f);
    if (!r) r = convert_options(&a, dir, dockerfile, f, &b);
    if (!r) r = build_and_print_digest(cli, c, &b, o);
    return r;
}
