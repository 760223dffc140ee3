// SPDX-License-Identifier: Apache-2.0
#include "egress_option.h"

#include <stdio.h>
#include <string.h>

int egress_option_join(const struct usage *u, struct egress_option *o) {
    struct err err = {0};
    for (size_t i = 0; i < o->rules.n; i++) {
        const size_t len = strlen(o->policy);
        snprintf(o->policy + len, sizeof o->policy - len, "%s%s", i ? "," : "", o->rules.v[i]);
    }
    if (o->rules.n && !*o->policy) return args_error(u, "--egress must not be empty");
    if (str_eq(o->policy, EGRESS_ANY)) *o->policy = 0;
    return egress_check(o->policy, &err) < 0 ? args_error(u, "%s", err.text) : 0;
}
