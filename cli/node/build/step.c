// SPDX-License-Identifier: Apache-2.0
#include "step.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build_limits.h"
#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "cli/images/ignore.h"
#include "mount_source.h"
#include "piped_secret.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/confine/devices.h"
#include "runtime/linux/user.h"
#include "setgid.h"
#include "staged_files.h"
#include "step_limits.h"
#include "step_seccomp.h"
#include "step_source.h"

enum { SECRET_MAX = 1 << 20, CONFIG_MAX = 256 << 20, MOUNTINFO_MAX = 64 << 20, DEPTH_MAX = 256 };

/* A file in the bundle that lists the mount points created for the step. */
static const char left_file[] = "orlop-left";
/* Exists in the bundle of an internal step. */
static const char internal_file[] = "orlop-internal";

static const char *string_field(const json_t *o, const char *key) {
    const char *s = json_string_value(json_object_get(o, key));
    return s ? s : "";
}

/* ---- config.json ---- */

/* jansson cannot parse RLIM_INFINITY, so it is replaced with -1 and back. The unescaped quotes
 * ensure that no match is inside a JSON string. */
static const char *const unlimited[][2] = {{"\"hard\":18446744073709551615", "\"hard\":-1"},
                                           {"\"soft\":18446744073709551615", "\"soft\":-1"}};
enum spelling { OF_FILE, OF_JANSSON };

/* The caller frees the result. */
static char *convert_unlimited_rlimits(const char *json, enum spelling from, enum spelling to) {
    struct buf out;
    buf_init(&out, 2 * CONFIG_MAX);
    while (*json) {
        size_t i = 0;
        while (i < array_len(unlimited) && !str_starts(json, unlimited[i][from])) i++;
        if (i == array_len(unlimited)) {
            buf_putc(&out, *json++);
            continue;
        }
        buf_puts(&out, unlimited[i][to]);
        json += strlen(unlimited[i][from]);
    }
    return need(buf_take(&out));
}

/* Returns NULL if config.json cannot be read. */
static json_t *read_config(const char *bundle) {
    auto_free char *path = need(mem_printf("%s/config.json", bundle)), *file = NULL;
    if (fd_read_file(AT_FDCWD, path, CONFIG_MAX, &file, NULL) < 0) return NULL;
    auto_free char *json = convert_unlimited_rlimits(file, OF_FILE, OF_JANSSON);
    return json_loads(json, 0, NULL);
}

static int write_config(const char *bundle, const json_t *config, struct err *err) {
    auto_free char *json = need(json_dumps(config, JSON_COMPACT)),
                   *file = convert_unlimited_rlimits(json, OF_JANSSON, OF_FILE),
                   *path = need(mem_printf("%s/config.json", bundle));
    int r = piped_secret_symlink_to_tmpfs(path, err);
    return r < 0 ? r : files_write_in_dir(bundle, file, strlen(file), err, "config.json");
}

/* ---- variables ---- */

static const char *get_variable(const json_t *env, const char *name) {
    size_t i, n = strlen(name);
    const json_t *one;
    json_array_foreach(env, i, one) {
        const char *s = json_string_value(one);
        if (s && strncmp(s, name, n) == 0 && s[n] == '=') return s + n + 1;
    }
    return NULL;
}

static int set_variable(json_t *env, const char *name, const char *value) {
    size_t i, n = strlen(name);
    const json_t *one;
    auto_free char *both = need(mem_printf("%s=%s", name, value));
    json_t *new = json_string(both);
    if (!new) return -EILSEQ;
    json_array_foreach(env, i, one) {
        const char *s = json_string_value(one);
        if (s && strncmp(s, name, n) == 0 && s[n] == '=') return json_array_set_new(env, i, new);
    }
    return json_array_append_new(env, new);
}

/* ---- mounts ---- */

/* Returns the part of a STEP_MOUNT target after the digest ("t=app/x"), or NULL for other
 * mounts. */
static const char *encoded_mount_target(const char *target) {
    if (strncmp(target, STEP_MOUNT, sizeof STEP_MOUNT - 1) != 0) return NULL;
    const char *slash = strchr(target + sizeof STEP_MOUNT - 1, '/');
    return slash && (str_starts(slash, "/t=") || str_starts(slash, "/e=")) ? slash + 1 : NULL;
}

static int set_env_from_secret_file(json_t *env, const char *name, const char *file,
                                    struct err *err) {
    auto_free char *value = NULL;
    size_t n;
    int r = fd_read_file(AT_FDCWD, file, SECRET_MAX, &value, &n);
    if (r < 0) return err_set(err, r, "cannot read the secret for %s", name);
    if (strlen(value) != n || set_variable(env, name, value) < 0)
        return err_say(err, -EILSEQ, "cannot set variable %s: the secret contains binary data",
                       name);
    return 0;
}

/* Records each missing component of PATH, outermost first, as "SECONDS NANOSECONDS PATH". The time
 * is the mtime of its nearest existing ancestor. */
static void record_missing_mount_points(int root, const char *path, struct buf *left) {
    struct stat above = {0}, st;
    if (fstat(root, &above) < 0) return;
    for (const char *end = path; end && *end;) {
        end = strchr(end + 1, '/');
        size_t n = end ? (size_t) (end - path) : strlen(path);
        auto_free char *part = need(mem_strndup(path, n));
        auto_fd int fd = sys_open_in_root(root, part, O_PATH | O_CLOEXEC, 0);
        if (fd == -ENOENT)
            buf_printf(left, "%lld %ld %s\n", (long long) above.st_mtim.tv_sec,
                       above.st_mtim.tv_nsec, part);
        if (fd >= 0 && fstat(fd, &st) == 0) above = st;
    }
}

static unsigned mount_target_depth(const json_t *mount) {
    unsigned n = 0;
    for (const char *s = string_field(mount, "destination"); *s; s++) n += *s == '/' && s[1];
    return n < DEPTH_MAX ? n : DEPTH_MAX;
}

/* Sorts by depth, so that a nested mount follows its parent. */
static json_t *sort_by_depth(const json_t *mounts) {
    json_t *sorted = need(json_array()), *m;
    size_t i;
    for (unsigned depth = 0; depth <= DEPTH_MAX; depth++)
        json_array_foreach((json_t *) (uintptr_t) mounts, i, m) if (mount_target_depth(m) == depth)
            ensure(json_array_append(sorted, m) == 0);
    return sorted;
}

/* RUN --network=none: adds an empty network namespace instead of sharing the sandbox's. */
static int isolate_network(json_t *config, struct err *err) {
    json_t *all = json_object_get(json_object_get(config, "linux"), "namespaces");
    if (json_array_append_new(all, json_pack("{s:s}", "type", "network")) == 0) return 0;
    return err_say(err, -EBADMSG, "Buildah's config.json for the step has no namespaces");
}

static int apply_step_command_and_env(json_t *config, const char *name, struct err *err) {
    const char *dir = getenv("BUILD_STEPS_DIR");
    auto_free char *path = need(mem_printf("%s/%s", dir ? dir : "", name));
    json_auto_t *step = dir && !strchr(name, '/') ? json_load_file(path, 0, NULL) : NULL;
    json_t *process = json_object_get(config, "process"), *env = json_object_get(step, "env");
    int r = json_object_set(process, "args", json_object_get(step, "args"));
    for (size_t i = 0; r == 0 && i < json_array_size(env); i++) {
        auto_free char *variable = need(mem_strdup(json_string_value(json_array_get(env, i))));
        char *value = variable;
        (void) strsep(&value, "=");
        r = set_variable(json_object_get(process, "env"), variable, value);
    }
    if (r < 0) return err_say(err, -EBADMSG, "cannot read the step's command from %s", path);
    (void) json_object_set(config, STEP_INTERNAL,
                           json_object_get(step, STEP_INTERNAL)); /* may be absent */
    return json_is_true(json_object_get(step, "no_network")) ? isolate_network(config, err) : 0;
}

/* Buildah's own command is only a description, and must never run. */
static int load_command_from_step_file(json_t *config, struct err *err) {
    json_t *mounts = json_object_get(config, "mounts");
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const char *to = string_field(json_array_get(mounts, i), "destination");
        if (!str_starts(to, STEP_FILE) ||
            !str_eq(string_field(json_array_get(mounts, i), "type"), "tmpfs"))
            continue;
        int r = apply_step_command_and_env(config, to + strlen(STEP_FILE), err);
        return r < 0 ? r : json_array_remove(mounts, i);
    }
    return err_say(err, -EBADMSG, "Buildah ran a step that is not in the Dockerfile");
}

/* Moves the STEP_UPPER mounts to a new object: {TARGET: directory}. */
static json_t *extract_overlay_upper_dirs(json_t *mounts) {
    json_t *dirs = need(json_object());
    for (size_t i = json_array_size(mounts); i-- > 0;) {
        const json_t *m = json_array_get(mounts, i);
        const char *to = string_field(m, "destination");
        if (!str_starts(to, STEP_UPPER)) continue;
        ensure(json_object_set_new(dirs, to + strlen(STEP_UPPER),
                                   json_string(string_field(m, "source"))) == 0);
        ensure(json_array_remove(mounts, i) == 0);
    }
    return dirs;
}

/* Applies the mode, owner and overlay flags that are encoded in the mount's target. */
static int apply_encoded_mount_flags(json_t *mount, const char *bundle, const char *cache,
                                     struct err *err) {
    static const char has_mode[] = STEP_MOUNT STEP_MODE;
    const char *source = string_field(mount, "source"), *to = string_field(mount, "destination");
    auto_free char *secret = NULL;
    struct stat st;
    if (str_starts(to, has_mode) && stat(source, &st) == 0 && S_ISDIR(st.st_mode) &&
        chmod(source, strtoul(to + sizeof has_mode - 1, NULL, 8) & 07777) < 0)
        return err_set(err, -errno, "cannot change the mode of a cache mount");
    const char *flags = to + strlen(STEP_MOUNT);
    const bool of_context = str_starts(flags, STEP_CHOWN);
    int r = of_context ? step_source_chown(source, err) : 0;
    if (r < 0) return r;
    const bool read_only = str_starts(flags + of_context, STEP_OVERLAY_RO);
    if (read_only || str_starts(flags + of_context, STEP_OVERLAY))
        return step_source_overlay(mount, bundle, cache, read_only, err);
    r = piped_secret_resolve_placeholder(source, &secret, err);
    if (secret) ensure(json_object_set_new(mount, "source", json_string(secret)) == 0);
    return r;
}

static int resolve_mount_targets(json_t *config, const char *bundle, int root, struct buf *left,
                                 struct err *err) {
    json_t *process = json_object_get(config, "process"), *env = json_object_get(process, "env"),
           *mounts = json_object_get(config, "mounts");
    const char *cwd = string_field(process, "cwd");
    json_auto_t *caches = extract_overlay_upper_dirs(mounts);
    int r = 0;
    for (size_t i = json_array_size(mounts); r == 0 && i-- > 0;) {
        json_t *m = json_array_get(mounts, i);
        const char *was = string_field(m, "destination"), *mark = encoded_mount_target(was);
        if (!mark) continue;
        r = apply_encoded_mount_flags(m, bundle, string_field(caches, mark + 2), err);
        if (r < 0) break;
        if (*mark == 'e') {
            r = set_env_from_secret_file(env, mark + 2, string_field(m, "source"), err);
            if (r == 0) r = json_array_remove(mounts, i);
            continue;
        }
        auto_free char *whole = need(mark[2] == '/' ? mem_strdup(mark + 2)
                                                    : mem_printf("%s/%s", cwd, mark + 2)),
                       *clean = ignore_normalize_path(whole),
                       *target = need(mem_printf("/%s", clean));
        record_missing_mount_points(root, target, left);
        const char *agent = get_variable(env, "SSH_AUTH_SOCK");
        if (agent && str_eq(agent, was)) r = set_variable(env, "SSH_AUTH_SOCK", target);
        ensure(json_object_set_new(m, "destination", json_string(target)) == 0);
    }
    if (r == 0) r = json_object_set_new(config, "mounts", sort_by_depth(mounts));
    return r;
}

/* --- isolation from the host ------------------------------------------------------------------ */

/* Rejects magic links such as /proc/self/fd, which would resolve differently for crun. */
static bool is_allowed_source(const char *mountinfo, const char *bundle, const char *path,
                              bool of_cache) {
    auto_fd int fd = sys_openat2(AT_FDCWD, path, O_PATH | O_CLOEXEC, 0, RESOLVE_NO_MAGICLINKS);
    auto_free char *real = fd < 0 ? NULL : realpath(path, NULL);
    struct statx x;
    if (!real || statx(fd, "", AT_EMPTY_PATH, STATX_TYPE | STATX_MNT_ID, &x) < 0) return false;
    const struct mount_source o = {real, x.stx_mnt_id, S_ISDIR(x.stx_mode), of_cache};
    return mount_source_allowed(mountinfo, bundle, &o);
}

/* crun resolves PATH again. Nothing runs in the stage's root by then, but another build could swap
 * a symlink outside it, for example in a cache mount. */
static bool resolves_inside_stage_root(const char *path) {
    static const char merged[] = "/merged/";
    const char *layers = strstr(path, "/cache/overlay/"),
               *end = layers ? strstr(layers, merged) : NULL;
    if (!end) return true; /* not in a stage, so no image controls it */
    auto_free char *top = need(mem_strndup(path, (size_t) (end - path) + strlen(merged)));
    auto_fd int root = open(top, O_PATH | O_DIRECTORY | O_CLOEXEC);
    auto_fd int fd = sys_openat2(root, path + strlen(top), O_PATH, 0, RESOLVE_BENEATH);
    return fd >= 0;
}

/* Also checks overlays, because Buildah mounts one for each VOLUME path of an untrusted image. A
 * path that is mounted on itself, such as /sys, is Buildah's own choice. */
static bool is_allowed_mount(const char *mountinfo, const char *bundle, const json_t *mount) {
    static const char lower[] = "lowerdir=";
    const char *source = string_field(mount, "source"), *to = string_field(mount, "destination");
    bool of_cache =
        str_starts(to, STEP_MOUNT STEP_FROM_NOTHING "/") || str_starts(to, STEP_MOUNT STEP_MODE);
    const json_t *one;
    size_t i;
    json_array_foreach(json_object_get(mount, "options"), i, one) {
        const char *s = json_string_value(one);
        if (!s || !str_starts(s, lower)) continue;
        const char *path = s + sizeof lower - 1;
        if (strpbrk(path, ",:\\") || !resolves_inside_stage_root(path) ||
            !is_allowed_source(mountinfo, bundle, path, false))
            return false;
    }
    return *source != '/' || str_eq(source, to) ||
           is_allowed_source(mountinfo, bundle, source, of_cache);
}

/* Rejects host paths, and makes cgroup mounts read-only: Buildah leaves them writable, and they may
 * include other containers. */
static int reject_host_mounts_lock_cgroups(const char *bundle, const json_t *config,
                                           struct err *err) {
    auto_free char *mountinfo = NULL, *real = realpath(bundle, NULL);
    json_t *m;
    size_t i;
    if (!real) return err_set(err, -errno, "cannot access %s", bundle);
    int r = fd_read_file(AT_FDCWD, "/proc/self/mountinfo", MOUNTINFO_MAX, &mountinfo, NULL);
    if (r < 0) return err_set(err, r, "cannot read the mount table");
    json_array_foreach(json_object_get(config, "mounts"), i, m) {
        const char *to = string_field(m, "destination"), *mark = encoded_mount_target(to);
        if (!is_allowed_mount(mountinfo, real, m))
            return err_say(err, -EPERM, "the mount at %s resolves to a host path outside the build",
                           mark ? mark + 2 : to);
        if (!str_starts(string_field(m, "type"), "cgroup")) continue;
        json_t *options =
            json_pack("[s, s, s, s, s]", "rprivate", "nosuid", "noexec", "nodev", "ro");
        ensure(json_object_set_new(m, "options", options) == 0);
    }
    return 0;
}

/* Buildah leaves HOME empty. As in Docker, it comes from the step's /etc/passwd, or is "/". */
static int set_home(json_t *env, const json_t *process, int root) {
    struct user_identity user;
    const json_t *uid = json_object_get(json_object_get(process, "user"), "uid");
    auto_free char *who = need(mem_printf("%lld:0", (long long) json_integer_value(uid)));
    bool is_known = user_lookup_outside(root, who, &user, NULL) == 0;
    return set_variable(env, "HOME", is_known ? user.home : "/");
}

/* Clears nodev (see buildah.c) on the step's copy of the root mount, which debootstrap needs. The
 * device cgroup still allows only harmless devices. */
static int clear_nodev_on_root(int root, struct err *err) {
    static const struct mount_attr devices = {.attr_clr = MOUNT_ATTR_NODEV};
    int r = sys_mount_setattr(root, "", AT_EMPTY_PATH, &devices);
    return r < 0 ? err_set(err, r, "cannot enable devices for the build step") : 0;
}

static bool is_privileged(const json_t *config) {
    const json_t *all = json_object_get(json_object_get(config, "process"), "capabilities"), *one;
    size_t i;
    json_array_foreach(json_object_get(all, "bounding"), i, one) {
        const char *s = json_string_value(one);
        if (s && str_eq(s, "CAP_SYS_ADMIN")) return true;
    }
    return false;
}

/* crun allows the host's console, and config.json cannot override that. So access is restricted
 * between `create` and `start`, which Buildah runs in the bundle directory. */
static int restrict_device_access(const char *name, struct err *err) {
    auto_free char *file = NULL;
    uint32_t pid = 0;
    json_t *config = read_config(".");
    bool privileged = is_privileged(config);
    json_decref(config);
    if (privileged) return 0;
    int r = fd_read_file(AT_FDCWD, "pid", 32, &file, NULL);
    if (r == 0) file[strcspn(file, "\n")] = 0;
    if (r == 0) r = str_to_u32(file, INT32_MAX, &pid);
    if (r < 0) return err_set(err, r, "cannot read the step's pid");
    r = confine_to_default_devices((pid_t) pid, name, err);
    return r < 0 ? err_wrap(err, r, "cannot restrict the build step's device access") : 0;
}

static int exclude_and_chmod_staged_files(const json_t *how, int root, struct err *err) {
    const json_t *exclude = json_object_get(how, "exclude");
    auto_strv struct strv patterns = {0};
    for (size_t i = 0; i < json_array_size(exclude); i++)
        ensure(strv_add(&patterns, json_string_value(json_array_get(exclude, i))) == 0);
    return staged_files_exclude_and_chmod(root, string_field(how, "name"), &patterns,
                                          string_field(how, "mode"), err);
}

static int run_file_edit_or_setgid_action(const json_t *action, int root, struct err *err) {
    const json_t *edit = json_object_get(action, STEP_EDIT_FILES),
                 *repair = json_object_get(action, STEP_REPAIR_SETGID);
    if (edit) return exclude_and_chmod_staged_files(edit, root, err);
    int r = repair ? setgid_repair_created_dirs(root, json_is_true(repair))
                   : setgid_record_missing_dirs(root, string_field(action, STEP_RECORD_SETGID));
    return r < 0 ? err_set(err, r, "cannot inherit the group of a setgid directory") : 0;
}

static int run_internal_step(const json_t *action, const char *bundle, int root, struct err *err) {
    int r = run_file_edit_or_setgid_action(action, root, err);
    if (r < 0) return r;
    /* The image may have no program to run, but Buildah waits for a process. */
    const pid_t pid = fork();
    if (pid < 0) return err_set(err, -errno, "cannot start a process");
    if (pid == 0) _exit(0);
    auto_free char *text = need(mem_printf("%d", (int) pid));
    r = files_write_in_dir(bundle, text, strlen(text), err, "pid");
    return r < 0 ? r : files_write_in_dir(bundle, "", 0, err, "%s", internal_file);
}

static int prepare_bundle(const char *bundle, struct err *err) {
    json_auto_t *config = read_config(bundle);
    json_t *env = json_object_get(json_object_get(config, "process"), "env");
    const char *root = string_field(json_object_get(config, "root"), "path");
    auto_fd int fd = *root ? open(root, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    struct buf left;
    buf_init(&left, 1 << 20);
    buf_printf(&left, "%s\n", root);
    int r =
        fd < 0 || !env ? err_say(err, -EBADMSG, "Buildah's %s/config.json is damaged", bundle) : 0;
    if (r == 0) r = reject_host_mounts_lock_cgroups(bundle, config, err);
    step_seccomp_restrict(json_object_get(json_object_get(config, "linux"), "seccomp"));
    if (r == 0) r = step_limits_apply(config, err);
    if (r == 0 && !build_is_unprivileged()) r = clear_nodev_on_root(fd, err);
    if (r == 0) r = load_command_from_step_file(config, err);
    const json_t *action = json_object_get(config, STEP_INTERNAL);
    if (r == 0 && action) r = run_internal_step(action, bundle, fd, err);
    if (r == 0) r = resolve_mount_targets(config, bundle, fd, &left, err);
    if (r == 0 && str_empty(get_variable(env, "HOME")))
        r = set_home(env, json_object_get(config, "process"), fd);
    if (r == 0) r = files_write_in_dir(bundle, buf_str(&left), left.len, err, "%s", left_file);
    if (r == 0) r = write_config(bundle, config, err);
    buf_fini(&left);
    return r;
}

/* --- cleanup ---------------------------------------------------------------------------------- */

/* Removes the mount point in LINE (see record_missing_mount_points) if it is empty, and restores its parent's
 * mtime. */
static void remove_empty_mount_point(int root, char *line) {
    struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {0}};
    long long seconds;
    int at = 0;
    struct stat st;
    if (sscanf(line, "%lld %ld %n", &seconds, &times[1].tv_nsec, &at) != 2 || !at) return;
    times[1].tv_sec = (time_t) seconds;
    char *path = line + at, *name = strrchr(path, '/');
    if (!name) return;
    *name++ = 0;
    auto_fd int fd =
        sys_open_in_root(root, *path ? path : "/", O_DIRECTORY | O_RDONLY | O_CLOEXEC, 0);
    if (fd < 0 || fstatat(fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0) return;
    bool folder = S_ISDIR(st.st_mode);
    if (!folder && (!S_ISREG(st.st_mode) || st.st_size)) return;
    if (unlinkat(fd, name, folder ? AT_REMOVEDIR : 0) == 0) /* fails unless empty */
        (void) futimens(fd, times);                         /* best effort */
}

/* Runs after the step has exited and before Buildah commits the layer. */
static void remove_mount_points(void) {
    auto_free char *list = NULL;
    size_t n;
    if (fd_read_file(AT_FDCWD, left_file, 1 << 20, &list, &n) < 0) return;
    char *first = strchr(list, '\n');
    if (!first) return;
    *first++ = 0;
    auto_fd int root = open(list, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (root < 0) return;
    while (*first) { /* in reverse, so that children go before parents */
        first[strlen(first) - 1] = 0;
        char *line = strrchr(first, '\n');
        line = line ? line + 1 : first;
        remove_empty_mount_point(root, line);
        *line = 0;
    }
}

int step_main(int argc, char **argv) {
    char path[PROGRAM_PATH_MAX];
    struct err err = {0};
    for (int i = 0; i + 1 < argc; i++)
        if (str_eq(argv[i], "--bundle") && prepare_bundle(argv[i + 1], &err) < 0)
            return cli_fail(EXIT_FAILED, "%s", err.text);
    int verb = 0;
    while (verb < argc && str_starts(argv[verb], "-")) verb++;
    if (access(internal_file, F_OK) == 0) {
        if (verb < argc && str_eq(argv[verb], "state")) puts("{\"status\":\"stopped\"}");
        return 0;
    }
    if (verb < argc && str_eq(argv[verb], "start") &&
        restrict_device_access(argv[argc - 1], &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    if (verb < argc && str_eq(argv[verb], "delete")) remove_mount_points();
    /* runc cannot do without a cgroup of its own. */
    if (program_in_path("crun", path) < 0 &&
        (build_is_unprivileged() || program_in_path("runc", path) < 0))
        return cli_fail(EXIT_FAILED, "the build needs crun: install that package");
    struct strv all = {0};
    ensure(strv_add(&all, path) == 0);
    if (build_is_unprivileged()) ensure(strv_add(&all, "--cgroup-manager=disabled") == 0);
    for (int i = 0; i < argc; i++) ensure(strv_add(&all, argv[i]) == 0);
    execv(path, str_argv(all.v));
    return cli_fail(EXIT_FAILED, "%s: %s", path, err_text(errno));
}
