// SPDX-License-Identifier: Apache-2.0
/* Runs git in a jail. The credential is in files of the jail's home directory, never in arguments or the environment. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/codec/base64.h"
#include "proto/validate/source_settings.h"
#include "worker.h"

enum {
    OUTPUT_MAX = 64 << 10,
    TEXT_MAX = 200,
    LIST_MAX = 16 << 20,
    FETCH_TIMEOUT_MS = 15 * 60 * 1000
};

/* $1 is the URL and $2 the ref. Submodules that fail and LFS pointers are removed, and listed in /home. The Git directories are deleted, so that they reach neither builds nor mounts. */
static const char check_out_script[] =
    "set -e; cd /" WORKER_CHECKOUT "; git init -q --template= --object-format=\"$3\"\n"
    "git remote add -- origin \"$1\"\n"
    "git fetch -q --depth=1 --no-tags -- origin \"$2\"\n"
    "git log -1 --no-show-signature --format='%H%n%an%n%s' 'FETCH_HEAD^{commit}'\n"
    "exec >&2; git checkout -q --detach 'FETCH_HEAD^{commit}'\n"
    "[ ! -e .gitmodules ] || git ls-files -z --stage | sed -zn 's/^160000 [^\\t]*\\t//p' |\n"
    "    xargs -0rn1 sh -c 'git --literal-pathspecs submodule update -q --init --recursive "
    "--depth=1 -- \"$0\" ||\n"
    "        { printf \"%s\\\\0\" \"$0\" >>/home/submodules; rm -rf -- \"$0\"; }'\n"
    "remove_lfs_pointers='git ls-files -z \":(attr:filter=lfs)\" | xargs -0r grep -slZ \"^version "
    "https://git-lfs\" -- |\n"
    "    xargs -0r realpath -sz -- | tee -a /home/lfs | xargs -0r rm -f --'\n"
    "sh -c \"$remove_lfs_pointers\"\n"
    "[ ! -e .gitmodules ] || git submodule foreach -q --recursive \"$remove_lfs_pointers\" || [ -e "
    "/home/submodules ]\n"
    "find . -name .git -prune -exec rm -rf {} +\n";

static void add_percent_encoded(struct buf *to, const char *text) {
    for (const char *c = text; *c; c++) buf_printf(to, "%%%02x", (unsigned char) *c);
}

static void add_stored_credential(struct buf *to, const char *scheme, const char *host,
                                  const Orlop__SourceCredentials *m) {
    buf_printf(to, "%s://", scheme);
    add_percent_encoded(to, *m->token_user ? m->token_user : "git");
    buf_putc(to, ':');
    add_percent_encoded(to, m->token);
    buf_printf(to, "@%s\n", host);
}

/* Git gives a stored credential only to its own server, also after a redirect. An extra header would go to any. */
static int add_token(struct buf *config, const char *url, const Orlop__SourceCredentials *m,
                     struct err *err) {
    const char *start = strstr(url, "://") + 3;
    auto_free char *host = need(mem_strndup(start, strcspn(start, "/")));
    buf_puts(config, "[credential]\nhelper = \"!f() { [ $1 != get ] || git credential-store --file "
                     "/home/credentials get; }; f\"\n");
    /* A submodule on the same server often has an SSH URL, for which the token is of no use. */
    buf_printf(config, "[url \"%.*s/\"]\ninsteadOf = \"git@%.*s:\"\n",
               (int) ((size_t) (start - url) + strlen(host)), url, (int) strcspn(host, ":"), host);

    struct buf stored;
    buf_init(&stored, (size_t) 8 * SOURCE_CREDENTIAL_MAX);
    add_stored_credential(&stored, "https", host, m);
    if (str_starts(url, "http://")) add_stored_credential(&stored, "http", host, m);
    const int r = jail_write_file("home/credentials", buf_str(&stored), err);
    buf_fini(&stored);
    return r;
}

/* For polls, to which the server's challenge and the credential helper would add a third of the CPU time. */
static int write_direct_config(const Orlop__SourceCredentials *m, struct err *err) {
    auto_free char *plain =
        need(mem_printf("%s:%s", *m->token_user ? m->token_user : "git", m->token));
    auto_free char *encoded = need(base64_of_text(plain));
    auto_free char *text = need(mem_printf(
        "[http]\nfollowRedirects = false\nextraHeader = Authorization: Basic %s\n", encoded));
    return jail_write_file("home/direct", text, err);
}

int git_write_config_and_credentials(struct source_worker *w, struct err *err) {
    const Orlop__SourceCredentials *m = w->job->credentials;
    struct buf config;
    buf_init(&config, (size_t) 4 * SOURCE_CREDENTIAL_MAX);
    buf_printf(&config,
               "[core]\nsshCommand = ssh -F none -i /home/key -oIdentitiesOnly=yes -oBatchMode=yes "
               "-oConnectTimeout=20 -oServerAliveInterval=20 -oLogLevel=ERROR -oUpdateHostKeys=no "
               "-oGlobalKnownHostsFile=/dev/null -oUserKnownHostsFile=/home/known_hosts "
               "-oStrictHostKeyChecking=%s\n[ssh]\nvariant = ssh\n[init]\ndefaultBranch = main\n"
               "[gc]\nauto = 0\n[maintenance]\nauto = false\n"
               "[http]\nlowSpeedLimit = 1\nlowSpeedTime = 60\n%s",
               *m->known_hosts ? "yes" : "accept-new", *m->ca ? "sslCAInfo = /home/ca.pem\n" : "");
    /* Otherwise git looks up the node's name for its reflog, which can take a DNS timeout. */
    buf_puts(&config, "[user]\nname = orlop\nemail = orlop@localhost\n");
    int r = jail_make_directory("home", err);
    if (r == 0 && *m->token) r = add_token(&config, w->job->settings->url, m, err);
    if (r == 0) r = jail_make_directory(WORKER_CHECKOUT, err);
    if (r == 0) r = jail_write_file("home/.gitconfig", buf_str(&config), err);
    if (r == 0) r = jail_write_file("home/key", m->ssh_key, err);
    if (r == 0) r = jail_write_file("home/known_hosts", m->known_hosts, err);
    if (r == 0) r = jail_write_file("home/ca.pem", m->ca, err);
    buf_fini(&config);
    return r;
}

static int exec_program(void *ctx) {
    static const char *const fixed[] = {"PATH=/usr/local/bin:/usr/bin:/bin",
                                        "HOME=/home",
                                        "LC_ALL=C",
                                        "GIT_CONFIG_NOSYSTEM=1",
                                        "GIT_TERMINAL_PROMPT=0",
                                        "GIT_ALLOW_PROTOCOL=https:http:ssh"};
    const struct rlimit memory = {UINT64_C(1) << 30, UINT64_C(1) << 30};
    char *const *argv = ctx;
    struct strv env = {0};
    for (size_t i = 0; i < array_len(fixed); i++) ensure(strv_add(&env, fixed[i]) == 0);
    for (char **e = environ; *e; e++)
        if (!strncasecmp(*e, "http_proxy=", 11) || !strncasecmp(*e, "https_proxy=", 12) ||
            !strncasecmp(*e, "no_proxy=", 9))
            ensure(strv_add(&env, *e) == 0);
    environ = str_argv(env.v);
    (void) setrlimit(RLIMIT_DATA, &memory); /* fails only if the limit is lower */
    execvp(argv[0], argv);
    fprintf(stderr, "fatal: %s is not installed on the scheduler's node\n", argv[0]);
    return EXIT_FAILED;
}

/* Git and ssh report errors only as text. Returns a negative errno; -ENOSPC has no message. */
static int explain_failure(struct source_worker *w, struct err *err) {
    static const char *const causes[] = {"Permission denied",
                                         "host key is known",
                                         "Host key",
                                         "HOST IDENTIFICATION",
                                         "Load key",
                                         "ssh: ",
                                         "fatal: ",
                                         "error: ",
                                         NULL};
    const Orlop__SourceCredentials *m = w->job->credentials;
    if (strstr(buf_str(&w->log), "No space left") || strstr(buf_str(&w->log), "Out of diskspace"))
        return -ENOSPC;

    const char *line = worker_find_error_in_log(w, causes);
    const bool lacks_login = strstr(line, "could not read Username"),
               is_refused = strstr(line, "Authentication failed");
    if (is_refused)
        return err_say(
            err, -EACCES, "git: the server has refused the token%s",
            *m->token_user ? "" : "; some servers, such as Bitbucket, also need --token-user");
    if (lacks_login && *m->token)
        return err_say(err, -EACCES,
                       "git: a redirect or a submodule leads to another server, which does not get "
                       "the token: %s",
                       line);
    if (lacks_login)
        return err_say(err, -EACCES,
                       "git: the server needs a token (--token), or has no such repository");
    if (strstr(line, "Load key") && !*m->ssh_key)
        return err_say(err, -EACCES,
                       "git: an SSH URL needs a deploy key, and this source has none");

    const char *unknown = strstr(line, "host key is known for ");
    if (unknown) {
        const char *host = unknown + strlen("host key is known for ");
        return err_say(
            err, -EACCES,
            "git: the source has no SSH host key for %.*s; add it again with --replace, and with "
            "--known-hosts and a file from `ssh-keyscan`",
            (int) strcspn(host, " "), host);
    }
    if (strstr(line, "HOST IDENTIFICATION") || strstr(line, "Host key"))
        return err_say(err, -EACCES,
                       "git: the server's SSH host key has changed; if that is expected, add the "
                       "source again with --replace and --known-hosts");
    return err_say(err, -EIO, "git: %s",
                   line + (str_starts(line, "fatal: ") ? strlen("fatal: ") : 0));
}

/* *RET is the command's standard output. */
static int run_git(struct source_worker *w, const char *const argv[], char **ret, struct err *err) {
    static const struct jail_mount mounts[] = {
        {"home", "/home", true}, {WORKER_CHECKOUT, "/" WORKER_CHECKOUT, true}, {0}};
    auto_fd int out = open("output", O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    *ret = need(arena_strdup(&w->arena, ""));
    if (out < 0) return err_set(err, -errno, "cannot create a file");
    const struct jail j = {.mounts = mounts,
                           .programs = true,
                           .network = true,
                           .in = -1,
                           .out = out,
                           .extra = -1,
                           .run = exec_program,
                           .ctx = (void *) (uintptr_t) argv};
    const int r = worker_run_jail(w, j, -1, NULL, err);
    if (r < 0) return err_wrap(err, r, "git");
    *ret = worker_read_printable_text(w, out, OUTPUT_MAX, "\n\t");
    return r == 0 ? 0 : explain_failure(w, err);
}

/* LIST has lines of "ID\tNAME". Returns NULL if NAME is not there. */
static char *find_ref(struct source_worker *w, const char *list, const char *name,
                      const char *suffix) {
    auto_free char *end = need(mem_printf("\t%s%s\n", name, suffix));
    const char *at = strstr(list, end), *start = at;
    if (!at) return NULL;
    while (start > list && start[-1] != '\n') start--;
    char *id = need(arena_strndup(&w->arena, start, (size_t) (at - start)));
    return source_is_commit_id(id) ? id : NULL;
}

static char *read_new_known_hosts(struct source_worker *w) {
    auto_fd int home = open("home", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int fd = openat(home, "known_hosts", O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    return worker_read_printable_text(
        w, fd, *w->job->credentials->known_hosts ? 0 : SOURCE_CREDENTIAL_MAX, "\n");
}

static int run_ls_remote(struct source_worker *w, const char *const argv[], char **ret,
                         struct err *err) {
    const Orlop__SourceCredentials *m = w->job->credentials;
    int r = *m->token ? write_direct_config(m, err) : 0;
    if (r == 0) r = run_git(w, argv, ret, err);
    const bool is_redirected = r < 0 && strstr(buf_str(&w->log), "URL returned error: 30");
    if (!*m->token || !is_redirected) return r;

    if (unlink("home/direct") < 0 || unlink("output") < 0)
        return err_set(err, -errno, "cannot remove a file");
    buf_reset(&w->log);
    *err = (struct err){0};
    return run_git(w, argv, ret, err);
}

int git_resolve_remote_ref(struct source_worker *w, Orlop__SourceResult *ret, struct err *err) {
    const char *ref = w->job->settings->ref;
    const bool is_full = !*ref || str_starts(ref, "refs/");
    auto_free char *branch =
        need(mem_printf("%s%s", is_full ? "" : "refs/heads/", *ref ? ref : "HEAD"));
    auto_free char *tag = need(is_full ? mem_strdup(branch) : mem_printf("refs/tags/%s", ref));
    auto_free char *peeled = need(mem_printf("%s^{}", tag));
    /* Otherwise the server sends all its refs, also those of pull requests. */
    const char *const argv[] = {"git",
                                "-c",
                                "include.path=/home/direct" /* may be absent */,
                                "ls-remote",
                                is_full ? "--quiet" : "--heads",
                                is_full ? "--quiet" : "--tags",
                                "--",
                                w->job->settings->url,
                                branch,
                                tag,
                                peeled,
                                NULL};
    char *list = NULL;
    const int r = run_ls_remote(w, argv, &list, err);
    if (r == -ENOSPC)
        return err_say(err, r, "git: the server's list of refs exceeds the size limit");
    if (r < 0) return r;
    char *commit = is_full ? NULL : find_ref(w, list, branch, "");
    const char *found = commit ? branch : tag;
    if (!commit) commit = find_ref(w, list, tag, "^{}");
    if (!commit) commit = find_ref(w, list, tag, "");
    if (!commit && !*ref)
        return err_say(err, -ENOENT, "the repository is empty, or has no default branch");
    if (!commit) return err_say(err, -ENOENT, "the repository has no branch or tag '%s'", ref);
    ret->commit = commit;
    ret->full_ref = need(arena_strdup(&w->arena, found));
    ret->known_hosts = read_new_known_hosts(w);
    return 0;
}

static char *take_line(char **rest) {
    char *line = *rest;
    const size_t len = strcspn(line, "\n");
    *rest += len + (line[len] != '\0');
    line[len < TEXT_MAX ? len : TEXT_MAX] = '\0';
    str_make_printable(line, "");
    return line;
}

/* NAME is a file of the script, in which each path ends with a NUL. */
static int read_path_list(const char *name, struct strv *ret, struct err *err) {
    auto_fd int home = open("home", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_fd int fd = openat(home, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    struct stat st;
    if (fd < 0 || fstat(fd, &st) < 0)
        return errno == ENOENT ? 0 : err_set(err, -errno, "cannot open %s", name);
    if (st.st_size > LIST_MAX)
        return err_say(err, -EFBIG, "the repository has too many files in Git LFS");

    auto_free char *list = need(mem_zalloc((size_t) st.st_size + 1));
    const ssize_t n = fd_read_full(fd, list, (size_t) st.st_size);
    for (const char *path = list; path < list + n; path += strlen(path) + 1) {
        const char *relative = subpath_of(path, "/" WORKER_CHECKOUT);
        ensure(strv_add(ret, relative ? relative : path) == 0);
    }
    return n < 0 ? err_set(err, (int) n, "cannot read %s", name) : 0;
}

static int exceed_size_limit(const Orlop__SourceSettings *m, struct err *err) {
    return err_say(err, -EFBIG,
                   "the repository needs more than %" PRIu64
                   " MiB; add the source again with --replace and a larger --max-size",
                   (m->max_bytes ? m->max_bytes : SOURCE_DEFAULT_BYTES) >> 20);
}

static int list_unavailable_paths(struct source_worker *w, struct err *err) {
    struct unavailable *u = &w->unavailable;
    int r = read_path_list("lfs", &u->lfs_files, err);
    if (r == 0) r = read_path_list("submodules", &u->submodules, err);
    if (r < 0 || !u->submodules.n) return r;

    struct err why = {0};
    u->submodule_may_return = explain_failure(w, &why) != -ENOSPC;
    if (!u->submodule_may_return) (void) exceed_size_limit(w->job->settings, &why);
    u->submodule_error = need(arena_strdup(&w->arena, why.text));
    return 0;
}

int git_check_out(struct source_worker *w, Orlop__Commit *ret, struct err *err) {
    const Orlop__SourceJob *job = w->job;
    const char *const argv[] = {"sh",
                                "-c",
                                check_out_script,
                                "sh",
                                job->settings->url,
                                job->full_ref,
                                job->sha256 ? "sha256" : "sha1",
                                NULL};
    const int64_t deadline_ms = w->deadline_ms;
    char *output;
    w->deadline_ms = clock_mono_ms() + FETCH_TIMEOUT_MS;
    const int r = run_git(w, argv, &output, err);
    w->deadline_ms = deadline_ms;
    char *id = take_line(&output);
    if (source_is_commit_id(id)) ret->id = id;
    ret->author = take_line(&output);
    ret->subject = take_line(&output);
    if (!job->promotion) ret->ref = job->settings->ref;
    if (r == -ENOSPC) return exceed_size_limit(job->settings, err);
    if (r < 0) return r;
    if (!*ret->id) return err_say(err, -EIO, "git did not name the commit");
    if (*job->only_commit && !str_eq(ret->id, job->only_commit))
        return err_say(err, -ESTALE, "the ref has moved since the commit was approved");
    return list_unavailable_paths(w, err);
}
