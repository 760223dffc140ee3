// SPDX-License-Identifier: Apache-2.0
#include "command_hint.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/state_feature.h"
#include "source.pb-c.h"

/* Cluster-wide commands reject --tenant. */
static bool command_needs_tenant_option(const char *command) {
    static const char *const exempt[] = {"--tenant", "doctor",      "join",      "node ",
                                         "recover",  "route retry", "route set", "status",
                                         "system ",  "tenant "};
    for (size_t i = 0; i < array_len(exempt); i++)
        if (str_starts(command, exempt[i])) return false;
    return !str_starts(command, "backup ") || str_starts(command, "backup verify");
}

struct hint_target command_hint_target(const struct app *a) {
    if (!a) return (struct hint_target){.tenant = "", .git_app = ""};
    const bool from_git = STATE_FEATURES_CALL(deploys_app, a);
    const Orlop__StoredSource *source = from_git ? map_get(&a->state->sources, a->name) : NULL;
    return (struct hint_target){.tenant = a->owner.set ? a->owner.name : "",
                                .git_app = from_git ? a->name : "",
                                .is_rolled_back = from_git && app_history_accepted_was_rollback(a),
                                .is_promoted = source && source->settings->promote_only};
}

enum { DEPLOY_COMMANDS_MAX = 2 * TENANT_FULL_MAX + 80 };

/* What takes the place of `orlop up` for an app from Git. */
static const char *format_deploy_commands(struct hint_target t,
                                          char buf[static DEPLOY_COMMANDS_MAX]) {
    const int len = t.is_promoted
                        ? snprintf(buf, DEPLOY_COMMANDS_MAX, "`orlop promote FROM %s`", t.git_app)
                        : snprintf(buf, DEPLOY_COMMANDS_MAX, "`git push`");
    if (!t.is_rolled_back && len < DEPLOY_COMMANDS_MAX)
        snprintf(buf + len, (size_t) (DEPLOY_COMMANDS_MAX - len),
                 " or `orlop source sync --redeploy %s`", t.git_app);
    return buf;
}

void command_hint_adapt(const char *text, struct hint_target target, char *to, size_t size) {
    static const char program[] = "`orlop ";
    size_t len = 0;
    for (const char *at = text; len < size && (at = strstr(at, program));) {
        at += strlen(program);
        const int before = (int) (at - text);
        if (*target.git_app && str_starts(at, "up`")) {
            char commands[DEPLOY_COMMANDS_MAX];
            len += (size_t) snprintf(to + len, size - len, "%.*s%s", before - (int) strlen(program),
                                     text, format_deploy_commands(target, commands));
            text = at + strlen("up`");
        } else if (*target.tenant && command_needs_tenant_option(at)) {
            len += (size_t) snprintf(to + len, size - len, "%.*s--tenant %s ", before, text,
                                     target.tenant);
            text = at;
        }
    }
    if (len < size) snprintf(to + len, size - len, "%s", text);
}
