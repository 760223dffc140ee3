// SPDX-License-Identifier: Apache-2.0
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/timex.h>
#include <sys/utsname.h>
#include <sys/vfs.h>

#include "cli/client/pools.h"
#include "cli/core/args.h"
#include "cli/node/doctor/doctor.h"
#include "cli/node/doctor/microvm.h"
#include "cli/node/linux/anchor.h"
#include "cli/output/render.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/node_files.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "doctor [OPTIONS]",
    .summary = "Check this machine's prerequisites, and print a command to fix each problem.\n"
               "Changes nothing. Exits with 1 if containers cannot run.",
};

struct report {
    json_t *list; /* NULL: text output */
    bool lacks;
};

static void report_check(void *ctx, enum doctor_severity severity, const char *what,
                         const char *text, const char *remedy) {
    static const char *const grades[] = {"ok", "note", "lacks"};
    struct report *r = ctx;
    r->lacks |= severity == DOCTOR_ERROR;
    if (r->list) {
        json_t *j = need(json_pack("{s:s, s:s, s:s, s:s}", "check", what, "state", grades[severity],
                                   "text", text, "mend", remedy));
        ensure(json_array_append_new(r->list, j) == 0);
        return;
    }
    printf("%-6s %-9s %s\n", grades[severity], what, text);
    if (*remedy) printf("%-16s   %s\n", "", remedy);
}

/* Uses the nearest existing ancestor if PATH does not exist yet. */
static void inspect_state_fs(const char *path, struct doctor_host *m) {
    struct statfs fs;
    auto_free char *at = need(mem_strdup(path));
    while (statfs(at, &fs) < 0) {
        char *slash = strrchr(at, '/');
        if (!slash || slash == at) return;
        *slash = 0;
    }
    if (disk_space_read(at, &m->disk) < 0) return;
    m->state_on_overlay = fs.f_type == OVERLAYFS_SUPER_MAGIC;
}

/* The agent loads the profile when a container starts, and tries only once. */
static void check_apparmor(const struct paths *paths, struct report *r) {
    char reason[ERR_TEXT_MAX];
    apparmor_error_load(paths, reason);
    if (!*reason) return;
    auto_free char *text = need(mem_printf(
        "containers run without Orlop's AppArmor profile, which did not load (%s). Fix that, "
        "then restart Orlop and the containers",
        reason));
    report_check(r, DOCTOR_NOTE, "apparmor", text, "");
}

static int run_checks(struct cli *cli, struct report *r) {
    struct utsname u;
    struct timex clock = {.modes = 0};
    int e = cli_paths(cli);
    if (e) return e;
    struct doctor_host m = {
        .root = "", .state = cli->paths.state, .release = "?", .has_syscall = doctor_has_syscall};
    if (uname(&u) == 0) m.release = u.release;
    m.clock_is_set = adjtimex(&clock) >= 0 && !(clock.status & STA_UNSYNC);
    m.orlop_runs = anchor_holder(&cli->paths, "anchor") > 0;
    inspect_state_fs(m.state, &m);
    struct host_subnets reaches;
    struct pools pools;
    if (host_subnets_scan(&reaches, NULL) == 0) m.reaches = &reaches;
    if (m.orlop_runs && pools_read_saved(&cli->paths, &pools)) m.pools = &pools;
    doctor_check(&m, report_check, r);
    struct probe_result probes;
    probe_result_load(&cli->paths, &probes);
    if (m.orlop_runs && probes.state == PROBES_FAILED)
        report_check(r, DOCTOR_NOTE, "network", probes.text, probes.remedy);
    if (m.orlop_runs) check_apparmor(&cli->paths, r);
    return 0;
}

int cmd_doctor(struct cli *cli, int argc, char **argv) {
    struct report report = {0};
    const char *format = NULL;
    bool json = false, microvm = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {{0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {0, "microvm", NULL, OPT_FLAG, &microvm,
                                "also boot and measure test micro-VMs; exit with 1 if they fail"},
                               {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = args_format(&usage, format, &json);
    if (!r && json) report.list = need(json_array());
    if (!r) r = run_checks(cli, &report);
    if (!r && microvm) doctor_check_microvm(report_check, &report);
    if (report.list) {
        int e = render_json(report.list);
        if (!r) r = e;
    }
    return !r && report.lacks ? EXIT_FAILED : r;
}
