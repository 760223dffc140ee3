// SPDX-License-Identifier: Apache-2.0
#include "ip_batch.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/program.h"

enum { IP_MS = 30000, IP_OUTPUT = 1024 };

/* Runs in a child process, so that the CLI keeps its network namespace. */
static void run_ip(const char *netns, const char *text) {
    static const char program[] = "/sbin/ip";
    char output[IP_OUTPUT];
    const char *argv[] = {(char[]){"ip"}, (char[]){"-batch"}, (char[]){"-"}, NULL};
    if (netns) {
        auto_fd int ns = open(netns, O_RDONLY | O_CLOEXEC);
        if (ns < 0 || setns(ns, CLONE_NEWNET) < 0)
            _exit(cli_fail(EXIT_FAILED, "cannot enter a network namespace: %s", err_text(errno)));
    }
    int r = program_run(program, argv, text, IP_MS, output, sizeof output);
    if (r == -ENOENT) _exit(cli_fail(EXIT_FAILED, "%s is missing: install iproute2", program));
    if (r) _exit(cli_fail(EXIT_FAILED, "%s failed: %s", program, r < 0 ? err_text(r) : output));
    _exit(0);
}

int ip_batch_at(const char *netns, const char *text) {
    fflush(NULL);
    pid_t child = fork();
    if (child < 0) return cli_fail(EXIT_FAILED, "cannot fork: %s", err_text(errno));
    if (child == 0) run_ip(netns, text);
    return program_wait(child) == 0 ? 0 : EXIT_FAILED;
}

int ip_batch(pid_t pid, const char *text) {
    char netns[64];
    snprintf(netns, sizeof netns, "/proc/%d/ns/net", (int) pid);
    return ip_batch_at(pid ? netns : NULL, text);
}
