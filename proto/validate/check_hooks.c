// SPDX-License-Identifier: Apache-2.0
/* Validates post_start and pre_stop hooks. */
#include <errno.h>

#include "check.h"
#include "check_service.h"
#include "proto/model/value.h"

enum {
    HOOKS_MAX = 64,
};

static int check_hook(const Orlop__Hook *h, struct err *err) {
    if (!h->n_command || !*h->command[0]) return err_say(err, -EINVAL, "it has no command");
    if (h->n_command > LIMIT_LIST || h->n_environment > LIMIT_LIST)
        return err_say(err, -EINVAL, "more than %d arguments or variables", LIMIT_LIST);
    int r = *h->user ? value_user(h->user, err) : 0;
    if (!r && *h->working_dir) r = value_path(h->working_dir, err);
    for (size_t i = 0; i < h->n_environment && !r; i++)
        r = value_variable(h->environment[i]->key, err);
    return r;
}

int check__hooks(Orlop__Hook *const *v, size_t n, const char *what, struct err *err) {
    if (n > HOOKS_MAX) return err_say(err, -EINVAL, "%zu %s hooks; at most %d", n, what, HOOKS_MAX);
    for (size_t i = 0; i < n; i++) {
        int r = check_hook(v[i], err);
        if (r < 0) return err_wrap(err, r, "%s hook %zu", what, i + 1);
    }
    return 0;
}
