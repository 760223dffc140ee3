// SPDX-License-Identifier: Apache-2.0
/* The verbs that carry bytes, against a fake scheduler: logs, exec, import, cp and backup. */
#include <errno.h>
#include <fcntl.h>
#include <pty.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>
#include <uv.h>

#include "fake.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "verbs_rig.h"

static void test_backup_is_whole_and_leaves_pipes_and_devices(void **state) {
    struct rig *r = *state;
    struct stat st;
    char got[8] = "";
    assert_int_equal(verb(r, "backup state --unencrypted file"), EXIT_OK);
    assert_int_equal(stat("file", &st), 0);
    assert_int_equal(st.st_size, 6);
    assert_int_equal(access("file.part", F_OK), -1);
    assert_int_equal(mkfifo("pipe", 0600), 0);
    auto_fd int reader = open("pipe", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    assert_int_equal(verb(r, "backup state --unencrypted pipe"), EXIT_OK);
    assert_int_equal(read(reader, got, sizeof got), 6);
    assert_string_equal(got, "backup");
    assert_true(stat("pipe", &st) == 0 && S_ISFIFO(st.st_mode));
    assert_int_equal(symlink("/dev/full", "full"), 0);
    assert_int_equal(verb(r, "backup state --unencrypted full"), EXIT_FAILED);
    assert_string_equal(r->err, "orlop: No space left on device\n");
}

/* Root's backup in a folder where others write, too: it has the cluster's secrets. */
static void test_backup_is_for_nobody_who_waits_for_it(void **state) {
    struct rig *r = *state;
    struct stat st;
    char got[8] = "";
    auto_fd int theirs = open("file.part", O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    assert_true(theirs >= 0);
    assert_int_equal(verb(r, "backup state --unencrypted file"), EXIT_OK);
    assert_int_equal(pread(theirs, got, sizeof got, 0), 0);
    assert_true(stat("file", &st) == 0 && st.st_size == 6 && (st.st_mode & 0777) == 0600);
    if (geteuid() != 0) return;
    assert_int_equal(mkfifo("theirs", 0600), 0);
    assert_int_equal(chown("theirs", 65534, 65534), 0);
    auto_fd int reader = open("theirs", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    assert_int_equal(verb(r, "backup state --unencrypted theirs"), EXIT_FAILED);
    assert_string_equal(r->err,
                        "orlop: theirs is not a regular file, and belongs to another user\n");
    assert_int_equal(setenv("SUDO_UID", "65534", 1), 0);
    assert_int_equal(verb(r, "backup state --unencrypted theirs"), EXIT_OK);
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
    int gone = verb(r, "backup state --unencrypted theirs");
    write_file(r, "decoy", "");
    int replaced = verb(r, "backup state --unencrypted theirs");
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
    assert_int_equal(verb(r, "backup state --unencrypted plain"), EXIT_OK);
    assert_non_null(strstr(r->out, "plain: 6 B, not encrypted\n"));
    assert_int_equal(verb(r, "backup state --passphrase-file word file"), EXIT_OK);
    assert_null(strstr(r->out, "not encrypted"));
    assert_true(stat("file", &st) == 0 && st.st_size > 6);
    assert_int_equal(verb(r, "restore --passphrase-file word file"), EXIT_OK);
    assert_string_equal(fake_restored(r->fake), "backup");
    assert_int_equal(verb(r, "restore --passphrase-file other file"), EXIT_FAILED);
    assert_non_null(strstr(r->err, "file: the passphrase is wrong"));
    assert_int_equal(verb(r, "restore --passphrase-file word plain"), EXIT_FAILED);
    assert_non_null(strstr(r->err, "plain is not encrypted"));
    assert_int_equal(verb(r, "restore plain"), EXIT_OK);
    assert_int_equal(verb(r, "backup state --passphrase-file word --recipient age1 file"),
                     EXIT_USAGE);
    assert_int_equal(verb(r, "backup state --recipient age1 file"), EXIT_USAGE);
    assert_int_equal(verb(r, "backup state --unencrypted --passphrase-file word file"), EXIT_USAGE);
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
    assert_non_null(strstr(r->err, "unexpected entry 'planted' in the tar archive"));
    assert_int_equal(access("planted", F_OK), -1);
    assert_int_equal(verb(r, "cp web:/planted ."), 0);
    assert_int_equal(access("planted", F_OK), 0);
}

int main(void) {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(test_backup_is_whole_and_leaves_pipes_and_devices),
        T(test_backup_is_for_nobody_who_waits_for_it),
        T(test_backup_is_for_no_pipe_that_comes_and_goes),
        T(test_backup_is_encrypted_for_who_has_the_passphrase),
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
