// SPDX-License-Identifier: Apache-2.0
/* Stands before fit_pick() where a program is linked with orlop_test_fit: the index says what the plain search says. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "scheduler/plan/fit.h"
#include "scheduler/plan/place.h"

int __real_fit_pick(const struct place *p, const struct node **ret);
int __wrap_fit_pick(const struct place *p, const struct node **ret);

int __wrap_fit_pick(const struct place *p, const struct node **ret) {
    const struct node *right = NULL;
    int r = __real_fit_pick(p, ret), s = place_search(p, &right, NULL);
    if (r == -ENOMEM || (r == -EAGAIN && s < 0)) return r;
    if (r == s && (r < 0 || *ret == right)) return r;
    fprintf(stderr, "replica %u of %s: the index picks %s, the plain search %s\n", p->slot,
            p->svc->name, r < 0 ? "none" : (*ret)->name, s < 0 ? "none" : right->name);
    abort();
}
