// SPDX-License-Identifier: Apache-2.0
#include "tenant_tags.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/image_name.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/rows.h"

enum { ROW_BYTES = 4096, NAME_BYTES_MAX = 1024, KEY_MAX = TENANT_NAME_MAX + NAME_BYTES_MAX + 2 };

static const char *key_of(const char *tenant, const char *full, char ret[static KEY_MAX]) {
    snprintf(ret, KEY_MAX, "%s@%s", tenant, full);
    return ret;
}

const Orlop__TenantTag *tenant_tags_find(const struct state *s, const char *tenant,
                                         const char *full) {
    char key[KEY_MAX];
    return strlen(full) <= NAME_BYTES_MAX ? map_get(&s->tenant_tags, key_of(tenant, full, key))
                                          : NULL;
}

const Orlop__TenantTag *tenant_tags_next(const struct state *s, size_t *pos) {
    return map_next_value(&s->tenant_tags, pos);
}

static void delete_tag(struct state *s, const Orlop__TenantTag *m) {
    char key[KEY_MAX];
    row_free(map_del(&s->tenant_tags, key_of(m->tenant, m->name, key)));
}

static void evict_oldest_tag_if_full(struct state *s, const char *tenant) {
    const Orlop__TenantTag *m, *oldest = NULL, *oldest_own = NULL;
    size_t own = 0;
    for (size_t i = 0; (m = tenant_tags_next(s, &i));) {
        if (!oldest) oldest = m;
        if (str_eq(m->tenant, tenant) && !own++) oldest_own = m;
    }
    if (oldest_own && own >= TENANT_TAGS_EACH)
        delete_tag(s, oldest_own);
    else if (oldest && map_len(&s->tenant_tags) >= TENANT_TAGS_MAX)
        delete_tag(s, oldest);
}

int tenant_tags_store(struct state *s, const Orlop__TenantTag *m, struct err *why) {
    char hex[IMAGE_HEX_MAX], key[KEY_MAX];
    void *row;
    if (!*m->tenant || strlen(m->tenant) > TENANT_NAME_MAX || !*m->name ||
        strlen(m->name) > NAME_BYTES_MAX)
        return err_say(why, -EINVAL, "a tenant's image tag is damaged");
    int r = image_digest_parse(m->digest, hex, why);
    if (!r) r = row_new(&m->base, ROW_BYTES, "a tenant's image tag", &row, why);
    if (r < 0) return r;
    delete_tag(s, m); /* reinserting makes it the newest */
    if (map_len(&s->tenant_tags) >= TENANT_TAGS_EACH) evict_oldest_tag_if_full(s, m->tenant);
    if (map_set(&s->tenant_tags, key_of(m->tenant, m->name, key), row) == 0) return 0;
    row_free(row);
    return -ENOMEM;
}

void tenant_tags_forget(struct state *s, const char *tenant) {
    const Orlop__TenantTag *m;
    for (size_t i = 0; (m = tenant_tags_next(s, &i));)
        if (str_eq(m->tenant, tenant)) delete_tag(s, m);
}
