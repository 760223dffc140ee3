// SPDX-License-Identifier: Apache-2.0
#include "mountinfo.h"

#include "proto/base/fd.h"
#include "proto/base/str.h"

/* A space, for example, is written as \040. */
static char *unescape(char *field) {
    for (char *to = field, *from = field; (*to = *from) != 0; to++, from++) {
        if (*from != '\\' || strspn(from + 1, "01234567") < 3) continue;
        *to = (char) ((from[1] - '0') << 6 | (from[2] - '0') << 3 | (from[3] - '0'));
        from += 3;
    }
    return field;
}

bool mountinfo_parse(char *line, struct mountinfo *ret) {
    enum { ID, PARENT, DEVICE, ROOT, POINT, OPTIONS, FIELDS };
    char *field[FIELDS];
    for (size_t i = 0; i < FIELDS; i++) field[i] = strsep(&line, " ");
    if (!line) return false;
    *ret = (struct mountinfo){
        .device = field[DEVICE], .root = unescape(field[ROOT]), .point = unescape(field[POINT])};
    for (const char *tag; (tag = strsep(&line, " ")) && !str_eq(tag, "-");) {
        ret->shared |= str_starts(tag, "shared:");
        ret->slave |= str_starts(tag, "master:");
    }
    ret->type = strsep(&line, " ");
    if (!line) return false;
    ret->source = unescape(strsep(&line, " "));
    ret->super_options = line ? line : "";
    return str_to_u64(field[ID], UINT64_MAX, &ret->id) == 0;
}

bool mountinfo_next(char **text, struct mountinfo *ret) {
    while (*text)
        if (mountinfo_parse(strsep(text, "\n"), ret)) return true;
    return false;
}

struct visitor {
    mountinfo_fn *fn;
    void *ctx;
};

static void visit_line(char *line, void *ctx) {
    const struct visitor *v = ctx;
    struct mountinfo m;
    if (mountinfo_parse(line, &m)) v->fn(&m, v->ctx);
}

int mountinfo_each(const char *path, mountinfo_fn *fn, void *ctx) {
    return fd_each_line(path, visit_line, &(struct visitor){fn, ctx});
}
