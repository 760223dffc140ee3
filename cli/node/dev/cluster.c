// SPDX-License-Identifier: Apache-2.0
#include "cluster.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/enroll.h"
#include "cli/client/open.h"
#include "cli/client/token_create.h"
#include "cli/node/linux/agent_restart.h"
#include "cli/node/linux/anchor.h"
#include "cli/node/linux/ip_batch.h"
#include "cli/node/linux/signals.h"
#include "dev_daemon.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"

enum {
    OUTPUT_MAX = 4096,
    ENVIRONMENT_MAX = 4 << 20,
    READY_MS = 60000,
    RETRY_MS = 100,
    OFF_MS = 10000,
    TOKEN_MS = 600000
};

/* Join tokens. A child process fills them in, so this is in shared memory. */
struct tokens {
    struct pools_options pools; /* for the first node */
    char first[16];             /* the first node's address */
    char scheduler[TOKEN_TEXT_MAX], node[TOKEN_TEXT_MAX];
};

bool dev_cluster_exists(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    return access(paths_run(p, "nodes", path), F_OK) == 0 ||
           access(paths_state(p, "nodes", path), F_OK) == 0;
}

/* --- stop ------------------------------------------------------------------------------------- */

static int kill_lan_daemon(const struct paths *p) {
    pid_t pid = anchor_holder(p, "lan");
    if (pid <= 0) return 0;
    auto_fd int fd = sys_pidfd_open(pid, 0);
    if (fd < 0 || anchor_holder(p, "lan") != pid) return 0; /* already exited */
    struct pollfd f = {.fd = fd, .events = POLLIN};
    int r = sys_pidfd_send_signal(fd, SIGKILL);
    if (r == 0 && poll(&f, 1, OFF_MS) == 1) return 0;
    return cli_fail(EXIT_FAILED, "the cluster's network process (pid %d) did not exit", (int) pid);
}

static int remove_files(const struct paths *p) {
    static const char *const of_run[] = {"api.sock", "api.sock.new", "lan.lock", "logs/lan.log",
                                         "nodes"};
    char path[PATHS_FULL_MAX];
    int r = fd_remove_tree(AT_FDCWD, paths_state(p, "nodes", path));
    for (size_t i = 0; i < array_len(of_run) && r == 0; i++)
        r = fd_remove_tree(AT_FDCWD, paths_run(p, of_run[i], path));
    return r < 0 ? cli_fail(EXIT_FAILED, "cannot remove %s: %s", path, err_text(r)) : 0;
}

int cluster_stop_and_remove(const struct paths *p) {
    int r = kill_lan_daemon(p);
    for (unsigned i = 1; i <= MACHINES_MAX && !r; i++) {
        struct machine m;
        r = machine_describe_by_number(p, i, &m);
        if (!r) r = machine_off(&m);
    }
    return r ? r : remove_files(p);
}

/* --- start ------------------------------------------------------------------------------------ */

/* Gives the first node the host's images. Hard links are safe, because image files are never
 * modified in place. */
static void hardlink_host_images(const struct paths *p, const struct machine *m) {
    static const char *const parts[] = {"oci-layout", "blobs", "layers", "index.json"};
    char from[array_len(parts)][PATHS_FULL_MAX], to[PATHS_FULL_MAX], output[OUTPUT_MAX];
    const char *argv[array_len(parts) + 4] = {(char[]){"cp"}, (char[]){"-al"}};
    size_t n = 2;
    for (size_t i = 0; i < array_len(parts); i++) {
        char name[32];
        snprintf(name, sizeof name, "images/%s", parts[i]);
        argv[n++] = paths_state(p, name, from[i]);
    }
    argv[n] = to;
    if (access(from[0], F_OK) < 0) return;
    int r = fd_mkdirs(AT_FDCWD, paths_state(&m->paths, "images", to), 0700);
    if (r == 0) r = program_run("/bin/cp", argv, "", READY_MS, output, sizeof output);
    if (r == 0) return;
    fprintf(stderr, "orlop: %s starts without the host's images: %s\n", m->name,
            r < 0 ? err_text(r) : output);
    (void) fd_remove_tree(AT_FDCWD, to); /* a partial copy would be corrupt */
}

static int start_orlop(struct cli *cli, void *) {
    char *argv[] = {(char[]){"dev"}, (char[]){"--detach"}, NULL};
    return cmd_dev(cli, 2, argv);
}

/* Like `orlop init`, without its output. */
static int init_cluster(struct cli *cli, void *ctx) {
    struct tokens *t = ctx;
    Orlop__ClusterInitRequest q = ORLOP__CLUSTER_INIT_REQUEST__INIT;
    const struct token_options scheduler = {.role = "scheduler", .ttl_ms = TOKEN_MS},
                               node = {.role = "node", .ttl_ms = TOKEN_MS};
    char address[ADDRESS_MAX];
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Cluster *answer;
    q.address = address_with_port(t->first, address);
    const pid_t agent = agent_restart_get_old_pid(cli);
    int r = client_open(cli, &c);
    if (!r) r = pools_set(c, &t->pools);
    if (!r) r = client_call(c, ORLOP__METHOD__CLUSTER_INIT, &q, &a, &answer);
    if (!r) r = client_create_token(c, answer, &scheduler, t->scheduler);
    if (!r) r = client_create_token(c, answer, &node, t->node);
    return r ? r : agent_restart_wait(cli, c, agent);
}

struct joining {
    char *address, *token;
};

static int join(struct cli *cli, void *ctx) {
    struct joining *j = ctx;
    auto_free char *token = need(mem_strdup(j->token)); /* cmd_join() wipes it */
    char *argv[] = {(char[]){"join"}, j->address, (char[]){"--token"}, token, NULL};
    return cmd_join(cli, 4, argv);
}

static int add_machine(const struct paths *p, unsigned number, struct tokens *t) {
    struct machine m;
    int r = machine_describe_by_number(p, number, &m);
    if (!r) r = machine_on(&m, anchor_holder(p, "lan"));
    if (r) return r;
    if (number > 1) {
        struct joining j = {t->first, number <= MACHINES_SCHEDULERS ? t->scheduler : t->node};
        return machine_run(&m, join, &j);
    }
    memcpy(t->first, m.address, sizeof t->first);
    hardlink_host_images(p, &m);
    r = machine_run(&m, start_orlop, NULL);
    return r ? r : machine_run(&m, init_cluster, t);
}

/* All N nodes are connected, and the expected schedulers are voters. A cluster never has exactly
 * two voters. */
static bool is_cluster_ready(struct client *c, unsigned n) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__NodeListAnswer *list;
    unsigned connected = 0, voters = 0;
    if (client_try(c, ORLOP__METHOD__NODE_LIST, &q, &a, &list, NULL) == 0) {
        for (size_t i = 0; i < list->n_nodes; i++) {
            connected += list->nodes[i]->connected ? 1 : 0;
            voters += str_eq(list->nodes[i]->scheduler, "leader") ||
                      str_eq(list->nodes[i]->scheduler, "follower");
        }
    }
    return connected == n && voters == (n < MACHINES_SCHEDULERS ? 1 : MACHINES_SCHEDULERS);
}

static int wait_until_ready(struct cli *cli, unsigned n, int signals) {
    auto_client struct client *c = NULL;
    int64_t deadline_ms = clock_mono_ms() + READY_MS;
    int r = client_open(cli, &c);
    while (!r && !is_cluster_ready(c, n)) {
        (void) client_wait(c, RETRY_MS); /* ^C is checked below */
        if (signals_readable(signals))
            r = EXIT_INTERRUPTED;
        else if (clock_mono_ms() > deadline_ms)
            r = cli_fail(EXIT_FAILED, "the nodes did not form a cluster within %d s",
                         READY_MS / 1000);
    }
    return r;
}

int cluster_start(struct cli *cli, unsigned n, const struct pools_options *pools, int signals) {
    const struct paths *p = &cli->paths;
    struct err err = {0};
    struct tokens *tokens =
        mmap(NULL, sizeof *tokens, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ensure(tokens != MAP_FAILED);
    tokens->pools = *pools;
    int r = cluster_stop_and_remove(p); /* leftovers from a kill or a reboot */
    if (!r) r = anchor_make_dirs(p);
    if (!r && paths_check_state(p, &err) < 0) r = cli_fail(EXIT_FAILED, "%s", err.text);
    if (!r) r = dev_daemon_start(p, "lan");
    bool lan_started = !r;
    for (unsigned i = 1; i <= n && !r; i++)
        r = signals_readable(signals) ? EXIT_INTERRUPTED : add_machine(p, i, tokens);
    if (!r) r = wait_until_ready(cli, n, signals);
    if (!r) return 0;
    if (r == EXIT_INTERRUPTED)
        fprintf(stderr, "\norlop: interrupted; stopping what was started\n");
    else if (lan_started && anchor_holder(p, "lan") <= 0) /* stopped by another process */
        r = cli_fail(EXIT_FAILED, "the cluster was stopped during startup");
    int stopped = cluster_stop_and_remove(p); /* remove the partial cluster */
    return stopped ? stopped : r;
}

/* --- power ------------------------------------------------------------------------------------ */

static int find_machine(const struct paths *p, const char *node, struct machine *ret) {
    char path[PATHS_FULL_MAX];
    for (unsigned i = 1; i <= MACHINES_MAX; i++) {
        int r = machine_describe_by_number(p, i, ret);
        if (r) return r;
        if (str_eq(ret->name, node) && access(paths_state(&ret->paths, "", path), F_OK) == 0)
            return 0;
    }
    return cli_fail(EXIT_NOT_FOUND,
                    dev_cluster_exists(p)
                        ? "no such node '%s': 'orlop node ls' lists the nodes"
                        : "cannot kill or revive node '%s': no development cluster "
                          "exists; 'orlop dev --nodes 3' creates one",
                    node);
}

int cluster_power_off_node(const struct paths *p, const char *node) {
    struct machine m;
    int r = find_machine(p, node, &m);
    if (r) return r;
    pid_t init = machine_get_init_pid(&m);
    if (init <= 0) return cli_fail(EXIT_FAILED, "%s is already powered off", node);
    /* Delete the link first: the kernel frees an empty network namespace asynchronously, and
     * --revive needs the link's name. */
    r = ip_batch(init, "link delete eth0\n");
    if (!r) r = machine_off(&m);
    if (!r) printf("%s is powered off; 'orlop dev --revive %s' restarts it\n", node, node);
    return r;
}

/* Restores the ORLOP_* variables that the cluster was started with (for example by --docker-api)
 * from the LAN process's environment. */
static int inherit_environment(pid_t lan) {
    char path[64];
    auto_free char *all = NULL;
    size_t len = 0;
    snprintf(path, sizeof path, "/proc/%d/environ", (int) lan);
    int r = fd_read_file(AT_FDCWD, path, ENVIRONMENT_MAX, &all, &len);
    for (size_t at = 0; r == 0 && at < len; at += strlen(all + at) + 1) {
        char *value = strchr(all + at, '=');
        if (!value || !str_starts(all + at, "ORLOP_")) continue;
        *value = '\0';
        r = setenv(all + at, value + 1, 0) < 0 ? -errno : 0;
        *value = '=';
    }
    return r < 0 ? cli_fail(EXIT_FAILED, "cannot read %s: %s", path, err_text(r)) : 0;
}

int cluster_restart_node(const struct paths *p, const char *node) {
    struct machine m;
    int r = find_machine(p, node, &m);
    if (r) return r;
    bool powered = machine_get_init_pid(&m) > 0; /* can be true if only Orlop was killed */
    if (powered && anchor_holder(&m.paths, "anchor") > 0)
        return cli_fail(EXIT_FAILED, "%s is already running", node);
    pid_t lan = anchor_holder(p, "lan");
    if (lan <= 0)
        return cli_fail(
            EXIT_FAILED,
            "the cluster's network process was killed; run 'orlop dev --stop' to clean up");
    r = inherit_environment(lan);
    if (!r && !powered) r = machine_on(&m, lan);
    if (!r) r = machine_run(&m, start_orlop, NULL);
    if (!r) printf("%s is running again\n", node);
    return r;
}
