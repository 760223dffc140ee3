// SPDX-License-Identifier: Apache-2.0
/* Files made to hurt: each is refused by a process that has 64 MiB more than it starts with and one
 * second of processor time, by the kernel's limits and not by a clock. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/compose/compose.h"
#include "proto/base/mem.h"
#include "proto/model/docker_socket.h"

enum { MEMORY = 64 << 20, SECONDS = 1, HUGE_BYTES = 100 << 20 };

/* What the child's exit code says. */
enum { REFUSED, ACCEPTED, OTHER_KIND, NO_LIMIT };

static size_t virtual_bytes(void) {
    unsigned long pages = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    if (!f || fscanf(f, "%lu", &pages) != 1) return 0;
    fclose(f);
    return pages * (size_t) sysconf(_SC_PAGESIZE);
}

static bool limit(void) {
    struct rlimit cpu = {SECONDS, SECONDS + 1}, core = {0, 0};
    size_t now = virtual_bytes();
    struct rlimit as = {now + MEMORY, now + MEMORY};
    bool good = now && setrlimit(RLIMIT_CORE, &core) == 0;
#ifndef __SANITIZE_ADDRESS__ /* its shadow is larger than any limit, and it is slow */
    good = good && setrlimit(RLIMIT_CPU, &cpu) == 0 && setrlimit(RLIMIT_AS, &as) == 0;
#else
    (void) cpu;
    (void) as;
#endif
    return good;
}

static int load(const char *path, const char *kind) {
    char *const environment[] = {NULL};
    struct compose_options o = {.environ = environment, .project_name = "t"};
    struct compose_project *p;
    const struct compose_issue *list;
    if (!limit() || strv_add(&o.files, path) < 0) return NO_LIMIT;
    if (compose_load(&o, &p) == 0) return ACCEPTED;
    size_t n = compose_issues(p, &list);
    return n && (!kind || str_eq(list[0].kind, kind)) ? REFUSED : OTHER_KIND;
}

static void assert_file_refused(const char *path, const char *kind) {
    int status;
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) _exit(load(path, kind));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WIFSIGNALED(status)) fail_msg("killed by signal %d", WTERMSIG(status));
    assert_int_equal(WEXITSTATUS(status), REFUSED);
}

static void assert_refused(const char *text, const char *kind) {
    char name[] = "/tmp/orlop-limits-XXXXXX";
    int fd = mkstemp(name);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, strlen(text)), (ssize_t) strlen(text));
    close(fd);
    assert_file_refused(name, kind);
    unlink(name);
}

/* HEAD, COUNT times PART, TAIL. */
static char *repeated(const char *head, const char *part, size_t count, const char *tail) {
    size_t h = strlen(head), p = strlen(part), n = h + p * count;
    char *text = malloc(n + strlen(tail) + 1);
    memcpy(text, head, h);
    for (size_t i = 0; i < count; i++) memcpy(text + h + i * p, part, p);
    memcpy(text + n, tail, strlen(tail) + 1);
    return text;
}

/* ---- laughs ---- */

/* Each line holds WIDTH times the one before, in FORM ("%s" = the list of aliases). */
static void laugh(const char *first, unsigned lines, unsigned width, const char *before,
                  const char *behind, const char *kind) {
    static char text[64 << 10];
    size_t n = (size_t) snprintf(text, sizeof text, "x-0: &a0 %s\n", first);
    for (unsigned i = 1; i < lines; i++) {
        n += (size_t) snprintf(text + n, sizeof text - n, "x-%u: &a%u %s", i, i, before);
        for (unsigned k = 0; k < width; k++)
            n += (size_t) snprintf(text + n, sizeof text - n, "%s*a%u", k ? ", " : "", i - 1);
        n += (size_t) snprintf(text + n, sizeof text - n, "%s\n", behind);
    }
    assert_refused(text, kind);
}

static void test_a_billion_laughs_are_refused(void **state) {
    (void) state;
    laugh("[lol, lol, lol, lol, lol, lol, lol, lol, lol]", 10, 9, "[", "]", "yaml-alias-limit");
    laugh("[a, b]", 60, 2, "[", "]", "yaml-alias-limit");
    laugh("{k: v}", 60, 2, "{l: [", "]}", "yaml-alias-limit");
    laugh("[x]", 3, 1500, "[", "]", "yaml-alias-limit");
    laugh("[x]", 500, 1, "[", "]", "yaml-depth"); /* deep by aliases alone */
}

/* ---- depth ---- */

static void refuse_levels(const char *part, const char *tail) {
    char *text = repeated("x-a:\n  ", part, 10000, tail);
    assert_refused(text, "yaml-depth");
    free(text);
}

static void test_ten_thousand_levels_are_refused(void **state) {
    (void) state;
    refuse_levels("[", "");
    refuse_levels("{a: ", "b");
    refuse_levels("- ", "b");
    refuse_levels("[{a: ", "b");
}

/* ---- size ---- */

static void test_a_hundred_megabytes_are_refused(void **state) {
    (void) state;
    char name[] = "/tmp/orlop-limits-XXXXXX";
    int fd = mkstemp(name);
    assert_true(fd >= 0);
    assert_int_equal(ftruncate(fd, HUGE_BYTES), 0);
    close(fd);
    assert_file_refused(name, "yaml-size");
    unlink(name);
}

/* Its size cannot be known before it is read. */
static void test_a_stream_without_end_is_refused(void **state) {
    (void) state;
    char name[] = "/tmp/orlop-limits-XXXXXX", line[4096];
    assert_non_null(mkdtemp(name));
    char path[sizeof name + 8];
    snprintf(path, sizeof path, "%s/fifo", name);
    assert_int_equal(mkfifo(path, 0600), 0);
    memset(line, '#', sizeof line);
    pid_t writer = fork();
    assert_true(writer >= 0);
    if (writer == 0) {
        int fd = open(path, O_WRONLY | O_CLOEXEC);
        for (size_t n = 0; n < HUGE_BYTES && write(fd, line, sizeof line) > 0; n += sizeof line)
            ; /* SIGPIPE ends it when the reader has enough */
        _exit(0);
    }
    assert_file_refused(path, "yaml-size");
    assert_int_equal(waitpid(writer, NULL, 0), writer);
    unlink(path);
    rmdir(name);
}

/* As much as a file may hold, of the smallest nodes there are: by whichever limit comes first. */
static void test_a_file_full_of_nodes_is_refused(void **state) {
    (void) state;
    static const char *const heads[] = {"x-a: [", "x-a: ", "x-a:\n"}, *const parts[] = {
                                                                          "a,", "{a: ", "- \n"};
    for (size_t i = 0; i < 3; i++) {
        char *text = repeated(heads[i], parts[i], (15 << 20) / strlen(parts[i]), "");
        assert_refused(text, NULL);
        free(text);
    }
}

/* ---- files that were sent ---- */

/* TEXT is compose.yaml, OTHER the file "o"; both are freed. */
static void assert_sent_refused(char *text, char *other, unsigned time_ms, const char *kind) {
    const struct compose_upload sent[] = {{"compose.yaml", text, false},
                                          {"o", other ? other : "", false}};
    const struct compose_options o = {
        .sent = sent, .n_sent = 2, .project_name = "t", .time_ms = time_ms};
    struct compose_project *p;
    const struct compose_issue *list;
    struct arena a;
    Orlop__App *app;
    int status;
    arena_init(&a, MEMORY / 4);
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0 && !limit()) _exit(NO_LIMIT);
    if (pid == 0 && compose_load(&o, &p) == 0 && compose_to_manifest(p, &a, &app) == 0)
        _exit(ACCEPTED);
    if (pid == 0) {
        size_t n = compose_issues(p, &list);
        _exit(n && str_eq(list[n - 1].kind, kind) ? REFUSED : OTHER_KIND);
    }
    free(text);
    free(other);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WIFSIGNALED(status)) fail_msg("killed by signal %d", WTERMSIG(status));
    assert_int_equal(WEXITSTATUS(status), REFUSED);
}

/* HEAD, COUNT times a number between BEFORE and BEHIND, TAIL. */
static char *numbered(const char *head, const char *before, const char *behind, unsigned count,
                      const char *tail) {
    char *text = NULL;
    size_t n;
    FILE *f = open_memstream(&text, &n);
    fputs(head, f);
    for (unsigned i = 0; i < count; i++) fprintf(f, "%s%u%s", before, i, behind);
    fputs(tail, f);
    fclose(f);
    return text;
}

static void test_a_file_that_is_read_again_and_again_counts(void **state) {
    (void) state;
    assert_sent_refused(numbered("services:\n", "  s", ": {image: i, env_file: o}\n", 40, ""),
                        repeated("#", "x", 900 << 10, "\n"), 0, "memory");
}

static void test_aliases_of_a_long_text_count(void **state) {
    (void) state;
    char *head = repeated("x-a: &a ", "x", 500 << 10, "\nx-b: [");
    assert_sent_refused(repeated(head, "*a,", 100000, "]\n"), NULL, 0, "memory");
    assert_sent_refused(repeated(head, "{*a : 1},", 20000, "]\n"), NULL, 0, "memory");
    free(head);
}

/* Each takes little memory, and many seconds. */
static void test_what_was_sent_has_its_time(void **state) {
    enum { TIME_MS = 100 };
    (void) state;
    char *first = numbered("services: {s: {image: i, labels: {", "k", ": v,", 20000, "}}}\n");
    assert_sent_refused(repeated(first, "--- {}\n", 20000, ""), NULL, TIME_MS, "time");
    free(first);
    assert_sent_refused(numbered("", "%TAG !", "! t\n", 65000, "--- {}\n"), NULL, TIME_MS, "time");
}

static unsigned searches; /* of all mounts; each takes a minute */
typeof(docker_socket_is) __real_docker_socket_is, __wrap_docker_socket_is;
typeof(clock_gettime) __real_clock_gettime, __wrap_clock_gettime;

bool __wrap_docker_socket_is(const Orlop__Service *s, const Orlop__Mount *m) {
    searches++;
    return __real_docker_socket_is(s, m);
}

int __wrap_clock_gettime(clockid_t id, struct timespec *ret) {
    int r = __real_clock_gettime(id, ret);
    ret->tv_sec += (time_t) searches * 60;
    return r;
}

/* The manifest compares each of them with all others. */
static void test_many_mounts_have_their_time(void **state) {
    enum { N = 200 };
    char *text =
        numbered("services: {s: {image: i, volumes: [", "/run/docker.sock:/", ":ro,", N, "]}}\n");
    const struct compose_upload sent = {"compose.yaml", text, false};
    const struct compose_options o = {
        .sent = &sent, .n_sent = 1, .project_name = "t", .time_ms = 10 * 60 * 1000};
    struct compose_project *p;
    const struct compose_issue *list;
    struct arena a;
    Orlop__App *app;
    (void) state;
    arena_init(&a, MEMORY / 4);
    assert_int_equal(compose_load(&o, &p), 0);
    assert_true(compose_to_manifest(p, &a, &app) < 0);
    size_t n = compose_issues(p, &list);
    assert_string_equal(list[n - 1].kind, "time");
    assert_in_range(searches, 10, N / 2);
    compose_project_free(p);
    arena_fini(&a);
    free(text);
}

static void test_too_many_networks_are_not_compared(void **state) {
    enum { N = 20000 };
    (void) state;
    char *head =
        numbered("networks: {", "n", ": {internal: y},", N,
                 "}\nservices: {s: {image: i, x-orlop: {route: a.example.org}, networks: [");
    assert_sent_refused(numbered(head, "n", ",", N, "]}}\n"), NULL, 0, "range");
    free(head);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_billion_laughs_are_refused),
        cmocka_unit_test(test_ten_thousand_levels_are_refused),
        cmocka_unit_test(test_a_hundred_megabytes_are_refused),
        cmocka_unit_test(test_a_stream_without_end_is_refused),
        cmocka_unit_test(test_a_file_full_of_nodes_is_refused),
        cmocka_unit_test(test_a_file_that_is_read_again_and_again_counts),
        cmocka_unit_test(test_aliases_of_a_long_text_count),
        cmocka_unit_test(test_what_was_sent_has_its_time),
        cmocka_unit_test(test_many_mounts_have_their_time),
        cmocka_unit_test(test_too_many_networks_are_not_compared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
