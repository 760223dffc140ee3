// SPDX-License-Identifier: Apache-2.0
#include "proto/identity/passphrase.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/text.h"
#include "proto/identity/age.h"

void passphrase_wipe(struct passphrase *p) {
    explicit_bzero(p, sizeof *p);
}

/* Unicode's White_Space property, which Go's strings.TrimSpace uses. */
static bool is_unicode_space(uint32_t c) {
    return (c >= '\t' && c <= '\r') || c == ' ' || c == 0x85 || c == 0xa0 || c == 0x1680 ||
           (c >= 0x2000 && c <= 0x200a) || c == 0x2028 || c == 0x2029 || c == 0x202f ||
           c == 0x205f || c == 0x3000;
}

/* Control characters, and the zero-width ones that come with pasted text. */
static bool is_invisible(uint32_t c) {
    return (c < ' ' && c != '\t') || (c >= 0x7f && c < 0xa0) || c == 0xad || c == 0x200b ||
           c == 0x200e || c == 0x200f || (c >= 0x202a && c <= 0x202e) || c == 0x2060 || c == 0xfeff;
}

static void extract_first_line(const char *text, size_t n, struct passphrase *ret) {
    size_t start = 0, end = 0;
    bool line_ended = false;
    uint32_t c;
    for (size_t at = 0, len; at < n && (len = str_utf8(text + at, n - at, &c)); at += len) {
        line_ended |= end && (c == '\n' || c == '\r');
        if (is_unicode_space(c)) continue;
        ret->more_lines = line_ended;
        if (line_ended) break;
        if (is_invisible(c)) ret->defect = "has a control character or another invisible character";
        if (!end) start = at;
        end = at + len;
    }
    if (!end)
        ret->defect = "is empty";
    else if (end - start >= sizeof ret->text)
        ret->defect = "is longer than 4095 bytes";
    else
        memcpy(ret->text, text + start, end - start);
}

static bool has_utf16_bom(const char *text) {
    return str_starts(text, "\xff\xfe") || str_starts(text, "\xfe\xff");
}

void passphrase_parse(const char *data, size_t n, struct passphrase *ret) {
    passphrase_wipe(ret);
    for (size_t i = 0; i < n && i < sizeof ret->raw - 1 && !strchr("\r\n", data[i]); i++)
        ret->raw[i] = data[i];
    size_t len = n;
    auto_free char *text = mem_zalloc(n + 1);
    if (text) memcpy(text, data, n);
    int r = text ? text_decode(&text, &len, TEXT_REPLACE_INVALID, NULL) : -ENOMEM;
    if (r >= 0) extract_first_line(text, len, ret);
    if (text) explicit_bzero(text, len);
    if (r == -ENOMEM)
        ret->defect = "cannot be decoded: out of memory";
    else if (!has_utf16_bom(ret->raw) && memchr(data, 0, n))
        ret->defect = "has a NUL byte, so it is binary data or UTF-16 without a byte order mark; "
                      "save it as UTF-8 text";
    else if (r != 0)
        ret->defect = "is not valid UTF-8 or UTF-16; save it as UTF-8 text";
}

bool passphrase_eq(const char *a, const char *b) {
    auto_passphrase struct passphrase p = {0};
    char first[PASSPHRASE_MAX];
    passphrase_parse(a, strlen(a), &p);
    memcpy(first, p.text, sizeof first);
    passphrase_parse(b, strlen(b), &p);
    bool same = *first && str_eq(first, p.text);
    explicit_bzero(first, sizeof first);
    return same;
}

int passphrase_decrypt(const struct passphrase *p, const uint8_t *data, size_t len, uint8_t **ret,
                       size_t *ret_len, struct err *err) {
    /* The last two forms are for users who kept the text but not the file. The start of a UTF-16 file
     * is not guessed like that: anyone could forge a backup that every passphrase opens. */
    const char *const forms[][2] = {
        {p->text, ""}, {p->raw, ""}, {TEXT_BOM, p->text}, {p->text, " "}};
    char key[PASSPHRASE_MAX + sizeof TEXT_BOM];
    struct err why = {0};
    int r = -EACCES;
    for (size_t i = 0; r == -EACCES && i < array_len(forms); i++) {
        snprintf(key, sizeof key, "%s%s", forms[i][0], forms[i][1]);
        if (i && (!*key || str_eq(key, p->text))) continue;
        /* The other forms of an undecodable file would be the same for every such file. */
        if (!*p->text && *p->raw && !str_eq(key, p->raw)) continue;
        r = age_decrypt(data, len, &(struct age_keys){.passphrase = key}, ret, ret_len, &why);
    }
    if (r == 0 && has_utf16_bom(key)) r = PASSPHRASE_TRUNCATED;
    explicit_bzero(key, sizeof key);
    return r < 0 ? err_say(err, r, "%s", why.text) : r;
}
