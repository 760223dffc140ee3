// SPDX-License-Identifier: Apache-2.0
#include "kernel.h"

#include <elf.h>
#include <errno.h>
#include <string.h>

#include "lz4.h"
#include "proto/base/mem.h"
#include "unpack.h"

enum {
    SECTOR = 512,
    SETUP_SECTORS = 0x1f1,
    MAGIC = 0x202, /* "HdrS" */
    PROTOCOL = 0x206,
    VERSION_TEXT = 0x20e, /* offset relative to 0x200 */
    PAYLOAD_OFFSET = 0x248,
    PAYLOAD_LENGTH = 0x24c,
    HEADER_END = 0x250,
    PROTOCOL_WITH_PAYLOAD = 0x208,
    VMLINUX_MAX = 256 << 20,
    RATIO_MAX = 64, /* no real kernel compresses better */
};

static uint32_t read_le(const uint8_t *p, int bytes) {
    uint32_t v = 0;
    while (bytes--) v = v << 8 | p[bytes];
    return v;
}

static bool is_elf(const uint8_t *image, size_t n) {
    return n > sizeof(Elf64_Ehdr) && memcmp(image, ELFMAG, SELFMAG) == 0;
}

static bool is_bzimage(const uint8_t *image, size_t n) {
    return n > HEADER_END && memcmp(image + MAGIC, "HdrS", 4) == 0 &&
           read_le(image + PROTOCOL, 2) >= PROTOCOL_WITH_PAYLOAD;
}

static int not_a_kernel_error(struct err *err) {
    return err_say(err, -EBADMSG, "not an x86-64 Linux kernel");
}

int kernel_version(const uint8_t *image, size_t n, char ret[static KERNEL_VERSION_MAX],
                   struct err *err) {
    static const char banner[] = "Linux version ";
    const uint8_t *at = NULL;
    if (is_bzimage(image, n)) {
        size_t offset = 0x200 + read_le(image + VERSION_TEXT, 2);
        if (offset < n) at = image + offset;
    } else if (is_elf(image, n)) {
        at = memmem(image, n, banner, strlen(banner));
        if (at) at += strlen(banner);
    }
    if (!at) return not_a_kernel_error(err);
    size_t length = 0, left = n - (size_t) (at - image);
    while (length < left && at[length] > ' ' && at[length] < 0x7f && at[length] != '/') length++;
    if (length == 0 || length >= left || length >= KERNEL_VERSION_MAX || at[0] == '.')
        return not_a_kernel_error(err);
    memcpy(ret, at, length);
    ret[length] = 0;
    return 0;
}

/* The last four bytes are the uncompressed size. They are part of a gzip stream; for other formats
 * the kernel build appends them. */
static int unpack_payload(const uint8_t *in, size_t n, uint8_t **ret, size_t *ret_len,
                          struct err *err) {
    static const uint8_t gzip[] = {0x1f, 0x8b};
    size_t size = read_le(in + n - 4, 4);
    size_t packed = memcmp(in, gzip, sizeof gzip) == 0 ? n : n - 4;
    if (size < sizeof(Elf64_Ehdr) || size > VMLINUX_MAX || size / RATIO_MAX > n)
        return not_a_kernel_error(err);
    auto_free uint8_t *out = mem_alloc(size);
    if (!out) return err_set(err, -ENOMEM, "cannot unpack the kernel");
    ptrdiff_t r = lz4_is_legacy(in, n) ? lz4_unpack_legacy(in, packed, out, size)
                                       : unpack(in, packed, out, size, err);
    if (r < 0) return err_say(err, (int) r, "the kernel's compression format is not supported");
    if ((size_t) r != size || !is_elf(out, size)) return not_a_kernel_error(err);
    *ret = steal_ptr(&out);
    *ret_len = size;
    return 0;
}

int kernel_unpack(const uint8_t *image, size_t n, uint8_t **ret, size_t *ret_len, struct err *err) {
    if (is_elf(image, n)) {
        *ret = mem_alloc(n);
        if (!*ret) return err_set(err, -ENOMEM, "cannot copy the kernel");
        memcpy(*ret, image, n);
        *ret_len = n;
        return 0;
    }
    if (!is_bzimage(image, n)) return not_a_kernel_error(err);
    size_t sectors = image[SETUP_SECTORS] ? image[SETUP_SECTORS] : 4;
    size_t at = (sectors + 1) * SECTOR + read_le(image + PAYLOAD_OFFSET, 4);
    size_t length = read_le(image + PAYLOAD_LENGTH, 4);
    if (at > n || length > n - at || length < 8) return not_a_kernel_error(err);
    return unpack_payload(image + at, length, ret, ret_len, err);
}
