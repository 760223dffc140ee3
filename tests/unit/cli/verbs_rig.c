// SPDX-License-Identifier: Apache-2.0
#include "verbs_rig.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fake.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { OUT_MAX = 16 << 20 };

static void redirect(struct rig *r, int fd, const char *name, int flags) {
    char path[128];
    snprintf(path, sizeof path, "%s/%s", r->dir, name);
    int to = open(path, flags | O_CLOEXEC, 0600);
    assert_true(to >= 0);
    r->saved[fd] = fcntl(fd, F_DUPFD_CLOEXEC, 10);
    assert_true(dup2(to, fd) == fd);
    close(to);
}

static char *take_back(struct rig *r, int fd, const char *name) {
    char path[128];
    char *text = NULL;
    size_t n;
    dup2(r->saved[fd], fd);
    close(r->saved[fd]);
    if (!name) return NULL;
    snprintf(path, sizeof path, "%s/%s", r->dir, name);
    assert_int_equal(fd_read_file(AT_FDCWD, path, OUT_MAX, &text, &n), 0);
    unlink(path);
    return text;
}

int verb(struct rig *r, const char *line) {
    char copy[512], *argv[32] = {0};
    int argc = 0;
    snprintf(copy, sizeof copy, "%s", line);
    for (char *save = NULL, *w = strtok_r(copy, " ", &save); w; w = strtok_r(NULL, " ", &save))
        argv[argc++] = w;
    struct cli cli = {.run_dir = r->run, .state_dir = r->run};
    const struct cli_command *v = cli_commands;
    while (v->name && !str_eq(v->name, argv[0])) v++;
    mem_free(r->out);
    mem_free(r->err);
    redirect(r, 0, "in", O_RDONLY | O_CREAT);
    redirect(r, 1, "out", O_WRONLY | O_CREAT | O_TRUNC);
    redirect(r, 2, "err", O_WRONLY | O_CREAT | O_TRUNC);
    int code = v->run(&cli, argc, argv);
    fflush(stdout);
    fflush(stderr);
    r->out = take_back(r, 1, "out");
    r->err = take_back(r, 2, "err");
    take_back(r, 0, NULL);
    strv_fini(&cli.project.files);
    strv_fini(&cli.project.env_files);
    strv_fini(&cli.project.profiles);
    return code;
}

void write_file(struct rig *r, const char *name, const char *text) {
    char path[128];
    snprintf(path, sizeof path, "%s/%s", r->dir, name);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, text, strlen(text), 0600), 0);
}

int setup(void **state) {
    struct rig *r = mem_zalloc(sizeof *r);
    snprintf(r->dir, sizeof r->dir, "%s/orlop-cli-XXXXXX", P_tmpdir);
    if (!mkdtemp(r->dir)) return -1;
    snprintf(r->run, sizeof r->run, "%s/run", r->dir);
    if (mkdir(r->run, 0700) < 0 || chdir(r->dir) < 0) return -1;
    (void) signal(SIGPIPE, SIG_IGN);
    r->fake = fake_start(r->run);
    *state = r;
    return 0;
}

int teardown(void **state) {
    struct rig *r = *state;
    if (r->fake) fake_stop(r->fake);
    int e = chdir("/");
    e |= fd_remove_tree(AT_FDCWD, r->dir);
    mem_free(r->out);
    mem_free(r->err);
    mem_free(r);
    return e;
}
