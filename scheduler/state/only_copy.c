// SPDX-License-Identifier: Apache-2.0
#include "only_copy.h"

#include <errno.h>
#include <stdio.h>

#include "data_inventory.h"
#include "state_feature.h"

enum { SUMMARY_MAX = 120 };

static int add_entry(const struct data_entry *e, void *list) {
    char text[DATA_TEXT_MAX];
    return strv_add(list, data_describe(e, text));
}

int only_copy_list(const struct node *n, struct strv *ret) {
    auto_strv struct strv all = {0};
    int r = data_each_on(n, add_entry, &all);
    if (!r) r = STATE_FEATURES_CALL(list_only_on, n, &all);
    strv_sort(&all);
    for (size_t i = 0; !r && i < all.n; i++)
        if (i == 0 || !str_eq(all.v[i], all.v[i - 1])) r = strv_add(ret, all.v[i]);
    return r;
}

/* --- refusals -------------------------------------------------------------------------------- */

/* As many items of LIST, which is not empty, as fit into an error message. */
static const char *summarize(const struct strv *list, char buf[static ERR_TEXT_MAX]) {
    size_t len = (size_t) snprintf(buf, ERR_TEXT_MAX, "%.*s", SUMMARY_MAX, list->v[0]), i = 1;
    for (; i < list->n && len + strlen(list->v[i]) < SUMMARY_MAX; i++)
        len += (size_t) snprintf(buf + len, ERR_TEXT_MAX - len, ", %s", list->v[i]);
    if (i < list->n) snprintf(buf + len, ERR_TEXT_MAX - len, " and %zu more", list->n - i);
    return buf;
}

int only_copy_check_node(const struct node *n, struct err *why) {
    char text[ERR_TEXT_MAX];
    struct strv list = {0};
    int r = only_copy_list(n, &list);
    if (!r && list.n)
        r = err_say(why, -EBUSY, "node %s has the only copy of %s; --force gives up that data",
                    n->name, summarize(&list, text));
    strv_fini(&list);
    return r;
}

/* A volume stays on its disk, but without a record of its node the next container may start on
 * another one, with an empty volume. */
static int list_missing(const struct state *s, const struct state *backup, struct strv *ret) {
    const char *key;
    int r = STATE_FEATURES_CALL(list_not_in, s, backup, ret);
    for (size_t i = 0; !r && map_len(&s->nodes) > 1 && map_next(&s->homes, &i, &key, NULL);) {
        const struct data_entry e = data_entry_of_key(key);
        if (!locality_is_lost(s, key) && !locality_is_on(backup, key, locality_node(s, key)))
            r = add_entry(&e, ret);
    }
    strv_sort(ret);
    return r;
}

int only_copy_check_restore(const struct state *s, const struct state *backup, struct err *why) {
    char text[ERR_TEXT_MAX];
    struct strv list = {0};
    int r = list_missing(s, backup, &list);
    if (!r && list.n)
        r = err_say(why, -EBUSY, "the backup has no record of %s; --force gives up that data",
                    summarize(&list, text));
    strv_fini(&list);
    return r;
}
