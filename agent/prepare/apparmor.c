// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/apparmor.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/microvm.h"
#include "proto/model/node_files.h"
#include "proto/model/tenant.h"
#include "proto/platform/program.h"

#define DOCKER_PROFILE "docker-default" /* means PROFILE, unless Docker has loaded it */
#define PROFILE APPARMOR_DEFAULT_PROFILE

enum { LIST_MAX = 4 << 20, PARSER_TIMEOUT_MS = 60000, PROC_TEXT_MAX = 64 };

/* Capabilities, seccomp and namespaces already govern mounts, signals and tracing, and a service that was granted them
 * must keep working. The profile is a second barrier in front of the kernel interfaces that masks.c covers. */
static const char profile_text[] =
    "profile " PROFILE " flags=(attach_disconnected,mediate_deleted) {\n"
    "  file,\n"
    "  capability,\n"
    "  network,\n"
    "  unix,\n"
    "  dbus,\n"
    "  signal,\n"
    "  ptrace,\n"
    "  mount,\n"
    "  umount,\n"
    "  pivot_root,\n"
    "  deny /proc/{kcore,sysrq-trigger} rwklx,\n"
    "  deny /proc/sys/kernel/{core_pattern,hotplug,modprobe,poweroff_cmd} w,\n"
    "  deny /sys/kernel/uevent_helper w,\n"
    "  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,\n"
    "}\n";

enum profile_state { NO_APPARMOR, MISSING, LOADED };

/* Not cached: aa-remove-unknown and aa-teardown unload the profile. */
static enum profile_state profile_state(const char *name) {
    auto_free char *list = NULL;
    if (fd_read_file(AT_FDCWD, "/sys/kernel/security/apparmor/profiles", LIST_MAX, &list, NULL) < 0)
        return NO_APPARMOR;
    for (char *rest = list, *line; (line = strsep(&rest, "\n")) != NULL;)
        if (str_starts(line, name) && str_starts(line + strlen(name), " (")) return LOADED;
    return MISSING;
}

static int load_profile_with_parser(struct err *err) {
    static const char replace[] = "--replace", no_cache[] = "--skip-cache";
    char path[PROGRAM_PATH_MAX], output[256] = "";
    const char *const argv[] = {path, replace, no_cache, NULL};
    int r = program_in_path("apparmor_parser", path);
    if (r == 0) r = program_run(path, argv, profile_text, PARSER_TIMEOUT_MS, output, sizeof output);
    if (r == 0) return 0;
    output[strcspn(output, "\n")] = 0;
    return err_say(err, -EIO, "apparmor_parser: %s", r < 0 ? err_text(r) : output);
}

static bool load_profile_and_report(const struct paths *paths) {
    struct err err = {0};
    const bool loaded = load_profile_with_parser(&err) == 0;
    if (!loaded)
        log_warn("apparmor.load", "err=\"%s\" next=\"containers get no default profile\"",
                 err.text);
    int r = apparmor_error_save(paths, err.text);
    if (r < 0) log_warn("apparmor.load", "what=\"cannot save the result\" err=\"%s\"", err_text(r));
    return loaded;
}

void apparmor_load_default(const struct paths *paths) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static bool failed;
    pthread_mutex_lock(&lock);
    if (!failed && profile_state(PROFILE) == MISSING) failed = !load_profile_and_report(paths);
    pthread_mutex_unlock(&lock);
}

const char *apparmor_profile_of(const char *app, const Orlop__Service *s) {
    static char name[] = PROFILE;
    if (str_eq(s->apparmor, DOCKER_PROFILE) && profile_state(DOCKER_PROFILE) != LOADED)
        return profile_state(PROFILE) == LOADED ? name : "";
    /* The profiles of host processes accept signals and tracing only from unconfined peers. */
    bool exempt = s->privileged || str_eq(s->pid_mode, "host") || microvm_wanted(s) ||
                  (s->apparmor_unconfined && !tenant_of(app).set);
    return *s->apparmor || exempt || profile_state(PROFILE) != LOADED ? s->apparmor : name;
}

static bool read_file_prefix(const char *path, char ret[static PROC_TEXT_MAX]) {
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t n = fd < 0 ? -1 : fd_read_full(fd, ret, PROC_TEXT_MAX - 1);
    ret[n > 0 ? n : 0] = 0;
    return n > 0;
}

bool apparmor_pid_has_default_profile(int pid, bool is_init) {
    char path[2 * PROC_TEXT_MAX], text[PROC_TEXT_MAX];
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", pid, pid);
    if (!is_init)
        snprintf(text, sizeof text, "%d", pid);
    else if (!read_file_prefix(path, text))
        return false;
    text[strcspn(text, " ")] = 0;
    snprintf(path, sizeof path, "/proc/%s/attr/apparmor/current", text);
    return read_file_prefix(path, text) && str_starts(text, PROFILE " (");
}

int apparmor_check_profile_loaded(const char *name, struct err *err) {
    if (!*name || str_eq(name, DOCKER_PROFILE)) return 0;
    enum profile_state state = profile_state(name);
    if (state == NO_APPARMOR) return err_say(err, -EOPNOTSUPP, "this node has no AppArmor");
    if (state == LOADED || str_eq(name, PROFILE)) return 0; /* a start loads the default */
    return err_say(err, -ENOENT, "this node has not loaded the profile %s", name);
}
