// SPDX-License-Identifier: Apache-2.0
/* The verbs against a fake scheduler: exit codes, and what comes out. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <termios.h>
#include <unistd.h>
#include <uv.h>

#include "cli/cli.h"
#include "fake.h"
#include "runtime/base/fd.h"
#include "runtime/base/mem.h"

enum { OUT_MAX = 16 << 20 };

struct rig {
    char dir[64], run[80];
    struct fake *fake;
    int saved[3];
    char *out, *err; /* of the last verb */
};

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

/* Words separated by blanks. */
static int verb(struct rig *r, const char *line) {
    char copy[512], *argv[32] = {0};
    int argc = 0;
    snprintf(copy, sizeof copy, "%s", line);
    for (char *save = NULL, *w = strtok_r(copy, " ", &save); w; w = strtok_r(NULL, " ", &save))
        argv[argc++] = w;
    struct cli cli = {.run_dir = r->run, .state_dir = r->run};
    const struct verb *v = cli_verbs;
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

static void write_file(struct rig *r, const char *name, const char *text) {
    char path[128];
    snprintf(path, sizeof path, "%s/%s", r->dir, name);
    assert_int_equal(fd_replace_file(AT_FDCWD, path, text, strlen(text), 0600), 0);
}

static int setup(void **state) {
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

static int teardown(void **state) {
    struct rig *r = *state;
    if (r->fake) fake_stop(r->fake);
    int e = chdir("/");
    e |= fd_remove_tree(AT_FDCWD, r->dir);
    mem_free(r->out);
    mem_free(r->err);
    mem_free(r);
    return e;
}

static void test_not_running_is_said(void **state) {
    struct rig *r = *state;
    fake_stop(r->fake);
    r->fake = NULL;
    assert_int_equal(verb(r, "ps -p shop"), EXIT_NOT_RUNNING);
    assert_non_null(strstr(r->err, "orlop is not running (nobody listens at "));
    assert_non_null(strstr(r->err, "'orlop dev'"));
    assert_int_equal(verb(r, "version"), EXIT_OK);
    assert_non_null(strstr(r->out, "not running"));
}

/* A full backlog, as often as the test says: nng's connect() ends here. */
static atomic_int refusals;

__attribute__((visibility("default"))) int connect(int fd, const struct sockaddr *a, socklen_t n) {
    if (atomic_fetch_sub(&refusals, 1) <= 0) return (int) syscall(SYS_connect, fd, a, n);
    errno = EAGAIN;
    return -1;
}

static void test_busy_scheduler_is_asked_until_it_answers(void **state) {
    struct rig *r = *state;
    atomic_store(&refusals, 3);
    assert_int_equal(verb(r, "ps -p shop"), EXIT_OK);
    assert_string_equal(r->err, "");
    assert_true(atomic_load(&refusals) < 0);
}

static void test_lists_are_joined_and_printed(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "ps -p shop"), EXIT_OK);
    assert_non_null(strstr(r->out, "NAME         IMAGE   COMMAND   SERVICE   STATUS    PORTS\n"));
    assert_non_null(strstr(r->out, "shop-web-1"));
    assert_non_null(strstr(r->out, "shop-web-2"));
    assert_int_equal(verb(r, "ps -p shop --format json other"), EXIT_NOT_FOUND);
    assert_string_equal(r->out, "");
    assert_int_equal(verb(r, "ps -p shop --services"), EXIT_OK);
    assert_string_equal(r->out, "web\n");
    assert_int_equal(verb(r, "node ls"), EXIT_OK);
    assert_int_equal(verb(r, "node ls --format json"), EXIT_OK);
    assert_int_equal(verb(r, "node demote node1"), EXIT_OK);
    assert_string_equal(r->out, "node1 is no scheduler any more\n");
}

static void test_an_invented_image_is_one_plain_line(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "image ls"), EXIT_OK);
    assert_non_null(strstr(r->out, " sha256:?[2J?123456"));
    assert_int_equal(verb(r, "image ls -q"), EXIT_OK);
    assert_string_equal(r->out, "sha256:?[2J?123456\u20ac\n");
    write_file(r, "one.tar", "1");
    assert_int_equal(verb(r, "image import one.tar x"), EXIT_OK);
    assert_non_null(strstr(r->out, "a?[2J  a?[2J"));
    assert_non_null(strstr(r->err, "a?[2J/a?[2J alone was taken in, all that is here of a?[2J"));
}

/* Else a node that says one megabyte, and 100,000 rows, has a hundred gigabytes printed. */
static void test_an_invented_text_is_not_repeated_for_each_row(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "image ls"), EXIT_OK);
    assert_in_range(strlen(r->out), FAKE_INVENTED_LEN, 2 * FAKE_INVENTED_LEN);
    assert_non_null(strstr(r->out, "w   sha256:"));
    assert_string_equal(r->err, "");
    fake_be_loud(r->fake);
    assert_int_equal(verb(r, "image ls -q"), EXIT_OK);
    assert_non_null(strstr(r->err, "this is not all: the images have 70000 names"));
}

static void test_refusals_have_their_code(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "task inspect no-such"), EXIT_NOT_FOUND);
    assert_string_equal(r->err, "orlop: there is no task like that\n");
    assert_int_equal(verb(r, "app ls"), EXIT_NOT_PERMITTED);
    assert_int_equal(verb(r, "down"), EXIT_USAGE); /* no app named */
    assert_int_equal(verb(r, "scale -p shop web"), EXIT_USAGE);
    assert_int_equal(verb(r, "scale -p shop web=-1"), EXIT_USAGE);
    assert_int_equal(verb(r, "logs -p shop --since never"), EXIT_USAGE);
    assert_int_equal(verb(r, "exec -p shop -t web sh"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --keep"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --nodes 0"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --nodes 10"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --nodes 3 --stop"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --kill node1 --revive node1"), EXIT_USAGE);
    assert_int_equal(verb(r, "node drain"), EXIT_USAGE);
    assert_int_equal(verb(r, "node rebalance node1"), EXIT_USAGE);
    assert_int_equal(verb(r, "tenant update acme"), EXIT_USAGE);
    assert_non_null(strstr(r->err, "say what is to change: --isolation, --cpus, "));
    assert_int_equal(verb(r, "dev --shutdown"), EXIT_USAGE);
    assert_int_equal(verb(r, "dev --stop --keep --shutdown"), EXIT_USAGE);
    assert_int_equal(verb(r, "node nope"), EXIT_USAGE);
    assert_int_equal(verb(r, "up -d --build --no-build"), EXIT_USAGE);
    assert_int_equal(verb(r, "login -u a -p b"), EXIT_FAILED);
    assert_non_null(strstr(r->err, "--password-stdin"));
    for (const struct verb *v = cli_verbs; v->name; v++) {
        char line[64];
        snprintf(line, sizeof line, "%s --help", v->name);
        assert_int_equal(verb(r, line), EXIT_OK);
        assert_non_null(strstr(r->out, "usage: orlop "));
    }
}

static void test_help_shows_pages_and_verbs(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "help"), EXIT_OK);
    assert_non_null(strstr(r->out, "\n  cluster      Cluster: "));
    assert_int_equal(verb(r, "help backup"), EXIT_OK); /* a page, and a verb */
    assert_true(str_starts(r->out, "Backup: "));
    assert_non_null(strstr(r->out, "\n'orlop backup --help' "));
    assert_int_equal(verb(r, "help up"), EXIT_OK);
    assert_non_null(strstr(r->out, "\nexamples:\n  orlop up "));
    assert_int_equal(verb(r, "help node drain"), EXIT_OK);
    assert_true(str_starts(r->out, "usage: orlop node drain "));
    assert_int_equal(verb(r, "help exec web"), EXIT_USAGE); /* and runs no "--help" in web */
    assert_int_equal(verb(r, "help clustr"), EXIT_USAGE);
    assert_non_null(strstr(r->err, "did you mean 'cluster'?"));
}

static void test_up_pins_images_and_waits_until_ready(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    unsigned polls =
        fake_polls(r->fake); /* the third says that it is ready; then it looks on for a moment */
    assert_true(polls > 3);
    assert_int_equal(fake_held(r->fake), polls - 1); /* it waits to be told */
    assert_non_null(strstr(r->err, "shop: revision 1 written\n"));
    assert_non_null(strstr(r->err, "web: waiting, 0 of 2 ready: exec /nope"));
    assert_non_null(strstr(r->err, "web: ready, 2 of 2 ready\n"));
    assert_int_equal(verb(r, "up -d"), EXIT_OK);
    assert_int_equal(fake_polls(r->fake), polls + 1); /* one look whether anything had failed */
    assert_int_equal(fake_recreated(r->fake), 0);
    assert_int_equal(verb(r, "up nope"), EXIT_NOT_FOUND);
}

/* The digest is known, so no registry is asked what the tag means now. */
static void test_an_image_of_a_lost_machine_is_given_by_its_registry(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: given}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    write_file(r, "compose.yaml",
               "name: shop\nservices: {web: {image: lost, pull_policy: never}}\n");
    assert_int_equal(verb(r, "up"), EXIT_MANIFEST);
    assert_non_null(strstr(r->err, "image 'lost' was on m1 alone, which is away"));
}

static void test_tenant_create_chooses_micro_vms_where_there_are_some(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "tenant create acme"), EXIT_OK);
    assert_string_equal(r->out, "acme\n");
    assert_non_null(strstr(r->err, "each container of acme has a kernel of its own"));
    assert_non_null(strstr(r->err, "nothing limits what containers of acme write"));
    assert_true(fake_isolated(r->fake));
    assert_int_equal(verb(r, "tenant create --isolation any --disk 1g globex"), EXIT_OK);
    assert_false(fake_isolated(r->fake));
    assert_null(strstr(r->err, "kernel"));
    assert_non_null(strstr(r->err, "node1 cannot limit what containers write"));
}

static void test_a_nodes_reasons_do_not_drive_the_terminal(void **state) {
    static const char *const lines[] = {"up --attach web", "run -T web", "node drain node1",
                                        "tenant create acme"};
    struct rig *r = *state;
    unsigned wrong = 0;
    fake_be_loud(r->fake);
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    for (size_t i = 0; i < array_len(lines); i++) {
        (void) verb(r, lines[i]);
        auto_free char *all = mem_printf("%s%s", r->out, r->err);
        if (strstr(all, "no?[2J") && !strchr(all, '\033')) continue;
        print_error("%s\n", lines[i]);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

/* As from a variable that is not set: the token would be for the whole cluster. */
static void test_no_token_is_for_a_tenant_without_a_name(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "token create --tenant="), EXIT_USAGE);
    assert_int_equal(verb(r, "dashboard --tenant="), EXIT_USAGE);
}

/* The same: the scheduler would list all, and the first of them be changed. */
static void test_no_tenant_is_changed_without_its_name(void **state) {
    char *argv[] = {(char[]){"tenant"}, (char[]){"update"}, (char[]){"--isolation=any"},
                    (char[]){""}, NULL};
    const struct rig *r = *state;
    struct cli cli = {.run_dir = r->run, .state_dir = r->run};
    assert_int_equal(cmd_tenant(&cli, 4, argv), EXIT_USAGE);
}

/* Any user of the machine can read a command line. */
static void test_a_token_leaves_the_command_line(void **state) {
    struct rig *r = *state;
    char token[] = "--token=secret", *argv[] = {(char[]){"context"},
                                                (char[]){"create"},
                                                (char[]){"a/b"},
                                                (char[]){"--host=h"},
                                                token,
                                                NULL};
    assert_int_equal(cmd_context(&(struct cli){0}, 5, argv), EXIT_USAGE);
    assert_string_equal(token, "--token=xxxxxx");
    memcpy(token, "--token=secret", sizeof token);
    char *join[] = {(char[]){"join"}, (char[]){"h"}, token, (char[]){"--address=:"}, NULL};
    assert_int_equal(cmd_join(&(struct cli){0}, 4, join), EXIT_USAGE);
    assert_string_equal(token, "--token=xxxxxx");
    write_file(r, "in", "\n");
    assert_int_equal(verb(r, "context create c --host h --token -"), EXIT_USAGE);
    assert_string_equal(r->err, "orlop: the token is empty\n");
}

static void test_up_asks_for_its_tenant_alone(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up --tenant acme --attach web"), EXIT_OK);
    assert_non_null(strstr(r->out, "Attaching to shop-web-1\n"));
    assert_int_equal(fake_untenanted(r->fake), 0);
}

static void test_run_takes_no_bytes_that_it_would_change(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "run -e A=\xff web"), EXIT_USAGE);
    assert_string_equal(r->err, "orlop: 'A=?' is not UTF-8\n");
}

static void test_run_ends_with_what_ended_before_we_looked(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: shop\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "run -T --name rejected web"), 125);
    assert_string_equal(r->err, "orlop: rejected: no such device\n");
    assert_int_equal(verb(r, "run -d --rm --name gone web"), EXIT_OK);
    assert_string_equal(r->out, "gone\n");
    assert_string_equal(r->err, "orlop: gone has ended and is removed already\n");
}

static void test_an_empty_secret_is_a_mistake(void **state) {
    struct rig *r = *state;
    write_file(r, "in", "");
    assert_int_equal(verb(r, "secret create key"), EXIT_USAGE);
    assert_non_null(strstr(r->err, "the secret is empty"));
    assert_int_equal(verb(r, "secret create --config key"), EXIT_NOT_PERMITTED); /* it is asked */
}

static void test_a_context_that_is_removed_is_not_in_use(void **state) {
    struct rig *r = *state;
    setenv("ORLOP_CONFIG_DIR", r->dir, 1);
    assert_int_equal(fd_mkdirs(AT_FDCWD, "contexts/far", 0700), 0);
    write_file(r, "context", "far");
    assert_int_equal(verb(r, "ps -p shop"), EXIT_NOT_RUNNING); /* nothing is in it */
    assert_int_equal(verb(r, "context rm far"), EXIT_OK);
    assert_int_equal(verb(r, "ps -p shop"), EXIT_OK);
    unsetenv("ORLOP_CONFIG_DIR");
}

static void test_up_of_what_fails_says_why(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: bad\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_DEPLOYMENT);
    assert_non_null(
        strstr(r->err, "service web of bad failed: exec /nope: No such file or directory\n"));
    assert_non_null(strstr(r->err, "  web is not there because of a test\n"));
    assert_int_equal(fake_retried(r->fake), 0);
    assert_int_equal(verb(r, "up"), EXIT_DEPLOYMENT); /* what has failed is tried again */
    assert_int_equal(fake_retried(r->fake), 1);
    assert_int_equal(fake_recreated(r->fake), 0);
    assert_int_equal(verb(r, "up --force-recreate"), EXIT_DEPLOYMENT);
    assert_int_equal(fake_retried(r->fake), 1);
    assert_int_equal(fake_recreated(r->fake), 1);
}

static void test_a_refusal_of_a_second_try_says_nothing_of_the_first(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: full\nservices: {web: {image: x}}\n");
    assert_int_not_equal(verb(r, "up -d"), 0);
    assert_non_null(strstr(r->err, "nothing was done"));
    assert_null(strstr(r->err, "not known"));
    assert_int_not_equal(verb(r, "up -d"), 0);
    assert_non_null(strstr(r->err, "it is not known whether an earlier try was done; the last one "
                                   "failed: nothing was done"));
}

static void test_up_wait_sees_what_fails_at_once(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: brief\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up -d --wait"), EXIT_DEPLOYMENT);
    assert_non_null(strstr(r->err, "web: ready, 2 of 2 ready\n"));
    assert_non_null(strstr(r->err, "service web of brief failed: exec /nope"));
}

static void test_up_recreates_what_is_named_not_what_it_depends_on(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml",
               "name: shop\nservices: {web: {image: x, depends_on: [db]}, db: {image: y}}\n");
    unsigned before = fake_recreated(r->fake);
    assert_int_equal(verb(r, "up -d --force-recreate web"), EXIT_OK);
    assert_int_equal(fake_recreated(r->fake), before + 1);
    assert_int_equal(verb(r, "up -d --force-recreate"), EXIT_OK);
    assert_int_equal(fake_recreated(r->fake), before + 3);
}

static void test_up_without_the_image_names_the_place(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml",
               "name: shop\nservices:\n  a: {image: missing}\n  b:\n    image: missing\n");
    assert_int_equal(verb(r, "up"), EXIT_MANIFEST);
    assert_non_null(strstr(r->err, ": services.a.image: there is no image 'missing'"));
    assert_non_null(strstr(r->err, "compose.yaml:3:"));
    assert_non_null(strstr(r->err, "compose.yaml:5:"));
    assert_non_null(strstr(r->err, "orlop image import"));
    assert_int_equal(fake_polls(r->fake), 0);
}

static void test_up_asks_again_where_no_answer_is_held(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: old\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    assert_true(fake_polls(r->fake) > 3);
    assert_int_equal(fake_held(r->fake), 0);
}

static void test_backup_is_whole_and_leaves_pipes_and_devices(void **state) {
    struct rig *r = *state;
    struct stat st;
    char got[8] = "";
    assert_int_equal(verb(r, "backup file"), EXIT_OK);
    assert_int_equal(stat("file", &st), 0);
    assert_int_equal(st.st_size, 6);
    assert_int_equal(access("file.part", F_OK), -1);
    assert_int_equal(mkfifo("pipe", 0600), 0);
    auto_fd int reader = open("pipe", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    assert_int_equal(verb(r, "backup pipe"), EXIT_OK);
    assert_int_equal(read(reader, got, sizeof got), 6);
    assert_string_equal(got, "backup");
    assert_true(stat("pipe", &st) == 0 && S_ISFIFO(st.st_mode));
    assert_int_equal(symlink("/dev/full", "full"), 0);
    assert_int_equal(verb(r, "backup full"), EXIT_FAILED);
    assert_string_equal(r->err, "orlop: No space left on device\n");
}

/* Root's backup in a folder where others write, too: it has the cluster's secrets. */
static void test_backup_is_for_nobody_who_waits_for_it(void **state) {
    struct rig *r = *state;
    struct stat st;
    char got[8] = "";
    auto_fd int theirs = open("file.part", O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    assert_true(theirs >= 0);
    assert_int_equal(verb(r, "backup file"), EXIT_OK);
    assert_int_equal(pread(theirs, got, sizeof got, 0), 0);
    assert_true(stat("file", &st) == 0 && st.st_size == 6 && (st.st_mode & 0777) == 0600);
    if (geteuid() != 0) return;
    assert_int_equal(mkfifo("theirs", 0600), 0);
    assert_int_equal(chown("theirs", 65534, 65534), 0);
    auto_fd int reader = open("theirs", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    assert_int_equal(verb(r, "backup theirs"), EXIT_FAILED);
    assert_string_equal(r->err, "orlop: theirs is no file, and somebody else has made it\n");
    assert_int_equal(setenv("SUDO_UID", "65534", 1), 0);
    assert_int_equal(verb(r, "backup theirs"), EXIT_OK);
    assert_int_equal(unsetenv("SUDO_UID"), 0);
    assert_int_equal(read(reader, got, sizeof got), 6);
}

static bool
    dodges; /* "theirs" is away while it is asked whose it is, and "decoy" in its place if there is one */

int lstat(const char *restrict path, struct stat *restrict st) {
    bool away = dodges && rename("theirs", "away") == 0;
    if (away) (void) rename("decoy", "theirs");
    int r = fstatat(AT_FDCWD, path, st, AT_SYMLINK_NOFOLLOW);
    if (away) (void) rename("away", "theirs");
    return r;
}

static void test_backup_is_for_no_pipe_that_comes_and_goes(void **state) {
    struct rig *r = *state;
    char got[8];
    if (geteuid() != 0) skip();
    assert_int_equal(mkfifo("theirs", 0600), 0);
    assert_int_equal(chown("theirs", 65534, 65534), 0);
    auto_fd int reader = open("theirs", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    dodges = true;
    int gone = verb(r, "backup theirs");
    write_file(r, "decoy", "");
    int replaced = verb(r, "backup theirs");
    dodges = false;
    assert_true(read(reader, got, sizeof got) < 0 && errno == EAGAIN);
    assert_int_equal(gone, EXIT_NOT_FOUND);
    assert_int_equal(replaced, EXIT_FAILED);
    assert_string_equal(r->err, "orlop: theirs was replaced while it was opened\n");
}

static void test_backup_is_encrypted_for_who_has_the_passphrase(void **state) {
    struct rig *r = *state;
    struct stat st;
    write_file(r, "word", "correct horse\n");
    write_file(r, "other", "correct house\n");
    assert_int_equal(verb(r, "backup plain"), EXIT_OK);
    assert_non_null(strstr(r->out, "plain: 6 B, not encrypted\n"));
    assert_int_equal(verb(r, "backup --passphrase-file word file"), EXIT_OK);
    assert_null(strstr(r->out, "not encrypted"));
    assert_true(stat("file", &st) == 0 && st.st_size > 6);
    assert_int_equal(verb(r, "restore --passphrase-file word file"), EXIT_OK);
    assert_string_equal(fake_restored(r->fake), "backup");
    assert_int_equal(verb(r, "restore --passphrase-file other file"), EXIT_FAILED);
    assert_non_null(strstr(r->err, "file: the passphrase is wrong"));
    assert_int_equal(verb(r, "restore --passphrase-file word plain"), EXIT_FAILED);
    assert_non_null(strstr(r->err, "plain is not encrypted"));
    assert_int_equal(verb(r, "restore plain"), EXIT_OK);
    assert_int_equal(verb(r, "backup --passphrase-file word --recipient age1 file"), EXIT_USAGE);
    assert_int_equal(verb(r, "backup --recipient age1 file"), EXIT_USAGE);
}

static void test_down_waits_until_it_is_gone(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -p gone"), EXIT_OK);
    assert_int_equal(fake_polls(r->fake), 3); /* and what it left */
    assert_int_equal(fake_held(r->fake), 1);
    assert_non_null(strstr(r->err, "gone: removed\n"));
}

static void test_down_says_which_volumes_others_keep(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -v -p gone"), EXIT_OK);
    assert_non_null(strstr(r->err, "gone: removed\n"
                                   "orlop: volume gone_data is kept: app shop uses it\n"));
}

static void test_down_removes_the_volumes_of_an_app_that_is_gone(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -p left"), EXIT_OK);
    assert_string_equal(r->err, "orlop: there is no app left: nothing to remove\n");
    assert_int_equal(verb(r, "down -v -p left"), EXIT_OK);
    assert_string_equal(r->err, "left: volume left_data removed\n"
                                "orlop: volume left_used is kept: app shop uses it\n");
}

static void test_network_create_takes_what_people_write_for_docker(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "network create -d bridge --scope=local --subnet 10.5.0.0/24 "
                             "--gateway=10.5.0.254 --ip-range 10.5.0.128/25 --internal "
                             "--aux-address router=10.5.0.3 --label a=b=c "
                             "-o com.docker.network.bridge.enable_icc=true proxy"),
                     EXIT_FAILED);
    assert_string_equal(r->err, "orlop: proxy internal 10.5.0.0/24 10.5.0.254 10.5.0.128/25 "
                                "aux=10.5.0.3 label=a:b=c\n");
    assert_int_equal(verb(r, "network create --attachable --opt com.docker.network.driver.mtu=1400 "
                             "-d overlay proxy"),
                     EXIT_FAILED);
    assert_string_equal(r->err, "orlop: --opt com.docker.network.driver.mtu has no effect: there "
                                "is no bridge\n"
                                "orlop: --attachable has no effect: apps join by name\n"
                                "orlop: proxy    aux= label=:\n");
}

static void test_network_create_refuses_what_it_cannot_do(void **state) {
    struct rig *r = *state;
    static const char *const bad[][2] = {
        {"-d macvlan x", "--driver: bridge and overlay"},
        {"--ipv6 x", "IPv4 addresses only"},
        {"--subnet fd00::/64 x", "IPv4 addresses only"},
        {"--subnet 10.5.0.0/24 --subnet 10.6.0.0/24 x", "has one subnet"},
        {"--scope moon x", "--scope is"},
        {"--ipam-driver dhcp x", "Orlop's own pool"},
        {"--ipam-opt a=b x", "Orlop's own pool"},
        {"--ingress x", "--ingress"},
        {"--config-from y x", "--config-from"},
        {"-o com.docker.network.bridge.enable_icc=false x", "enable_icc=false is not supported"},
        {"-o encrypted x", "encrypted= is not supported"},
        {"host", "Docker's own networks"},
        {"x y", "unexpected argument 'y'"},
        {"", "an argument is missing"},
    };
    for (size_t i = 0; i < array_len(bad); i++) {
        char line[128];
        snprintf(line, sizeof line, "network create %s", bad[i][0]);
        assert_int_equal(verb(r, line), EXIT_USAGE);
        if (!strstr(r->err, bad[i][1])) fail_msg("%s: %s", line, r->err);
    }
}

static void test_network_prune_takes_what_nobody_uses_or_owns(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "network ls -q"), EXIT_OK);
    assert_string_equal(r->out, "old\nproxy\nshop_default\n");
    assert_int_equal(verb(r, "network ls -qf name=^pro --filter name=d$"), EXIT_OK);
    assert_string_equal(r->out, "old\nproxy\n");
    assert_int_equal(verb(r, "network ls --filter name=def --format {{.Name}}"), EXIT_OK);
    assert_string_equal(r->out, "shop_default\n");
    assert_int_equal(verb(r, "network ls --filter driver=bridge"), EXIT_USAGE);
    assert_int_equal(verb(r, "node ls -q --filter name=x"), EXIT_OK);
    assert_int_equal(verb(r, "network prune"), EXIT_OK); /* no answer is "no" */
    assert_string_equal(r->out, "");
    assert_non_null(strstr(r->err, "[y/N]"));
    assert_int_equal(verb(r, "network prune -f"), EXIT_OK);
    assert_string_equal(r->out, "old\n");
}

static void test_volume_create_has_a_name_options_or_neither(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "volume create -o type=nfs -o o=addr=10.0.0.1,rw data"), EXIT_FAILED);
    assert_string_equal(r->err, "orlop: 4 o:addr=10.0.0.1,rw\n");
    assert_int_equal(verb(r, "volume create -d local"), EXIT_FAILED);
    assert_string_equal(r->err, "orlop: 64 unnamed :\n");
    assert_int_equal(verb(r, "volume create -d rexray data"), EXIT_USAGE);
    assert_int_equal(verb(r, "volume prune -f"), EXIT_OK);
    assert_string_equal(r->out, ""); /* all have names */
    assert_int_equal(verb(r, "volume prune -a -f"), EXIT_OK);
    assert_string_equal(r->out, "left_data\nshop_data\n");
    assert_int_equal(verb(r, "volume inspect nosuch"), EXIT_NOT_FOUND);
}

static void test_up_lets_a_removal_with_volumes_end(void **state) {
    struct rig *r = *state;
    write_file(r, "compose.yaml", "name: wiped\nservices: {web: {image: x}}\n");
    assert_int_equal(verb(r, "up"), EXIT_OK);
    assert_non_null(strstr(r->err, "orlop: wiped is being removed with its volumes"));
    assert_non_null(strstr(r->err, "wiped: revision 1 written\n"));
}

static void test_down_does_not_wait_for_what_is_deployed_again(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "down -p again"), EXIT_FAILED);
    assert_int_equal(fake_polls(r->fake), 2);
    assert_non_null(strstr(r->err, "again is wanted again"));
}

static void test_logs_are_prefixed_and_never_torn(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "logs -p shop"), EXIT_OK);
    assert_string_equal(r->out,
                        "shop-db-1   | other\nshop-web-1  | one line\nshop-db-1   | no newline\n"
                        "shop-web-1  | $ \n");
    assert_int_equal(verb(r, "logs -p shop --no-log-prefix -t"), EXIT_OK);
    assert_non_null(strstr(r->out, "2023-11-14T22:13:20.000000000Z one line\n"));
}

static void test_logs_add_nothing_to_a_line_of_any_length(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "logs -p long --no-log-prefix"), EXIT_OK);
    const char *from = strchr(r->out, 'x');
    assert_non_null(from);
    assert_int_equal(strspn(from, "x"), FAKE_LONGEST);
    assert_string_equal(from + FAKE_LONGEST, "end\n$ ");
}

static void test_exec_passes_streams_and_code(void **state) {
    struct rig *r = *state;
    char *big = mem_alloc(3000001);
    for (size_t i = 0; i < 3000000; i++) big[i] = (char) ('a' + i % 23);
    big[3000000] = 0;
    write_file(r, "in", big);
    assert_int_equal(verb(r, "exec -p shop web cat"), 7);
    assert_int_equal(strlen(r->out), 3000000);
    assert_memory_equal(r->out, big, 3000000);
    write_file(r, "in", "");
    assert_int_equal(verb(r, "exec -T -p shop web cat"), 7);
    assert_string_equal(r->out, "");
    mem_free(big);
}

/* --- on a terminal -------------------------------------------------------------------------- */

struct typist {
    struct fake *fake;
    int master;
    bool echoed, raw;
    unsigned rows_at_start;
};

static bool is_raw(int fd) {
    struct termios now;
    return tcgetattr(fd, &now) == 0 && !(now.c_lflag & (ICANON | ISIG | ECHO));
}

/* Types once the terminal is raw, waits for what comes back through the stream, then resizes the
 * window, which ends it. */
static void typist(void *arg) {
    struct typist *t = arg;
    char got[64] = {0};
    size_t n = 0;
    while (!is_raw(t->master)) uv_sleep(1);
    if (write(t->master, "a\003b", 3) != 3) return;
    while (n < 3) {
        ssize_t k = read(t->master, got + n, sizeof got - n);
        if (k <= 0) return;
        n += (size_t) k;
    }
    t->echoed = memcmp(got, "a\003b", 3) == 0;
    t->raw = is_raw(t->master);
    t->rows_at_start = fake_rows(t->fake);
    struct winsize w = {.ws_row = FAKE_END_ROWS, .ws_col = 132};
    (void) ioctl(t->master, TIOCSWINSZ, &w);
    (void) kill(getpid(), SIGWINCH); /* the terminal is not our controlling one */
}

static void test_exec_on_a_terminal_is_raw_and_restored(void **state) {
    struct rig *r = *state;
    struct winsize w = {.ws_row = 24, .ws_col = 80};
    struct typist t = {.fake = r->fake};
    int slave;
    struct termios before, after;
    assert_int_equal(openpty(&t.master, &slave, NULL, NULL, &w), 0);
    assert_int_equal(tcgetattr(slave, &before), 0);
    int in = fcntl(0, F_DUPFD_CLOEXEC, 10), out = fcntl(1, F_DUPFD_CLOEXEC, 10);
    fflush(stdout);
    dup2(slave, 0);
    dup2(slave, 1);
    uv_thread_t thread;
    uv_thread_create(&thread, typist, &t);
    char line[] = "exec", app[] = "-pshop", flags[] = "-it", web[] = "web", sh[] = "sh";
    struct cli cli = {.run_dir = r->run, .state_dir = r->run};
    int code = cmd_exec(&cli, 5, (char *[]){line, app, flags, web, sh, NULL});
    dup2(in, 0);
    dup2(out, 1);
    close(in);
    close(out);
    uv_thread_join(&thread);
    assert_int_equal(tcgetattr(slave, &after), 0);
    close(slave);
    close(t.master);
    assert_int_equal(code, FAKE_END_CODE);
    assert_true(t.echoed && t.raw);
    assert_int_equal(t.rows_at_start, 24);
    assert_int_equal(after.c_lflag, before.c_lflag);
    assert_int_equal(after.c_iflag, before.c_iflag);
}

/* --- an output that is not read ------------------------------------------------------------- */

struct reader {
    struct fake *fake;
    int fd;
    size_t bytes;
};

/* Reads only once the other end has had to wait. */
static void late_reader(void *arg) {
    struct reader *rd = arg;
    static char chunk[65536];
    while (fake_stalls(rd->fake) == 0) uv_sleep(1);
    for (ssize_t n; (n = read(rd->fd, chunk, sizeof chunk)) > 0;) rd->bytes += (size_t) n;
}

static void test_output_that_is_not_read_stops_the_sender(void **state) {
    struct rig *r = *state;
    int fds[2];
    struct reader rd = {.fake = r->fake};
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    rd.fd = fds[0];
    fflush(stdout);
    int out = fcntl(1, F_DUPFD_CLOEXEC, 10);
    dup2(fds[1], 1);
    close(fds[1]);
    uv_thread_t thread;
    uv_thread_create(&thread, late_reader, &rd);
    char line[] = "logs", app[] = "-pbig", flag[] = "--no-log-prefix";
    struct cli cli = {.run_dir = r->run, .state_dir = r->run};
    int code = cmd_logs(&cli, 3, (char *[]){line, app, flag, NULL});
    int flags = fcntl(1, F_GETFL);
    dup2(out, 1);
    close(out);
    uv_thread_join(&thread);
    close(fds[0]);
    assert_int_equal(code, EXIT_OK);
    assert_int_equal(rd.bytes, (size_t) FAKE_BIG_LINES * FAKE_BIG_LINE);
    assert_true(fake_stalls(r->fake) > 0);
    assert_false(flags & O_NONBLOCK);
}

static void test_closed_output_is_no_error(void **state) {
    struct rig *r = *state;
    int fds[2];
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    close(fds[0]);
    fflush(stdout);
    int out = fcntl(1, F_DUPFD_CLOEXEC, 10);
    dup2(fds[1], 1);
    close(fds[1]);
    char line[] = "logs", app[] = "-pbig";
    struct cli cli = {.run_dir = r->run, .state_dir = r->run};
    int code = cmd_logs(&cli, 2, (char *[]){line, app, NULL});
    dup2(out, 1);
    close(out);
    assert_int_equal(code, EXIT_OK);
}

static void test_import_sends_every_byte_of_a_file(void **state) {
    struct rig *r = *state;
    char *big = mem_alloc(5000001);
    uint64_t sum = 0;
    for (size_t i = 0; i < 5000000; i++) sum += (unsigned char) (big[i] = (char) (1 + i % 97));
    big[5000000] = 0;
    write_file(r, "image.tar", big);
    assert_int_equal(verb(r, "image import image.tar x"), EXIT_OK);
    assert_int_equal(fake_imported(r->fake), 5000000);
    assert_int_equal(fake_imported_sum(r->fake), sum);
    assert_non_null(strstr(r->out, "sha256:abc"));
    write_file(r, "in", "abc");
    assert_int_equal(verb(r, "image import -q - x"), EXIT_OK);
    assert_int_equal(fake_imported(r->fake), 3);
    assert_string_equal(r->out, "sha256:abc\n");
    assert_int_equal(verb(r, "image import nowhere.tar x"), EXIT_NOT_FOUND);
    mem_free(big);
}

static void test_import_packs_a_directory(void **state) {
    struct rig *r = *state;
    assert_int_equal(fd_mkdirs(AT_FDCWD, "root/etc", 0755), 0);
    write_file(r, "root/etc/hosts", "127.0.0.1 localhost\n");
    assert_int_equal(link("root/etc/hosts", "root/etc/hosts2"), 0);
    assert_int_equal(symlink("/nowhere", "root/etc/link"), 0);
    assert_int_equal(verb(r, "image import root x"), EXIT_OK);
    assert_true(fake_imported(r->fake) >= 5 * 512);
    assert_int_equal(fake_imported(r->fake) % 512, 0);
}

static void test_cp_takes_no_other_file_than_was_asked_for(void **state) {
    struct rig *r = *state;
    assert_int_equal(verb(r, "cp web:/var/log/app.log ."), 1);
    assert_non_null(strstr(r->err, "'planted' has come, which was not asked for"));
    assert_int_equal(access("planted", F_OK), -1);
    assert_int_equal(verb(r, "cp web:/planted ."), 0);
    assert_int_equal(access("planted", F_OK), 0);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_not_running_is_said),
        T(test_busy_scheduler_is_asked_until_it_answers),
        T(test_lists_are_joined_and_printed),
        T(test_an_invented_image_is_one_plain_line),
        T(test_an_invented_text_is_not_repeated_for_each_row),
        T(test_refusals_have_their_code),
        T(test_help_shows_pages_and_verbs),
        T(test_up_pins_images_and_waits_until_ready),
        T(test_an_image_of_a_lost_machine_is_given_by_its_registry),
        T(test_a_nodes_reasons_do_not_drive_the_terminal),
        T(test_no_token_is_for_a_tenant_without_a_name),
        T(test_no_tenant_is_changed_without_its_name),
        T(test_a_token_leaves_the_command_line),
        T(test_up_asks_for_its_tenant_alone),
        T(test_tenant_create_chooses_micro_vms_where_there_are_some),
        T(test_run_takes_no_bytes_that_it_would_change),
        T(test_run_ends_with_what_ended_before_we_looked),
        T(test_an_empty_secret_is_a_mistake),
        T(test_a_context_that_is_removed_is_not_in_use),
        T(test_up_of_what_fails_says_why),
        T(test_a_refusal_of_a_second_try_says_nothing_of_the_first),
        T(test_up_wait_sees_what_fails_at_once),
        T(test_up_recreates_what_is_named_not_what_it_depends_on),
        T(test_up_without_the_image_names_the_place),
        T(test_up_asks_again_where_no_answer_is_held),
        T(test_backup_is_whole_and_leaves_pipes_and_devices),
        T(test_backup_is_for_nobody_who_waits_for_it),
        T(test_backup_is_for_no_pipe_that_comes_and_goes),
        T(test_backup_is_encrypted_for_who_has_the_passphrase),
        T(test_down_waits_until_it_is_gone),
        T(test_down_says_which_volumes_others_keep),
        T(test_down_removes_the_volumes_of_an_app_that_is_gone),
        T(test_up_lets_a_removal_with_volumes_end),
        T(test_network_create_takes_what_people_write_for_docker),
        T(test_network_create_refuses_what_it_cannot_do),
        T(test_network_prune_takes_what_nobody_uses_or_owns),
        T(test_volume_create_has_a_name_options_or_neither),
        T(test_down_does_not_wait_for_what_is_deployed_again),
        T(test_logs_are_prefixed_and_never_torn),
        T(test_logs_add_nothing_to_a_line_of_any_length),
        T(test_exec_passes_streams_and_code),
        T(test_exec_on_a_terminal_is_raw_and_restored),
        T(test_output_that_is_not_read_stops_the_sender),
        T(test_closed_output_is_no_error),
        T(test_import_sends_every_byte_of_a_file),
        T(test_import_packs_a_directory),
        T(test_cp_takes_no_other_file_than_was_asked_for),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
