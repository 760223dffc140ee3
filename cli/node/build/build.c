// SPDX-License-Identifier: Apache-2.0
#include "cli/operations/build/local.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build_internal.h"
#include "build_limits.h"
#include "build_net.h"
#include "build_sandbox.h"
#include "builder.h"
#include "cli/client/node_programs.h"
#include "cli/images/files.h"
#include "cli/images/image_import.h"
#include "cli/images/image_pull.h"
#include "cli/operations/build/spec.h"
#include "disk_room.h"
#include "mount_guard.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "result.h"
#include "runtime/linux/build_cache.h"
#include "step.h"
#include "step_history.h"
#include "step_order.h"
#include "unprivileged_job.h"

enum { OWN_FAILURE = 125, VERSION_MS = 20000 };

/* --- the build directory ---------------------------------------------------------------------- */

static int remove_cgroup(const char *path, const struct stat *, int type, struct FTW *) {
    if (type == FTW_DP) (void) rmdir(path); /* fails if it is in use */
    return 0;
}

static void remove_cgroups(void) {
    glob_t found = {0};
    if (glob("/sys/fs/cgroup/{,*/}buildah-buildah*", GLOB_BRACE, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++)
            (void) nftw(found.gl_pathv[i], remove_cgroup, 16, FTW_DEPTH | FTW_PHYS);
    globfree(&found);
}

/* Removes the directories, containers and cgroups that killed builds left behind. */
static int remove_killed_build_leftovers(struct build *b, struct err *err) {
    auto_free char *containers = need(mem_printf("%s/overlay-containers", b->cache));
    char pattern[PATHS_FULL_MAX + 8];
    glob_t found = {0};
    int r = 0;
    snprintf(pattern, sizeof pattern, "%s/[0-9]*", b->store);
    if (glob(pattern, 0, NULL, &found) == 0) {
        for (size_t i = 0; r == 0 && i < found.gl_pathc; i++)
            r = fd_remove_tree(AT_FDCWD, found.gl_pathv[i]);
        if (r == 0) r = fd_remove_tree(AT_FDCWD, containers);
        remove_cgroups();
    }
    globfree(&found);
    return r < 0 ? err_set(err, r, "cannot clean up %s", b->store) : 0;
}

/* Builds share the lock. One that can take it exclusively cleans up first. */
static int open_store(struct build *b, struct err *err) {
    char path[PATHS_FULL_MAX + 8];
    uint64_t freed;
    int r = fd_mkdirs(AT_FDCWD, b->store, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", b->store);
    r = build_cache_expire(&b->cli->paths, &freed, err);
    if (r < 0) return r;

    snprintf(path, sizeof path, "%s/lock", b->store);
    b->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (b->lock < 0) return err_set(err, -errno, "cannot open %s", path);
    const bool is_only_build = flock(b->lock, LOCK_EX | LOCK_NB) == 0;
    if (is_only_build) r = remove_killed_build_leftovers(b, err);
    if (is_only_build && r == 0) r = step_history_expire(b, err);
    auto_free char *chosen = need(mem_printf("%s/defaultNetworkBackend", b->cache));
    /* Buildah chooses again; another version may not support the saved backend. */
    (void) unlink(chosen);
    if (r == 0 && flock(b->lock, LOCK_SH) < 0) r = err_set(err, -errno, "cannot lock %s", path);
    return r;
}

static void init_build_paths(struct build *b) {
    struct rlimit files = {0}, processes = {0};
    const struct paths *p = &b->cli->paths;
    paths_state(p, "build", b->store);
    paths_run(p, "build", b->run);
    snprintf(b->dir, sizeof b->dir, "%.*s/%d", PATHS_FULL_MAX - 16, b->store, (int) getpid());
    snprintf(b->cache, sizeof b->cache, "%s/cache", b->store);
    snprintf(b->own, sizeof b->own, "%s/tmp", b->store);
    snprintf(b->dockerfile, sizeof b->dockerfile, "%s/Dockerfile", b->dir);
    snprintf(b->ignorefile, sizeof b->ignorefile, "%s/ignore", b->dir);
    snprintf(b->id, sizeof b->id, "%s/id", b->dir);
    snprintf(b->inlined, sizeof b->inlined, "%s/" DOCKERFILE_INLINED_DIR, b->dir);
    snprintf(b->runtime, sizeof b->runtime, "%s/runtime", b->dir);
    snprintf(b->views, sizeof b->views, "%s/views", b->dir);
    snprintf(b->base.dir, sizeof b->base.dir, "%.*s/base", PATHS_FULL_MAX - 8, b->dir);
    paths_state(p, "images", b->base.images);
    paths_state(p, "build/made", b->base.made);
    (void) getrlimit(RLIMIT_NOFILE, &files); /* cannot fail */
    (void) getrlimit(RLIMIT_NPROC, &processes);
    b->places = (struct build_paths){.cache = b->cache,
                                     .run = b->run,
                                     .base = b->base.dir,
                                     .dockerfile = b->dockerfile,
                                     .ignorefile = b->ignorefile,
                                     .runtime = b->runtime,
                                     .folders = &b->folders,
                                     .id = b->id,
                                     .files_max = files.rlim_max,
                                     .processes_max = processes.rlim_max};
}

/* Writes a wrapper script, because Buildah's --runtime takes a program without arguments. */
static int write_runtime_wrapper(struct build *b, struct err *err) {
    char self[PROGRAM_PATH_MAX];
    struct buf script;
    int r = program_self(self, err);
    if (r < 0) return r;
    buf_init(&script, 4 * PROGRAM_PATH_MAX);
    buf_puts(&script,
             "#!/bin/sh\nexport BUILD_STEPS_DIR=\"${0%/*}/" DOCKERFILE_STEPS_DIR "\"\nexec '");
    for (const char *p = self; *p; p++)
        if (*p == '\'')
            buf_puts(&script, "'\\''");
        else
            buf_putc(&script, *p);
    buf_puts(&script, "' build " STEP_FLAG " \"$@\"\n");
    r = files_write_in_dir(b->dir, buf_str(&script), script.len, err, "runtime");
    if (r == 0 && chmod(b->runtime, 0700) < 0)
        r = err_set(err, -errno, "cannot set the permissions of %s", b->runtime);
    buf_fini(&script);
    return r;
}

static int open_build_dir(struct build *b, struct err *err) {
    int r = open_store(b, err);
    if (r == 0)
        r = files_write_in_dir(b->dir, BUILD_SANDBOX_RESOLVER, sizeof BUILD_SANDBOX_RESOLVER - 1,
                               err, "resolv.conf");
    if (r == 0) r = files_write_in_dir(b->dir, "", 0, err, "ignore");
    if (r == 0) r = files_write_in_dir(b->dir, "", 0, err, "id");
    if (r == 0) r = write_runtime_wrapper(b, err);
    if (r == 0) r = build_net_save_block_routes(&b->cli->paths, b->dir, err);
    auto_free char *empty = need(mem_printf("%s/empty", b->dir)),
                   *nothing = need(mem_printf("%s/nothing", b->dir));
    if (r == 0 && ((r = fd_mkdirs(AT_FDCWD, empty, 0700)) < 0 ||
                   (r = fd_mkdirs(AT_FDCWD, b->own, 0700)) < 0 ||
                   (r = fd_mkdirs(AT_FDCWD, b->inlined, 0700)) < 0 ||
                   (r = fd_mkdirs(AT_FDCWD, nothing, 0755)) < 0))
        (void) err_set(err, r, "cannot create %s", empty);
    ensure(strv_take(&b->folders, need(mem_printf(DOCKERFILE_WORKDIR "=%s", nothing))) == 0);
    ensure(strv_take(&b->folders, need(mem_printf(DOCKERFILE_INLINED "=%s", b->inlined))) == 0);
    return r;
}

/* "buildah version 1.28.2 (...)" -> 128; 0: unknown. */
static unsigned read_buildah_version(struct build *b) {
    unsigned major, minor;
    const char *argv[] = {(char[]){"buildah"}, (char[]){"--version"}, NULL};
    if (program_run(b->program, argv, "", VERSION_MS, b->version, sizeof b->version) != 0) return 0;
    return sscanf(b->version, "buildah version %u.%u", &major, &minor) == 2 ? major * 100 + minor
                                                                            : 0;
}

/* ---- base images ---- */

static int request_image_list(struct build *b, Orlop__ImageListAnswer **ret) {
    Orlop__ImageListRequest q = ORLOP__IMAGE_LIST_REQUEST__INIT;
    struct err err = {0};
    if (!b->client) return b->peer->list_images(b->peer->ctx, &b->arena, ret);
    /* client_call() would warn of an "incomplete result" while any node is down. */
    const int r = client_try(b->client, ORLOP__METHOD__IMAGE_LIST, &q, &b->arena, ret, &err);
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
}

static int list_images(struct build *b) {
    Orlop__ImageListAnswer *answer;
    const int r = request_image_list(b, &answer);
    if (r) return r;
    build_base_sanitize_image_list(&b->base, answer, &b->arena);
    b->images = answer;
    return 0;
}

/* Looks up by digest HEX if given, or has the scheduler resolve FULL. *RET is NULL if the image
 * must be pulled. Returns an exit code. */
static int find_image(struct build *b, char *full, const char *hex, const Orlop__ImageInfo **ret) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    struct err err = {0};
    Orlop__ImageInfo *answer = NULL;
    q.name = image_name_is_digest(full) ? strrchr(full, '/') + 1 : full;
    int r = *hex
                ? 0
                : client_try(b->client, ORLOP__METHOD__IMAGE_RESOLVE, &q, &b->arena, &answer, &err);
    *ret = answer;
    if (r < 0) return r == -ENOENT ? 0 : cli_fail(cli_exit_of(r), "image '%s': %s", full, err.text);
    auto_free char *digest = need(*ret ? mem_strdup((*ret)->digest) : mem_printf("sha256:%s", hex));
    for (size_t i = 0; i < b->images->n_images; i++) {
        const Orlop__ImageInfo *m = b->images->images[i];
        if (!str_eq(m->digest, digest)) continue;
        /* The list may omit the layers of a tenant's private image. */
        *ret = m->n_layers || !build_base_is_private(&b->base, digest) ? m : NULL;
    }
    return 0;
}

/* The name in Buildah's store. A digest replaces the tag. */
static char *buildah_image_name(const char *full, const char *hex) {
    const char *tag = strrchr(full, ':');
    return need(*hex ? mem_printf("%.*s@sha256:%s", (int) (tag - full), full, hex)
                     : mem_strdup(full));
}

/* Makes NAME available to FROM, pulling it if it is missing or on request. Returns an exit code. */
int build__add_base_image(struct build *b, const char *name) {
    if (strv_has(&b->given, name)) return 0;
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    struct err err = {0};
    if (image_name_parse(name, &full, hex, &err) < 0)
        return cli_fail(EXIT_MANIFEST, "%s: %s", b->what->image, err.text);
    const Orlop__ImageInfo *m = NULL;
    int r = 0;
    if (b->peer) {
        r = b->peer->fetch_image(b->peer->ctx, name, &b->arena, &m);
        if (!r) r = list_images(b);
    } else if (!b->what->pull || image_name_is_digest(full)) {
        r = find_image(b, full, hex, &m);
    }
    if (r) return r;
    if (!m && image_name_is_digest(full))
        return cli_fail(EXIT_NOT_FOUND, "no such image %s", image_name_short(full));
    if (!m) {
        const struct image_pull pull = {
            .name = name, .for_app = IMAGE_PULL_FOR_BUILD, .quiet = b->quiet};
        bool fresh;
        r = image_pull_run(b->client, &pull, &b->arena, &m, &fresh);
        if (!r) r = list_images(b); /* the result's layers are looked up in it */
        if (r) return r;
    }
    auto_free char *stored = buildah_image_name(full, hex);
    Orlop__ImageInfo here = *m;
    build_base_read_layers(&b->base, &here, &b->arena);
    if (build_base_add(&b->base, &here, stored, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    ensure(strv_add(&b->given, name) == 0 && strv_add(&b->digests, here.digest) == 0);
    return 0;
}

/* ---- Buildah ---- */

static const char *network_of_steps(const struct build *b) {
    const char *network = b->what->network ? b->what->network : "default";
    /* Without root, the outer sandbox has that network already. */
    return build_is_unprivileged() && str_eq(network, "default") ? "host" : network;
}

/* PROGRESS is NULL for a command that runs no steps, and so needs no network. */
static int run_buildah(struct build *b, const struct strv *args, const struct strv *env,
                       struct build_progress *progress, char error[static BUILD_SANDBOX_LINE_MAX]) {
    struct build_progress none = {0};
    const char *network = progress ? network_of_steps(b) : "none";
    const struct build_sandbox room = {
        network, b->dir, b->own, b->quiet || !progress, b->piped, progress ? progress : &none};
    struct err err = {0};
    *error = 0;
    if (build__write_path_allowlist(b, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);

    const int r = build_sandbox_run(&room, b->program, args, env, error);
    if (r != -ENOSPC) return r;
    *b->ret_no_space = true;
    if (!b->client) b->peer->report_no_space(b->peer->ctx); /* ends this process */
    snprintf(error, BUILD_SANDBOX_LINE_MAX,
             "the build was stopped, because it would leave less than %d MiB of free space on the "
             "disk of %.200s; `orlop system df` shows what uses it",
             DISK_IMAGE_RESERVE_BYTES >> 20, b->cli->paths.state);
    return EXIT_FAILED;
}

/* Only Buildah sees the files of another stage, and it fails if no pattern of a COPY matches. The earlier steps are cached by then. */
int build__run_dockerfile(struct build *b, const char *text) {
    char error[BUILD_SANDBOX_LINE_MAX];
    auto_strv struct strv args = {0}, env = {0};
    auto_free char *steps = need(mem_strdup(text));
    struct err err = {0};
    struct build_progress progress;
    int r;
    buildah_build_args(b->what, &b->places, &args, &env);
    if (b->open_source) buildah_disable_git_protocols(&env);
    /* Spares each of the many helper processes of Buildah a garbage collection. */
    ensure(strv_add(&env, "GOGC=400") == 0);
    do {
        if (files_write_in_dir(b->dir, steps, strlen(steps), &err, "Dockerfile") < 0)
            return cli_fail(EXIT_FAILED, "%s", err.text);
        progress = (struct build_progress){.origins = b->origins, .reused_steps = &b->steps.reused};
        r = run_buildah(b, &args, &env, &progress, error);
    } while (r == OWN_FAILURE && buildah_skip_unmatched_copy(error, &b->optional, &steps));
    if (r && *error) {
        auto_free char *reason = buildah_explain_error(error),
                       *why = build_progress_locate_error(&progress, reason);
        r = cli_fail(EXIT_FAILED, "%s: %s", b->what->image, why);
    }
    if (b->what->no_cache && !*b->ret_no_space && step_order_newest_first(b->cache, &err) < 0)
        r = cli_fail(EXIT_FAILED, "%s", err.text);
    return r ? EXIT_FAILED : 0;
}

/* ---- the Dockerfile ---- */

static int translate_dockerfile(struct build *b, const char *path, struct dockerfile *ret,
                                struct err *err) {
    auto_free char *text = NULL, *needed = NULL;
    const struct compose_build *w = b->what;
    struct dockerfile_ops asks;
    build__init_dockerfile_ops(b, &asks);
    asks.buildah = read_buildah_version(b);
    int r = 0;
    if (w->dockerfile_inline)
        text = need(mem_strdup(w->dockerfile_inline));
    else
        r = files_read_text(path, DOCKERFILE_MAX, &text, err);
    if (r < 0) return err_wrap(err, r, "cannot read %s", path);
    asks.name = path;
    r = dockerfile_blank_unused_stages(text, &asks, &needed, err);
    if (r == 0) r = dockerfile_translate(needed, &asks, ret, err);
    bool placed = r == -EINVAL && str_starts(err->text, path); /* already has a location */
    return r < 0 && r != -ECANCELED && !placed ? err_wrap(err, r, "%s", path) : r;
}

/* ---- the result ---- */

/* The result's fully qualified names. */
static int full_names(const struct build *b, struct strv *ret) {
    struct err err = {0};
    for (size_t i = 0; i == 0 || (b->what->tags && b->what->tags[i - 1]); i++) {
        const char *name = i ? b->what->tags[i - 1] : b->what->image;
        char *full = NULL;
        if (image_name_parse(name, &full, NULL, &err) < 0)
            return cli_fail(EXIT_MANIFEST, "%s", err.text);
        ensure(strv_take(ret, full) == 0);
    }
    return 0;
}

static int import_result(struct build *b, char *layout, const char *name) {
    if (!b->client) return b->peer->import_image(b->peer->ctx, layout, b->ret_digest);
    return image_import_built_result(b->client, layout, name, b->ret_digest, b->ret_no_space);
}

static int export_result(struct build *b, const json_t *image, const struct strv *names) {
    auto_free char *out = need(mem_printf("%s/out", b->dir)), *id = NULL,
                   *to = need(mem_printf("oci:%s/out:r", b->dir));
    char error[BUILD_SANDBOX_LINE_MAX];
    struct strv args = {0};
    struct err err = {0};
    size_t n;
    int r = fd_read_file(AT_FDCWD, b->id, 256, &id, &n);
    if (r < 0 || !n)
        return cli_fail(EXIT_FAILED, "%s: Buildah returned no image ID", b->what->image);
    id[strcspn(id, "\r\n")] = 0;
    r = build_result_add_placeholders(&b->base, out, &err);
    if (r < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    buildah_store_args(&b->places, &args);
    const char *const push[] = {"push", "--quiet", "--format", "docker", id, to};
    for (size_t i = 0; i < array_len(push); i++) ensure(strv_add(&args, push[i]) == 0);
    r = run_buildah(b, &args, NULL, NULL, error);
    strv_fini(&args);
    if (r)
        return cli_fail(EXIT_FAILED, "%s: %s", b->what->image,
                        *error ? error : "Buildah could not export the image");
    if (build_result_finish(&b->base, b->images, out, image, names, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s: %s", b->what->image, err.text);
    /* The audit log records the request's name, which replaces those in the archive. */
    const char *name = names->n == 1 ? names->v[0] : NULL;
    return import_result(b, out, name);
}

/* Returns an exit code, or -EAGAIN if the translation is outdated. */
static int reuse_or_build(struct build *b, const struct dockerfile *d, const struct strv *names) {
    auto_free char *layout = need(mem_printf("%s/reused", b->dir));
    const char *digest = result_cache_find(b, d);
    struct err err = {0};
    if (digest && build_result_reuse(&b->base, digest, layout, names)) {
        if (!b->quiet) fputs("--> Using cache for all steps\n", stderr);
        return import_result(b, layout, NULL);
    }
    int r = build__run_dockerfile(b, buf_str(&d->text));
    if (build__found_new_setgid_dirs(b)) return -EAGAIN;
    if (!r) step_history_record(b);
    if (!r) r = export_result(b, d->image, names);
    if (!r && result_cache_store(b, d, &err) < 0) r = cli_fail(EXIT_FAILED, "%s", err.text);
    return r;
}

/* Returns an exit code, or -EAGAIN if the build must be repeated. */
static int translate_and_build(struct build *b, const char *path, const struct strv *names) {
    struct dockerfile d = {0};
    struct err err = {0};
    int r = translate_dockerfile(b, path, &d, &err);
    if (r == 0)
        r = reuse_or_build(b, &d, names);
    else if (r == -ECANCELED) /* already printed; a mounted stage may have failed */
        r = build__found_new_setgid_dirs(b) ? -EAGAIN : EXIT_FAILED;
    else
        r = cli_fail(EXIT_FAILED, "%s: %s", b->what->image, err.text);
    for (size_t i = 0; !r && i < d.warnings.n; i++)
        fprintf(stderr, "orlop: warning: %s\n", d.warnings.v[i]);
    mount_guards_release(b);
    dockerfile_fini(&d);
    strv_fini(&b->sources);
    strv_fini(&b->optional);
    strv_fini(&b->known);
    ensure(json_array_clear(b->origins) == 0);
    *b->generated = 0;
    return r;
}

/* Deletes the cache if it depends on layers of removed images. */
static int drop_cache_if_layers_lost(struct build *b, struct err *err) {
    if (!build_base_cache_has_lost_layers(&b->base, b->cache)) return 0;
    if (flock(b->lock, LOCK_EX) < 0) return err_set(err, -errno, "cannot lock %s", b->store);
    int r = fd_remove_tree(AT_FDCWD, b->cache);
    if (r == 0 && flock(b->lock, LOCK_SH) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot remove %s", b->cache) : 0;
}

static int add_context_images(struct build *b) {
    static const char image[] = "=docker-image://";
    const char **contexts = b->what->contexts;
    int r = 0;
    for (size_t i = 0; !r && contexts && contexts[i]; i++) {
        const char *name = strstr(contexts[i], image);
        if (name) r = build__add_base_image(b, name + sizeof image - 1);
    }
    return r;
}

static int run_build(struct build *b, const struct strv *names) {
    struct err err = {0};
    auto_free char *path = build_dockerfile_path(b->what);
    struct build_limits limits;
    int r = list_images(b);
    if (r) return r;
    /* Each step reads the limits again. */
    if (build_limits_read(&limits, &err) < 0 || open_build_dir(b, &err) < 0 ||
        build__expose_secret_files(b, &err) < 0 || build_base_open(&b->base, b->images, &err) < 0 ||
        drop_cache_if_layers_lost(b, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s: %s", b->what->image, err.text);
    if (b->peer) r = b->peer->fetch_contexts(b->peer->contexts_ctx);
    if (!r) r = add_context_images(b);
    if (r) return r;
    if (result_cache_open(b, &err) < 0 || build__prepare_context_views(b, path, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s: %s", b->what->image, err.text);
    step_history_begin(b);
    while ((r = translate_and_build(b, path, names)) == -EAGAIN)
        if (!b->quiet)
            fputs("--> Repeating the steps that write below a setgid directory\n", stderr);
    return r;
}

static int try_build(struct cli *cli, struct client *c, const struct compose_build *what,
                     bool quiet, const struct build_peer *peer,
                     char ret_digest[static IMPORT_DIGEST_MAX], bool *ret_no_space) {
    static struct build b; /* too large for the stack */
    b = (struct build){.cli = cli,
                       .client = c,
                       .what = what,
                       .quiet = quiet,
                       .peer = peer,
                       .ret_digest = ret_digest,
                       .ret_no_space = ret_no_space,
                       .lock = -1,
                       .results.dir = -1,
                       .piped = -1};
    if (program_in_path("buildah", b.program) < 0)
        return cli_fail(EXIT_FAILED,
                        "%s is built by Buildah, which is not installed: install the packages "
                        "buildah, crun, netavark and slirp4netns",
                        what->image);
    init_build_paths(&b);
    b.origins = need(json_array());
    arena_init(&b.arena, CLIENT_ARENA_MAX);
    struct strv names = {0};
    int r = full_names(&b, &names);
    if (!r && !quiet && !peer) fprintf(stderr, "%s: building\n", what->image);
    if (!r) r = run_build(&b, &names);
    build_base_close(&b.base);
    struct strv *const lists[] = {&b.given,         &b.digests,      &b.ignored,
                                  &b.folders,       &b.setgid_paths, &b.plain_paths,
                                  &b.steps.earlier, &b.steps.reused, &names};
    for (size_t i = 0; i < array_len(lists); i++) strv_fini(lists[i]);
    mem_free(b.seen);
    json_decref(b.origins);
    arena_fini(&b.arena);
    if (b.lock >= 0) (void) fd_remove_tree(AT_FDCWD, b.dir); /* the next build retries */
    fd_close(&b.lock);
    fd_close(&b.piped);
    fd_close(&b.results.dir);
    return r;
}

int build__build_image(struct cli *cli, struct client *c, const struct compose_build *what,
                       bool quiet, const struct build_peer *peer,
                       char ret_digest[static IMPORT_DIGEST_MAX]) {
    const uint64_t free_before = disk_room_free_bytes(&cli->paths);
    bool no_space = false;
    int r = try_build(cli, c, what, quiet, peer, ret_digest, &no_space);
    if (!no_space || !c || !disk_room_make(c, &cli->paths, free_before)) return r;

    /* A remote client sends its contexts only once, and their copies were part of the cache. */
    if (peer) return cli_fail(EXIT_FAILED, "the node has now freed disk space; build again");
    fprintf(stderr, "%s: the node has now freed disk space; building again\n", what->image);
    no_space = false;
    r = try_build(cli, c, what, quiet, peer, ret_digest, &no_space);
    if (no_space) (void) disk_room_make(c, &cli->paths, free_before);
    return r;
}

bool build_local_possible(void) {
    return geteuid() == 0;
}

int build_local(struct cli *cli, struct client *c, const struct compose_build *what, bool quiet,
                bool print_digest) {
    static char digest[IMPORT_DIGEST_MAX];
    int r = cli_paths(cli);
    if (r) return r;
    r = build__build_image(cli, c, what, quiet, NULL, digest);
    if (r) node_programs_warn_missing(c, "", PROGRAMS_FOR_BUILDS);
    if (!r && print_digest) puts(digest);
    if (!r && !quiet) fprintf(stderr, "%s: built\n", what->image);
    return r;
}

int build_helper_main(struct cli *cli, int argc, char **argv) {
    if (argc > 2 && str_eq(argv[1], BUILD_SANDBOX_FLAG))
        return build_sandbox_main(argc - 2, argv + 2);
    if (argc > 2 && str_eq(argv[1], BUILD_SANDBOX_OUTER_FLAG))
        return build_sandbox_outer_main(argc - 2, argv + 2);
    if (argc == 3 && str_eq(argv[1], UNPRIVILEGED_JOB_FLAG))
        return unprivileged_job_main(cli, argv[2]);
    if (argc > 2 && str_eq(argv[1], STEP_FLAG)) return step_main(argc - 2, argv + 2);
    if (argc == 4 && str_eq(argv[1], "--as-builder")) return builder_main(cli, argv[2], argv[3]);
    return -1;
}
