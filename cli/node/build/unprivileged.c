// SPDX-License-Identifier: Apache-2.0
#include "unprivileged.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build_internal.h"
#include "build_net.h"
#include "build_sandbox.h"
#include "builder_channel.h"
#include "builder_images.h"
#include "cli/output/render.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "proto/validate/source_settings.h"
#include "runtime/confine/builder.h"
#include "runtime/fs/id_map.h"
#include "runtime/linux/build_cache.h"
#include "sandbox_root.h"
#include "unprivileged_job.h"
#include "unprivileged_serve.h"

/* --- preparation ----------------------------------------------------------------------------- */

/* The agent's environment may have credentials, such as those of a proxy. */
static void reduce_environment(const char *home) {
    static const char *const kept[] = {"PATH=",     "LD_LIBRARY_PATH=", "CONTAINERS_",
                                       "SSL_CERT_", "ASAN_OPTIONS=",    "UBSAN_OPTIONS="};
    static struct strv env;
    for (char **e = environ; *e; e++)
        for (size_t i = 0; i < array_len(kept); i++)
            if (str_starts(*e, kept[i])) ensure(strv_add(&env, *e) == 0);
    ensure(strv_take(&env, need(mem_printf("HOME=%s", home))) == 0);
    ensure(strv_add(&env, BUILD_UNPRIVILEGED_VARIABLE "=1") == 0);
    environ = str_argv(env.v);
}

/* Both locks are held until this process exits. The first keeps the agent from removing the cache. The second makes the builds
 * of an app take turns; it is a byte of one file, which outlives that removal. */
static int lock_cache(struct unprivileged_build *b, struct err *err) {
    char path[PATHS_FULL_MAX];
    const char *app = b->request->app;
    uint64_t freed;
    int r = fd_mkdirs(AT_FDCWD, paths_state(b->node, "build", path), 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    r = build_cache_expire(b->node, &freed, err);
    if (r < 0) return r;

    const int all =
        open(paths_state(b->node, "build/lock", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (all < 0 || flock(all, LOCK_SH) < 0) return err_set(err, -errno, "cannot lock %s", path);
    struct flock byte = {
        .l_type = F_WRLCK, .l_start = (off_t) (str_hash(app, strlen(app)) >> 2), .l_len = 1};
    const int apps =
        open(paths_state(b->node, "build/apps.lock", path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (apps < 0 || fcntl(apps, F_SETLKW, &byte) < 0)
        return err_set(err, -errno, "cannot lock %s", path);

    snprintf(b->cache, sizeof b->cache, "%s/build/apps/%s", b->node->state, app);
    r = fd_mkdirs(AT_FDCWD, b->cache, 0700);
    return r < 0 ? err_set(err, r, "cannot create %s", b->cache) : 0;
}

static char *path_in(const struct unprivileged_build *b, const char *name) {
    return need(mem_printf("%s/%s", b->directory, name));
}

/* All builds use the same path, each in its own mount namespace. */
static int mount_directory(struct unprivileged_build *b, struct err *err) {
    static const char *const parts[] = {"build", "images", "run", "sandbox/empty"};
    paths_run(b->node, "builder", b->directory);
    int r = fd_mkdirs(AT_FDCWD, b->directory, 0700);
    if (r == 0 && unshare(CLONE_NEWNS) < 0) r = -errno;
    if (r == 0) r = sys_mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL);
    if (r == 0) r = sys_mount("builder", b->directory, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755");
    for (size_t i = 0; r == 0 && i < array_len(parts); i++) {
        auto_free char *path = path_in(b, parts[i]);
        r = fd_mkdirs(AT_FDCWD, path, 0755);
    }

    auto_free char *run = path_in(b, "run");
    auto_free char *options =
        need(mem_printf("size=64m,mode=700,uid=%d,gid=%d", USERNS_BASE, USERNS_BASE));
    if (r == 0) r = sys_mount("run", run, "tmpfs", 0, options);
    return r < 0 ? err_set(err, r, "cannot create %s", b->directory) : 0;
}

static int describe_sandbox(const struct unprivileged_build *b, const char *sandbox,
                            struct err *err) {
    auto_free char *build = path_in(b, "build"), *images = path_in(b, "images"),
                   *run = path_in(b, "run");
    struct buf list;
    buf_init(&list, SANDBOX_ROOT_LIST_MAX);
    build__allow_system_paths(&list);
    sandbox_root_add(&list, SANDBOX_ROOT_READ, images);
    sandbox_root_add(&list, SANDBOX_ROOT_WRITE, build);
    sandbox_root_add(&list, SANDBOX_ROOT_WRITE, run);
    int r = sandbox_root_save(&list, sandbox, err);
    buf_fini(&list);

    if (r == 0)
        r = files_write_in_dir(sandbox, BUILD_SANDBOX_RESOLVER, sizeof BUILD_SANDBOX_RESOLVER - 1,
                               err, "resolv.conf");
    return r < 0 ? r : build_net_save_block_routes(b->node, sandbox, err);
}

static int prepare(struct unprivileged_build *b, struct err *err) {
    int r = source_check_app_name(b->request->app, err);
    if (r == 0) r = build_limits_read(&b->limits, err);
    if (r == 0) r = lock_cache(b, err);
    if (r == 0) r = mount_directory(b, err);
    if (r < 0) return r;
    b->userns = confine_builder_create_userns(err);
    if (b->userns < 0) return b->userns;

    auto_free char *build = path_in(b, "build"), *images = path_in(b, "images");
    auto_free char *run = path_in(b, "run"), *sandbox = path_in(b, "sandbox");
    reduce_environment(run);
    r = app_disk_open(&b->disk, b->cache, b->limits.disk_bytes, USERNS_BASE, build, err);
    if (r == 0) r = shown_images_open(&b->images, b->node, images, b->userns, err);
    if (r == 0) r = unprivileged_show_earlier_images(b, err);
    if (r == 0) r = describe_sandbox(b, sandbox, err);
    if (r < 0) return r;

    snprintf(b->cgroup, sizeof b->cgroup, CONFINE_BUILDER_CGROUP_PREFIX "%s", b->request->app);
    return confine_builder_make_cgroup(b->node->cgroup, b->cgroup, b->limits.memory_bytes,
                                       b->limits.processes, err);
}

/* --- the build ------------------------------------------------------------------------------- */

/* Returns the exit code of the sandbox, or a negative errno. */
static int run_sandbox(struct unprivileged_build *b, struct err *err) {
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot create a socket");
    auto_fd int ours = pair[0], theirs = pair[1];

    auto_free char *sandbox = path_in(b, "sandbox");
    const char *const job[] = {"orlop", "build", UNPRIVILEGED_JOB_FLAG, b->directory, NULL};
    const struct outer_sandbox how = {.dir = sandbox,
                                      .cgroup_parent = b->node->cgroup,
                                      .cgroup = b->cgroup,
                                      .input = BUILDER_CHANNEL,
                                      .control = theirs,
                                      .userns = b->userns};
    pid_t pid;
    const int r = build_sandbox_start_outer(&how, job, &pid, err);
    if (r < 0) return r;

    fd_close(&theirs);
    unprivileged_serve(b, ours);
    fd_close(&ours);
    return build_sandbox_exit_code(program_wait(pid));
}

/* The cause replaces the errors that have followed from it. */
static int fail_with_cause(char *text) {
    auto_free char *owned = need(text);
    builder_channel_set_error(owned);
    return cli_fail(EXIT_FAILED, "%s", owned);
}

static int explain_failure(const struct unprivileged_build *b, int exit_code) {
    char size[RENDER_BYTES_MAX], killed[BUILD_SANDBOX_LINE_MAX];
    if (b->stop == UNPRIVILEGED_STOP_DISK_LIMIT)
        return fail_with_cause(
            mem_printf("the build was stopped at its disk limit of %s "
                       "(ORLOP_BUILD_DISK), and the app's build cache was removed",
                       render_bytes(b->limits.disk_bytes, size)));
    if (b->stop == UNPRIVILEGED_STOP_NODE_FULL)
        return fail_with_cause(mem_printf(
            "the build was stopped, because it would leave less than %d MiB of free space "
            "on its node; `orlop system df` shows what uses it",
            DISK_IMAGE_RESERVE_BYTES >> 20));
    if (confine_builder_has_run_out_of_memory(b->node->cgroup, b->cgroup))
        return fail_with_cause(
            mem_printf("the build has run out of memory; its limit is %s (ORLOP_BUILD_MEMORY)",
                       render_bytes(b->limits.memory_bytes, size)));
    if (!b->stop && build_sandbox_describe_kill(exit_code, killed))
        return fail_with_cause(mem_strdup(killed));
    return exit_code;
}

int unprivileged_build_run(struct unprivileged_build *b, const struct paths *node,
                           const Orlop__UnprivilegedBuild *request) {
    struct err err = {0};
    *b = (struct unprivileged_build){
        .node = node, .request = request, .userns = -1, .disk = {.directory = -1, .file = -1}};
    if (prepare(b, &err) < 0)
        return cli_fail(EXIT_FAILED, "cannot prepare the build: %s", err.text);
    int r = builder_images_connect(node, &b->agent);
    if (r) return r;

    r = run_sandbox(b, &err);
    if (r < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    unprivileged_remember_images(b);
    return r ? explain_failure(b, r) : 0;
}

void unprivileged_build_close(struct unprivileged_build *b) {
    const bool is_full =
        b->stop == UNPRIVILEGED_STOP_DISK_LIMIT || b->stop == UNPRIVILEGED_STOP_NODE_FULL;
    client_close(b->agent);
    shown_images_fini(&b->images);
    app_disk_close(&b->disk, !is_full);
    fd_close(&b->userns);
    if (*b->cgroup) confine_builder_remove_cgroup(b->node->cgroup, b->cgroup);
    if (b->stop == UNPRIVILEGED_STOP_NODE_FULL)
        (void) build_space_request(b->node); /* for the next build */
}
