// SPDX-License-Identifier: Apache-2.0
#include "runtime/backup/restic.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"

enum {
    RESTIC_POLL_MS = 100,
    RESTIC_PROGRESS_MS = 1000,
    RESTIC_STOP_MS = 3000, /* for removing its lock after SIGINT */
    RESTIC_KEYS_MAX = 16 << 10,
    RESTIC_TRIES = 3,
    RESTIC_EXIT_INCOMPLETE =
        3, /* restic saved a snapshot without the files that it could not read */
    RESTIC_READ_BYTES = 4096,
};

/* Descriptors for restic. The first three become its standard streams; the rest keep their numbers. */
enum {
    PASS_IN,
    PASS_OUT,
    PASS_ERR,
    PASS_URL,
    PASS_PASSWORD,
    PASS_S3_KEYS,
    PASS_DIRECTORY,
    PASS__N
};

struct restic_process {
    const struct restic *restic;
    const struct restic_command *command;
    struct strv argv, env;
    int passed[PASS__N], out, errors;
    int setup_error; /* the first one */
    pid_t pid;
    struct restic_messages messages;
    struct err failure; /* why restic is being stopped */
};

/* ---- starting ---- */

static void record_setup_error(struct restic_process *p, int r) {
    if (r < 0 && !p->setup_error) p->setup_error = r;
}

/* Takes ownership of TEXT. NULL records -ENOMEM. */
static void append_owned_string(struct restic_process *p, struct strv *to, char *text) {
    record_setup_error(p, text ? strv_add(to, text) : -ENOMEM);
    mem_free(text);
}

static void add_arguments(struct restic_process *p, const char *const *args) {
    for (; *args; args++) record_setup_error(p, strv_add(&p->argv, *args));
}

static void pass_text_as_memfd(struct restic_process *p, int slot, const char *variable,
                               const char *text) {
    int fd = p->passed[slot] = memfd_create("restic", MFD_CLOEXEC);
    record_setup_error(p, fd < 0 ? -errno : fd_pwrite_all(fd, text, strlen(text), 0));
    if (variable) append_owned_string(p, &p->env, mem_printf("%s=/proc/self/fd/%d", variable, fd));
}

static void create_output_pipe(struct restic_process *p, int slot, int *ret) {
    int ends[2] = {-1, -1};
    if (pipe2(ends, O_CLOEXEC) < 0) record_setup_error(p, -errno);
    *ret = ends[0];
    p->passed[slot] = ends[1];
}

static void pass_credentials(struct restic_process *p) {
    const Orlop__BackupRepository *repository = p->restic->repository;
    struct buf keys;
    buf_init(&keys, RESTIC_KEYS_MAX);
    buf_puts(&keys, "[default]\n");
    for (size_t i = 0; i < repository->n_credentials; i++) {
        const Orlop__KeyValue *c = repository->credentials[i];
        /* In backquotes, '#' and ';' start no comment. */
        if (str_eq(c->key, "AWS_ACCESS_KEY_ID"))
            buf_printf(&keys, "aws_access_key_id = `%s`\n", c->value);
        else if (str_eq(c->key, "AWS_SECRET_ACCESS_KEY"))
            buf_printf(&keys, "aws_secret_access_key = `%s`\n", c->value);
        else
            append_owned_string(p, &p->env, mem_printf("%s=%s", c->key, c->value));
    }
    record_setup_error(p, buf_error(&keys));
    pass_text_as_memfd(p, PASS_S3_KEYS, "AWS_SHARED_CREDENTIALS_FILE", buf_str(&keys));
    buf_fini(&keys);
    /* Without keys, restic queries the cloud metadata service. This URL, with no host, prevents that. */
    record_setup_error(p, strv_add(&p->env, "AWS_CONTAINER_CREDENTIALS_FULL_URI=disabled:"));
}

static void prepare_environment(struct restic_process *p) {
    static const char *const inherited[] = {"PATH",        "HOME",       "SSL_CERT_FILE",
                                            "HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY",
                                            "https_proxy", "http_proxy", "no_proxy"};
    const struct restic *r = p->restic;
    for (size_t i = 0; i < array_len(inherited); i++) {
        const char *value = getenv(inherited[i]);
        if (value) append_owned_string(p, &p->env, mem_printf("%s=%s", inherited[i], value));
    }
    /* A detached mount has no other path. restic also finds the previous snapshot by this path. */
    record_setup_error(p, strv_add(&p->env, "PWD=/proc/self/cwd"));
    append_owned_string(p, &p->env, mem_printf("TMPDIR=%s", r->temp_dir));
    append_owned_string(p, &p->env, mem_printf("RESTIC_CACHE_DIR=%s", r->cache_dir));
    append_owned_string(p, &p->env, mem_printf("RESTIC_KEY_HINT=%s", r->key_id));
    if (p->command->feature)
        append_owned_string(p, &p->env, mem_printf("RESTIC_FEATURES=%s", p->command->feature));
    pass_text_as_memfd(p, PASS_URL, "RESTIC_REPOSITORY_FILE", r->repository->url);
    pass_text_as_memfd(p, PASS_PASSWORD, "RESTIC_PASSWORD_FILE", r->password);
    pass_credentials(p);
}

/* env(1) changes the directory, because posix_spawn would wait for a FUSE request to this thread. */
static void prepare_command(struct restic_process *p, const char *program) {
    const struct restic_command *c = p->command;
    int dir = p->passed[PASS_DIRECTORY] =
        c->mount ? fcntl(c->mount->root, F_DUPFD_CLOEXEC, PASS_URL)
                 : open(c->directory ? c->directory : "/", O_PATH | O_CLOEXEC);
    if (dir < 0) record_setup_error(p, -errno);
    add_arguments(p, RESTIC_ARGS("setpriv", "--pdeathsig", "KILL", "env", "-C"));
    append_owned_string(p, &p->argv, mem_printf("/proc/self/fd/%d", dir));
    add_arguments(p, RESTIC_ARGS(program));
    add_arguments(p, c->args);
    pass_text_as_memfd(p, PASS_IN, NULL, c->input ? c->input : "");
    create_output_pipe(p, PASS_OUT, &p->out);
    create_output_pipe(p, PASS_ERR, &p->errors);
}

static int spawn_restic(struct restic_process *p, const char *setpriv) {
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attr;
    sigset_t none, all;
    sigemptyset(&none);
    sigfillset(&all);
    ensure(posix_spawn_file_actions_init(&files) == 0 && posix_spawnattr_init(&attr) == 0);
    int r = posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                                POSIX_SPAWN_SETSID);
    if (!r) r = posix_spawnattr_setsigmask(&attr, &none);
    if (!r) r = posix_spawnattr_setsigdefault(&attr, &all);
    for (int i = 0; !r && i < PASS__N; i++)
        r = posix_spawn_file_actions_adddup2(&files, p->passed[i],
                                             i <= PASS_ERR ? i : p->passed[i]);
    if (!r)
        r = posix_spawn(&p->pid, setpriv, &files, &attr, str_argv(p->argv.v), str_argv(p->env.v));
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&files);
    return -r;
}

static int start_restic(struct restic_process *p, struct err *err) {
    char restic[PROGRAM_PATH_MAX], setpriv[PROGRAM_PATH_MAX];
    if (program_in_path("restic", restic) < 0)
        return err_say(err, -ENOPKG, "restic is not installed; install the package 'restic'");
    if (program_in_path("setpriv", setpriv) < 0)
        return err_say(err, -ENOPKG, "setpriv is not installed; install the package 'util-linux'");
    prepare_environment(p);
    prepare_command(p, restic);
    int r = p->setup_error ? p->setup_error : spawn_restic(p, setpriv);
    for (size_t i = 0; i < PASS__N; i++) fd_close(&p->passed[i]);
    strv_fini(&p->argv);
    strv_fini(&p->env);
    return r < 0 ? err_set(err, r, "cannot start restic") : 0;
}

/* ---- running ---- */

/* restic reports the progress of a restore only from version 0.16 on. */
static uint64_t bytes_written_by(pid_t pid) {
    static const char key[] = "wchar:";
    char path[32];
    auto_free char *text = NULL;
    snprintf(path, sizeof path, "/proc/%d/io", pid);
    if (fd_read_file(AT_FDCWD, path, RESTIC_READ_BYTES, &text, NULL) < 0) return 0;
    const char *line = strstr(text, key);
    return line ? strtoull(line + sizeof key, NULL, 10) : 0;
}

/* Closes *FD at end of file or on an error. */
static size_t read_pipe_or_close(int *fd, char data[static RESTIC_READ_BYTES]) {
    ssize_t n = read(*fd, data, RESTIC_READ_BYTES);
    if (n == 0 || (n < 0 && errno != EINTR)) fd_close(fd);
    return n > 0 ? (size_t) n : 0;
}

static int poll_restic(struct restic_process *p, struct err *err) {
    struct view_mount *mount = p->command->mount;
    struct pollfd fds[] = {{.fd = p->out, .events = POLLIN},
                           {.fd = p->errors, .events = POLLIN},
                           {.fd = mount ? mount->device : -1, .events = POLLIN}};
    int r = poll(fds, array_len(fds), RESTIC_POLL_MS) < 0 && errno != EINTR ? -errno : 0;
    char data[RESTIC_READ_BYTES];
    if (fds[1].revents)
        restic_messages_add(&p->messages, data, read_pipe_or_close(&p->errors, data));
    size_t n = fds[0].revents ? read_pipe_or_close(&p->out, data) : 0;
    if (n && p->command->output) r = buf_add(p->command->output, data, n);
    if (r < 0) return err_set(err, r, "cannot read the output of restic");
    if (fds[2].revents && (r = view_mount_serve_one_request(mount, err)) < 0) return r;
    if (p->messages.failed) return restic_messages_to_error(&p->messages, err);
    return *p->restic->cancel ? err_say(err, -ECANCELED, "the operation was cancelled") : 0;
}

/* Runs until restic has closed its output, which it does by exiting. */
static void supervise_restic(struct restic_process *p) {
    const struct view_mount *mount = p->command->mount;
    int64_t kill_ms = INT64_MAX, progress_ms = clock_mono_ms() + RESTIC_PROGRESS_MS;
    while (p->out >= 0 || p->errors >= 0) {
        int r = poll_restic(p, p->failure.code ? NULL : &p->failure);
        int64_t now_ms = clock_mono_ms();
        if (r < 0 && kill_ms == INT64_MAX) {
            kill(p->pid, SIGINT);
            kill_ms = now_ms + RESTIC_STOP_MS;
        }
        if (now_ms >= kill_ms) kill(-p->pid, SIGKILL);
        if (now_ms < progress_ms) continue;
        progress_ms = now_ms + RESTIC_PROGRESS_MS;
        p->restic->progress(p->restic->ctx, mount ? mount->read_bytes : bytes_written_by(p->pid),
                            p->messages.retried);
    }
}

static int reap_restic(struct restic_process *p, struct err *err) {
    int status = program_wait(p->pid);
    if (p->failure.code) return err_say(err, p->failure.code, "%s", p->failure.text);
    if (status < 0) return err_set(err, status, "cannot wait for restic");
    if (WIFSIGNALED(status))
        return err_say(err, -EIO, "restic was killed by signal %d", WTERMSIG(status));
    const struct view_mount *mount = p->command->mount;
    if (mount && mount->changed.code && (!status || WEXITSTATUS(status) == RESTIC_EXIT_INCOMPLETE))
        return err_say(err, -ETXTBSY, "%s", mount->changed.text);
    restic_messages_add(&p->messages, "\n", 1);
    if (p->command->skipped_snapshot) *p->command->skipped_snapshot = p->messages.skipped_snapshot;
    bool failed = (status && !restic_messages_only_xattr_errors(&p->messages)) ||
                  (p->messages.skipped_snapshot && p->command->strict);
    return failed ? restic_messages_to_error(&p->messages, err) : 0;
}

static int run_restic_once(const struct restic *r, const struct restic_command *c,
                           struct err *err) {
    auto_free struct restic_process *p = mem_zalloc(sizeof *p);
    if (!p) return err_set(err, -ENOMEM, "cannot start restic");
    p->restic = r;
    p->command = c;
    p->out = p->errors = -1;
    if (c->output) buf_reset(c->output);
    int result = start_restic(p, err);
    if (result == 0) {
        supervise_restic(p);
        result = reap_restic(p, err);
    }
    fd_close(&p->out);
    fd_close(&p->errors);
    return result;
}

int restic_run(const struct restic *r, const struct restic_command *c, struct err *err) {
    for (int i = 0; i < RESTIC_TRIES; i++) {
        int result = run_restic_once(r, c, err);
        if (result != -ENOTCONN && result != -EAGAIN) return result;
    }
    if (err) err->code = -EIO;
    return -EIO;
}

bool restic_has_feature(const struct restic *r, const char *name) {
    const struct restic_command probe = {.args = RESTIC_ARGS("features"), .feature = name};
    struct err ignored = {0};
    return run_restic_once(r, &probe, &ignored) == 0;
}
