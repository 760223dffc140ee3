// SPDX-License-Identifier: Apache-2.0
#include "process.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum { ENV_SPARE = 3 }; /* HOME, PATH, TERM */

int process__init(struct process *p, const char **argv, size_t n_argv, const char **env,
                  size_t n_env, struct err *err) {
    *p = (struct process){.stdio = {-1, -1, -1}, .status_fd = -1, .go_fd = -1};
    if (n_argv == 0 || str_empty(argv[0])) return err_say(err, -EINVAL, "no command specified");
    if (n_argv > PROCESS_STRINGS_MAX || n_env > PROCESS_STRINGS_MAX)
        return err_say(err, -E2BIG, "the command has more than %d arguments or variables",
                       PROCESS_STRINGS_MAX);
    p->argv = argv;
    p->n_argv = n_argv;
    p->env = env;
    p->n_env = n_env;
    return 0;
}

int process__keep(struct process *p, const int32_t *keep, size_t n_keep, const int *fds,
                  size_t n_fds, struct err *err) {
    if (n_keep > LIMIT_KEEP_FDS)
        return err_say(err, -E2BIG, "invalid container request: more than %d descriptors to keep",
                       LIMIT_KEEP_FDS);
    for (size_t i = 0; i < n_keep; i++) {
        if (keep[i] < 0 || (size_t) keep[i] >= n_fds || fds[keep[i]] < 0)
            return err_say(err, -EINVAL,
                           "invalid container request: a file descriptor to inherit is missing");
        p->keep[i] = fds[keep[i]];
    }
    p->n_keep = n_keep;
    return 0;
}

/* Both end with a NULL. */
size_t process__strings_room(size_t n_argv, size_t n_env) {
    return (n_argv + 1 + n_env + ENV_SPARE + 1) * sizeof(char *);
}

/* The room, all zero, is there already when the child has no memory of its own. */
int process__take_strings(struct process *p, struct err *err) {
    size_t room = process__strings_room(p->n_argv, p->n_env);
    const char **all = p->strings ? p->strings : p->few;
    if (!p->strings && room > sizeof p->few)
        all = mmap(NULL, room, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (all == MAP_FAILED) return err_set(err, -errno, "arguments");
    memcpy(all, p->argv, p->n_argv * sizeof *all);
    p->argv = all;
    all += p->n_argv + 1;
    if (p->n_env) memcpy(all, p->env, p->n_env * sizeof *all);
    p->env = all;
    return 0;
}

static size_t env_index(const struct process *p, const char *name) {
    size_t len = strlen(name);
    for (size_t i = p->n_env; i-- > 0;) /* the last one wins, as in a shell */
        if (strncmp(p->env[i], name, len) == 0 && p->env[i][len] == '=') return i;
    return SIZE_MAX;
}

const char *process__env(const struct process *p, const char *name) {
    size_t i = env_index(p, name);
    return i == SIZE_MAX ? NULL : p->env[i] + strlen(name) + 1;
}

static void set_default(struct process *p, const char *name, char *assignment) {
    size_t i = env_index(p, name);
    if (i == SIZE_MAX)
        p->env[p->n_env++] = assignment;
    else if (p->env[i][strlen(name) + 1] == 0)
        p->env[i] = assignment;
}

void process__complete_env(struct process *p) {
    static char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    static char term[] = "TERM=xterm";
    memcpy(p->home, "HOME=", 5);
    memcpy(p->home + 5, p->who.home, strlen(p->who.home) + 1);
    set_default(p, "HOME", p->home);
    set_default(p, "PATH", path);
    if (p->tty) set_default(p, "TERM", term);
}
