// SPDX-License-Identifier: Apache-2.0
#include "cli/core/local_node.h"

#include <errno.h>
#include <unistd.h>

#include "cli/node/dev/cluster.h"
#include "cli/node/migrate/journal.h"
#include "proto/platform/program.h"
#include "runtime/linux/build_cache.h"

const char local_node_missing_hint[] = "start it with 'orlop dev'";

int local_node_exec(const char *program, char *const argv[]) {
    char path[PROGRAM_PATH_MAX];
    struct err err = {0};
    /* In a build tree the programs are beside `orlop`, except for the gateway's. */
    if (program_find(program, "../cli/gateway", path, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    execv(path, argv);
    return cli_fail(EXIT_FAILED, "cannot start %s: %s", path, err_text(errno));
}

bool local_node_is_dev_cluster(const struct paths *p) {
    return dev_cluster_exists(p);
}

void local_node_migrating_apps(const struct paths *p, struct strv *apps) {
    const char *app;
    json_t *phase, *all = journal_list_app_phases(p);
    json_object_foreach(all, app, phase) {
        const char *word = json_string_value(phase);
        if (str_eq(word, journal_phase_name(PHASE_STOPPING)) ||
            str_eq(word, journal_phase_name(PHASE_COPYING)))
            ensure(strv_add(apps, app) == 0);
    }
    json_decref(all);
}

uint64_t local_node_build_cache_bytes(const struct paths *p) {
    return build_cache_bytes(p);
}

int local_node_prune_builds(const struct paths *p, uint64_t *ret_freed) {
    struct err err = {0};
    return build_cache_remove(p, ret_freed, &err) < 0 ? cli_fail(EXIT_FAILED, "%s", err.text) : 0;
}
