// SPDX-License-Identifier: Apache-2.0
/* orlop commit: exports the container's files as the single layer of an OCI layout, adds the container's
 * configuration, and imports the result. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/client/container.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/images/files.h"
#include "cli/images/image_import.h"
#include "cli/operations/containers/commit_config.h"
#include "cli/output/console.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

#define OCI "application/vnd.oci.image."

static const struct usage usage = {
    .line = "commit [OPTIONS] SERVICE|CONTAINER IMAGE[:TAG]",
    .summary = "Create a single-layer image from a container's file system, excluding volumes.",
    .min = 2,
    .max = 2,
};

struct commit {
    bool pause, no_pause;
    uint32_t index;
    const char *author, *message;
    struct strv changes;
    struct client *client;
    struct arena arena;
    const Orlop__TaskInspectAnswer *from;
    char *dir; /* the layout */
};

/* --- the container -------------------------------------------------------------------------- */

static int find_container(struct commit *x, char *app, const char *name) {
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    if (app) q.app = app;
    q.services = &name;
    q.n_services = 1;
    q.all = true;
    const Orlop__TaskListAnswer *list;
    int r = client_call(x->client, ORLOP__METHOD__TASK_LIST, &q, &x->arena, &list);
    const Orlop__TaskInfo *t = NULL;
    for (size_t i = 0; !r && i < list->n_tasks; i++) {
        const Orlop__TaskInfo *one = list->tasks[i];
        if (!one->newest || (x->index && one->slot != x->index)) continue;
        if (!t || one->slot < t->slot) t = one;
    }
    if (!r && !t) return cli_fail(EXIT_NOT_FOUND, "no container found for %s", name);
    uint64_t seen = 0;
    struct err err = {0};
    if (!r) r = container_wait_for_change(x->client, t->task, &seen, &x->arena, &x->from, &err);
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", err.text) : r;
}

/* Uses a separate client that Ctrl-C does not interrupt, so the container never stays paused. */
static int pause_or_unpause_container(struct cli *cli, struct commit *x, Orlop__LifeVerb verb) {
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    auto_client struct client *c = NULL;
    int r = client_open(cli, &c);
    if (r) return r;
    q.app = x->from->info->app;
    q.names = &x->from->info->name;
    q.n_names = 1;
    q.verb = verb;
    Orlop__AppLifeAnswer *answer;
    return client_call_write(c, ORLOP__METHOD__APP_LIFE, &q, &x->arena, &answer);
}

static int export_rootfs_to_tar(struct commit *x, const char *path) {
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return cli_fail(EXIT_FAILED, "%s: %s", path, err_text(errno));
    Orlop__CopyRequest q = ORLOP__COPY_REQUEST__INIT;
    q.task = x->from->info->task;
    q.path = "/";
    q.one_mount = true;
    const struct console console = {.no_stdin = true, .keeps_signals = true, .out = fd};
    int code;
    enum console_end end = console_run(x->client, &console, ORLOP__METHOD__COPY, &q.base, &code);
    return end == CONSOLE_DETACHED ? EXIT_INTERRUPTED : code;
}

/* --- the layout ----------------------------------------------------------------------------- */

static int move_layer_to_digest_path(const struct commit *x, const char *path,
                                     char hex[static FILES_HEX], json_int_t *ret_size) {
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat st;
    if (fd < 0 || fstat(fd, &st) < 0) return -errno;
    void *data = mmap(NULL, (size_t) st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data == MAP_FAILED) return -errno;
    files_sha256(data, (size_t) st.st_size, hex);
    (void) munmap(data, (size_t) st.st_size);
    auto_free char *blob = need(mem_printf("%s/blobs/sha256/%s", x->dir, hex));
    *ret_size = st.st_size;
    return rename(path, blob) < 0 ? -errno : 0;
}

/* DOC becomes a blob, and is freed. Returns its descriptor. */
static json_t *put_blob(const struct commit *x, json_t *doc, const char *type, struct err *err) {
    char hex[FILES_HEX];
    auto_free char *text = need(json_dumps(doc, JSON_COMPACT));
    json_decref(doc);
    files_sha256(text, strlen(text), hex);
    if (files_write_in_dir(x->dir, text, strlen(text), err, "blobs/sha256/%s", hex) < 0)
        return NULL;
    auto_free char *digest = need(mem_printf("sha256:%s", hex));
    return need(json_pack("{s:s, s:s, s:I}", "mediaType", type, "digest", digest, "size",
                          (json_int_t) strlen(text)));
}

static int write_layout(const struct commit *x, json_t *config, const char *layer) {
    static const char version[] = "{\"imageLayoutVersion\":\"1.0.0\"}";
    struct err err = {0};
    char hex[FILES_HEX];
    json_int_t size = 0;
    int r = files_write_in_dir(x->dir, version, sizeof version - 1, &err, "oci-layout");
    if (r == 0) r = files_write_in_dir(x->dir, "", 0, &err, "blobs/sha256/none");
    if (r == 0 && (r = move_layer_to_digest_path(x, layer, hex, &size)) < 0)
        err_set(&err, r, "cannot store the layer");
    if (r < 0) {
        json_decref(config);
        return cli_fail(EXIT_FAILED, "%s", err.text);
    }
    auto_free char *digest = need(mem_printf("sha256:%s", hex));
    ensure(json_object_set_new(config, "rootfs",
                               json_pack("{s:s, s:[s]}", "type", "layers", "diff_ids", digest)) ==
           0);
    json_t *c = put_blob(x, config, OCI "config.v1+json", &err);
    json_t *m =
        c ? put_blob(x,
                     json_pack("{s:i, s:s, s:o, s:[{s:s, s:s, s:I}]}", "schemaVersion", 2,
                               "mediaType", OCI "manifest.v1+json", "config", c, "layers",
                               "mediaType", OCI "layer.v1.tar", "digest", digest, "size", size),
                     OCI "manifest.v1+json", &err)
          : NULL;
    if (!m) return cli_fail(EXIT_FAILED, "%s", err.text);
    json_t *index = need(json_pack("{s:i, s:[o]}", "schemaVersion", 2, "manifests", m));
    auto_free char *text = need(json_dumps(index, JSON_COMPACT));
    json_decref(index);
    r = files_write_in_dir(x->dir, text, strlen(text), &err, "index.json");
    return r < 0 ? cli_fail(EXIT_FAILED, "%s", err.text) : 0;
}

static int make_image(struct cli *cli, struct commit *x, const char *name) {
    json_t *config;
    int r =
        commit_config(x->client, x->from, &x->changes, x->author, x->message, &x->arena, &config);
    if (r) return r;
    auto_free char *layer = need(mem_printf("%s/layer", x->dir));
    bool pauses = !x->no_pause && x->from->info->status->state == ORLOP__TASK_STATE__RUNNING &&
                  !x->from->info->paused;
    if (pauses) r = pause_or_unpause_container(cli, x, ORLOP__LIFE_VERB__LIFE_PAUSE);
    if (!r) r = export_rootfs_to_tar(x, layer);
    int back = pauses ? pause_or_unpause_container(cli, x, ORLOP__LIFE_VERB__LIFE_UNPAUSE) : 0;
    if (r || back) {
        json_decref(config);
        return r ? r : back;
    }
    r = write_layout(x, config, layer);
    return r ? r : image_import_run(x->client, x->dir, name, IMPORT_PRINT_DIGEST);
}

static int commit(struct cli *cli, struct commit *x, const struct args *args) {
    const char *tmp = getenv("TMPDIR");
    auto_free char *app = NULL;
    auto_free char *dir = need(mem_printf("%s/orlop-commit-XXXXXX", str_empty(tmp) ? "/tmp" : tmp));
    int r = project_app(cli, true, &app);
    if (!r) r = client_open(cli, &x->client);
    if (!r) r = find_container(x, app, args->operands[0]);
    if (r) return r;
    client_catch_interrupt(x->client); /* so that Ctrl-C removes the temporary files */
    x->dir = mkdtemp(dir);
    if (!x->dir) return cli_fail(EXIT_FAILED, "%s: %s", dir, err_text(errno));
    r = make_image(cli, x, args->operands[1]);
    int left = fd_remove_tree(AT_FDCWD, x->dir);
    if (left < 0) fprintf(stderr, "orlop: cannot remove %s: %s\n", x->dir, err_text(left));
    return r;
}

/* An image's config is JSON. */
static int check_option_is_utf8(const char *option, const char *text) {
    if (!text || str_is_utf8(text, strlen(text))) return 0;
    return args_error(&usage, "%s: the value is not UTF-8", option);
}

int cmd_commit(struct cli *cli, int argc, char **argv) {
    struct commit x = {.pause = true};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'a', "author", "NAME", OPT_TEXT, &x.author, "image author"},
        {'m', "message", "TEXT", OPT_TEXT, &x.message,
         "commit message, shown by 'orlop image history'"},
        {'c', "change", "INSTRUCTION", OPT_LIST, &x.changes,
         "CMD, ENTRYPOINT, ENV, EXPOSE, LABEL, STOPSIGNAL, USER, VOLUME or WORKDIR, as in a "
         "Dockerfile"},
        {'p', "pause", NULL, OPT_FLAG, &x.pause, "pause the container during the commit (default)"},
        {0, "index", "N", OPT_NUMBER, &x.index, "replica number, from 1"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    x.no_pause = !x.pause;
    arena_init(&x.arena, CLIENT_ARENA_MAX);
    r = check_option_is_utf8("--author", x.author);
    if (!r) r = check_option_is_utf8("--message", x.message);
    if (!r) r = commit(cli, &x, &args);
    client_close(x.client);
    arena_fini(&x.arena);
    strv_fini(&x.changes);
    return r;
}
