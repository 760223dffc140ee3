// SPDX-License-Identifier: Apache-2.0
#include "rules_family.h"

#include <errno.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"

enum variant { IPV4_ALONE, IPV4, IPV6, VARIANTS };

static const struct {
    const char *name, *text[VARIANTS];
} placeholders[] = {
    {"$ip", {"ip", "ip", "ip6"}},
    {"$addr", {"ipv4_addr", "ipv4_addr", "ipv6_addr"}},
    {"$6", {"", "", "6"}},
    {"$family ", {"", "meta nfproto ipv4 ", "meta nfproto ipv6 "}},
};

/* Returns the text after the placeholder at P. */
static const char *expand_placeholder(struct buf *out, const char *p, enum variant v) {
    for (size_t i = 0; i < array_len(placeholders); i++) {
        if (!str_starts(p, placeholders[i].name)) continue;
        buf_puts(out, placeholders[i].text[v]);
        return p + strlen(placeholders[i].name);
    }
    const char *bar = strchr(p, '|'), *end = strchr(p, '}');
    ensure(p[1] == '{' && bar && end && bar < end);
    const char *from = v == IPV6 ? bar + 1 : p + 2, *to = v == IPV6 ? end : bar;
    buf_add(out, from, (size_t) (to - from));
    return end + 1;
}

static void expand_line(struct buf *out, const char *line, enum variant v) {
    for (const char *p; (p = strchr(line, '$')); line = expand_placeholder(out, p, v))
        buf_add(out, line, (size_t) (p - line));
    buf_puts(out, line);
    buf_putc(out, '\n');
}

void rules_expand_families(struct buf *out, size_t start, bool dual_stack) {
    if (buf_error(out)) return;
    auto_free char *text = mem_strdup(buf_str(out) + start);
    if (!text) {
        out->error = -ENOMEM;
        return;
    }
    out->len = start;
    for (char *line = text, *end; (end = strchr(line, '\n')); line = end + 1) {
        *end = 0;
        expand_line(out, line, dual_stack ? IPV4 : IPV4_ALONE);
        if (dual_stack && strchr(line, '$')) expand_line(out, line, IPV6);
    }
}
