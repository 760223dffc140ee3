// SPDX-License-Identifier: Apache-2.0
/* A key is replaced in two steps, so that commits keep deploying while the files are encrypted again:
 * "rotate" creates a new key and keeps the previous one, and "retire" drops that. */
#include "age_keys.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/rows.h"

enum { ROW_BUDGET = 64 << 10 };

bool sources_have_seed(const struct state *s) {
    static const uint8_t none[sizeof s->source_seed];
    return memcmp(s->source_seed, none, sizeof none) != 0;
}

/* M may borrow from the row that it replaces. */
static int put_row(struct state *s, const Orlop__StoredAgeKey *m, struct err *why) {
    void *row, *old = map_get(&s->source_age_keys, m->app);
    int r = row_new(&m->base, ROW_BUDGET, "age key", &row, why);
    if (r < 0) return r;
    r = map_set(&s->source_age_keys, m->app, row);
    row_free(r < 0 ? row : old);
    return r;
}

static int check_rotation(const struct state *s, const Orlop__SourceKeyChangeRequest *r,
                          struct err *why) {
    const Orlop__StoredAgeKey *m = age_keys_find(s, r->app);
    if (r->salt.len != AGE_KEY_SALT_LEN) return err_say(why, -EINVAL, "the request has no salt");
    if (!sources_have_seed(s))
        return err_say(why, -ENOENT, "app %.64s has no key yet; `orlop source key` creates it",
                       r->app);
    if (m && m->has_previous)
        return err_say(
            why, -EBUSY,
            "app %s still has its previous key; run `orlop source key %s --retire` first", r->app,
            r->app);
    if (!m && map_len(&s->source_age_keys) >= AGE_KEYS_REPLACED_MAX)
        return err_say(why, -ENOSPC, "a cluster can replace the keys of at most %d apps",
                       AGE_KEYS_REPLACED_MAX);
    return 0;
}

int age_keys_check_change(const struct state *s, const Orlop__SourceKeyChangeRequest *r,
                          struct err *why) {
    const Orlop__StoredAgeKey *m = age_keys_find(s, r->app);
    const Orlop__Preview *preview = state_preview(s, r->app);
    if (preview)
        return err_say(why, -EPERM, "previews share one key; use `orlop source key --previews %s`",
                       preview->original);
    if (str_eq(r->action, "rotate")) return check_rotation(s, r, why);
    if (!str_eq(r->action, "retire"))
        return err_say(why, -EINVAL, "the action must be rotate or retire");
    if (!m || !m->has_previous)
        return err_say(why, -ENOENT, "app %.64s has no previous key", r->app);
    return 0;
}

int age_keys_change(struct state *s, const Orlop__SourceKeyChangeRequest *r, struct err *why) {
    const int e = age_keys_check_change(s, r, why);
    if (e < 0) return e;

    const Orlop__StoredAgeKey *old = age_keys_find(s, r->app);
    Orlop__StoredAgeKey m = ORLOP__STORED_AGE_KEY__INIT;
    m.app = r->app;
    if (old) m.salt = old->salt;
    if (str_eq(r->action, "rotate")) {
        m.has_previous = true;
        m.previous_salt = m.salt;
        m.salt = r->salt;
    }
    return put_row(s, &m, why);
}

int age_keys_save(struct arena *a, const struct state *s, Orlop__SourceState *out) {
    out->age_keys = rows_list(a, &s->source_age_keys, &out->n_age_keys);
    return out->age_keys ? 0 : -ENOMEM;
}

static bool is_valid_row(const Orlop__StoredAgeKey *m) {
    return m->salt.len == AGE_KEY_SALT_LEN &&
           (m->previous_salt.len == 0 || m->previous_salt.len == AGE_KEY_SALT_LEN);
}

int age_keys_load(struct state *s, const Orlop__SourceState *m, struct err *why) {
    int r = m->n_age_keys > AGE_KEYS_REPLACED_MAX ? -EINVAL : 0;
    for (size_t i = 0; !r && i < m->n_age_keys; i++)
        r = is_valid_row(m->age_keys[i]) ? put_row(s, m->age_keys[i], why) : -EINVAL;
    return r;
}
