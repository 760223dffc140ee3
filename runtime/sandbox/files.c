// SPDX-License-Identifier: Apache-2.0
/* The sandbox file API: stat, list, mkdir, move and remove. Downloads and uploads are in transfer.c. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "entry.h"
#include "handlers.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { LIST_ENTRIES_MAX = 50000 };

static int load_account_and_resolve_path(const struct request *q, const char *key,
                                         struct account *a, char path[static PATH_MAX],
                                         struct err *err) {
    int r = account_load(q->user, a, err);
    return r < 0 ? r : account_resolve_path(a, json_text(q->message, key), path, err);
}

static int respond_with_entry(struct request *q, const char *path, struct err *err) {
    json_t *entry = entry_stat_to_json(path, &(struct entry_names){0});
    if (!entry) return err_set(err, errno == ENOTDIR ? -ENOENT : -errno, "%s", path);
    return response_send_json(q, json_pack("{s:o}", "entry", entry));
}

int files_stat(struct request *q, struct err *err) {
    auto_account struct account a = {0};
    char path[PATH_MAX];
    int r = load_account_and_resolve_path(q, "path", &a, path, err);
    return r < 0 ? r : respond_with_entry(q, path, err);
}

struct listing {
    json_t *entries;
    struct entry_names names;
    char path[PATH_MAX];
};

static int read_sorted_dir_names(const char *path, struct strv *ret) {
    auto_dir DIR *d = opendir(path);
    int r = d ? 0 : -errno;
    for (const struct dirent *e; r == 0 && (e = fd_next_entry(d)) != NULL;)
        r = ret->n > LIST_ENTRIES_MAX ? -E2BIG : strv_add(ret, e->d_name);
    strv_sort(ret);
    return r;
}

/* Entries that vanish meanwhile are skipped. */
static int list_directory(struct listing *l, json_int_t depth) {
    const size_t len = l->path[1] ? strlen(l->path) : 0;
    struct strv names = {0};
    int r = read_sorted_dir_names(l->path, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++) {
        if ((size_t) snprintf(l->path + len, PATH_MAX - len, "/%s", names.v[i]) >= PATH_MAX - len) {
            r = -ENAMETOOLONG;
            break;
        }
        json_t *entry = entry_stat_to_json(l->path, &l->names);
        const bool descend = depth > 1 && str_eq(json_text(entry, "type"), "FILE_TYPE_DIRECTORY");
        if (entry && json_array_append_new(l->entries, entry) < 0) r = -ENOMEM;
        if (json_array_size(l->entries) > LIST_ENTRIES_MAX) r = -E2BIG;
        if (r == 0 && descend) r = list_directory(l, depth - 1);
        if (r == -ENOENT) r = 0;
    }
    strv_fini(&names);
    return r;
}

int files_list(struct request *q, struct err *err) {
    auto_account struct account a = {0};
    json_auto_t *entries = json_array();
    struct listing l = {.entries = entries};
    int r = load_account_and_resolve_path(q, "path", &a, l.path, err);
    if (r < 0) return r;
    r = list_directory(&l, json_integer_value(json_object_get(q->message, "depth")));
    if (r == -E2BIG)
        return err_say(err, r, "a listing can have at most %d entries", LIST_ENTRIES_MAX);
    return r < 0 ? err_set(err, r, "cannot list %s", l.path)
                 : response_send_json(q, json_pack("{s:O}", "entries", entries));
}

int files_make_dir(struct request *q, struct err *err) {
    auto_account struct account a = {0};
    char path[PATH_MAX];
    struct stat st;
    int r = load_account_and_resolve_path(q, "path", &a, path, err);
    if (r == 0) r = account_make_parents(&a, path, err);
    if (r < 0) return r;
    if (mkdir(path, 0755) == 0 && chown(path, a.id.uid, a.id.gid) == 0)
        return respond_with_entry(q, path, err);
    r = -errno;
    if (r == -EEXIST && (stat(path, &st) < 0 || !S_ISDIR(st.st_mode))) r = -ENOTDIR;
    return err_set(err, r, "cannot create %s", path);
}

int files_move(struct request *q, struct err *err) {
    auto_account struct account a = {0};
    char from[PATH_MAX], to[PATH_MAX];
    int r = load_account_and_resolve_path(q, "source", &a, from, err);
    if (r == 0) r = account_resolve_path(&a, json_text(q->message, "destination"), to, err);
    if (r == 0 && faccessat(AT_FDCWD, from, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
        r = err_set(err, -errno, "%s", from);
    if (r == 0) r = account_make_parents(&a, to, err);
    if (r < 0) return r;
    if (rename(from, to) == 0) return respond_with_entry(q, to, err);
    return errno == EXDEV
               ? err_say(err, -EINVAL,
                         "cannot rename %.100s: it is on another file system; run `mv` instead",
                         from)
               : err_set(err, -errno, "cannot rename %s", from);
}

int files_remove(struct request *q, struct err *err) {
    auto_account struct account a = {0};
    char path[PATH_MAX];
    int r = load_account_and_resolve_path(q, "path", &a, path, err);
    if (r < 0) return r;
    if (!*json_text(q->message, "path") || !path[1])
        return err_say(err, -EINVAL, "the path to remove is empty or the root directory");
    r = fd_remove_tree(AT_FDCWD, path);
    return r < 0 ? err_set(err, r, "cannot remove %s", path) : response_send_json(q, json_object());
}
