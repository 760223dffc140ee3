// SPDX-License-Identifier: Apache-2.0
#include "runtime/criu/parse.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/platform/mountinfo.h"

static bool is_container_only_mount(const char *device, const char *type, const char *host) {
    static const char *const types[] = {"proc", "sysfs", "devpts", "mqueue", "tmpfs"};
    char field[32];
    snprintf(field, sizeof field, " %.24s /", device);
    for (size_t i = 0; i < array_len(types); i++)
        if (str_eq(type, types[i])) return !strstr(host, field);
    return false;
}

int criu_parse_external_mounts(char *container, const char *host, struct strv *ret,
                               struct err *err) {
    for (char *line; (line = strsep(&container, "\n")) != NULL && *line;) {
        struct mountinfo m;
        if (!mountinfo_parse(line, &m))
            return err_say(err, -EBADMSG, "cannot parse the container's mount table");
        if (str_eq(m.point, "/") || is_container_only_mount(m.device, m.type, host)) continue;
        if (strchr(m.point, ']'))
            return err_say(err, -EINVAL, "criu does not support mount paths that contain ]");
        if (strv_add(ret, m.point) < 0)
            return err_set(err, -ENOMEM, "cannot list the container's mounts");
    }
    return 0;
}

/* Extracts the first error, from a line such as "(00.01) 1: Error (criu/mount.c:12): mnt: What:
 * why". Falls back to the first other line, which may come from a shell or the dynamic loader. */
void criu_parse_error(char *log, char *ret, size_t size) {
    /* Failed startup probes, and an exit status line that follows the real error. */
    static const char *const harmless[] = {"RLIMIT_NOFILE for self", "Unable to create tun",
                                           "execvp(\"ip", "execvp(\"sh\"", "): exited, status="};
    *ret = 0;
    for (char *line; (line = strsep(&log, "\n")) != NULL;) {
        const char *mark = strstr(line, "Error ("), *message = mark ? strstr(mark, "): ") : NULL;
        bool counts = message || !*ret;
        for (size_t i = 0; counts && i < array_len(harmless); i++)
            counts = !strstr(line, harmless[i]);
        if (!counts) continue;
        snprintf(ret, size, "%s", message ? message + 3 : line);
        str_make_printable(ret, "");
        if (message) return;
    }
}
