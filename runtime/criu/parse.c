// SPDX-License-Identifier: Apache-2.0
#include "runtime/criu/parse.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"

/* A blank is \040. */
static void unescape(char *s) {
    for (const char *from = s; (*s = *from) != 0; s++, from++) {
        if (*from != '\\' || strspn(from + 1, "01234567") < 3) continue;
        *s = (char) ((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0'));
        from += 3;
    }
}

static bool is_own(const char *device, const char *type, const char *host) {
    static const char *const types[] = {"proc ", "sysfs ", "devpts ", "mqueue ", "tmpfs "};
    char field[32];
    snprintf(field, sizeof field, " %.24s /", device);
    for (size_t i = 0; i < array_len(types); i++)
        if (str_starts(type, types[i])) return !strstr(host, field);
    return false;
}

/* proc(5): ID PARENT DEVICE ROOT TARGET OPTIONS... - TYPE ... */
int criu_parse_mounts(char *container, const char *host, struct strv *ret, struct err *err) {
    enum { DEVICE = 2, TARGET = 4 };
    for (char *line; (line = strsep(&container, "\n")) != NULL && *line;) {
        char *field[TARGET + 1];
        for (size_t i = 0; i <= TARGET; i++) field[i] = strsep(&line, " ");
        const char *type = line ? strstr(line, " - ") : NULL;
        if (!type) return err_say(err, -EBADMSG, "cannot parse the container's mount table");
        char *target = field[TARGET];
        if (str_eq(target, "/") || is_own(field[DEVICE], type + 3, host)) continue;
        unescape(target);
        if (strchr(target, ']'))
            return err_say(err, -EINVAL, "criu does not support mount paths that contain ]");
        if (strv_add(ret, target) < 0) return err_set(err, -ENOMEM, "its mounts");
    }
    return 0;
}

/* "(00.01) 1: Error (criu/mount.c:12): mnt: What: why". Without that mark: what a shell or the loader has said. */
void criu_parse_error(char *log, char *ret, size_t size) {
    /* What it tries at its start and does without; and the line before it names a program that has failed. */
    static const char *const harmless[] = {"RLIMIT_NOFILE for self", "Unable to create tun",
                                           "execvp(\"ip", "execvp(\"sh\"", "): exited, status="};
    *ret = 0;
    for (char *line; (line = strsep(&log, "\n")) != NULL;) {
        const char *mark = strstr(line, "Error ("), *words = mark ? strstr(mark, "): ") : NULL;
        bool counts = words || !*ret;
        for (size_t i = 0; counts && i < array_len(harmless); i++)
            counts = !strstr(line, harmless[i]);
        if (!counts) continue;
        snprintf(ret, size, "%s", words ? words + 3 : line);
        str_make_printable(ret, "");
        if (words) return;
    }
}
