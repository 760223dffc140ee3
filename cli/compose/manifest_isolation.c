// SPDX-License-Identifier: Apache-2.0
/* Selects a container or a micro-VM: `isolation`, or `runtime: microvm`. */
#include "manifest.h"
#include "proto/model/microvm.h"

static const char *read_isolation_class(struct cf_manifest *m, const struct cf_node *n) {
    const char *isolation = cf_get_str(n, "isolation"), *runtime = cf_get_str(n, "runtime");
    if (isolation && str_eq(isolation, "default")) isolation = NULL;
    if (!runtime || !str_eq(runtime, MICROVM_CLASS)) return isolation;
    if (isolation && !str_eq(isolation, MICROVM_CLASS))
        cf_issue(m->c, cf_get(n, "runtime"), "conflict",
                 "`runtime: microvm` conflicts with `isolation: %.20s`", isolation);
    return runtime;
}

/* The node for KEY, or else the key that selects the micro-VM. */
static const struct cf_node *error_location(const struct cf_node *n, const char *key) {
    const struct cf_node *at = cf_get(n, key);
    if (!at) at = cf_get(n, "isolation");
    return at ? at : cf_get(n, "runtime");
}

static void read_suspend_after(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *x) {
    s->suspend_after_ms = cf_m_ms(m, x, "suspend_after");
    const char *error = microvm_suspend_error(s);
    if (error) cf_refuse(m->c, cf_get(x, "suspend_after"), "%s", error);
}

static void read_guest_kernel(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *x) {
    s->kernel = cf_m_text(m, cf_get_str(x, "kernel"));
    const char *error = microvm_kernel_error(s);
    if (error) cf_refuse(m->c, cf_get(x, "kernel"), "%s", error);
}

void cf_m_isolation(struct cf_manifest *m, Orlop__Service *s, const struct cf_node *n) {
    struct microvm_refusal refusal;
    s->isolation = cf_m_text(m, read_isolation_class(m, n));
    read_suspend_after(m, s, cf_get(n, "x-orlop"));
    read_guest_kernel(m, s, cf_get(n, "x-orlop"));
    for (size_t at = 0; microvm_wanted(s) && microvm_next_unsupported_setting(s, &at, &refusal);)
        cf_refuse(m->c, error_location(n, refusal.key), "`%s` is not possible in a micro-VM: %s",
                  refusal.key, refusal.why);
}
