// SPDX-License-Identifier: Apache-2.0
#include "credentials.h"

#include <errno.h>

#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"

/* Enough for one app's logins at their maximum size. */
enum { BUDGET_BYTES = 2 * CHECK_LOGINS_MAX * 4 * CHECK_LOGIN_BYTES };

const Orlop__RegistryLogin *credentials_find(Orlop__RegistryLogin *const *v, size_t n,
                                             const char *registry) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(v[i]->registry, registry)) return v[i];
    return NULL;
}

static uint64_t logins_for_image(Orlop__RegistryLogin *const *v, size_t n, const char *image) {
    auto_free char *full = NULL;
    char hex[IMAGE_HEX_MAX];
    uint64_t bits = 0;
    if (!n || image_name_parse(image, &full, hex, NULL) < 0) return 0;
    for (size_t i = 0; i < n && i < CHECK_LOGINS_MAX; i++)
        if (str_starts(full, v[i]->registry) && full[strlen(v[i]->registry)] == '/')
            bits |= UINT64_C(1) << i;
    return bits;
}

static_assert(CHECK_LOGINS_MAX <= 64, "a bit for each");

uint64_t credentials_needed_mask(Orlop__RegistryLogin *const *v, size_t n,
                                 const Orlop__Service *s) {
    uint64_t bits = logins_for_image(v, n, s->image);
    for (size_t i = 0; n && i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__IMAGE)
            bits |= logins_for_image(v, n, s->mounts[i]->source);
    return bits;
}

static int append_login(struct credentials *to, const Orlop__RegistryLogin *one) {
    Orlop__RegistryLogin *copy = arena_copy(&to->arena, &one->base);
    if (!copy) return -ENOMEM;
    to->v[to->n++] = copy;
    return 0;
}

/* Fills the empty L with OLD and FRESH. FRESH overrides OLD, and the oldest logins beyond the limit
 * are dropped. */
static int merge_logins(struct credentials *l, const struct credentials *old,
                        Orlop__RegistryLogin *const *fresh, size_t n) {
    size_t stay = 0, most = n < CHECK_LOGINS_MAX ? CHECK_LOGINS_MAX - n : 0;
    int r = 0;
    l->v = arena_alloc(&l->arena, (old->n + n) * sizeof *l->v);
    if (!l->v) return -ENOMEM;
    for (size_t i = 0; i < old->n; i++) stay += !credentials_find(fresh, n, old->v[i]->registry);
    for (size_t i = 0; i < old->n && !r; i++)
        if (!credentials_find(fresh, n, old->v[i]->registry) && stay-- <= most)
            r = append_login(l, old->v[i]);
    for (size_t i = 0; i < n && !r; i++) r = append_login(l, fresh[i]);
    return r;
}

int credentials_merge(const struct credentials *old, Orlop__RegistryLogin *const *fresh, size_t n,
                      struct credentials *ret, struct err *why) {
    static const struct credentials none = {0};
    struct credentials l = {0};
    *ret = l;
    if (!n) return 0;
    arena_init(&l.arena, BUDGET_BYTES);
    if (merge_logins(&l, old ? old : &none, fresh, n) < 0) {
        int r = arena_error(&l.arena, "registry credentials", why);
        arena_fini(&l.arena);
        return r;
    }
    *ret = l;
    return 0;
}

void credentials_replace_with_merged(struct credentials *l, struct credentials *merged) {
    if (!merged->n) return;
    credentials_fini(l);
    *l = *merged;
    *merged = (struct credentials){0};
}

void credentials_fini(struct credentials *l) {
    arena_fini(&l->arena);
    *l = (struct credentials){0};
}
