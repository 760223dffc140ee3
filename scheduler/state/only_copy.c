// SPDX-License-Identifier: Apache-2.0
#include "only_copy.h"

#include <errno.h>
#include <stdio.h>

#include "locality.h"
#include "rules.h"
#include "state_feature.h"
#include "volname.h"

enum { SUMMARY_MAX = 120 };

/* KEY is a volume's name, or that of a per-node copy (locality_copy_key). */
static int add_volume(struct strv *list, const char *key) {
    char item[ONLY_COPY_ITEM_MAX];
    if (locality_is_bind_key(key))
        snprintf(item, sizeof item, "the bind mounts of %s", key + 1);
    else
        snprintf(item, sizeof item, "volume %.*s", (int) strcspn(key, "/"), key);
    return strv_add(list, item);
}

/* --- on one node ----------------------------------------------------------------------------- */

static int add_named_volumes(const struct node *n, struct strv *list) {
    const char *key;
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&n->state->homes, &i, &key, &value);) {
        const struct home *h = value;
        if (!h->lost && str_eq(h->node, n->name)) r = add_volume(list, key);
    }
    return r;
}

/* A global service has separate volumes on each node. state.homes records them only for tenants. */
static int add_global_volumes(const struct node *n, const struct service *svc, struct strv *list) {
    const struct spec_service *def = rule_wanted(svc);
    int r = 0;
    if (!def || !spec_is_global(def) || svc->app->owner.set || rule_allows(n, def, NULL) < 0)
        return 0;
    for (size_t i = 0; !r && i < def->def->n_mounts; i++) {
        char name[TEMPLATE_VOLUME_MAX], item[ONLY_COPY_ITEM_MAX];
        const Orlop__Volume *v = volname_mounted(state_spec_of(svc), def->def->mounts[i]);
        if (!v || locality_is_remote(v)) continue;
        snprintf(item, sizeof item, "volume %s", volname_of(v, def->def, n->number, name));
        if (!strv_has(list, item)) r = strv_add(list, item);
    }
    return r;
}

/* They stay behind when a container is replaced on another node. */
static int add_anonymous_volumes(const struct node *n, struct strv *list) {
    list_each (it, &n->tasks) {
        const struct task *t = list_entry(it, struct task, node_link);
        char name[STATE_NAME_MAX], full[TENANT_FULL_MAX], item[ONLY_COPY_ITEM_MAX];
        if (!t->status.anonymous || t->lost || t->forget || t->service->app->removing) continue;
        if (t->newer && t->newer->more->orders.swap) continue; /* moved, or rolled back */
        snprintf(item, sizeof item, "anonymous volumes of %s",
                 tenant_full(t->service->app->owner.name, state_task_name(t, name), full));
        if (!strv_has(list, item) && strv_add(list, item) < 0) return -ENOMEM;
    }
    return 0;
}

int only_copy_list(const struct node *n, struct strv *ret) {
    int r = add_anonymous_volumes(n, ret);
    if (!r) r = add_named_volumes(n, ret);
    list_each (it, &n->state->services_changed)
        if (!r) r = add_global_volumes(n, list_entry(it, struct service, changed), ret);
    if (!r) r = STATE_FEATURES_CALL(list_only_on, n, ret);
    strv_sort(ret);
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
    for (size_t i = 0; !r && map_len(&s->nodes) > 1 && map_next(&s->homes, &i, &key, NULL);)
        if (!locality_is_lost(s, key) && !locality_is_on(backup, key, locality_node(s, key)))
            r = add_volume(ret, key);
    strv_sort(ret);
    return r;
}

int only_copy_check_restore(const struct state *s, const struct state *backup, struct err *why) {
    char text[ERR_TEXT_MAX];
    struct strv list = {0};
    int r = list_missing(s, backup, &list);
    if (!r && list.n)
        r = err_say(why, -EBUSY,
                    "the backup has no record of %s; 'orlop restore --force' gives up that data",
                    summarize(&list, text));
    strv_fini(&list);
    return r;
}
