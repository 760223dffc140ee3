// SPDX-License-Identifier: Apache-2.0
/* The disk server with valid, out-of-range and random requests. tests/integration/microvm/vm_disks.sh runs it with QEMU. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/vm/nbd.h"

enum { SIZE = 8192 };

static int make_disk(void) {
    int fd = memfd_create("disk", MFD_CLOEXEC);
    assert_int_equal(ftruncate(fd, SIZE), 0);
    return fd;
}

static struct nbd_request request(enum nbd_command command, uint64_t offset, uint32_t length) {
    return (struct nbd_request){htobe32(NBD_REQUEST_MAGIC),
                                0,
                                htobe16((uint16_t) command),
                                7,
                                htobe64(offset),
                                htobe32(length)};
}

/* A session with one request, which writes or reads DATA. Returns the server's error, else the reply's. */
static int exchange(int disk, struct nbd_request q, char data[static 4]) {
    char greeting[NBD_GREETING_BYTES];
    struct nbd_reply reply = {0};
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    auto_fd int client = pair[0];
    auto_fd int server = pair[1];
    assert_int_equal(fd_write_all(client, NBD_CLIENT_HELLO, sizeof NBD_CLIENT_HELLO - 1), 0);
    assert_int_equal(fd_write_all(client, &q, sizeof q), 0);
    if (be16toh(q.command) == NBD_WRITE) assert_int_equal(fd_write_all(client, data, 4), 0);
    assert_int_equal(shutdown(client, SHUT_WR), 0);
    int r = nbd_serve(server, disk, SIZE);
    assert_int_equal(shutdown(server, SHUT_WR), 0);
    assert_int_equal(fd_read_full(client, greeting, sizeof greeting), sizeof greeting);
    if (fd_read_full(client, &reply, sizeof reply) > 0) assert_int_equal(reply.cookie, q.cookie);
    assert_true(fd_read_full(client, data, 4) >= 0);
    return r < 0 ? r : (int) be32toh(reply.error);
}

static void test_data_is_written_read_and_zeroed(void **) {
    char data[] = "abcd", back[4] = "";
    auto_fd int disk = make_disk();
    assert_int_equal(exchange(disk, request(NBD_WRITE, SIZE - 4, 4), data), 0);
    assert_int_equal(exchange(disk, request(NBD_WRITE_ZEROES, SIZE - 3, 2), data), 0);
    assert_int_equal(exchange(disk, request(NBD_FLUSH, 0, 0), data), 0);
    assert_int_equal(exchange(disk, request(NBD_READ, SIZE - 4, 4), back), 0);
    assert_memory_equal(back, "a\0\0d", 4);
}

static void test_file_errors_reach_the_client(void **) {
    char data[] = "abcd";
    auto_fd int full = open("/dev/full", O_WRONLY | O_CLOEXEC);
    assert_int_equal(exchange(full, request(NBD_WRITE, 0, 4), data), ENOSPC);
    assert_int_equal(exchange(full, request(NBD_READ, 0, 4), data), EIO);
    assert_int_equal(exchange(full, request(NBD_FLUSH, 0, 0), data), EIO);
}

static void test_no_request_grows_the_disk(void **) {
    static const uint64_t outside[] = {SIZE - 3, SIZE, INT64_MAX, UINT64_MAX - 1};
    char data[] = "abcd";
    unsigned seed = 1;
    auto_fd int disk = make_disk();
    for (size_t i = 0; i < array_len(outside); i++)
        assert_int_equal(exchange(disk, request(NBD_WRITE, outside[i], 4), data), -EPROTO);
    for (unsigned i = 0; i < 5000; i++) {
        struct nbd_request q = request((enum nbd_command)(i % 7), SIZE - 4, 4);
        size_t at = (size_t) rand_r(&seed) % sizeof q;
        ((uint8_t *) &q)[at] = (uint8_t) rand_r(&seed);
        (void) exchange(disk, q, data);
        assert_int_equal(lseek(disk, 0, SEEK_END), SIZE);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_data_is_written_read_and_zeroed),
        cmocka_unit_test(test_file_errors_reach_the_client),
        cmocka_unit_test(test_no_request_grows_the_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
