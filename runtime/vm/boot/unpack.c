// SPDX-License-Identifier: Apache-2.0
#include "unpack.h"

#include <archive.h>
#include <errno.h>

static ptrdiff_t read_all(struct archive *a, uint8_t *out, size_t size, struct err *err) {
    size_t used = 0;
    for (;;) {
        char beyond;
        bool full = used == size;
        la_ssize_t n = archive_read_data(a, full ? (void *) &beyond : out + used,
                                         full ? sizeof beyond : size - used);
        if (n == 0) return (ptrdiff_t) used;
        if (n < 0) return err_say(err, -EBADMSG, "cannot unpack: %s", archive_error_string(a));
        if (full) return err_say(err, -EFBIG, "cannot unpack: more than %zu bytes", size);
        used += (size_t) n;
    }
}

/* Not archive_read_support_filter_all: some of those run programs. */
static bool enable_filters(struct archive *a) {
    return archive_read_support_filter_gzip(a) == ARCHIVE_OK &&
           archive_read_support_filter_bzip2(a) == ARCHIVE_OK &&
           archive_read_support_filter_xz(a) == ARCHIVE_OK &&
           archive_read_support_filter_zstd(a) == ARCHIVE_OK;
}

ptrdiff_t unpack(const void *in, size_t n, void *out, size_t size, struct err *err) {
    struct archive *a = archive_read_new();
    if (!a) return err_set(err, -ENOMEM, "unpack");
    struct archive_entry *entry;
    ptrdiff_t r = -EBADMSG;
    if (!enable_filters(a) || archive_read_support_format_raw(a) != ARCHIVE_OK ||
        archive_read_open_memory(a, in, n) != ARCHIVE_OK ||
        archive_read_next_header(a, &entry) != ARCHIVE_OK)
        err_say(err, -EBADMSG, "cannot unpack: %s", archive_error_string(a));
    else
        r = read_all(a, out, size, err);
    archive_read_free(a);
    return r;
}
