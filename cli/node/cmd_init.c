// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/enroll.h"
#include "cli/client/open.h"
#include "cli/client/pools.h"
#include "cli/client/token_create.h"
#include "cli/core/args.h"
#include "cli/node/linux/agent_restart.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/identity.h"
#include "proto/model/node_files.h"

enum { TOKENS_MS = 24 * 3600 * 1000, ROUTES_MAX = 1 << 20 };

static const struct usage usage = {
    .line = "init [OPTIONS]",
    .summary =
        "Make this node the first scheduler of a cluster. Its apps keep running. Prints the\n"
        "commands to run on the other machines. See 'orlop help cluster'.",
    .examples = "orlop init\n"
                "orlop init --address 192.0.2.1"};

/* --- address detection ----------------------------------------------------------------------- */

/* Returns the default route's device, or "". Lines of /proc/net/route start with the device and the
 * destination. */
static void find_default_route_device(char ret[static IF_NAMESIZE]) {
    auto_free char *text = NULL;
    char device[IF_NAMESIZE], to[9];
    *ret = 0;
    if (fd_read_file(AT_FDCWD, "/proc/net/route", ROUTES_MAX, &text, NULL) < 0) return;
    for (const char *line = text; line && !*ret; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (sscanf(line, "%15s %8s", device, to) == 2 && str_eq(to, "00000000"))
            memcpy(ret, device, sizeof device);
    }
}

static bool is_candidate_address(const struct ifaddrs *i, int family, const char *device) {
    if (!i->ifa_addr || i->ifa_addr->sa_family != family || !(i->ifa_flags & IFF_UP)) return false;
    bool ours = str_starts(i->ifa_name, "ol"); /* Orlop's own devices */
    return *device ? str_eq(i->ifa_name, device) : !(i->ifa_flags & IFF_LOOPBACK) && !ours;
}

/* Appends the candidates of FAMILY to LIST, copies the first to RET, and returns their number. */
static unsigned list_addresses(const struct ifaddrs *all, int family, const char *device,
                               struct buf *list, char ret[static ADDRESS_MAX]) {
    unsigned n = 0;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        char text[NI_MAXHOST];
        struct host_ip ip;
        socklen_t size =
            family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
        if (!is_candidate_address(i, family, device) ||
            getnameinfo(i->ifa_addr, size, text, sizeof text, NULL, 0, NI_NUMERICHOST) != 0 ||
            !host_to_ip(text, &ip)) /* rejects link-local addresses (%zone suffix) */
            continue;
        buf_printf(list, "%s%s", n++ ? ", " : "", text);
        if (n == 1) snprintf(ret, ADDRESS_MAX, "%.*s", ADDRESS_MAX - 1, text);
    }
    return n;
}

/* Requires exactly one IPv4 address on the default route's device, or on any device if there is no
 * default route. Falls back to IPv6 if there is none. */
static int detect_address(char ret[static ADDRESS_MAX]) {
    struct ifaddrs *all;
    char device[IF_NAMESIZE];
    struct buf list;
    if (getifaddrs(&all) < 0)
        return cli_fail(EXIT_FAILED, "cannot list this machine's addresses: %s", err_text(errno));
    find_default_route_device(device);
    buf_init(&list, 4096);
    unsigned n = list_addresses(all, AF_INET, device, &list, ret);
    if (n == 0) n = list_addresses(all, AF_INET6, "", &list, ret);
    freeifaddrs(all);
    int r = 0;
    if (n != 1)
        r = cli_fail(EXIT_USAGE, "use --address to specify how other nodes reach this one%s%s",
                     n ? "; candidates: " : "", buf_str(&list));
    buf_fini(&list);
    return r;
}

/* --- init ------------------------------------------------------------------------------------ */

static int print_join_command(struct client *c, const Orlop__Cluster *cluster, const char *role,
                              const char *why) {
    const struct token_options options = {.role = role, .ttl_ms = TOKENS_MS};
    char token[TOKEN_TEXT_MAX], host[ADDRESS_MAX];
    int r = client_create_token(c, cluster, &options, token);
    if (r) return r;
    const char *address = cluster->n_members ? cluster->members[0]->address : "HOST";
    printf("\n%s, run there:\n\n    orlop join %s " TOKEN_BY_STDIN "\n", why,
           address_without_default_port(address, host), token);
    return 0;
}

/* A non-local address is correct behind NAT, but a typo would otherwise only show when another node
 * joins. */
static void warn_if_not_local(const char *address) {
    char host[HOST_MAX];
    if (!host_is_local(host_of(address, host, NULL)))
        fprintf(stderr,
                "orlop: %s is not a local address; if other nodes cannot reach this one there, "
                "correct it with 'orlop init --address'\n",
                host);
}

static bool has_address(const Orlop__Cluster *cluster, const char *address) {
    for (size_t i = 0; i < cluster->n_members; i++)
        if (str_eq(cluster->members[i]->address, address)) return true;
    return false;
}

/* An address that is not local is this node's public address behind NAT. */
static int save_nat_endpoint(struct cli *cli, const Orlop__Cluster *cluster, const char *address) {
    const struct node_nat endpoint = node_endpoint_if_behind_nat(address);
    char dir[PATHS_FULL_MAX];
    struct identity *id;
    struct err err = {0};
    bool own = false;
    int r = cli_paths(cli);
    if (r || identity_load(paths_state(&cli->paths, "cluster", dir), &id, NULL) < 0) return r;
    for (size_t i = 0; i < cluster->n_members; i++)
        own |= str_eq(cluster->members[i]->address, address) &&
               str_eq(cluster->members[i]->node, identity_info(id)->name);
    identity_free(id);
    if (!own || node_endpoint_load(dir).address == endpoint.address) return 0;
    return node_endpoint_save(dir, &endpoint, &err) < 0 ? cli_fail(EXIT_FAILED, "%s", err.text) : 0;
}

static int init(struct cli *cli, struct client *c, const char *address, bool given,
                const struct pools_options *pools) {
    Orlop__ClusterInitRequest q = ORLOP__CLUSTER_INIT_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__Cluster *cluster = NULL;
    q.address = address;
    q.given = given;
    const pid_t agent = agent_restart_get_old_pid(cli);
    int r = pools_set(c, pools);
    if (!r) r = client_call(c, ORLOP__METHOD__CLUSTER_INIT, &q, &a, &cluster);
    if (!r && cluster->was_there && given && !has_address(cluster, address))
        fprintf(stderr, "orlop: --address is ignored: with several schedulers, address changes are "
                        "announced automatically\n");
    if (!r && !cluster->was_there && given) warn_if_not_local(address);
    if (!r && given) r = save_nat_endpoint(cli, cluster, address);
    if (!r) r = agent_restart_wait(cli, c, agent);
    if (!r) {
        puts(cluster->was_there ? "The cluster is already initialized."
                                : "Cluster initialized. Existing apps keep running.");
        r = print_join_command(c, cluster, "node", "To add a worker node");
    }
    if (!r)
        r = print_join_command(c, cluster, "scheduler",
                               "To add a scheduler (three tolerate one failure)");
    if (!r) puts("\nBoth tokens are valid for 24 hours; 'orlop token create' creates more.");
    return r;
}

int cmd_init(struct cli *cli, int argc, char **argv) {
    const char *given = NULL;
    char own[ADDRESS_MAX], full[ADDRESS_MAX];
    auto_client struct client *c = NULL;
    struct pools_options pools = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {{0, "address", "HOST[:PORT]", OPT_TEXT, &given,
                                "address to advertise to other nodes; behind NAT, the public one"},
                               POOLS_OPTIONS(pools),
                               {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = pools_check_options(&pools, &usage);
    if (!r && !given) r = detect_address(own);
    if (r) return r;
    if (!*address_with_port(given ? given : own, full))
        return args_error(&usage, "--address: '%s' is not a valid HOST[:PORT]", given);
    r = client_open(cli, &c);
    if (!r) r = init(cli, c, full, given != NULL, &pools);
    return r;
}
