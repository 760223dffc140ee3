// SPDX-License-Identifier: Apache-2.0
/* What a micro-VM boots: kernels unpacked, drivers chosen, the initramfs written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <archive.h>
#include <archive_entry.h>
#include <cmocka.h>
#include <elf.h>
#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "runtime/vm/boot/cpio.h"
#include "runtime/vm/boot/kernel.h"
#include "runtime/vm/boot/lz4.h"
#include "runtime/vm/boot/modules.h"

/* --- lz4 --- */

struct lz4_case {
    const char *name, *in;
    size_t n;
    ptrdiff_t result;
    const char *out;
};
#define FRAME "\x02\x21\x4c\x18"
#define CASE(name, in, result, out)                                                                \
    { name, in, sizeof(in) - 1, result, out }

static void test_lz4_blocks(void **) {
    static const struct lz4_case cases[] = {
        CASE("literals",
             FRAME "\x04\0\0\0\x30"
                   "abc",
             3, "abc"),
        CASE("a match that repeats itself",
             FRAME "\x0a\0\0\0\x12"
                   "a\x01\0\x50"
                   "bcdef",
             12, "aaaaaaabcdef"),
        CASE("two blocks",
             FRAME "\x02\0\0\0\x10"
                   "a"
                   "\x02\0\0\0\x10"
                   "b",
             2, "ab"),
        CASE("no magic", "abcdefgh", -EBADMSG, NULL),
        CASE("a match before the start",
             FRAME "\x0a\0\0\0\x12"
                   "a\x02\0\x50"
                   "bcdef",
             -EBADMSG, NULL),
        CASE("a match of distance 0",
             FRAME "\x06\0\0\0\x12"
                   "a\0\0\x10"
                   "b",
             -EBADMSG, NULL),
        CASE("a match into the block before",
             FRAME "\x02\0\0\0\x10"
                   "a"
                   "\x09\0\0\0\x02\x01\0\x50"
                   "bcdef",
             -EBADMSG, NULL),
        CASE("literals that are not there",
             FRAME "\x03\0\0\0\x70"
                   "ab",
             -EBADMSG, NULL),
        CASE("a length without an end", FRAME "\x02\0\0\0\xf0\xff", -EBADMSG, NULL),
        CASE("more than there is room for",
             FRAME "\x13\0\0\0\xf0\x02"
                   "0123456789abcdefg",
             -EBADMSG, NULL),
        CASE("a block longer than the file",
             FRAME "\xff\0\0\0\x10"
                   "a",
             -EBADMSG, NULL),
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        const struct lz4_case *c = &cases[i];
        uint8_t out[16];
        ptrdiff_t r = lz4_unpack_legacy((const uint8_t *) c->in, c->n, out, sizeof out);
        if (r != c->result) fail_msg("%s: %td", c->name, r);
        if (r > 0) assert_memory_equal(out, c->out, (size_t) r);
    }
}

/* --- kernels --- */

static void test_what_is_no_kernel_is_refused(void **) {
    uint8_t image[4096] = {0}, *out = NULL;
    char version[KERNEL_VERSION_MAX];
    size_t n;
    struct err err = {0};
    assert_int_equal(kernel_version(image, sizeof image, version, &err), -EBADMSG);
    assert_string_equal(err.text, "not an x86-64 Linux kernel");
    assert_int_equal(kernel_unpack(image, sizeof image, &out, &n, &err), -EBADMSG);
    /* A header that promises a payload behind the end. */
    memcpy(image + 0x202, "HdrS\x0f\x02", 6);
    memset(image + 0x248, 0xff, 8);
    assert_int_equal(kernel_unpack(image, sizeof image, &out, &n, &err), -EBADMSG);
    memset(image + 0x20e, 0xff, 2);
    assert_int_equal(kernel_version(image, sizeof image, version, &err), -EBADMSG);
    assert_null(out);
}

static void test_a_bzimage_gives_its_version(void **) {
    uint8_t image[4096] = {0};
    char version[KERNEL_VERSION_MAX];
    memcpy(image + 0x202, "HdrS\x0f\x02", 6);
    image[0x20f] = 2; /* 0x200 + 0x200 */
    memcpy(image + 0x400, "6.1.0-9-cloud (a@b)", 20);
    assert_int_equal(kernel_version(image, sizeof image, version, NULL), 0);
    assert_string_equal(version, "6.1.0-9-cloud");
    memcpy(image + 0x400, "../../x (a@b)", 14); /* it becomes a part of a path */
    assert_int_equal(kernel_version(image, sizeof image, version, NULL), -EBADMSG);
}

static void test_a_vmlinux_is_taken_as_it_is(void **) {
    uint8_t image[1024] = ELFMAG, *out = NULL;
    char version[KERNEL_VERSION_MAX];
    size_t n;
    memcpy(image + 500, "Linux version 6.12.1 (", 22);
    assert_int_equal(kernel_version(image, sizeof image, version, NULL), 0);
    assert_string_equal(version, "6.12.1");
    assert_int_equal(kernel_unpack(image, sizeof image, &out, &n, NULL), 0);
    assert_int_equal(n, sizeof image);
    assert_memory_equal(out, image, n);
    mem_free(out);
}

static size_t gzip(const void *in, size_t n, void *out, size_t size) {
    struct archive *a = archive_write_new();
    struct archive_entry *e = archive_entry_new();
    size_t used;
    archive_write_add_filter_gzip(a);
    archive_write_set_format_raw(a);
    archive_write_set_bytes_in_last_block(a, 1);
    archive_entry_set_filetype(e, AE_IFREG);
    assert_int_equal(archive_write_open_memory(a, out, size, &used), ARCHIVE_OK);
    assert_int_equal(archive_write_header(a, e), ARCHIVE_OK);
    assert_int_equal(archive_write_data(a, in, n), n);
    assert_int_equal(archive_write_close(a), ARCHIVE_OK);
    archive_entry_free(e);
    archive_write_free(a);
    return used;
}

/* The size behind it is its own, and belongs to it. */
static void test_a_kernel_packed_with_gzip_is_unpacked(void **) {
    uint8_t vmlinux[1024] = ELFMAG, image[4096] = {0}, *out = NULL;
    size_t n, packed = gzip(vmlinux, sizeof vmlinux, image + 1024, sizeof image - 1024);
    image[0x1f1] = 1; /* sector of setup code */
    memcpy(image + 0x202, "HdrS\x0f\x02", 6);
    image[0x24c] = (uint8_t) packed;
    assert_in_range(packed, 1, UINT8_MAX);
    assert_int_equal(kernel_unpack(image, 1024 + packed, &out, &n, NULL), 0);
    assert_int_equal(n, sizeof vmlinux);
    assert_memory_equal(out, vmlinux, n);
    mem_free(out);
}

/* --- drivers --- */

static const char dep[] =
    "k/net/virtio_net.ko: k/net_failover.ko k/failover.ko k/virtio.ko k/ring.ko\n"
    "k/virtio.ko: k/ring.ko\n"
    "k/ring.ko:\n"
    "k/virtio-blk.ko.xz: k/virtio.ko k/ring.ko\n";
static const char builtin[] =
    "k/virtio_mmio.ko\nk/virtio_console.ko\nk/overlay.ko\nk/ext4.ko\nk/erofs.ko\n";

static void test_drivers_come_after_what_they_need(void **) {
    struct strv paths = {0};
    static const char *const expected[] = {"k/ring.ko",          "k/virtio.ko",
                                           "k/virtio-blk.ko.xz", "k/failover.ko",
                                           "k/net_failover.ko",  "k/net/virtio_net.ko"};
    assert_int_equal(modules_choose(dep, builtin, &paths, NULL), 0);
    assert_int_equal(paths.n, array_len(expected));
    for (size_t i = 0; i < paths.n; i++) assert_string_equal(paths.v[i], expected[i]);
    assert_false(modules_lack_virtio_blk(&paths));
    str_writable(paths.v[2])[2] = 'x';
    assert_true(modules_lack_virtio_blk(&paths));
    strv_fini(&paths);
    char name[MODULE_NAME_MAX];
    module_name("k/virtio-blk.ko.xz", name);
    assert_string_equal(name, "virtio_blk.ko");
}

static void test_a_kernel_without_a_driver_is_refused(void **) {
    struct strv paths = {0};
    struct err err = {0};
    assert_int_equal(modules_choose(dep, "k/overlay.ko\nk/ext4.ko\nk/erofs.ko\nk/virtio_mmio.ko\n",
                                    &paths, &err),
                     -ENOENT);
    assert_string_equal(err.text, "the kernel has no driver virtio_console");
    strv_fini(&paths);
}

static void test_signatures_are_left_out(void **) {
    static const char with[] = "code"
                               "sig"
                               "\0\0\2\0\0\0\0\0\0\0\0\3"
                               "~Module signature appended~\n";
    static const char lies[] = "code"
                               "\0\0\2\0\0\0\0\0\xff\0\0\3"
                               "~Module signature appended~\n";
    assert_int_equal(module_size_without_signature(with, sizeof with - 1), 4);
    assert_int_equal(module_size_without_signature(lies, sizeof lies - 1), sizeof lies - 1);
    assert_int_equal(module_size_without_signature("code", 4), 4);
}

/* --- the initramfs --- */

static void test_cpio_is_padded_and_ends(void **) {
    struct buf b;
    buf_init(&b, 4096);
    cpio_add_file(&b, "init", 0555, "abcde", 5);
    assert_int_equal(b.len, 116 + 8); /* 110 + "init\0", padded; 5 bytes, padded */
    assert_memory_equal(b.data, "070701000000000000816d", 22);
    assert_memory_equal(b.data + 110, "init\0\0abcde\0\0\0", 14);
    cpio_end(&b);
    assert_non_null(memmem(b.data, b.len, "TRAILER!!!", 11));
    assert_int_equal(b.len % 4, 0);
    assert_int_equal(buf_error(&b), 0);
    buf_fini(&b);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lz4_blocks),
        cmocka_unit_test(test_what_is_no_kernel_is_refused),
        cmocka_unit_test(test_a_bzimage_gives_its_version),
        cmocka_unit_test(test_a_vmlinux_is_taken_as_it_is),
        cmocka_unit_test(test_a_kernel_packed_with_gzip_is_unpacked),
        cmocka_unit_test(test_drivers_come_after_what_they_need),
        cmocka_unit_test(test_a_kernel_without_a_driver_is_refused),
        cmocka_unit_test(test_signatures_are_left_out),
        cmocka_unit_test(test_cpio_is_padded_and_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
