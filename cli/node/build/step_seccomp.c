// SPDX-License-Identifier: Apache-2.0
#include "step_seccomp.h"

#include <errno.h>
#include <sched.h>
#include <sys/socket.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

#define ALLOW "SCMP_ACT_ALLOW"

/* seccomp cannot inspect clone3's flags. ENOSYS makes the C library fall back to clone. */
static const struct {
    const char *name;
    int error;
} refused[] = {{"add_key", EPERM},
               {"keyctl", EPERM},
               {"request_key", EPERM},
               {"syslog", EPERM},
               {"clone3", ENOSYS}};

/* Blocking CLONE_NEWUSER is enough: other namespaces and mounts need CAP_SYS_ADMIN, which a step
 * could only gain in a new user namespace. */
static const char *const with_flags[] = {"clone", "unshare"};

/* Removes NAME from the rules that allow it unconditionally. Returns whether there was one. */
static bool remove_allow_rule(json_t *rules, const char *name) {
    bool found = false;
    for (size_t i = json_array_size(rules); i-- > 0;) {
        const json_t *rule = json_array_get(rules, i);
        const char *action = json_string_value(json_object_get(rule, "action"));
        json_t *names = json_object_get(rule, "names");
        if (!action || !str_eq(action, ALLOW) || json_array_size(json_object_get(rule, "args")))
            continue;
        for (size_t k = json_array_size(names); k-- > 0;) {
            const char *one = json_string_value(json_array_get(names, k));
            if (one && str_eq(one, name)) found |= json_array_remove(names, k) == 0;
        }
        if (!json_array_size(names)) ensure(json_array_remove(rules, i) == 0);
    }
    return found;
}

/* ERROR 0 allows the call. RULES owns the result. */
static json_t *add_rule(json_t *rules, const char *name, int error) {
    json_t *rule =
        need(json_pack("{s:[s], s:s}", "names", name, "action", error ? "SCMP_ACT_ERRNO" : ALLOW));
    if (error) ensure(json_object_set_new(rule, "errnoRet", json_integer(error)) == 0);
    ensure(json_array_append_new(rules, rule) == 0);
    return rule;
}

static void match_clone_newuser_flag(json_t *rule, bool is) {
    json_t *args = json_pack("[{s:i, s:i, s:i, s:s}]", "index", 0, "value", CLONE_NEWUSER,
                             "valueTwo", is ? CLONE_NEWUSER : 0, "op", "SCMP_CMP_MASKED_EQ");
    ensure(json_object_set_new(rule, "args", args) == 0);
}

/* Restricts socket families as for containers: AF_VSOCK would bypass the gateway (build_net.h) and
 * reach the hypervisor. seccomp cannot inspect socketcall's arguments, but it stays allowed because
 * 32-bit programs need it. */
static void match_families_below_af_alg(json_t *rule) {
    json_t *args = json_pack("[{s:i, s:i, s:s}]", "index", 0, "value", AF_ALG, "op", "SCMP_CMP_LT");
    ensure(json_object_set_new(rule, "args", args) == 0);
}

void step_seccomp_restrict(json_t *profile) {
    json_t *rules = json_object_get(profile, "syscalls");
    for (size_t i = 0; i < array_len(refused); i++)
        if (remove_allow_rule(rules, refused[i].name))
            (void) add_rule(rules, refused[i].name, refused[i].error);
    for (size_t i = 0; i < array_len(with_flags); i++) {
        if (!remove_allow_rule(rules, with_flags[i])) continue;
        match_clone_newuser_flag(add_rule(rules, with_flags[i], 0), false);
        match_clone_newuser_flag(add_rule(rules, with_flags[i], EPERM), true);
    }
    if (remove_allow_rule(rules, "socket"))
        match_families_below_af_alg(add_rule(rules, "socket", 0));
}
