// SPDX-License-Identifier: Apache-2.0
#include "entry.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/timestamp.h"
#include "request.h"

enum { XATTR_BYTES = 4096 }; /* ext4 keeps all attributes of a file in one block */

/* Copies LINE's name if its ID is the wanted one. Lines of /etc/passwd and /etc/group begin with NAME:PASSWORD:ID. */
static void copy_name_if_id_matches(char *line, void *ctx) {
    struct entry_name *wanted = ctx;
    const char *name = strsep(&line, ":");
    uint32_t id;
    (void) strsep(&line, ":");
    if (!*wanted->text && line && str_to_u32(strsep(&line, ":"), UINT32_MAX, &id) == 0 &&
        id == wanted->id)
        snprintf(wanted->text, sizeof wanted->text, "%s", name);
}

static json_t *cached_user_or_group_name(struct entry_name *last, const char *file, uint32_t id) {
    if (!*last->text || last->id != id) {
        *last = (struct entry_name){.id = id};
        if (fd_each_line(file, copy_name_if_id_matches, last) < 0 || !*last->text)
            snprintf(last->text, sizeof last->text, "%u", id);
    }
    return json_string_sanitized(last->text);
}

/* In the format of Go, which E2B uses. */
static json_t *format_mode_string(mode_t mode) {
    const char *type = S_ISDIR(mode)                    ? "d"
                       : S_ISLNK(mode)                  ? "L"
                       : S_ISBLK(mode) || S_ISCHR(mode) ? "D"
                       : S_ISFIFO(mode)                 ? "p"
                       : S_ISSOCK(mode)                 ? "S"
                                                        : "";
    char flags[8], permissions[] = "rwxrwxrwx";
    snprintf(flags, sizeof flags, "%s%s%s%s%s", type, mode & S_ISUID ? "u" : "",
             mode & S_ISGID ? "g" : "", S_ISCHR(mode) ? "c" : "", mode & S_ISVTX ? "t" : "");
    for (unsigned i = 0; i < 9; i++)
        if (!(mode & 0400U >> i)) permissions[i] = '-';
    return json_sprintf("%s%s", *flags ? flags : "-", permissions);
}

json_t *entry_time_json(struct timespec t) {
    const time_t end_of_year_9999 = 253402300799;
    char text[TIMESTAMP_MAX];
    if (t.tv_sec < 0 || t.tv_sec > end_of_year_9999) return NULL;
    return json_string(timestamp_precise(t, 9, text));
}

static json_t *link_target_of(const char *path) {
    char target[PATH_MAX] = "";
    if (realpath(path, target)) return json_string_sanitized(target);
    const ssize_t n = readlink(path, target, sizeof target - 1);
    target[n < 0 ? 0 : n] = 0;
    return json_string_sanitized(target);
}

json_t *entry_xattr_metadata_json(const char *path) {
    char names[XATTR_BYTES], value[XATTR_BYTES];
    json_t *all = json_object();
    const ssize_t len = listxattr(path, names, sizeof names);
    for (const char *name = names; name - names < len; name += strlen(name) + 1) {
        if (!str_starts(name, ENTRY_METADATA_PREFIX)) continue;
        const ssize_t n = getxattr(path, name, value, sizeof value);
        if (n >= 0) /* skips what is not UTF-8 */
            (void) json_object_set_new(all, name + strlen(ENTRY_METADATA_PREFIX),
                                       json_stringn(value, (size_t) n));
    }
    return all;
}

json_t *entry_stat_to_json(const char *path, struct entry_names *names) {
    struct stat st;
    if (lstat(path, &st) < 0) return NULL;
    const char *type = S_ISDIR(st.st_mode)   ? "FILE_TYPE_DIRECTORY"
                       : S_ISLNK(st.st_mode) ? "FILE_TYPE_SYMLINK"
                                             : "FILE_TYPE_FILE";
    return json_pack("{s:o, s:s, s:o, s:o, s:i, s:o, s:o, s:o, s:o*, s:o*, s:o}", "name",
                     json_string_sanitized(path[1] ? strrchr(path, '/') + 1 : path), "type", type,
                     "path", json_string_sanitized(path), "size",
                     json_sprintf("%jd", (intmax_t) st.st_size), "mode", (int) (st.st_mode & 0777),
                     "permissions", format_mode_string(st.st_mode), "owner",
                     cached_user_or_group_name(&names->owner, "/etc/passwd", st.st_uid), "group",
                     cached_user_or_group_name(&names->group, "/etc/group", st.st_gid),
                     "modifiedTime", entry_time_json(st.st_mtim), "symlinkTarget",
                     S_ISLNK(st.st_mode) ? link_target_of(path) : NULL, "metadata",
                     entry_xattr_metadata_json(path));
}
