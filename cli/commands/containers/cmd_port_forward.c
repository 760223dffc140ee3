// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/containers/forwarder.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { FORWARD_REOPEN_MS = 60000, FORWARD_PAUSE_MS = 200 };

static const struct usage usage = {
    .line = "port-forward [OPTIONS] SERVICE|CONTAINER [LOCAL:]PORT",
    .summary = "Forward a local TCP port to a container until Ctrl-C. The container port need\n"
               "not be published. LOCAL defaults to the same port number; 0 picks a free port.",
    .examples = "orlop port-forward db 5432\n"
                "orlop --context prod -p shop port-forward web 8080:80",
    .min = 2,
    .max = 2,
};

static int parse_ports(const char *text, uint32_t *ret_local, uint32_t *ret_port) {
    const char *colon = strchr(text, ':');
    auto_free char *local = need(mem_strndup(text, strcspn(text, ":")));
    *ret_local = 0;
    if (str_to_u32(colon ? colon + 1 : text, UINT16_MAX, ret_port) < 0 || !*ret_port ||
        (*local && str_to_u32(local, UINT16_MAX, ret_local) < 0))
        return args_error(&usage, "'%s' is neither PORT nor LOCAL:PORT", text);
    return 0;
}

static int listen_at(const char *address, uint32_t port, int *ret) {
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *a;
    char service[12];
    snprintf(service, sizeof service, "%u", port);
    if (getaddrinfo(address, service, &hints, &a) != 0)
        return args_error(&usage, "--address: invalid IP address '%s'", address);
    *ret = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool listens = *ret >= 0 &&
                   setsockopt(*ret, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                   bind(*ret, a->ai_addr, a->ai_addrlen) == 0 && listen(*ret, SOMAXCONN) == 0;
    int e = -errno;
    freeaddrinfo(a);
    if (listens) return 0;
    return cli_fail(EXIT_FAILED, "listen on port %u of %s: %s%s", port, address, err_text(e),
                    e == -EADDRINUSE || e == -EACCES ? "; choose another with LOCAL:PORT" : "");
}

static void print_forwarding(int listener, const char *address, const char *container,
                             uint32_t port) {
    struct sockaddr_storage own = {0};
    socklen_t len = sizeof own;
    char local[12] = "?";
    if (getsockname(listener, (struct sockaddr *) &own, &len) == 0)
        (void) getnameinfo((struct sockaddr *) &own, len, NULL, 0, local, sizeof local,
                           NI_NUMERICSERV);
    printf(strchr(address, ':') ? "[%s]:%s -> %s:%u\n" : "%s:%s -> %s:%u\n", address, local,
           container, port);
    (void) fflush(stdout);
}

/* Reports errors that would affect every connection before accepting the first. */
static int check_target_and_print_mapping(struct client *c, Orlop__PortForwardRequest q,
                                          int listener, const char *address) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err err = {0};
    Orlop__PortForwardData *target;
    q.probe = true;
    int r = client_try_decode(c, ORLOP__METHOD__PORT_FORWARD, &q.base,
                              &orlop__port_forward_data__descriptor, &a, (void **) &target, &err);
    if (r < 0) return cli_fail(cli_exit_of(r), "%s", err.text);
    if (*target->container) str_make_printable(str_writable(target->container), "");
    print_forwarding(listener, address, target->container, q.port);
    return 0;
}

/* New connections wait in the listen backlog meanwhile. */
static int reconnect(struct cli *cli, struct client **ret) {
    int64_t until_ms = clock_mono_ms() + FORWARD_REOPEN_MS;
    cli_fail(EXIT_FAILED, "lost the connection to the scheduler; forwarded connections closed");
    client_close(steal_ptr(ret));
    for (int r = 0; r != -ESHUTDOWN && clock_mono_ms() < until_ms;) {
        (void) poll(NULL, 0, FORWARD_PAUSE_MS);
        if ((r = client_reopen(cli, ret)) == 0) return 0;
    }
    return cli_fail(EXIT_NOT_RUNNING, "no scheduler is reachable");
}

static int forward_port(struct cli *cli, const Orlop__PortForwardRequest *q, const char *address,
                        uint32_t local) {
    auto_client struct client *c = NULL;
    auto_fd int listener = -1;
    int r = listen_at(address, local, &listener);
    if (!r) r = client_open(cli, &c);
    if (!r) client_catch_interrupt(c);
    if (!r) r = check_target_and_print_mapping(c, *q, listener, address);
    while (!r) {
        client_catch_interrupt(c);
        forwarder_run(c, listener, q);
        r = client_interrupted(c) ? EXIT_INTERRUPTED : reconnect(cli, &c);
    }
    return r;
}

int cmd_port_forward(struct cli *cli, int argc, char **argv) {
    Orlop__PortForwardRequest q = ORLOP__PORT_FORWARD_REQUEST__INIT;
    const char *address = "127.0.0.1";
    auto_free char *app = NULL;
    uint32_t local;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "index", "N", OPT_NUMBER, &q.slot, "replica number (default: the first ready)"},
        {0, "address", "IP", OPT_TEXT, &address,
         "listen address (default 127.0.0.1); connections are not authenticated"},
        {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    q.service = args.operands[0];
    r = parse_ports(args.operands[1], &local, &q.port);
    if (!r) r = project_app(cli, true, &app);
    if (app) q.app = app;
    if (!r) r = forward_port(cli, &q, address, local);
    return r;
}
