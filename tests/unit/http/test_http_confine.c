// SPDX-License-Identifier: Apache-2.0
/* What the worker can still reach, with sockets of this test's own. Needs root. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/node/gateway/server/worker.h"
#include "proto/base/mem.h"
#include "runtime/confine/confine.h"

enum { CONFINE_FAILED = 100 };

static struct sockaddr_un api = {.sun_family = AF_UNIX}, other = {.sun_family = AF_UNIX},
                          inside = {.sun_family = AF_UNIX, .sun_path = "/" CONFINE_SOCKET};
static struct sockaddr_un nameless = {.sun_family = AF_UNIX}; /* without a path */

static int connect_to(const struct sockaddr_un *a) {
    int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    return fd < 0 ? fd : connect(fd, (const struct sockaddr *) a, sizeof *a);
}

static int reach_api(void) {
    return connect_to(&inside);
}
static int reach_other(void) {
    return connect_to(&other);
}
static int reach_nameless(void) {
    return connect_to(&nameless);
}
static int make_internet_socket(void) {
    return socket(AF_INET, SOCK_STREAM, 0);
}
static int open_file(void) {
    return open("/proc/self/status", O_RDONLY);
}
static int make_process(void) {
    return fork();
}

static bool asked_for_time;

/* In place of the C library's. */
__attribute__((visibility("default"))) int gettimeofday(struct timeval *restrict now,
                                                        void *restrict zone) {
    (void) zone;
    *now = (struct timeval){0};
    asked_for_time = true;
    return 0;
}

/* Without /dev/urandom, jansson would take the time as the seed of its hash. */
static int make_object(void) {
    asked_for_time = false;
    json_decref(json_object());
    errno = ETIME;
    return asked_for_time ? -1 : 0;
}

static int confined(int (*attempt)(void)) {
    pid_t pid = fork();
    assert_true(pid >= 0);
    if (pid == 0) {
        struct err err = {0};
        if (worker_confine(api.sun_path, &err) < 0) _exit(CONFINE_FAILED);
        _exit(attempt() < 0 ? errno : 0);
    }
    int status = 0;
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void test_the_worker_reaches_the_api_alone(void **) {
    static const struct {
        int (*attempt)(void);
        int expected;
    } cases[] = {
        {reach_api, 0},     {reach_other, ENOENT},         {reach_nameless, ECONNREFUSED},
        {open_file, EPERM}, {make_internet_socket, EPERM}, {make_process, EPERM},
        {make_object, 0},
    };
    char dir[] = "/tmp/orlop-http-XXXXXX";
    struct sockaddr_un *all[] = {&api, &other, &nameless};
    assert_non_null(mkdtemp(dir));
    snprintf(api.sun_path, sizeof api.sun_path, "%s/api", dir);
    snprintf(other.sun_path, sizeof other.sun_path, "%s/other", dir);
    snprintf(nameless.sun_path + 1, sizeof nameless.sun_path - 1, "%s", dir);
    for (size_t i = 0; i < array_len(all); i++) {
        int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(bind(fd, (struct sockaddr *) all[i], sizeof *all[i]), 0);
        assert_int_equal(listen(fd, 8), 0);
        assert_int_equal(connect_to(all[i]), 0); /* from here */
    }
    for (size_t i = 0; i < array_len(cases); i++)
        assert_int_equal(confined(cases[i].attempt), cases[i].expected);
    assert_int_equal(unlink(api.sun_path) | unlink(other.sun_path) | rmdir(dir), 0);
}

int main(void) {
    if (geteuid() != 0) {
        puts("SKIP: needs root");
        return 77;
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_worker_reaches_the_api_alone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
