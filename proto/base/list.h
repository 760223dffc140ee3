// SPDX-License-Identifier: Apache-2.0
/* Intrusive circular doubly linked list. Not thread-safe. An unlinked node points at itself or is zeroed. */
#ifndef ORLOP_PROTO_BASE_LIST_H
#define ORLOP_PROTO_BASE_LIST_H

#include <stddef.h>

#include "mem.h"

struct list {
    struct list *next, *prev;
};

static inline void list_init(struct list *l) {
    l->next = l->prev = l;
}
static inline bool list_empty(const struct list *l) {
    return l->next == l || !l->next;
}
static inline void list_add_tail(struct list *head, struct list *n) {
    n->prev = head->prev;
    n->next = head;
    head->prev->next = n;
    head->prev = n;
}
static inline void list_add_head(struct list *head, struct list *n) {
    list_add_tail(head->next, n);
}
/* Does nothing if N is not in a list. */
static inline void list_del(struct list *n) {
    if (!n->next) return;
    n->prev->next = n->next;
    n->next->prev = n->prev;
    list_init(n);
}
/* Appends all of FROM to TO, in order. */
static inline void list_move_all(struct list *to, struct list *from) {
    while (!list_empty(from)) {
        struct list *first = from->next;
        list_del(first);
        list_add_tail(to, first);
    }
}
#define list_entry(ptr, type, member) container_of(ptr, type, member)
#define list_each(it, head) for (struct list *it = (head)->next; it != (head); it = it->next)
/* Declares `TYPE *NAME` for each entry, whose MEMBER links it into the list. */
#define list_each_entry(type, name, head, member)                                                  \
    for (type *name = list__entry_after(head, head, offsetof(type, member)); name;                 \
         name = list__entry_after(head, &name->member, offsetof(type, member)))
static inline void *list__entry_after(const struct list *head, const struct list *link,
                                      size_t offset) {
    return link->next == head ? NULL : (char *) link->next - offset;
}
/* The body may delete IT. */
#define list_each_safe(it, head)                                                                   \
    for (struct list *it = (head)->next, *it##__next = it->next; it != (head);                     \
         it = it##__next, it##__next = it->next)

#endif
