// SPDX-License-Identifier: Apache-2.0
#include "detach_keys.h"

#include <string.h>

#include "proto/base/str.h"

bool detach_keys_parse(const char *text, struct detach_keys *ret) {
    *ret = (struct detach_keys){0};
    for (const char *at = str_empty(text) ? "ctrl-p,ctrl-q" : text; ret->n < sizeof ret->all;) {
        bool control = str_starts(at, "ctrl-");
        if (control) at += strlen("ctrl-");
        if (!*at || (control && (*at < '@' || *at > 'z'))) return false;
        ret->all[ret->n++] = control ? (char) (*at & 0x1f) : *at;
        if (at[1] != ',') return !at[1];
        at += 2;
    }
    return false;
}

bool detach_keys_filter_input(struct detach_keys *k, const char *typed, size_t n, struct buf *to) {
    for (size_t i = 0; i < n; i++) {
        if (typed[i] != k->all[k->seen]) {
            (void) buf_add(to, k->all, k->seen);
            k->seen = 0;
        }
        if (typed[i] != k->all[k->seen]) {
            (void) buf_putc(to, typed[i]);
        } else if (++k->seen == k->n) {
            k->seen = 0;
            return true;
        }
    }
    return false;
}
