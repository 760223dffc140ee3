// SPDX-License-Identifier: Apache-2.0
/* Exposes secret and SSH key files as DIR/given/N if Buildah cannot use their real paths. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "build_internal.h"
#include "cli/images/files.h"
#include "piped_secret.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

static char *exposed_path(struct build *b, const char *kind, size_t i) {
    auto_free char *path = need(mem_printf("%s/given/%s%zu", b->dir, kind, i));
    return need(arena_strdup(&b->arena, path));
}

/* Uses a symlink, because Buildah splits paths at commas. */
static int symlink_file(const char *path, const char *at) {
    return symlink(path, at) < 0 ? -errno : 0;
}

static int expose_secret(struct build *b, const char *file, const char *at, struct err *err) {
    auto_free char *real = realpath(file, NULL); /* NULL for a pipe or a deleted file */
    char name[PIPED_SECRET_NAME + 1];
    struct stat st;
    int r = stat(file, &st) < 0 ? -errno : 0;
    bool plain = r == 0 && real && S_ISREG(st.st_mode);
    if (r == 0) r = plain ? symlink_file(real, at) : piped_secret_add(b->piped, file, name);
    if (r < 0) return err_set(err, r, "cannot read the secret %s", file);
    return plain ? 0
                 : files_write_in_dir(b->dir, name, PIPED_SECRET_NAME, err, "%s",
                                      at + strlen(b->dir) + 1);
}

static int expose_secrets(struct build *b, struct compose_build *w, struct err *err) {
    struct compose_build_secret *all =
        need(arena_alloc(&b->arena, (w->n_secrets + 1) * sizeof *all));
    int r = 0;
    for (size_t i = 0; r == 0 && i < w->n_secrets; i++) {
        all[i] = w->secrets[i];
        if (!all[i].file) continue;
        all[i].file = exposed_path(b, "secret", i);
        r = expose_secret(b, w->secrets[i].file, all[i].file, err);
    }
    w->secrets = all;
    return r;
}

/* "NAME=A,B" are two keys, unless there is a file of that name. */
static int expose_ssh_keys_with_commas(struct build *b, struct compose_build *w, struct err *err) {
    size_t n = 0;
    while (w->ssh && w->ssh[n]) n++;
    const char **all = need(arena_alloc(&b->arena, (n + 1) * sizeof *all));
    for (size_t i = 0; i < n; i++) {
        const char *path = strchr(w->ssh[i], '=') + 1;
        all[i] = w->ssh[i];
        if (*path != '/' || !strchr(path, ',') || access(path, F_OK) < 0) continue;
        const char *at = exposed_path(b, "ssh", i);
        int r = symlink_file(path, at);
        if (r < 0) return err_set(err, r, "cannot create %s", at);
        auto_free char *text = need(mem_printf("%.*s%s", (int) (path - all[i]), all[i], at));
        all[i] = need(arena_strdup(&b->arena, text));
    }
    w->ssh = all;
    return 0;
}

int build__expose_secret_files(struct build *b, struct err *err) {
    auto_free char *dir = need(mem_printf("%s/given", b->dir));
    struct compose_build *w = need(arena_alloc(&b->arena, sizeof *w));
    *w = *b->what;
    b->what = w;
    b->piped = sys_memfd_create("secrets", MFD_CLOEXEC);
    if (b->piped < 0) return err_set(err, b->piped, "cannot create a memfd for secrets");
    (void) fd_remove_tree(AT_FDCWD, dir); /* left by a killed build with the same PID */
    int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    r = expose_secrets(b, w, err);
    return r < 0 ? r : expose_ssh_keys_with_commas(b, w, err);
}
