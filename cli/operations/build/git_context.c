// SPDX-License-Identifier: Apache-2.0
#include "git_context.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"

/* In a Git hook, the variables that are unset here name the user's own repository. A server may refuse a shallow fetch,
 * or one by commit ID; the second attempt fetches everything. The umask makes the image independent of the user's. */
static const char script[] =
    "set -e; cd \"$1\"; umask 022\n"
    "unset GIT_DIR GIT_WORK_TREE GIT_INDEX_FILE GIT_OBJECT_DIRECTORY GIT_COMMON_DIR\n"
    "git init -q tree; cd tree\n"
    "git remote add -- origin \"$2\"\n"
    "if git fetch -q --depth 1 -- origin \"$3\" 2>/dev/null; then\n"
    "    git checkout -q FETCH_HEAD --\n"
    "else\n"
    "    git fetch -q --tags origin '+refs/heads/*:refs/remotes/origin/*' HEAD:refs/default\n"
    "    [ \"$3\" != HEAD ] || set -- '' '' refs/default\n"
    "    git checkout -q \"$3\" --\n"
    "fi\n"
    "git submodule -q update --init --recursive\n"
    "find . -name .git -prune -exec rm -rf {} +\n";

static int check_out(char *into, char *url, char *ref, struct err *err) {
    char git[PROGRAM_PATH_MAX];
    const char *argv[] = {"sh", "-c", script, "sh", into, url, ref, NULL};
    const struct program_fd output = {STDERR_FILENO, STDOUT_FILENO};
    pid_t pid;
    if (*ref == '-') return err_say(err, -EINVAL, "invalid Git reference '%s'", ref);
    if (program_in_path("git", git) < 0)
        return err_say(err, -ENOENT, "a Git context needs git on this machine");
    int r = program_spawn("/bin/sh", argv, &output, 1, false, &pid);
    if (r < 0) return err_set(err, r, "cannot start /bin/sh");
    /* The URL may contain a password. */
    return program_wait(pid) == 0 ? 0
                                  : err_say(err, -EIO, "cannot fetch %s of the Git context", ref);
}

/* A link in the repository must not turn one of the user's directories into the context. */
static int resolve_context_subdirectory(struct git_context *g, const char *directory,
                                        struct err *err) {
    auto_free char *top = realpath(g->temporary, NULL),
                   *path = need(mem_printf("%s/tree/%s/.", g->temporary, directory));
    auto_free char *tree = need(mem_printf("%s/tree", top ? top : g->temporary));
    g->dir = realpath(path, NULL);
    if (g->dir && str_starts(g->dir, tree)) return 0;
    return err_say(err, -ENOENT, "the Git context has no directory '%s'", directory);
}

int git_context_fetch(const char *text, struct git_context *ret, struct err *err) {
    auto_free char *url =
        need(mem_printf("%s%s", str_starts(text, "github.com/") ? "https://" : "", text));
    char *directory = url, head[] = "HEAD";
    (void) strsep(&directory, "#");
    char *ref = strsep(&directory, ":");
    const char *tmp = getenv("TMPDIR");
    auto_free char *temporary =
        need(mem_printf("%s/orlop-git-XXXXXX", str_empty(tmp) ? "/tmp" : tmp));
    *ret = (struct git_context){0};
    if (!mkdtemp(temporary)) return err_set(err, -errno, "cannot create %s", temporary);
    ret->temporary = steal_ptr(&temporary);
    int r = check_out(ret->temporary, url, str_empty(ref) ? head : ref, err);
    return r < 0 ? r : resolve_context_subdirectory(ret, directory ? directory : "", err);
}

void git_context_remove(struct git_context *g) {
    if (g->temporary) (void) fd_remove_tree(AT_FDCWD, g->temporary);
    mem_free(g->temporary);
    mem_free(g->dir);
}
