// SPDX-License-Identifier: Apache-2.0
/* From the store's tables to the kernel's rules: deltas, each followed by a look at everything,
 * which must find nothing to change. In a network namespace of its own; no task runs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <nftables/libnftables.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "agent/network/ports.h"
#include "agent/network/reserved_ports.h"
#include "agent/network/view.h"
#include "agent/store/changes.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/keeper/outq.h"
#include "runtime/keeper/request.h"
#include "runtime/net/net.h"

#define NET 0x4f520001u
#define TASK(n) (0x0a500002u + (n)) /* 10.80.0.2 ... */
#define VIP 0x0a600002u             /* 10.96.0.2 */

static struct ports *ports;
static struct aview *view;
static bool forwards(void *arg, const Orlop__Port *port) {
    (void) arg;
    return aview_forwards(view, port);
}
static const struct net_config cfg = {.task_pool = 0x0a500000,
                                      .task_pool_prefix = 12,
                                      .vip_pool = 0x0a600000,
                                      .vip_pool_prefix = 16,
                                      .forwards = forwards};
static char dir[64];
static struct core core;
static struct net *net;
static struct net_thread *kernel;
static struct nft_ctx *nft;
static uint64_t idx = 10;

/* A set of the network, the service `web` with N tasks that serve, and task "1.1.0" at TASK(0). */
struct set {
    Orlop__Wanted w;
    Orlop__Version from, to;
    Orlop__ViewNetwork net, *nets[1];
    Orlop__ViewService web, *services[1];
    Orlop__Endpoint endpoint[4], *endpoints[4];
    Orlop__Service service;
    Orlop__TaskAddress address, *addresses[1];
    Orlop__TaskSpec task, *tasks[1];
    uint64_t gone[1];
};

static char *text(const char *s) {
    return (char *) (uintptr_t) s;
}

static void make_web(struct set *s, size_t n) {
    orlop__view_service__init(&s->web);
    s->web.id = 9;
    s->web.app = text("shop");
    s->web.service = text("web");
    s->web.network = NET;
    s->web.vip = VIP;
    for (size_t i = 0; i < n; i++) {
        orlop__endpoint__init(&s->endpoint[i]);
        s->endpoint[i].task = text(i ? "1.1.1" : "1.1.0");
        s->endpoint[i].address = TASK((uint32_t) i);
        s->endpoint[i].serving = true;
        s->endpoints[i] = &s->endpoint[i];
    }
    s->web.endpoints = s->endpoints;
    s->web.n_endpoints = n;
    s->services[0] = &s->web;
    s->w.services = s->services;
    s->w.n_services = 1;
}

static void make_task(struct set *s) {
    orlop__service__init(&s->service);
    orlop__task_spec__init(&s->task);
    orlop__task_address__init(&s->address);
    s->address.network = NET;
    s->address.address = TASK(0);
    s->addresses[0] = &s->address;
    s->task.task = text("1.1.0");
    s->task.app = text("shop");
    s->task.service = text("web");
    s->task.want = ORLOP__WANT__WANT_RUN;
    s->task.spec = &s->service;
    s->task.addresses = s->addresses;
    s->task.n_addresses = 1;
    s->tasks[0] = &s->task;
    s->w.tasks = s->tasks;
    s->w.n_tasks = 1;
}

static void make_network(struct set *s) {
    orlop__view_network__init(&s->net);
    s->net.id = NET;
    s->net.app = text("shop");
    s->net.name = text("default");
    s->net.subnet = 0x0a500000;
    s->net.prefix_len = 16;
    s->net.gateway = 0x0a500001;
    s->nets[0] = &s->net;
    s->w.networks = s->nets;
    s->w.n_networks = 1;
}

static void begin(struct set *s, bool full) {
    memset(s, 0, sizeof *s);
    orlop__wanted__init(&s->w);
    orlop__version__init(&s->from);
    orlop__version__init(&s->to);
    s->from.inc = s->to.inc = astore_info(core.store)->inc;
    s->from.idx = idx;
    s->to.idx = ++idx;
    s->w.full = full;
    s->w.from = full ? NULL : &s->from;
    s->w.to = &s->to;
    s->w.store.data = (uint8_t *) (uintptr_t) astore_info(core.store)->id;
    s->w.store.len = ASTORE_ID_BYTES;
}

static char *rules(void) {
    assert_int_equal(nft_run_cmd_from_buffer(nft, "list table inet orlop"), 0);
    char *s = mem_strdup(nft_ctx_get_output_buffer(nft));
    assert_non_null(s);
    return s;
}

/* Until the kernel has it, without the slots that stay for a second longer. */
static void apply(void) {
    enum { SOON_MS = 2000 };
    aview_changed(view);
    for (int ms = 0; core.jobs || (ms >= 0 && ms < SOON_MS);) {
        uv_run(core.loop, UV_RUN_ONCE);
        if (!core.jobs) ms = net_timeout_ms(net, clock_mono_ms());
    }
}

/* Take S as a delta, and then as if everything had to be looked at: the rules must be the same. */
static void take(struct set *s) {
    struct err err = {0};
    assert_int_equal(astore_check_wanted(core.store, s->to.inc, &s->w), 0);
    assert_int_equal(astore_stage_wanted(core.store, &s->w, &err), 0);
    assert_int_equal(astore_flush(core.store, &err), 0);
    apply();
    assert_int_equal(aview_applied_idx(view), idx);
    const struct store_changes *c = astore_changes(core.store);
    assert_true(!c->whole && c->n_services == 0 && c->n_addresses == 0 && c->tasks.n == 0);
    auto_free char *by_part = rules();
    store_changes_whole(astore_changes(core.store));
    apply();
    auto_free char *by_all = rules();
    assert_string_equal(by_part, by_all);
}

static bool shows(const char *what) {
    auto_free char *s = rules();
    return strstr(s, what) != NULL;
}

static void test_deltas_reach_the_rules(void **state) {
    (void) state;
    struct set s;
    begin(&s, true);
    make_network(&s);
    make_web(&s, 1);
    make_task(&s);
    take(&s);
    assert_true(shows("10.96.0.2 : goto n1"));
    assert_true(shows("10.80.0.2 . 10.80.0.2 : 10.80.0.1"));
    begin(&s, false); /* one more replica, somewhere else */
    make_web(&s, 2);
    take(&s);
    assert_true(shows("10.96.0.2 : goto n2") && shows(": 10.80.0.3"));
    begin(&s, false);
    s.gone[0] = 9;
    s.w.services_gone = s.gone;
    s.w.n_services_gone = 1;
    take(&s);
    assert_false(shows("10.96.0.2 : goto"));
    Orlop__TaskStatus end = ORLOP__TASK_STATUS__INIT;
    end.task = text("1.1.0");
    end.gone = true;
    assert_int_equal(astore_stage_end(core.store, &end, NULL), 0);
    begin(&s, false); /* the task has ended, the service is back */
    make_web(&s, 1);
    take(&s);
    assert_true(shows("10.96.0.2 : goto n1"));
    assert_false(shows("10.80.0.2 . 10.80.0.2 :"));
}

/* What cannot be applied is the fault of one service: its tasks do not start, and say why. */
static void test_a_service_that_is_left_out_says_so(void **state) {
    (void) state;
    struct set s;
    struct err err = {0};
    begin(&s, false);
    make_web(&s, 2);
    make_task(&s);
    s.task.task = text("1.1.7");        /* the other one has gone */
    s.endpoint[1].address = 0x0a600009; /* in no network */
    take(&s);
    const Orlop__TaskSpec *task = astore_task(core.store, "1.1.7")->spec;
    assert_int_equal(aview_check_networks(view, task, &err), -EADDRINUSE);
    assert_string_equal(err.text,
                        "cannot forward traffic to service web: a replica's address is outside "
                        "its network");
    begin(&s, false);
    make_web(&s, 2);
    take(&s);
    assert_int_equal(aview_check_networks(view, task, &err), 0);
}

/* --- a kernel that does not answer --- */

static uv_sem_t hangs;

static void hang(struct net_thread_job *j, struct net *n) {
    (void) j;
    (void) n;
    uv_sem_wait(&hangs);
}

static void answered(struct net_thread_job *j) {
    (void) j;
}

static void on_turn(uv_timer_t *t) {
    ++*(int *) t->data;
}

/* What the loop has to do goes on; what comes meanwhile is applied at once, with the newest of it. */
static void test_the_loop_does_not_wait_for_the_kernel(void **state) {
    (void) state;
    struct net_thread_job job = {.run = hang, .after = answered};
    struct set s;
    uv_timer_t timer;
    struct err err = {0};
    int turns = 0;
    uint64_t before = aview_applied_idx(view);
    uv_sem_init(&hangs, 0);
    uv_timer_init(core.loop, &timer);
    timer.data = &turns;
    uv_timer_start(&timer, on_turn, 1, 1);
    net_thread_queue(kernel, &job);
    for (uint32_t n = 1; n < 4; n++) {
        begin(&s, false);
        make_web(&s, n);
        assert_int_equal(astore_stage_wanted(core.store, &s.w, &err), 0);
        assert_int_equal(astore_flush(core.store, &err), 0);
        aview_changed(view);
    }
    while (turns < 3) uv_run(core.loop, UV_RUN_ONCE);
    assert_int_equal(aview_applied_idx(view), before);
    uv_sem_post(&hangs);
    while (core.jobs) uv_run(core.loop, UV_RUN_ONCE);
    assert_int_equal(aview_applied_idx(view), idx);
    assert_true(shows("10.96.0.2 : goto n3"));
    uv_close((uv_handle_t *) &timer, NULL);
    uv_run(core.loop, UV_RUN_NOWAIT);
    uv_sem_destroy(&hangs);
}

static bool is_readable(int fd) {
    struct pollfd p = {.fd = fd, .events = POLLIN};
    return poll(&p, 1, 0) > 0;
}

/* What the proxy is told next, as it reads it: until the next time. */
static Orlop__ProxyWant *receive(int fd, struct budget *b) {
    static char packet[LIMIT_PACKET_BYTES];
    int fds[LIMIT_PACKET_FDS];
    size_t n_fds;
    Orlop__ProxyWant *w = NULL;
    struct err err = {0};
    budget_reset(b);
    int n = packet_receive(fd, packet, sizeof packet, fds, &n_fds);
    assert_true(n > 0);
    if (proxy_want_decode(b, packet, (size_t) n, &w, &err) < 0) fail_msg("%s", err.text);
    return w;
}

/* An older list may have come by the first connection. */
static Orlop__ProxyWant *receive_newest(int fd, struct budget *b) {
    Orlop__ProxyWant *w = receive(fd, b);
    while (is_readable(fd)) w = receive(fd, b);
    return w;
}

static Orlop__Port port[LIMIT_PORTS + 1], *list[LIMIT_PORTS + 1];

static void publish(struct set *s, uint32_t first, const char *host_ip, size_t n) {
    for (uint32_t i = 0; i < n; i++) {
        orlop__port__init(list[i] = &port[i]);
        port[i].protocol = ORLOP__PORT__PROTOCOL__UDP;
        port[i].target = port[i].published = first + i;
        port[i].host_ip = text(host_ip);
    }
    s->web.ports = list;
    s->web.n_ports = n;
}

/* LIMIT_REPLICAS that all serve, with three ports, and a small service with one. */
static void make_large(struct set *s, Orlop__ViewService *small, Orlop__ViewService **both) {
    static Orlop__Endpoint endpoint[LIMIT_REPLICAS], *endpoints[LIMIT_REPLICAS];
    make_web(s, 2);
    publish(s, 8000, "127.0.0.1", 4);
    *small = s->web;
    small->id = 10;
    small->service = text("small");
    small->vip = VIP + 1;
    small->ports = &list[3];
    small->n_ports = 1;
    for (uint32_t i = 0; i < LIMIT_REPLICAS; i++) {
        orlop__endpoint__init(endpoints[i] = &endpoint[i]);
        endpoint[i].task = text("1.2.3");
        endpoint[i].address = TASK(10 + i);
        endpoint[i].serving = true;
    }
    s->web.endpoints = endpoints;
    s->web.n_endpoints = LIMIT_REPLICAS;
    s->web.n_ports = 3;
    both[0] = &s->web;
    both[1] = small;
    s->w.services = both;
    s->w.n_services = 2;
}

/* Whatever one service has, the list is one that the proxy can read, and others are in it. */
static void test_the_proxy_can_read_the_largest_lists(void **state) {
    (void) state;
    Orlop__ViewService small, *both[2];
    struct budget budget;
    struct err err = {0};
    struct set s;
    char path[128];
    snprintf(path, sizeof path, "%s/proxy.sock", dir);
    auto_fd int listener = packet_listen(path, &err);
    assert_true(listener >= 0);
    assert_int_equal(budget_init(&budget), 0);
    begin(&s, false);
    make_web(&s, 4);
    publish(&s, 10000, "127.0.0.1", LIMIT_PORTS);
    take(&s);
    auto_fd int fd = accept(listener, NULL, NULL);
    const Orlop__ProxyWant *w = receive_newest(fd, &budget);
    assert_int_equal(w->n_ports, LIMIT_PORTS);
    assert_int_equal(w->ports[LIMIT_PORTS - 1]->n_targets, 1);
    begin(&s, false);
    make_large(&s, &small, both);
    take(&s);
    w = receive_newest(fd, &budget);
    assert_int_equal(w->n_ports, 4);
    for (size_t i = 0; i < 3; i++) {
        const Orlop__ProxyPort *p = w->ports[i];
        assert_true(p->n_targets > 1000);
        assert_int_equal(p->targets[0]->address, TASK(10));
        assert_true(p->targets[p->n_targets - 1]->address > TASK(LIMIT_REPLICAS - 100));
    }
    assert_int_equal(w->ports[3]->port, 8003);
    assert_int_equal(w->ports[3]->n_targets, 2);
    budget_fini(&budget);
    begin(&s, false);
    s.gone[0] = 10;
    s.w.services_gone = s.gone;
    s.w.n_services_gone = 1;
    take(&s);
}

/* It does not run as if they were published. */
static void test_a_port_too_many_is_refused(void **state) {
    (void) state;
    char why[ERR_TEXT_MAX] = "";
    struct set s;
    for (size_t more = 0; more < 2; more++) {
        begin(&s, false);
        make_web(&s, 1);
        make_task(&s);
        publish(&s, 10000, "", LIMIT_PORTS + more);
        take(&s);
        assert_int_equal(ports_task_status(ports, &s.task, why), /* there is no proxy */
                         more ? PORTS_REFUSED : PORTS_UNKNOWN);
    }
    assert_string_equal(
        why, "port 14096/udp cannot be published: this node already publishes 4096 ports");
}

/* --- a port that a program of the machine has --- */

static struct {
    int listener, fd;
    int error;   /* why the only port is refused; 0 = it is held */
    size_t asks; /* so many ports it was asked for last */
    struct budget budget;
} proxy;

static void answer(const Orlop__ProxyWant *w) {
    Orlop__ProxyReply r = ORLOP__PROXY_REPLY__INIT;
    Orlop__ProxyRefusal no = ORLOP__PROXY_REFUSAL__INIT, *refused[] = {&no};
    uint8_t data[128];
    assert_true(w->n_ports <= 1);
    proxy.asks = w->n_ports;
    r.id = w->id;
    if (w->n_ports && proxy.error) {
        no.protocol = w->ports[0]->protocol;
        no.host_ip = w->ports[0]->host_ip;
        no.port = w->ports[0]->port;
        no.error = proxy.error;
        r.refused = refused;
        r.n_refused = 1;
    }
    size_t n = orlop__proxy_reply__pack(&r, data);
    assert_int_equal(packet_send(proxy.fd, data, n, NULL, 0), 0);
}

/* The agent's loop and the proxy's, once. */
static void turn(void) {
    if (proxy.fd < 0 && is_readable(proxy.listener)) proxy.fd = accept(proxy.listener, NULL, NULL);
    while (proxy.fd >= 0 && is_readable(proxy.fd)) answer(receive(proxy.fd, &proxy.budget));
    uv_run(core.loop, UV_RUN_ONCE);
}

static bool is_forwarded(void) {
    return shows("udp . 9000 : goto p1") ||
           shows("17 . 9000 : goto p1"); /* as the nft is old or new */
}

/* From here on: it reads no older list. */
static void proxy_begin(void) {
    char path[128];
    snprintf(path, sizeof path, "%s/proxy.sock", dir);
    (void) unlink(path);
    proxy.listener = packet_listen(path, NULL);
    proxy.fd = -1;
    proxy.error = 0;
    assert_true(proxy.listener >= 0);
    assert_int_equal(budget_init(&proxy.budget), 0);
}

static void proxy_end(void) {
    fd_close(&proxy.fd);
    fd_close(&proxy.listener);
    budget_fini(&proxy.budget);
}

static int bind_udp(uint16_t number) {
    const struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(number)};
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(fd, (const struct sockaddr *) &at, sizeof at), 0);
    return fd;
}

static void test_a_port_is_forwarded_while_no_program_has_it(void **state) {
    (void) state;
    char why[ERR_TEXT_MAX];
    struct set s;
    begin(&s, false);
    make_web(&s, 1);
    make_task(&s);
    publish(&s, 9000, "", 1);
    take(&s);
    proxy_begin();
    assert_false(is_forwarded()); /* it may be somebody's */
    while (!is_forwarded()) turn();
    proxy.error = EADDRINUSE; /* it was started anew, and a program was faster */
    auto_fd int own = bind_udp(9000);
    fd_close(&proxy.fd);
    while (is_forwarded()) turn();
    assert_int_equal(ports_task_status(ports, &s.task, why), PORTS_REFUSED);
    assert_true(str_starts(why, "port 9000/udp is taken by test_agent_view"));
    fd_close(&own); /* nobody listens: a connection of a program's own leaves by it */
    while (!is_forwarded()) turn();
    assert_int_equal(ports_task_status(ports, &s.task, why), PORTS_REFUSED);
    proxy.error = 0;
    while (ports_task_status(ports, &s.task, why) != PORTS_HELD) turn();
    proxy.error = EADDRNOTAVAIL; /* an address that comes later */
    fd_close(&proxy.fd);
    while (ports_task_status(ports, &s.task, why) != PORTS_REFUSED) turn();
    assert_true(is_forwarded());
    proxy_end();
}

static void of_tenant(struct set *s) {
    s->web.app = text("acme@shop");
    s->task.app = text("acme@shop");
}

static void test_a_program_that_restarts_loses_no_port_to_a_tenant(void **state) {
    (void) state;
    char why[ERR_TEXT_MAX] = "", path[PATHS_FULL_MAX];
    auto_free char *kept = NULL;
    struct set s;
    auto_fd int own = bind_udp(9001);
    begin(&s, false);
    make_web(&s, 1);
    make_task(&s);
    publish(&s, 9001, "", 1);
    of_tenant(&s);
    take(&s);
    proxy_begin();
    proxy.error = EADDRINUSE;
    while (ports_task_status(ports, &s.task, why) != PORTS_REFUSED) turn();
    assert_string_equal(why, "port 9001/udp is taken"); /* by whom is not for tenants */
    fd_close(&own);
    proxy.error = 0;
    while (!strstr(why, "9001/udp was recently used by a host process")) {
        turn();
        assert_int_equal(ports_task_status(ports, &s.task, why), PORTS_REFUSED);
    }
    assert_int_equal(proxy.asks, 0);
    assert_false(ports_forwards(ports, s.web.ports[0]));
    paths_state(&core.paths, "ports", path);
    assert_int_equal(fd_read_file(AT_FDCWD, path, RESERVED_PORTS_TEXT_MAX, &kept, NULL), 0);
    assert_non_null(strstr(kept, "17 9001 00000000\n")); /* for after a reboot */
    begin(&s, false);
    make_web(&s, 1);
    make_task(&s);
    publish(&s, 9001, "", 1);
    take(&s); /* an app that is no tenant's waits for nothing */
    while (ports_task_status(ports, &s.task, why) != PORTS_HELD) turn();
    assert_true(ports_forwards(ports, s.web.ports[0]));
    proxy_end();
}

static void want_as_tenant(struct set *s, uint32_t number) {
    begin(s, false);
    make_web(s, 1);
    make_task(s);
    publish(s, number, "", 1);
    of_tenant(s);
    assert_int_equal(astore_stage_wanted(core.store, &s->w, NULL), 0);
    assert_int_equal(astore_flush(core.store, NULL), 0);
    apply();
    char why[ERR_TEXT_MAX];
    while (ports_task_status(ports, &s->task, why) == PORTS_UNKNOWN || core.jobs) turn();
}

static void test_a_port_is_kept_that_nobody_wanted_before_the_restart(void **state) {
    (void) state;
    char why[ERR_TEXT_MAX] = "";
    struct set s;
    proxy_begin();
    want_as_tenant(&s, 9003);
    auto_fd int proxys = bind_udp(9003);
    auto_fd int programs = bind_udp(9004);
    ports_survey(ports, clock_mono_ms());
    while (core.jobs) turn();
    fd_close(&programs);
    fd_close(&proxys);
    want_as_tenant(&s, 9004);
    enum ports_answer of_program = ports_task_status(ports, &s.task, why);
    want_as_tenant(&s, 9003);
    enum ports_answer its_own = ports_task_status(ports, &s.task, why);
    proxy_end();
    assert_int_equal(of_program, PORTS_REFUSED);
    assert_non_null(strstr(why, "9004/udp was recently used by a host process"));
    assert_int_equal(its_own, PORTS_HELD);
}

static uv_sem_t may_end;

static void look_long(void *ctx) {
    (void) ctx;
    uv_sem_wait(&may_end);
}

/* No port is answered for meanwhile. */
static void test_the_search_for_a_holder_is_not_behind_viewers(void **state) {
    (void) state;
    const struct workq *threads = &core.threads[CORE_QUERIES];
    struct set s;
    assert_int_equal(uv_sem_init(&may_end, 0), 0);
    begin(&s, false);
    make_web(&s, 1);
    make_task(&s);
    publish(&s, 9002, "", 1);
    take(&s);
    for (size_t i = 0; i < WORKQ_QUERIES + 1; i++)
        core_queue_job(&core, CORE_QUERIES, "", look_long, NULL, NULL);
    proxy_begin();
    proxy.error = EADDRINUSE;
    while (workq_count_tenant_waiting(threads, "") < 2) turn();
    uv_sem_post(&may_end);
    while (workq_count_tenant_waiting(threads, "") == 2) turn();
    bool is_behind = !list_empty(&threads->waiting) &&
                     *list_entry(threads->waiting.next, struct workq_job, share.node)->share.app;
    for (size_t i = 1; i < WORKQ_QUERIES + 1; i++) uv_sem_post(&may_end);
    proxy.error = 0;
    while (core.jobs) turn();
    proxy_end();
    uv_sem_destroy(&may_end);
    assert_false(is_behind);
}

static void test_a_port_is_kept_until_it_was_free_for_long(void **state) {
    (void) state;
    enum { TCP = IPPROTO_TCP, AFTER = 1000 + RESERVED_PORTS_MS };
    static const char any[] = "00000000", loopback[] = "0100007F";
    static char text[RESERVED_PORTS_TEXT_MAX];
    static struct reserved_ports k, later;
    reserved_ports_record_use(&k, TCP, 5432, any, 1000);
    reserved_ports_record_use(&k, TCP, 6379, loopback, 1000);
    assert_true(reserved_ports_recently_used(&k, TCP, 5432, "", AFTER - 1));
    assert_true(reserved_ports_recently_used(&k, TCP, 5432, "127.0.0.3", AFTER - 1));
    assert_true(reserved_ports_recently_used(&k, TCP, 6379, "", AFTER - 1));
    assert_false(reserved_ports_recently_used(&k, TCP, 6379, "127.0.0.3", AFTER - 1));
    assert_false(
        reserved_ports_recently_used(&k, TCP, 5432, "::", AFTER - 1)); /* both can listen */
    assert_false(reserved_ports_recently_used(&k, IPPROTO_UDP, 5432, "", AFTER - 1));
    assert_false(reserved_ports_recently_used(&k, TCP, 5432, "", AFTER));
    reserved_ports_serialize(&k, text);
    reserved_ports_parse(&later, text, 5); /* after a reboot */
    assert_true(reserved_ports_recently_used(&later, TCP, 5432, "", 5));
    assert_true(reserved_ports_recently_used(&later, TCP, 6379, "127.0.0.1", 5));
    reserved_ports_parse(&later, (char[]){"6 80\n\nsix 80 00000000\n6 80 -\n"}, 5);
    assert_int_equal(later.n, 2);
    reserved_ports_drop_expired(&k, TCP, 5432, "", AFTER - 1);
    assert_int_equal(k.n, 2);
    reserved_ports_drop_expired(&k, TCP, 5432, "", AFTER);
    assert_int_equal(k.n, 1);
    for (uint32_t i = 0; i < RESERVED_PORTS_MAX; i++)
        reserved_ports_record_use(&k, IPPROTO_UDP, i + 1, any, 3000 + i);
    assert_int_equal(k.n, RESERVED_PORTS_MAX);
    assert_false(
        reserved_ports_recently_used(&k, TCP, 6379, "", 3000)); /* it was seen least lately */
    reserved_ports_record_host_sockets(&later, &(struct port_owners){0}, AFTER);
    assert_int_equal(later.n, 0);
}

static void ports_answered(void *ctx) {
    (void) ctx;
    aview_ports_answered(view);
}

static void view_applied(void *ctx, uint64_t at, bool whole) {
    (void) whole;
    (void) ctx;
    (void) at;
}

static int setup(void **state) {
    (void) state;
    struct err err = {0};
    snprintf(dir, sizeof dir, "/tmp/orlop-view-XXXXXX");
    if (!mkdtemp(dir) || unshare(CLONE_NEWNET) < 0) return -1;
    core = (struct core){.loop = uv_default_loop(), .stepping = true}; /* events only wait */
    list_init(&core.events);
    core_init_work_queues(&core);
    memcpy(core.paths.state, dir, sizeof dir);
    if (astore_open(dir, "boot", "n1", &core.store, &err) < 0) return -1;
    if (astore_stage_inc(core.store, 1, &err) < 0 || astore_flush(core.store, &err) < 0) return -1;
    if (net_open(&cfg, &net, &err) < 0) return -1;
    nft = nft_ctx_new(NFT_CTX_DEFAULT);
    if (!nft || nft_ctx_buffer_output(nft)) return -1;
    char socket[128];
    snprintf(socket, sizeof socket, "%s/proxy.sock", dir);
    int r = ports_new(&core, socket, ports_answered, NULL, &ports);
    if (r == 0) r = net_thread_new(&core, net, NULL, NULL, &kernel);
    if (r == 0) r = aview_new(&core, kernel, ports, view_applied, NULL, &view);
    return r;
}

static int teardown(void **state) {
    (void) state;
    struct err err = {0};
    while (core.jobs) uv_run(core.loop, UV_RUN_ONCE);
    aview_close(view);
    net_thread_close(kernel);
    ports_close(ports);
    uv_run(core.loop, UV_RUN_DEFAULT);
    if (net_teardown(net, &err) < 0) return -1;
    net_free(net);
    astore_free(core.store);
    nft_ctx_free(nft);
    return fd_remove_tree(AT_FDCWD, dir);
}

int main(void) {
    if (getuid() != 0) {
        fputs("needs root\n", stderr);
        return 77;
    }
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_deltas_reach_the_rules),
        cmocka_unit_test(test_a_service_that_is_left_out_says_so),
        cmocka_unit_test(test_the_loop_does_not_wait_for_the_kernel),
        cmocka_unit_test(test_the_proxy_can_read_the_largest_lists),
        cmocka_unit_test(test_a_port_too_many_is_refused),
        cmocka_unit_test(test_a_port_is_forwarded_while_no_program_has_it),
        cmocka_unit_test(test_a_program_that_restarts_loses_no_port_to_a_tenant),
        cmocka_unit_test(test_a_port_is_kept_that_nobody_wanted_before_the_restart),
        cmocka_unit_test(test_the_search_for_a_holder_is_not_behind_viewers),
        cmocka_unit_test(test_a_port_is_kept_until_it_was_free_for_long)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
