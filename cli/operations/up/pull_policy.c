// SPDX-License-Identifier: Apache-2.0
#include "pull_policy.h"

#include "proto/base/str.h"

static enum compose_pull_when effective_pull_policy(const struct compose_pull *policy,
                                                    const struct pull_flags *flags) {
    if (flags->build && policy->built) return COMPOSE_PULL_BUILD;
    if (flags->pull_built && policy->built) return COMPOSE_PULL_ALWAYS;
    if (!flags->pull) return policy->when;
    if (str_eq(flags->pull, "always")) return COMPOSE_PULL_ALWAYS;
    return str_eq(flags->pull, "never") ? COMPOSE_PULL_NEVER : COMPOSE_PULL_MISSING;
}

unsigned pull_policy_sources(const struct compose_pull *policy, bool named,
                             const struct pull_flags *flags) {
    enum compose_pull_when when = effective_pull_policy(policy, flags);
    unsigned build = policy->built && !flags->no_build ? SOURCE_BUILD : 0;
    unsigned pull = SOURCE_PULL | (policy->built && !flags->pull_built ? SOURCE_FALLBACK : 0);
    if (when == COMPOSE_PULL_BUILD) return build ? build : SOURCE_PRESENT;
    if (when == COMPOSE_PULL_NEVER || !named) return SOURCE_PRESENT | build;
    if (when == COMPOSE_PULL_ALWAYS) return pull | build;
    if (when == COMPOSE_PULL_STALE) return SOURCE_FRESH | pull | build;
    return SOURCE_PRESENT | SOURCE_PULL | build;
}
