// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/users.h"

#include <errno.h>

#include "proto/base/mem.h"

struct users {
    struct map tenants;
    bool is_here; /* scratch flag of image__drop_uses_of_removed() */
};

const struct map *image__tenants_using(const struct image_store *s, const char *hex) {
    const struct users *users = map_get(&s->users, hex);
    return users && map_len(&users->tenants) ? &users->tenants : NULL;
}

struct image_user *image__find_tenant_use(const struct image_store *s, const char *hex,
                                          const char *tenant) {
    const struct map *users = image__tenants_using(s, hex);
    return users ? map_get(users, tenant) : NULL;
}

/* Returns the value at KEY, adding SIZE zeroed bytes if it is missing. NULL if out of memory. */
static void *get_or_add(struct map *m, const char *key, size_t size) {
    void *v = map_get(m, key);
    if (v || !(v = mem_zalloc(size)) || map_set(m, key, v) == 0) return v;
    mem_free(v);
    return NULL;
}

int image__add_tenant_use(struct image_store *s, const char *hex, const char *tenant,
                          bool as_disk) {
    if (!image__note_take(s, hex)) return -ENOENT;
    struct users *users = get_or_add(&s->users, hex, sizeof *users);
    struct image_user *u = users ? get_or_add(&users->tenants, tenant, sizeof *u) : NULL;
    if (!u) return -ENOMEM;
    if (!u->taken || (as_disk && !u->as_disk)) s->changes++;
    u->taken = s->takes;
    u->as_disk |= as_disk;
    return 0;
}

bool image__drop_tenant_use(struct image_store *s, const char *hex, const char *tenant) {
    struct users *users = map_get(&s->users, hex);
    auto_free struct image_user *u = users ? map_del(&users->tenants, tenant) : NULL;
    void *other;
    if (!u) return false;
    s->changes++;
    for (size_t i = 0; map_next(&users->tenants, &i, NULL, &other);)
        if (((struct image_user *) other)->as_disk) return false;
    return u->as_disk;
}

void image__drop_uses_of_removed(struct image_store *s) {
    const char *hex;
    void *value, *u;
    for (size_t i = 0; i < s->index.n; i++) {
        struct users *users = map_get(&s->users, s->index.v[i].hex);
        if (users) users->is_here = true;
    }
    for (size_t i = 0; map_next(&s->users, &i, &hex, &value);) {
        struct users *users = value;
        bool stays = users->is_here;
        users->is_here = false;
        if (stays) continue;
        for (size_t k = 0; map_next(&users->tenants, &k, NULL, &u);) mem_free(u);
        map_fini(&users->tenants);
        mem_free(map_del(&s->users, hex));
    }
}
