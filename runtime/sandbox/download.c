// SPDX-License-Identifier: Apache-2.0
#include "download.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <strings.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

static const char *media_type_of(const char *name) {
    static const char *const types[][2] = {
        {".avif", "image/avif"},
        {".css", "text/css; charset=utf-8"},
        {".csv", "text/csv; charset=utf-8"},
        {".gif", "image/gif"},
        {".htm", "text/html; charset=utf-8"},
        {".html", "text/html; charset=utf-8"},
        {".jpeg", "image/jpeg"},
        {".jpg", "image/jpeg"},
        {".js", "text/javascript; charset=utf-8"},
        {".json", "application/json"},
        {".mjs", "text/javascript; charset=utf-8"},
        {".mp3", "audio/mpeg"},
        {".mp4", "video/mp4"},
        {".pdf", "application/pdf"},
        {".png", "image/png"},
        {".svg", "image/svg+xml"},
        {".txt", "text/plain; charset=utf-8"},
        {".wasm", "application/wasm"},
        {".wav", "audio/wav"},
        {".webm", "video/webm"},
        {".webp", "image/webp"},
        {".xml", "text/xml; charset=utf-8"},
    };
    const char *extension = strrchr(name, '.');
    for (size_t i = 0; extension && i < array_len(types); i++)
        if (strcasecmp(extension, types[i][0]) == 0) return types[i][1];
    return "application/octet-stream";
}

/* As RFC 8187 has it. */
static void encode_file_name(const char *name, char ret[static 3 * NAME_MAX + 1]) {
    size_t len = 0;
    *ret = '\0';
    for (size_t i = 0; i < NAME_MAX && name[i]; i++) {
        const unsigned char c = (unsigned char) name[i];
        const bool is_plain = c < 0x80 && (isalnum(c) || strchr("-._", c));
        len += (size_t) snprintf(ret + len, sizeof "%XX", is_plain ? "%c" : "%%%02X", c);
    }
}

/* Reads "bytes=FIRST-LAST", "bytes=FIRST-" or "bytes=-COUNT". Anything else, such as several ranges, may be ignored (RFC 9110). */
static bool parse_range(const char *text, uint64_t size, uint64_t *ret_start, uint64_t *ret_end) {
    char first[48];
    uint64_t number = 0;
    if (!text || !str_starts(text, "bytes=") || strlen(text) >= sizeof first) return false;
    snprintf(first, sizeof first, "%s", text + strlen("bytes="));
    char *last = strchr(first, '-');
    if (!last) return false;
    *last++ = '\0';
    if (*last && str_to_u64(last, INT64_MAX, &number) < 0) return false;

    *ret_end = size;
    if (!*first) {
        *ret_start = number < size ? size - number : 0;
        return *last != '\0';
    }
    if (str_to_u64(first, INT64_MAX, ret_start) < 0) return false;
    if (*last && number < size) *ret_end = number + 1;
    return !*last || number >= *ret_start;
}

void download_plan(const struct http1_head *request, const char *path, int64_t size,
                   struct download *ret) {
    char name[3 * NAME_MAX + 1], range[96] = "";
    const char *base = strrchr(path, '/') + 1;
    uint64_t start, end;
    *ret = (struct download){.status = 200, .type = media_type_of(base), .length = size};

    /* Responses have no validator, so none can match If-Range. */
    const bool has_range =
        size >= 0 && !http1_field(request, "If-Range") &&
        parse_range(http1_field(request, "Range"), (uint64_t) size, &start, &end);
    if (has_range && start >= end) {
        ret->status = 416;
        ret->length = 0;
        snprintf(range, sizeof range, "Content-Range: bytes */%jd\r\n", (intmax_t) size);
    } else if (has_range) {
        ret->status = 206;
        ret->offset = (int64_t) start;
        ret->length = (int64_t) (end - start);
        snprintf(range, sizeof range, "Content-Range: bytes %ju-%ju/%jd\r\n", (uintmax_t) start,
                 (uintmax_t) end - 1, (intmax_t) size);
    }

    encode_file_name(base, name);
    snprintf(ret->headers, sizeof ret->headers,
             "Accept-Ranges: %s\r\nContent-Disposition: inline; filename*=UTF-8''%s\r\n%s",
             size < 0 ? "none" : "bytes", name, range);
}
