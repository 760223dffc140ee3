// SPDX-License-Identifier: Apache-2.0
#include "only_copy.h"

#include <errno.h>
#include <stdio.h>

#include "scheduler/state/data/data_list.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

enum { SUMMARY_MAX = 120 };

/* KEY is a key of state.homes. */
static int add_data_description(const char *key, struct strv *list) {
    char text[DATA_TEXT_MAX];
    if (locality_is_bind_key(key))
        snprintf(text, sizeof text, "the bind mounts of %s", key + 1);
    else
        snprintf(text, sizeof text, "volume %.*s", (int) strcspn(key, "/"), key);
    return strv_add(list, text);
}

/* --- state version 8, whose results must replay identically --- */

static int add_v8_anonymous(const struct task *t, struct strv *list) {
    char name[STATE_NAME_MAX], full[TENANT_FULL_MAX], text[DATA_TEXT_MAX];
    if (!t->status.anonymous || t->lost || t->forget || t->service->app->removing ||
        (t->newer && t->newer->more->orders.swap))
        return 0;
    snprintf(text, sizeof text, "anonymous volumes of %s",
             tenant_full(t->service->app->owner.name, state_task_name(t, name), full));
    return strv_add(list, text);
}

static int add_v8_global_volumes(const struct node *n, const struct service *svc,
                                 struct strv *list) {
    const struct spec_service *def = rule_wanted(svc);
    int r = 0;
    if (!def || !spec_is_global(def) || svc->app->owner.set || rule_allows(n, def, NULL) < 0)
        return 0;
    for (size_t i = 0; !r && i < def->def->n_mounts; i++) {
        char name[TEMPLATE_VOLUME_MAX];
        const Orlop__Volume *v = volname_mounted(state_spec_of(svc), def->def->mounts[i]);
        if (v && !locality_is_remote(v))
            r = add_data_description(volname_of(v, def->def, n->number, name), list);
    }
    return r;
}

static int list_v8_data_without_copy(const struct node *n, struct strv *list) {
    const char *key;
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&n->state->homes, &i, &key, &value);) {
        const struct home *h = value;
        if (!h->lost && str_eq(h->node, n->name)) r = add_data_description(key, list);
    }
    list_each (it, &n->tasks)
        if (!r) r = add_v8_anonymous(list_entry(it, struct task, node_link), list);
    list_each (it, &n->state->services_changed)
        if (!r) r = add_v8_global_volumes(n, list_entry(it, struct service, changed), list);
    return r;
}

/* --- the list --- */

/* A user who has restored the data of a dead node elsewhere has already given up that copy. */
static bool would_be_lost_with_node(const Orlop__DataEntry *e) {
    return !e->lost && !e->node_away;
}

static bool has_standby(const struct state *s, const Orlop__DataEntry *e, char *advice) {
    return e->kind == DATA_KIND(VOLUME) && !e->diverged &&
           STATE_FEATURES_CALL(find_standby, s, e->name, advice);
}

/* Of an app that was removed before state version 9, only the location of moved bind mounts is known. */
static int add_unrecorded_binds(const struct node *n, const struct data_list *data,
                                struct strv *list) {
    char app[TENANT_FULL_MAX];
    const char *key;
    int r = 0;
    for (size_t i = 0; !r && map_next(&n->state->homes, &i, &key, NULL);) {
        if (!locality_is_bind_key(key) || !str_eq(locality_node(n->state, key), n->name)) continue;
        snprintf(app, sizeof app, "%.*s", (int) strcspn(key + 1, "/"), key + 1);
        bool known = data_deployed_app(n->state, app);
        for (size_t k = 0; !known && k < data->n; k++)
            known = data->v[k]->kind == DATA_KIND(BIND) && str_eq(data->v[k]->app, app);
        if (!known) r = add_data_description(key, list);
    }
    return r;
}

static int list_data_without_copy(const struct node *n, struct strv *list) {
    char text[DATA_TEXT_MAX], command[ERR_TEXT_MAX];
    auto_data_list struct data_list data = {0};
    int r = data_list(n->state, (struct data_filter){.node = n->name, .unsaved = true}, &data);
    for (size_t i = 0; !r && i < data.n; i++)
        if (would_be_lost_with_node(data.v[i]) && !has_standby(n->state, data.v[i], command) &&
            !STATE_FEATURES_CALL(find_backup, n->state, data.v[i], command))
            r = strv_add(list, data_describe(data.v[i], text));
    return r < 0 ? r : add_unrecorded_binds(n, &data, list);
}

int only_copy_list(const struct node *n, struct strv *ret) {
    auto_strv struct strv all = {0};
    int r = n->state->rules >= RULES_DATA_RECORDS ? list_data_without_copy(n, &all)
                                                  : list_v8_data_without_copy(n, &all);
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

int only_copy_check_list(const struct node *n, const struct strv *list, struct err *why) {
    char text[ERR_TEXT_MAX];
    if (!list->n) return 0;
    return err_say(why, -EBUSY, "node %s has the only copy of %s; --force gives up that data",
                   n->name, summarize(list, text));
}

int only_copy_check_node(const struct node *n, struct err *why) {
    struct strv list = {0};
    int r = only_copy_list(n, &list);
    if (!r) r = only_copy_check_list(n, &list, why);
    strv_fini(&list);
    return r;
}

int only_copy_check_restore_first(const struct node *n, struct err *why) {
    char text[DATA_TEXT_MAX], command[ERR_TEXT_MAX];
    auto_data_list struct data_list data = {0};
    if (n->state->rules < RULES_DATA_RECORDS) return 0;
    int r = data_list(n->state, (struct data_filter){.node = n->name}, &data);
    for (size_t i = 0; !r && i < data.n; i++)
        if (would_be_lost_with_node(data.v[i]) && has_standby(n->state, data.v[i], command))
            r = err_say(why, -EBUSY, "node %s has %.60s: first %s; --force also keeps that copy",
                        n->name, data_describe(data.v[i], text), command);
    for (size_t i = 0; !r && i < data.n; i++)
        if (would_be_lost_with_node(data.v[i]) &&
            STATE_FEATURES_CALL(find_backup, n->state, data.v[i], command))
            r = err_say(why, -EBUSY,
                        "node %s has %.60s: first restore it on another node with `%s`, or use "
                        "--force to continue without it",
                        n->name, data_describe(data.v[i], text), command);
    return r;
}

/* A node deletes the files of a task that the state lacks. */
static int list_task_data_not_in_backup(const struct state *s, const struct state *backup,
                                        struct strv *ret) {
    char text[DATA_TEXT_MAX];
    auto_data_list struct data_list data = {0};
    int r = data_list(s, (struct data_filter){.unsaved = true}, &data);
    for (size_t i = 0; !r && i < data.n; i++)
        if (*data.v[i]->task && !state_task(backup, data.v[i]->task))
            r = strv_add(ret, data_describe(data.v[i], text));
    return r;
}

/* A volume stays on its disk, but without a record of its node the next container may start on
 * another one, with an empty volume. */
int only_copy_list_not_in_backup(const struct state *s, const struct state *backup,
                                 struct strv *ret) {
    const char *key;
    int r = STATE_FEATURES_CALL(list_not_in, s, backup, ret);
    if (!r) r = list_task_data_not_in_backup(s, backup, ret);
    for (size_t i = 0; !r && map_len(&s->nodes) > 1 && map_next(&s->homes, &i, &key, NULL);) {
        if (!locality_is_lost(s, key) && !locality_is_on(backup, key, locality_node(s, key)))
            r = add_data_description(key, ret);
    }
    strv_sort(ret);
    return r;
}

int only_copy_check_restore_list(const struct strv *list, struct err *why) {
    char text[ERR_TEXT_MAX];
    if (!list->n) return 0;
    return err_say(why, -EBUSY, "the backup has no record of %s; --force gives up that data",
                   summarize(list, text));
}

int only_copy_check_restore(const struct state *s, const struct state *backup, struct err *why) {
    auto_strv struct strv list = {0};
    const int r = only_copy_list_not_in_backup(s, backup, &list);
    return r < 0 ? r : only_copy_check_restore_list(&list, why);
}
