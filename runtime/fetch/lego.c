// SPDX-License-Identifier: Apache-2.0
/* The client sends the token. The solver responds with an error text, which is empty on success. The client then shuts
 * down its side of the socket, and the solver exits after lego has removed the record. */
#include "runtime/fetch/lego.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <grp.h>
#include <linux/mount.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/openssl.h"
#include "proto/platform/helper.h"
#include "proto/platform/host_programs.h"
#include "proto/platform/sys.h"
#include "runtime/fetch/lego_endpoint.h"

enum {
    LEGO_UID = 65533, /* not `nobody`: HAProxy runs as that user, and could read the credentials */
    LEGO_REMOVE_MS = 90000,
    LEGO_LOG_MAX = 1 << 20,
    LEGO_SECRET_MIN = 6, /* shorter values, such as timeouts, are not redacted */
};

#define LEGO_HOME "/tmp"
#define LEGO_ACCOUNT "orlop@localhost"
#define LEGO_KEY LEGO_ACCOUNT ".key"

struct lego {
    char path[PROGRAM_PATH_MAX], version[HOST_PROGRAM_VERSION_MAX];
    struct strv env;
};

static int drop_privileges(struct err *err) {
    int r = unshare(CLONE_NEWNS) < 0 ? -errno : sys_mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL);
    if (!r) r = sys_mount("tmpfs", LEGO_HOME, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "size=1m");
    if (r < 0) return err_set(err, r, "cannot mount a directory for lego");
    pid_t parent = getppid();
    /* A change of user clears the parent-death signal. */
    if (chdir(LEGO_HOME) < 0 || setgroups(0, NULL) < 0 || setgid(LEGO_UID) < 0 ||
        setuid(LEGO_UID) < 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
        prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
        return err_set(err, -EPERM, "cannot change to user %d for lego", LEGO_UID);
    return 0;
}

/* The DNS record's value depends on the account key. lego 4.9 does not read PKCS #8. */
static int write_account_key(const char *pem, const char *dir) {
    char path[128];
    (void) snprintf(path, sizeof path, "%s/" LEGO_KEY, dir);
    int r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r < 0) return r;
    auto_key EVP_PKEY *key = cert__parse_key(pem);
    BIO *out = BIO_new_file(path, "w");
    bool ok =
        key && out && PEM_write_bio_PrivateKey_traditional(out, key, NULL, NULL, 0, NULL, NULL);
    BIO_free(out);
    return ok ? 0 : -EIO;
}

/* lego reads most variables NAME from the file in NAME_FILE, which keeps the value out of the environment. That does not
 * work for the cloud vendors' libraries, or for a few switches. */
static bool is_read_from_environment(const char *name) {
    static const char *const patterns[] = {"*_FILE",
                                           "*_MODE",
                                           "*_DEBUG",
                                           "*_PROXY",
                                           "*_proxy",
                                           "SSL_CERT_DIR",
                                           "LEGO_*",
                                           "AKAMAI_*",
                                           "AWS_*",
                                           "AZURE_*",
                                           "GOOGLE_APPLICATION_CREDENTIALS",
                                           "OS_*"};
    for (size_t i = 0; i < array_len(patterns); i++)
        if (fnmatch(patterns[i], name, 0) == 0) return true;
    return false;
}

static int add_credential(struct strv *env, const char *provider, const char *line) {
    size_t n = strcspn(line, "=");
    auto_free char *name = mem_strndup(line, n);
    if (!name) return -ENOMEM;
    if (!line[n] || is_read_from_environment(name)) return strv_add(env, line);
    auto_free char *entry = mem_printf("%s_FILE=" LEGO_HOME "/%s", name, name);
    int r = entry ? strv_add(env, entry) : -ENOMEM;
    /* The user's own program may read either form. */
    if (!r && str_eq(provider, "exec")) r = strv_add(env, line);
    return r < 0 ? r : fd_replace_file(AT_FDCWD, name, line + n + 1, strlen(line + n + 1), 0600);
}

static int build_environment(const char *provider, const struct strv *credentials,
                             struct strv *env) {
    static const char *const inherited[] = {
        "PATH=", "SSL_CERT_FILE=", "HTTPS_PROXY=", "https_proxy=", "NO_PROXY=", "no_proxy="};
    int r = strv_add(env, "HOME=" LEGO_HOME);
    if (!r) r = strv_add(env, "LEGO_CA_CERTIFICATES=" LEGO_ENDPOINT_PEM);
    if (!r) r = strv_add(env, "LEGO_LOG_FORMAT=text"); /* lego 5 would use colours */
    for (char **entry = environ; *entry; entry++)
        for (size_t i = 0; !r && i < array_len(inherited); i++)
            if (str_starts(*entry, inherited[i])) r = strv_add(env, *entry);
    for (size_t i = 0; !r && i < credentials->n; i++)
        r = add_credential(env, provider, credentials->v[i]);
    return r;
}

static int split_credentials(const char *text, struct strv *ret) {
    auto_free char *copy = mem_strdup(text);
    int r = copy ? 0 : -ENOMEM;
    for (char *rest = copy, *line; !r && (line = strsep(&rest, "\n"));)
        if (*line) r = strv_add(ret, line);
    return r;
}

/* Returns a pidfd. */
static int spawn_lego(const struct lego *l, const char *const *argv, const char *input) {
    auto_fd int in = open(input, O_RDONLY | O_CLOEXEC);
    auto_fd int log = open("log", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    pid_t parent = getpid(), pid = in < 0 || log < 0 ? -1 : fork();
    if (pid) return pid < 0 ? -errno : sys_pidfd_open(pid, 0);
    (void) signal(SIGPIPE, SIG_DFL);
    if (dup2(in, STDIN_FILENO) >= 0 && dup2(log, STDOUT_FILENO) >= 0 &&
        dup2(log, STDERR_FILENO) >= 0 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 &&
        getppid() == parent)
        execve(l->path, str_argv(argv), str_argv(l->env.v));
    dprintf(log, "cannot execute %s: %s\n", l->path, err_text(-errno));
    _exit(127);
}

/* Debian's 4.9.1 reports no version. */
static bool is_lego_4(const struct lego *l) {
    return version_is_older(l->version, "5");
}

/* lego 4 uses a key that it finds in the account's directory. lego 5 would replace that, and has a command to import one,
 * which asks for confirmation. -ECHILD: that command failed. */
static int import_account(const struct lego *l, const char *pem, struct lego_endpoint *endpoint) {
    static const char key[] = LEGO_KEY;
    const char *argv[] = {"lego",    "accounts",   "recover",       "--server", endpoint->url,
                          "--email", LEGO_ACCOUNT, "--private-key", key,        NULL};
    char dir[96];
    int status;
    (void) snprintf(dir, sizeof dir, ".lego/accounts/127.0.0.1_%u/" LEGO_ACCOUNT "/keys",
                    endpoint->port);
    if (is_lego_4(l)) return write_account_key(pem, dir);
    int r = write_account_key(pem, LEGO_HOME);
    if (!r) r = fd_replace_file(AT_FDCWD, "input.txt", "Y\n", 2, 0600);
    auto_fd int pidfd = r < 0 ? r : spawn_lego(l, argv, "input.txt");
    if (pidfd < 0) return pidfd;
    while (lego_endpoint_serve_one_request(endpoint, pidfd)) {
    }
    return wait(&status) > 0 && status == 0 ? 0 : -ECHILD;
}

/* Returns a pidfd. lego 4 takes the options before the command, and lego 5 after it. */
static int spawn_lego_order(const struct lego *l, const struct acme_order *order, const char *url) {
    const char *const options[] = {"--server",  url,          "--accept-tos",
                                   "--email",   LEGO_ACCOUNT, "--domains",
                                   order->host, "--dns",      order->dns.provider};
    const char *argv[16] = {"lego", "run"};
    size_t n = is_lego_4(l) ? 1 : 2;
    for (size_t i = 0; i < array_len(options); i++) argv[n++] = options[i];
    if (*order->dns.resolver) {
        argv[n++] = "--dns.resolvers";
        argv[n++] = order->dns.resolver;
    }
    /* lego 5 would also wait for the node's resolver, which may have cached that the record does not exist. */
    argv[n] = is_lego_4(l) ? "run" : "--dns.propagation.disable-rns";
    return spawn_lego(l, argv, "/dev/null");
}

/* Some providers put the request's URL, including the token, into their errors. */
static void redact_credentials(char *text, const struct strv *credentials) {
    for (size_t i = 0; i < credentials->n; i++) {
        const char *equals = strchr(credentials->v[i], '=');
        size_t n = equals ? strlen(equals + 1) : 0;
        for (char *at = text; n >= LEGO_SECRET_MIN && (at = strstr(at, equals + 1)); at += 3) {
            memset(at, '*', 3);
            memmove(at + 3, at + n, strlen(at + n) + 1);
        }
    }
}

static void format_error_from_log(const struct strv *credentials,
                                  char ret[static ACME_REFUSAL_MAX]) {
    auto_free char *log = NULL;
    const char *reason = "it printed no error", *hint = "";
    size_t n;
    if (fd_read_file(AT_FDCWD, "log", LEGO_LOG_MAX, &log, &n) == 0) {
        if (strstr(log, "flag provided but not defined")) hint = " (Orlop needs lego 4 or 5)";
        if (strstr(log, "dns.hetzner.com") || strstr(log, "missing: HETZNER_API_KEY"))
            hint = " (Hetzner's current API needs lego 4.27 or later, and HETZNER_API_TOKEN)";
        if (strstr(log, "unrecognized DNS provider"))
            hint = " (Debian's lego omits some providers; the lego project's own build has all)";
        redact_credentials(log, credentials);
        for (char *rest = log, *line; (line = strsep(&rest, "\n"));)
            if (*line) reason = line + strspn(line, "0123456789/: \t"); /* skips the timestamp */
    }
    (void) snprintf(ret, ACME_REFUSAL_MAX, "lego failed: %.450s%s", reason, hint);
}

/* Returns lego's pidfd. -ECHILD: lego has failed, and its log has the reason. */
static int set_up_and_start_lego(const struct acme_order *order, const struct strv *credentials,
                                 struct lego_endpoint *endpoint, struct err *err) {
    struct lego l = {0};
    int r = drop_privileges(err);
    if (r < 0) return r;
    if (program_in_path("lego", l.path) < 0)
        return err_say(err, -ENOENT, "the DNS challenge needs lego: install it on every scheduler");
    host_program_version(host_program_named("lego"), l.path, l.version);
    r = lego_endpoint_open(endpoint, err);
    if (r < 0) return r;
    r = build_environment(order->dns.provider, credentials, &l.env);
    if (!r) r = import_account(&l, order->account_key, endpoint);
    if (!r) r = spawn_lego_order(&l, order, endpoint->url);
    strv_fini(&l.env);
    return r < 0 ? err_set(err, r, "cannot start lego") : r;
}

[[noreturn]] static void run_dns_challenge_solver(const struct acme_order *order, int client) {
    char token[ACME_TOKEN_MAX] = "", error[ACME_REFUSAL_MAX] = "";
    struct lego_endpoint endpoint = {.host = order->host, .token = token, .validated = client};
    struct strv credentials = {0};
    struct err err = {0};
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || recv(client, token, sizeof token - 1, 0) <= 0 ||
        !acme_is_token(token) || split_credentials(order->dns.credentials, &credentials) < 0)
        _exit(1);
    (void) signal(SIGPIPE, SIG_IGN);
    int lego = set_up_and_start_lego(order, &credentials, &endpoint, &err);
    while (lego >= 0 && !endpoint.published && lego_endpoint_serve_one_request(&endpoint, lego)) {
    }
    if (lego < 0 && lego != -ECHILD)
        (void) snprintf(error, sizeof error, "%s", err.text);
    else if (!endpoint.published)
        format_error_from_log(&credentials, error);
    (void) send(client, error, sizeof error, MSG_NOSIGNAL);
    while (endpoint.published && lego_endpoint_serve_one_request(&endpoint, lego)) {
    }
    _exit(0);
}

int lego_fork_dns_solver(const struct acme_order *order, struct err *err) {
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return err_set(err, -errno, "cannot start the DNS solver");
    auto_fd int ours = pair[0], theirs = pair[1];
    pid_t pid = fork();
    if (pid) return pid < 0 ? err_set(err, -errno, "cannot start the DNS solver") : steal_fd(&ours);
    fd_close(&ours);
    (void) close(HELPER_CONTROL);
    run_dns_challenge_solver(order, theirs);
}

bool lego_publish_dns_record(int solver, const char *token, char error[static ACME_REFUSAL_MAX]) {
    if (send(solver, token, strlen(token), MSG_NOSIGNAL) < 0 ||
        poll(&(struct pollfd){.fd = solver, .events = POLLIN}, 1, ACME_PROPAGATION_MS) <= 0 ||
        recv(solver, error, ACME_REFUSAL_MAX, 0) != ACME_REFUSAL_MAX)
        (void) snprintf(error, ACME_REFUSAL_MAX, "lego was killed or timed out");
    error[ACME_REFUSAL_MAX - 1] = 0;
    return !*error;
}

void lego_remove_dns_record(int solver) {
    (void) shutdown(solver, SHUT_WR);
    (void) poll(&(struct pollfd){.fd = solver, .events = POLLIN}, 1, LEGO_REMOVE_MS);
}
