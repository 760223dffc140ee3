// SPDX-License-Identifier: Apache-2.0
#include "proto/base/text.h"

#include <errno.h>
#include <fcntl.h>
#include <iconv.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

void text_preload(void) {
    /* They stay open, so that glibc does not unload the module. text_decode reports a failure. */
    static iconv_t converters[2];
    if (!converters[0]) converters[0] = iconv_open("UTF-8", "UTF-16LE");
    if (!converters[1]) converters[1] = iconv_open("UTF-8", "UTF-16BE");
}

const char *text_skip_bom(const char *text) {
    return str_starts(text, TEXT_BOM) ? text + strlen(TEXT_BOM) : text;
}

/* The text may be a secret. */
static void replace_text(char **text, size_t *n, char *by, size_t len) {
    explicit_bzero(*text, *n);
    mem_free(*text);
    *text = by;
    *n = len;
}

static int convert_utf16(char **text, size_t *n, const char *encoding, struct err *err) {
    size_t in_left = *n - 2, out_left = in_left / 2 * 3;
    auto_free char *utf8 = mem_zalloc(out_left + 1);
    if (!utf8) return err_say(err, -ENOMEM, "out of memory");
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t) converter == -1)
        return err_say(err, -ENOTSUP, "this system cannot convert UTF-16; save the file as UTF-8");

    char *in = *text + 2, *out = utf8;
    (void) iconv(converter, &in, &in_left, &out, &out_left);
    (void) iconv_close(converter);
    const size_t len = (size_t) (out - utf8);

    /* UTF-32 starts with the same mark, and converts to text with NULs. */
    if (in_left || strlen(utf8) != len) {
        explicit_bzero(utf8, len);
        return err_say(err, -EILSEQ,
                       "it starts as UTF-16, but is not valid UTF-16; save the file as UTF-8");
    }
    replace_text(text, n, steal_ptr(&utf8), len);
    return 0;
}

static int replace_invalid_utf8(char **text, size_t *n, struct err *err) {
    static const char replacement[] = "\xef\xbf\xbd";
    char *valid = mem_zalloc(*n * strlen(replacement) + 1), *to = valid;
    if (!valid) return err_say(err, -ENOMEM, "out of memory");
    for (size_t at = 0, len; at < *n; at += len ? len : 1) {
        len = str_utf8(*text + at, *n - at, &(uint32_t){0});
        to = len ? (char *) memcpy(to, *text + at, len) + len : stpcpy(to, replacement);
    }
    replace_text(text, n, valid, (size_t) (to - valid));
    return 1;
}

static int report_invalid_utf8(const char *text, size_t n, struct err *err) {
    if (memchr(text, 0, n))
        return err_say(err, -EILSEQ,
                       "it has a NUL byte, so it is binary data or UTF-16 without a byte order "
                       "mark; save the file as UTF-8");
    size_t line = 1;
    for (size_t at = 0, len; (len = str_utf8(text + at, n - at, &(uint32_t){0})); at += len)
        line += text[at] == '\n';
    return err_say(err, -EILSEQ, "line %zu is not valid UTF-8; save the file as UTF-8", line);
}

/* Removes the first SKIP bytes, and with TO_LF the CR of each CRLF. */
static void compact_text(char *text, size_t *n, size_t skip, bool to_lf) {
    size_t len = 0;
    for (size_t at = skip; at < *n; at++)
        if (!(to_lf && text[at] == '\r' && text[at + 1] == '\n')) text[len++] = text[at];
    memset(text + len, 0, *n - len);
    *n = len;
}

int text_decode(char **text, size_t *n, enum text_mode mode, struct err *err) {
    const char *utf16 = str_starts(*text, "\xff\xfe")   ? "UTF-16LE"
                        : str_starts(*text, "\xfe\xff") ? "UTF-16BE"
                                                        : NULL;
    const size_t bom = (size_t) (text_skip_bom(*text) - *text);
    const int r = utf16 ? convert_utf16(text, n, utf16, err) : 0;
    if (r < 0) return r;
    compact_text(*text, n, bom, mode == TEXT_STRICT);

    if (mode == TEXT_KEEP_INVALID || str_is_utf8(*text, *n)) return 0;
    return mode == TEXT_STRICT ? report_invalid_utf8(*text, *n, err)
                               : replace_invalid_utf8(text, n, err);
}

int text_read(const char *path, size_t max, enum text_mode mode, char **ret, struct err *err) {
    auto_free char *text = NULL;
    size_t n;
    int r = str_eq(path, "-") ? fd_read_all(STDIN_FILENO, max, &text, &n)
                              : fd_read_file(AT_FDCWD, path, max, &text, &n);
    if (r == -EFBIG) return err_say(err, r, "it is larger than %zu bytes", max);
    if (r < 0) return err_say(err, r, "%s", err_text(r));

    r = text_decode(&text, &n, mode, err);
    if (r < 0) {
        explicit_bzero(text, n);
        return r;
    }
    *ret = steal_ptr(&text);
    return 0;
}
