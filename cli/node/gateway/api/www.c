// SPDX-License-Identifier: Apache-2.0
#include "www.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/platform/program.h"
#include "reply.h"

enum { WWW_FILE_MAX = 8 << 20, WWW_NAME_MAX = 128 };

struct www_file {
    char *data;
    size_t len;
    char tag[24];
};

static struct map files; /* by name */

static void load_file(int dir, const char *name) {
    auto_free struct www_file *f = need(mem_zalloc(sizeof *f));
    /* Skip unreadable entries, such as directories. */
    if (fd_read_file(dir, name, WWW_FILE_MAX, &f->data, &f->len) < 0) return;
    snprintf(f->tag, sizeof f->tag, "\"%016llx\"", (unsigned long long) str_hash(f->data, f->len));
    ensure(map_set(&files, name, steal_ptr(&f)) == 0);
}

void www_load(void) {
    char path[PROGRAM_PATH_MAX];
    if (program_find("www", "../dashboard", path, NULL) < 0) return;
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *entries = dir < 0 ? NULL : fd_entries(dir);
    for (struct dirent *e; entries && (e = readdir(entries));)
        if (*e->d_name != '.') load_file(dir, e->d_name);
    if (entries) (void) closedir(entries); /* the directory was only read */
}

/* Returns NULL for file types that are not served. */
static const char *content_type(const char *name) {
    static const char *const types[][2] = {{".html", "text/html; charset=utf-8"},
                                           {".js", "text/javascript; charset=utf-8"},
                                           {".css", "text/css; charset=utf-8"},
                                           {".txt", "text/plain; charset=utf-8"},
                                           {".json", "application/json"},
                                           {".svg", "image/svg+xml"},
                                           {".png", "image/png"},
                                           {".woff2", "font/woff2"}};
    for (size_t i = 0; i < array_len(types); i++)
        if (str_ends(name, types[i][0])) return types[i][1];
    return NULL;
}

static void send_file(struct call *c, const struct www_file *f, const char *type) {
    const char *if_none_match = http_header(c->http, "If-None-Match");
    bool same = if_none_match && strstr(if_none_match, f->tag);
    struct buf b;
    buf_init(&b, HTTP_RESPONSE_MAX);
    if (!same) (void) buf_add(&b, f->data, f->len);
    http_set_header(c->http, "ETag", f->tag);
    http_set_header(c->http, "Vary", "Accept-Encoding");
    http_set_header(c->http, "Cache-Control", "no-cache");
    http_respond(c->http, same ? 304 : 200, type, &b);
}

/* RFC 9110, 12.5.3: a weight of 0 refuses the coding. */
static bool accepts_coding(const char *list, const char *coding) {
    for (; list && *(list += strspn(list, ", \t")); list += strcspn(list, ",")) {
        size_t n = strcspn(list, ",; \t");
        if (n != strlen(coding) || strncasecmp(list, coding, n) != 0) continue;
        const char *weight = list + n + strspn(list + n, "; \t");
        return strncasecmp(weight, "q=", 2) != 0 || strtod(weight + 2, NULL) > 0;
    }
    return false;
}

static void send_with_best_encoding(struct call *c, const char *name, const char *type) {
    static const struct { const char *name, *suffix; } codings[] = {{"br", ".br"}, {"gzip", ".gz"}};
    const char *accepted = http_header(c->http, "Accept-Encoding");
    const struct www_file *f = NULL;
    for (size_t i = 0; !f && i < array_len(codings); i++) {
        char compressed[WWW_NAME_MAX];
        snprintf(compressed, sizeof compressed, "%s%s", name, codings[i].suffix);
        if (accepts_coding(accepted, codings[i].name)) f = map_get(&files, compressed);
        if (f) http_set_header(c->http, "Content-Encoding", codings[i].name);
    }
    send_file(c, f ? f : map_get(&files, name), type);
}

void www_serve(struct call *c) {
    const char *path = http_path(c->http),
               *name = str_eq(path, "/") ? "index.html" : path + (*path == '/');
    const char *type = content_type(name);
    if (type && map_get(&files, name))
        send_with_best_encoding(c, name, type);
    else if (str_eq(path, "/"))
        call_respond_text(c, 404, "text/plain",
                          "The dashboard is not included: Orlop was built without npm. The API is "
                          "described at /api/v1/openapi.json.\n");
    else
        reply_error_with_status(c, 404, -ENOENT, "no such endpoint");
}
