// SPDX-License-Identifier: Apache-2.0
/* Who is said not to answer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "agent/volumes/mount_server.h"
#include "proto/base/mem.h"

static const char mounts[] =
    "21 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
    "40 21 0:50 / /mnt/nfs rw shared:9 - nfs4 192.0.2.7:/export rw,vers=4.2\n"
    "41 40 8:2 / /mnt/nfs/local rw - ext4 /dev/sdb1 rw\n"
    "42 21 0:51 / /mnt/six rw - nfs4 [2001:db8::7]:/export rw\n"
    "43 21 0:52 / /mnt/share rw - cifs //files.example/all rw\n"
    "44 21 0:53 / /mnt/bind rw - fuse /srv/a:/b rw\n"
    "broken";

static void test_server(void **) {
    static const struct {
        const char *type, *source, *options, *server;
    } rows[] = {
        {"", "/mnt/nfs", "", "192.0.2.7"},
        {"", "/mnt/nfs/a/b", "", "192.0.2.7"},
        {"", "/mnt/nfs/local/a", "", NULL},
        {"", "/mnt/nfs2", "", NULL},
        {"", "/mnt/six/a", "", "[2001:db8::7]"},
        {"", "/mnt/share/a", "", "files.example"},
        {"", "/mnt/bind/a", "", NULL},
        {"", "/", "", NULL},
        {"nfs", ":/export", "soft,addr=192.0.2.7,nolock", "192.0.2.7"},
        {"nfs", ":/export", "clientaddr=192.0.2.9", NULL},
        {"nfs4", "store:/export", "", "store"},
        {"cifs", "//files.example/all", "username=a", "files.example"},
        {"tmpfs", "tmpfs", "size=1m", NULL},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char server[MOUNT_SERVER_MAX] = "";
        const struct mount_how how = {
            .type = rows[i].type, .source = rows[i].source, .options = rows[i].options};
        auto_free char *text = mem_strdup(mounts);
        bool known = mount_server(&how, text, server);
        if (known != (rows[i].server != NULL)) fail_msg("row %zu: '%s'", i, server);
        if (known) assert_string_equal(server, rows[i].server);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_server)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
