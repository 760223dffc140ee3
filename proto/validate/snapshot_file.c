// SPDX-License-Identifier: Apache-2.0
#include "snapshot_file.h"

#include <errno.h>

#include "check.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/text.h"
#include "proto/codec/arena.h"

#define WORD "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

enum { MAGIC_LEN = sizeof SNAP_FILE_MAGIC - 1, BUCKET_VALUE_MAX = 255, BUCKET_REGION_MAX = 63 };

uint8_t *snap_file_encode_header(struct arena *a, const Orlop__SnapFileHead *head,
                                 size_t *ret_len) {
    size_t len = protobuf_c_message_get_packed_size(&head->base);
    uint8_t *p = len <= SNAP_FILE_HEAD_MAX ? arena_alloc(a, SNAP_FILE_PREFIX_BYTES + len) : NULL;
    if (!p) return NULL;
    memcpy(p, SNAP_FILE_MAGIC, MAGIC_LEN);
    for (int i = 0; i < 4; i++) p[MAGIC_LEN + i] = (uint8_t) (len >> 8 * i);
    protobuf_c_message_pack(&head->base, p + SNAP_FILE_PREFIX_BYTES);
    *ret_len = SNAP_FILE_PREFIX_BYTES + len;
    return p;
}

size_t snap_file_head_len(const uint8_t prefix[static SNAP_FILE_PREFIX_BYTES]) {
    size_t len = 0;
    for (int i = 0; i < 4; i++) len |= (size_t) prefix[MAGIC_LEN + i] << 8 * i;
    return len <= SNAP_FILE_HEAD_MAX && !memcmp(prefix, SNAP_FILE_MAGIC, MAGIC_LEN) ? len : 0;
}

bool snap_copy_is_valid_target(const char *to) {
    return check_is_name(str_starts(to, SNAP_COPY_STORE) ? to + strlen(SNAP_COPY_STORE) : to,
                         CHECK_NAME_MAX);
}

static bool is_made_of(const char *text, const char *letters, size_t max) {
    size_t n = strspn(text, letters);
    return n && n <= max && !text[n];
}

/* Rejects URLs that need escaping or normalization, which would break the request signature. */
static bool is_bucket_url(const char *url) {
    if (!str_starts(url, "https://") && !str_starts(url, "http://")) return false;
    const char *host = strchr(url, '/') + 2;
    return is_made_of(url, WORD ":/[]", BUCKET_VALUE_MAX) && *host && *host != '/' &&
           !strstr(host, "//") && !strstr(host, "/.");
}

static int check_bucket(const Orlop__Bucket *b, struct err *err) {
    if (!is_bucket_url(b->url))
        return err_say(err, -EINVAL, "it needs a line like url=https://HOST/BUCKET/PREFIX");
    if (!is_made_of(b->region, WORD, BUCKET_REGION_MAX))
        return err_say(err, -EINVAL, "it needs a line like region=eu-west-1");
    if (!is_made_of(b->access_key, WORD "+=@", BUCKET_VALUE_MAX) || !*b->secret_key ||
        strlen(b->secret_key) > BUCKET_VALUE_MAX)
        return err_say(err, -EINVAL, "it needs the lines access_key=... and secret_key=...");
    return 0;
}

static char *trim_blanks(char *text) {
    size_t len = strlen(text);
    while (len && strchr(" \t\r", text[len - 1])) text[--len] = 0;
    return text + strspn(text, " \t");
}

static char *unquote_value(char *text) {
    size_t len = strlen(text);
    if (len < 2 || (*text != '"' && *text != '\'') || text[len - 1] != *text) return text;
    text[len - 1] = 0;
    return text + 1;
}

int snap_bucket_parse(struct arena *a, const uint8_t *data, size_t len, Orlop__Bucket *ret,
                      struct err *err) {
    static const char *const keys[] = {"url", "region", "access_key", "secret_key"};
    Orlop__Bucket b = ORLOP__BUCKET__INIT;
    const char **const values[] = {&b.url, &b.region, &b.access_key, &b.secret_key};
    char *rest = arena_strndup(a, len ? (const char *) data : "", len);
    if (!rest) return err_set(err, -ENOMEM, "cannot read it");
    if (!str_is_utf8(rest, len)) return err_say(err, -EINVAL, "it is not UTF-8 text");
    rest += text_skip_bom(rest) - rest;
    for (unsigned number = 1; rest; number++) {
        char *line = trim_blanks(strsep(&rest, "\n"));
        size_t k = 0;
        if (!*line || *line == '#') continue;
        const char *key = trim_blanks(strsep(&line, "="));
        while (k < array_len(keys) && !str_eq(key, keys[k])) k++;
        if (k == array_len(keys) || !line)
            return err_say(
                err, -EINVAL,
                "line %u must start with url=, region=, access_key= or secret_key=", number);
        *values[k] = unquote_value(trim_blanks(line));
    }
    int r = check_bucket(&b, err);
    if (r < 0) return r;
    if (str_ends(b.url, "/")) str_writable(b.url)[strlen(b.url) - 1] = 0;
    *ret = b;
    return 0;
}
