// SPDX-License-Identifier: Apache-2.0
#include "ssh.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

enum { SSH_FAILED = 255, LINE_BYTES = 1024, POLL_INTERVAL_MS = 200 };

static bool copy_validated_url_part(char *to, size_t size, const char *from, size_t n,
                                    const char *allowed) {
    if (!n || n >= size || *from == '-' || strspn(from, allowed) < n) return false;
    memcpy(to, from, n);
    return true;
}

static bool parse_authority(const char *s, struct ssh_target *t) {
    const char *at = strrchr(s, '@');
    uint32_t port = 0;
    if (at && !copy_validated_url_part(t->user, sizeof t->user, s, (size_t) (at - s),
                                       NAME_CHARACTERS "@"))
        return false;
    if (at) s = at + 1;
    bool ipv6 = *s == '[';
    s += ipv6;
    size_t n = strcspn(s, ipv6 ? "]" : ":");
    if (!copy_validated_url_part(t->host, sizeof t->host, s, n, NAME_CHARACTERS ":") ||
        (ipv6 && !s[n]))
        return false;
    s += n + ipv6;
    if (!*s) return true;
    return *s == ':' && str_to_u32(s + 1, UINT16_MAX, &port) == 0 && port &&
           copy_validated_url_part(t->port, sizeof t->port, s + 1, strlen(s + 1), "0123456789");
}

int ssh_parse(const char *url, struct ssh_target *ret, struct err *err) {
    *ret = (struct ssh_target){0};
    if (str_starts(url, SSH_SCHEME) && parse_authority(url + strlen(SSH_SCHEME), ret)) return 0;
    /* The text is not repeated, because it may contain a password. */
    return err_say(
        err, -EINVAL,
        "invalid SSH address: expected [USER@]HOST[:PORT], with an IPv6 address in brackets");
}

static void add_two_args(struct strv *argv, const char *first, const char *second) {
    ensure(strv_add(argv, first) == 0 && strv_add(argv, second) == 0);
}

int ssh_start(struct ssh *s, const char *url, const char *command, int in, int out,
              struct err *err) {
    return ssh_start_forwarding(s, url, NULL, command, in, out, err);
}

int ssh_start_forwarding(struct ssh *s, const char *url, const char *forward, const char *command,
                         int in, int out, struct err *err) {
    auto_strv struct strv argv = {0};
    struct ssh_target t;
    char program[PROGRAM_PATH_MAX];
    int ends[2], r = ssh_parse(url, &t, err);
    *s = (struct ssh){.errors = -1};
    if (r < 0) return r;
    if (program_in_path("ssh", program) < 0) return err_say(err, -ENOENT, "ssh is not installed");
    add_two_args(&argv, "sh", "-c");
    add_two_args(&argv, "trap '' INT; exec \"$0\" -T \"$@\"", program);
    /* Three lost keepalives end a shared connection about as soon as a new one would time out. */
    add_two_args(&argv, "-oConnectTimeout=15", "-oServerAliveInterval=5");
    /* Like scp, disable ssh_config's forwardings and RemoteCommand, which are meant for interactive logins. */
    add_two_args(&argv, forward ? "-oExitOnForwardFailure=yes" : "-oClearAllForwardings=yes",
                 "-oRemoteCommand=none");
    if (forward) add_two_args(&argv, "-L", forward);
    if (forward)
        add_two_args(&argv, "-S", "none"); /* a shared connection would keep the port open */
    if (*t.user) add_two_args(&argv, "-l", t.user);
    if (*t.port) add_two_args(&argv, "-p", t.port);
    add_two_args(&argv, t.host, command);
    if (pipe2(ends, O_CLOEXEC) < 0) return err_set(err, -errno, "cannot create a pipe");
    auto_fd int reader = ends[0], writer = ends[1];
    const struct program_fd fds[] = {
        {in, STDIN_FILENO}, {out, STDOUT_FILENO}, {writer, STDERR_FILENO}};
    r = program_spawn("/bin/sh", argv.v, fds, array_len(fds), false, &s->pid);
    if (r < 0) return err_set(err, r, "cannot start ssh");
    s->errors = steal_fd(&reader);
    return 0;
}

static volatile sig_atomic_t caught;

static void on_signal(int number) {
    caught = number;
}

static bool has_exited(pid_t pid) {
    siginfo_t info = {0};
    return waitid(P_PID, (id_t) pid, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || info.si_pid;
}

/* A ControlPersist process can keep the pipe open after ssh has exited. */
static bool read_byte(const struct ssh *s, char *ret) {
    for (bool exited = false; !caught; exited = has_exited(s->pid)) {
        if (poll(&(struct pollfd){.fd = s->errors, .events = POLLIN}, 1,
                 exited ? 0 : POLL_INTERVAL_MS) > 0)
            return read(s->errors, ret, 1) == 1;
        if (exited) break;
    }
    return false;
}

static bool relay_stderr_until_marker(struct ssh *s, const char *marker) {
    for (bool more = true; more;) {
        char line[LINE_BYTES], c = 0;
        size_t n = 0;
        while (n + 1 < sizeof line && (more = read_byte(s, &c)) && c != '\n')
            if (c != '\r') line[n++] = c;
        line[n] = 0;
        if (marker && str_ends(line, marker)) return true;
        s->bad_host_key |= strstr(line, "Host key verification failed") != NULL;
        s->denied |= strstr(line, "Permission denied (") != NULL;
        str_make_printable(line, "\t");
        if (n) fprintf(stderr, "%s\n", line);
    }
    return false;
}

bool ssh_relay_stderr_until(struct ssh *s, const char *marker) {
    static const int signals[] = {SIGINT, SIGTERM};
    struct sigaction ours = {.sa_handler = on_signal}, saved[array_len(signals)];
    caught = 0;
    for (size_t i = 0; i < array_len(signals); i++)
        if (sigaction(signals[i], NULL, &saved[i]) == 0 && saved[i].sa_handler != SIG_IGN)
            (void) sigaction(signals[i], &ours, NULL);
    bool found = relay_stderr_until_marker(s, marker);
    fd_close(&s->errors);
    for (size_t i = 0; i < array_len(signals); i++) (void) sigaction(signals[i], &saved[i], NULL);
    if (!caught) return found;
    (void) kill(s->pid, SIGTERM);
    s->interrupted = true;
    (void) raise(caught);
    return false;
}

int ssh_wait(struct ssh *s, struct err *err) {
    int status = program_wait(s->pid);
    s->pid = 0;
    if (s->interrupted) return err_say(err, -EINTR, "interrupted");
    if (status >= 0 && WIFEXITED(status) && WEXITSTATUS(status) != SSH_FAILED)
        return WEXITSTATUS(status);
    if (s->bad_host_key)
        return err_say(err, -EACCES,
                       "the host key is unknown or has changed; connect once with ssh to verify "
                       "it, or add it to known_hosts");
    if (s->denied)
        return err_say(err, -EACCES, "ssh cannot log in; check the user name and your key");
    return err_say(err, -ECONNRESET, "the SSH connection failed or was lost");
}

void ssh_kill(struct ssh *s) {
    if (!s->pid) return;
    fd_close(&s->errors);
    (void) kill(s->pid, SIGKILL);
    (void) program_wait(s->pid);
    s->pid = 0;
}
