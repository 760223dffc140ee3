// SPDX-License-Identifier: Apache-2.0
#include "runtime/criu/run.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/container/criu.h"
#include "runtime/criu/parse.h"

enum { ARGUMENT_MAX = PROGRAM_PATH_MAX + 64, LOG_BYTES = 8192 };

void run_add_argument(struct run *r, const char *fmt, ...) {
    char word[ARGUMENT_MAX];
    va_list ap;
    va_start(ap, fmt);
    int n = vsnprintf(word, sizeof word, fmt, ap);
    va_end(ap);
    if (!r->error) r->error = n < 0 || n >= ARGUMENT_MAX ? -ENAMETOOLONG : strv_add(&r->argv, word);
}

static int make_work_dir(struct err *err) {
    static const char *const tools[] = {"tar", "gzip"}; /* CRIU archives tmpfs mounts with these */
    char path[PROGRAM_PATH_MAX], link[16];
    int r = sys_mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL);
    if (r == 0)
        r = sys_mount("orlop-criu", CRIU_WORK_DIR, "tmpfs", MS_NOSUID | MS_NODEV, "mode=700");
    if (r == 0 &&
        (chdir(CRIU_WORK_DIR) < 0 || mkdir("bin", 0700) < 0 || mkdir("plugins", 0700) < 0))
        r = -errno;
    for (size_t i = 0; r == 0 && i < array_len(tools); i++) {
        if (program_in_path(tools[i], path) < 0)
            return err_say(err, -ENOENT, "criu needs %s, which is not installed", tools[i]);
        snprintf(link, sizeof link, "bin/%s", tools[i]);
        if (symlink(path, link) < 0) r = -errno;
    }
    return r < 0 ? err_set(err, r, "cannot create a directory for criu") : 0;
}

int run_begin(struct run *r, const char *criu, const char *verb, struct err *err) {
    run_add_argument(r, "%s", criu);
    run_add_argument(r, "%s", verb);
    run_add_argument(r, "--no-default-config");
    run_add_argument(r, "--libdir=" CRIU_WORK_DIR "/plugins");
    run_add_argument(r, "--work-dir=" CRIU_WORK_DIR);
    run_add_argument(r, "--images-dir=/proc/self/fd/%d", CRIU_DIR);
    run_add_argument(r, "--verbosity=1");
    run_add_argument(r, "--manage-cgroups=ignore");
    run_add_argument(r,
                     "--tcp-close"); /* connections cannot survive: the restored address differs */
    run_add_argument(r, "--file-locks");
    return make_work_dir(err);
}

[[noreturn]] static void exec_criu(const char **argv, int log, bool mortal) {
    static char path[] = "PATH=" CRIU_WORK_DIR "/bin";
    int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if ((!mortal || prctl(PR_SET_PDEATHSIG, SIGKILL) == 0) && dup2(null, 0) == 0 &&
        dup2(log, 1) == 1 && dup2(log, 2) == 2)
        (void) execve(*argv, str_argv(argv), (char *[]){path, NULL});
    dprintf(log, "%s: %s\n", *argv, err_text(errno));
    _exit(127);
}

int run_criu(struct run *r, bool mortal, struct err *err) {
    char text[LOG_BYTES], cause[ERR_TEXT_MAX];
    if (r->error) return err_set(err, r->error, "criu's arguments");
    auto_fd int log = open("log", O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    pid_t pid = log < 0 ? -1 : _Fork();
    if (pid < 0) return err_set(err, -errno, "cannot start criu");
    if (pid == 0) exec_criu(r->argv.v, log, mortal);
    int status = program_wait(pid);
    if (status <= 0) return status < 0 ? err_set(err, status, "cannot wait for criu") : 0;
    if (WIFSIGNALED(status))
        return err_say(err, -EIO, "criu was killed by signal %d", WTERMSIG(status));
    ssize_t n = pread(log, text, sizeof text - 1, 0);
    text[n < 0 ? 0 : n] = 0;
    criu_parse_error(text, cause, sizeof cause);
    return *cause ? err_say(err, -EIO, "criu failed: %s", cause)
                  : err_say(err, -EIO, "criu exited with code %d", WEXITSTATUS(status));
}

void run_fini(struct run *r) {
    strv_fini(&r->argv);
}
