// SPDX-License-Identifier: Apache-2.0
#include "agent/exec/port_forward.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>

#include "agent/core/process.h"
#include "agent/prepare/spec.h"
#include "agent/prepare/vm_socket.h"
#include "agent/usage/billing.h"
#include "metrics.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/bus/tunnel.h"
#include "proto/model/microvm.h"
#include "proto/model/sandbox.h"
#include "runtime/vm/vm.h"

enum { FORWARD_REQUEST_BYTES = 64 << 10, FORWARD_POLL_MAX_MS = 100 };

struct port_forward {
    struct fair_share share;
    struct core *core;
    uint64_t *sent_bytes;      /* the tenant's traffic counter, or NULL */
    struct bus_stream *stream; /* NULL once closed or handed to the tunnel */
    struct tunnel *tunnel;
    char name[SPEC_NAME_MAX], task[TASK_ID_MAX], request_host[SANDBOX_HOST_MAX + 1];
    int32_t pid;
    uint64_t start_ticks;
    bool opening; /* a pool thread is opening NETNS */
    int netns, fd;
    int exec;        /* a micro-VM's connection lasts while this socket is open; -1: a container */
    uv_poll_t *poll; /* of EXEC, until the guest has connected */
    uint16_t port;
    uint32_t addresses[2 + LIMIT_NETWORKS]; /* 0 stands for ::1 */
    size_t n, next;
    struct timer timer; /* polls the connect, then the delivery */
    int64_t began_ms;
};

static void free_handle(uv_handle_t *h) {
    mem_free(h);
}

static void stop_polling(struct port_forward *f) {
    if (f->poll) uv_close((uv_handle_t *) steal_ptr(&f->poll), free_handle);
}

/* Whether closing FD would leave undelivered data in the kernel. */
static bool has_undelivered_data(int fd) {
    struct linger linger;
    struct tcp_info info;
    if (getsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, &(socklen_t){sizeof linger}) < 0 ||
        getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof info}) < 0)
        return false;
    return !linger.l_onoff && (info.tcpi_state == TCP_CLOSING || info.tcpi_state == TCP_LAST_ACK);
}

/* A tenant's connection keeps its slot until its data is delivered. Otherwise each one could leave
 * megabytes of unread data in the kernel, outside any limit. */
static void end_when_delivered(void *ctx) {
    struct port_forward *f = ctx;
    if (f->fd >= 0 && f->core->stop == CORE_RUNS && has_undelivered_data(f->fd)) {
        timer_start(&f->timer, f->core->loop, FORWARD_POLL_MAX_MS, end_when_delivered, f);
        return;
    }
    fair_share_release(&f->share);
    stop_polling(f);
    fd_close(&f->exec);
    fd_close(&f->netns);
    fd_close(&f->fd);
    timer_stop(&f->timer);
    mem_free(f);
}

static void end_forward(void *ctx, const struct err *err) {
    (void) err;
    ((struct port_forward *) ctx)->tunnel = NULL;
    end_when_delivered(ctx);
}

static int socket_in_netns(int netns, int family) {
    auto_fd int own = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    if (own < 0 || setns(netns, CLONE_NEWNET) < 0) return -errno;
    int fd = socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) fd = -errno;
    ensure(setns(own, CLONE_NEWNET) == 0); /* the thread must not stay in NETNS */
    return fd;
}

/* Connects to the next address. Usually returns -EINPROGRESS. */
static int connect_next_address(struct port_forward *f) {
    uint32_t address = f->addresses[f->next++];
    const struct sockaddr_in in = {
        .sin_family = AF_INET, .sin_port = htons(f->port), .sin_addr.s_addr = htonl(address)};
    const struct sockaddr_in6 in6 = {
        .sin6_family = AF_INET6, .sin6_port = htons(f->port), .sin6_addr = IN6ADDR_LOOPBACK_INIT};
    fd_close(&f->fd);
    int r = socket_in_netns(f->netns, address ? AF_INET : AF_INET6);
    if (r >= 0) {
        f->fd = r;
        r = address ? connect(f->fd, (const struct sockaddr *) &in, sizeof in)
                    : connect(f->fd, (const struct sockaddr *) &in6, sizeof in6);
        if (r < 0) r = -errno;
    }
    return !address && r < 0 && r != -EINPROGRESS ? -ECONNREFUSED : r; /* IPv6 may be off */
}

static int connect_result(int fd) {
    int error = 0;
    socklen_t len = sizeof error;
    if (poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, 0) <= 0) return -EINPROGRESS;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &len) < 0 ? -errno : -error;
}

static int send_container_name(struct port_forward *f) {
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    m.container = f->name;
    m.tenant = f->share.owner.name;
    m.request_host = f->request_host;
    return bus_send_pb(f->stream, &m.base);
}

static void start_tunnel(struct port_forward *f) {
    int r = send_container_name(f);
    fd_close(&f->netns);
    bool keeps = f->share.owner.set && f->exec < 0; /* for end_when_delivered */
    auto_fd int kept = keeps ? fcntl(f->fd, F_DUPFD_CLOEXEC, 0) : -1;
    if (keeps && kept < 0) r = -errno;
    struct tunnel *t = r < 0 ? NULL : tunnel_new(f->core->loop, f->fd, f->stream, end_forward, f);
    if (!t) {
        bus_fail(f->stream, r < 0 ? r : -ENOMEM, "the node cannot forward the connection; retry");
        return;
    }
    tunnel_set_byte_counter(t, f->sent_bytes);
    f->tunnel = t;
    f->stream = NULL;
    f->fd = steal_fd(&kept);
}

static void poll_connect(void *ctx) {
    struct port_forward *f = ctx;
    int64_t waited_ms = clock_mono_ms() - f->began_ms;
    int r = f->next ? connect_result(f->fd) : -ECONNREFUSED;
    while (r == -ECONNREFUSED && f->next < f->n)
        if ((r = connect_next_address(f)) == -EINPROGRESS) r = connect_result(f->fd);
    if (r == 0)
        start_tunnel(f);
    else if (r == -ECONNREFUSED)
        bus_fail(f->stream, r, "nothing listens on port %u in %s", f->port, f->name);
    else if (r != -EINPROGRESS)
        bus_fail(f->stream, r, "port %u of %s: %s", f->port, f->name, err_text(r));
    else if (waited_ms >= FORWARD_CONNECT_MS)
        bus_fail(f->stream, ETIMEDOUT, "timed out connecting to %s on port %u", f->name, f->port);
    else
        timer_start(&f->timer, f->core->loop,
                    waited_ms < FORWARD_POLL_MAX_MS ? waited_ms + 1 : FORWARD_POLL_MAX_MS,
                    poll_connect, f);
}

static void on_data_before_connect(void *ctx, struct bus_stream *s, const uint8_t *, size_t) {
    timer_stop(&((struct port_forward *) ctx)->timer);
    stop_polling(ctx);
    bus_fail(s, EPROTO, "received data before the connection was established");
}

static void on_end_before_connect(void *ctx, struct bus_stream *s) {
    on_data_before_connect(ctx, s, NULL, 0);
}

static void on_close_before_connect(void *ctx, struct bus_stream *, const struct err *err) {
    struct port_forward *f = ctx;
    f->stream = NULL;
    if (!f->opening) end_forward(f, err);
}

static int check_sandbox_connection_limit(const struct list *places, const char *app,
                                          struct err *why) {
    size_t own = 0;
    list_each (it, places) own += str_eq(list_entry(it, struct fair_share, node)->app, app);
    if (own < FORWARDS_SANDBOX_MAX &&
        fair_share_is_free(places, app, FORWARDS_SANDBOXES_MAX, FORWARDS_SANDBOXES_TENANT_MAX))
        return 0;
    return err_say(why, -EMFILE,
                   "too many open requests: the limit is %d for a sandbox, and %d for a tenant's "
                   "sandboxes on a node",
                   FORWARDS_SANDBOX_MAX, FORWARDS_SANDBOXES_TENANT_MAX);
}

static bool is_sandbox_pausing(const struct task *t) {
    return t->st->spec->sandbox && t->st->spec->sandbox->pausing;
}

static int validate_forward_request(const struct task *t, const Orlop__PortForwardRequest *q,
                                    const struct list *places, struct err *why) {
    char name[SPEC_NAME_MAX];
    if (!t || !t->st)
        return err_say(why, q->of_sandbox ? -ESRCH : -ENOENT, "task %s is not on this node",
                       q->task);
    const char *app = t->st->spec->app;
    spec_known_name(t->st->spec, name);
    if (!q->port || q->port > UINT16_MAX) return err_say(why, -EINVAL, "invalid port %u", q->port);
    if (t->state < TASK_RUNNING || t->state > TASK_STOPPING || t->run.pid <= 0)
        return err_say(why, -ESRCH, "%s is not running", name);
    if (is_sandbox_pausing(t)) return err_say(why, -EINPROGRESS, "the sandbox is pausing");
    if (*t->st->spec->spec->sandbox) return check_sandbox_connection_limit(places, app, why);
    int all = t->st->owner.set ? FORWARDS_TENANTS_MAX : FORWARDS_MAX;
    if (q->probe || fair_share_is_free(places, app, (size_t) all, FORWARDS_TENANT_MAX)) return 0;
    if (!t->st->owner.set)
        return err_say(why, -EAGAIN, "the node is already forwarding %d connections", all);
    return err_say(why, -EAGAIN,
                   "too many forwarded connections on the node: the limit is %d per tenant and %d "
                   "for all tenants",
                   FORWARDS_TENANT_MAX, all);
}

static void open_netns(void *ctx) {
    struct port_forward *f = ctx;
    f->netns = process_open_proc_link(f->pid, f->start_ticks, "ns/net", O_RDONLY);
}

static void begin_connect(struct port_forward *f) {
    f->began_ms = clock_mono_ms();
    if (!f->stream)
        end_forward(f, NULL);
    else if (f->netns < 0)
        bus_fail(f->stream, -ESRCH, "%s is exiting", f->name);
    else
        poll_connect(f);
}

static void on_netns_opened(void *ctx) {
    struct port_forward *f = ctx;
    f->opening = false;
    begin_connect(f);
}

/* --- micro-VMs: the guest connects, and its control channel carries the data --- */

static void on_guest_connect_result(uv_poll_t *h, int status, int) {
    struct port_forward *f = h->data;
    struct exec_packet p;
    const ssize_t n = recv(f->exec, &p, sizeof p, MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN && status == 0) return;
    stop_polling(f);
    timer_stop(&f->timer);
    if (n != sizeof p)
        bus_fail(f->stream, -ESRCH, "%s is exiting", f->name);
    else if (p.kind == EXEC_CONNECTED)
        start_tunnel(f);
    else if (p.kind == EXEC_FAILED && p.value[0] == ECONNREFUSED)
        bus_fail(f->stream, -ECONNREFUSED, "nothing listens on port %u in %s", f->port, f->name);
    else
        bus_fail(f->stream, -EIO,
                 "cannot connect to port %u of %s; if an earlier release started it, restart it",
                 f->port, f->name);
}

static void on_guest_timeout(void *ctx) {
    struct port_forward *f = ctx;
    stop_polling(f);
    bus_fail(f->stream, ETIMEDOUT, "timed out connecting to %s on port %u", f->name, f->port);
}

static int connect_in_guest(struct port_forward *f, const struct task *t, struct err *why) {
    int r = vm_socket_connect_guest_port(&f->core->paths, t, f->port, &f->exec, &f->fd, why);
    if (r < 0) return r;
    auto_free uv_poll_t *poll = mem_alloc(sizeof *poll);
    r = poll ? uv_poll_init(f->core->loop, poll, f->exec) : -ENOMEM;
    if (r < 0) return err_set(why, r, "cannot wait for the micro-VM");
    f->poll = steal_ptr(&poll);
    f->poll->data = f;
    timer_start(&f->timer, f->core->loop, FORWARD_GUEST_MS, on_guest_timeout, f);
    r = uv_poll_start(f->poll, UV_READABLE, on_guest_connect_result);
    return r < 0 ? err_set(why, r, "cannot wait for the micro-VM") : 0;
}

/* --- requests --- */

static int begin_forward(struct billing *b, struct list *places, struct bus_stream *s,
                         const struct task *t, const Orlop__PortForwardRequest *q,
                         struct err *why) {
    static const struct bus_stream_ops ops = {on_data_before_connect, on_end_before_connect, NULL,
                                              on_close_before_connect};
    const Orlop__TaskSpec *spec = t->st->spec;
    struct core *c = b->core;
    struct port_forward *f = mem_zalloc(sizeof *f);
    if (!f) return err_say(why, -ENOMEM, "out of memory");
    *f = (struct port_forward){.core = c,
                               .stream = s,
                               .netns = -1,
                               .fd = -1,
                               .exec = -1,
                               .port = (uint16_t) q->port,
                               .addresses = {INADDR_LOOPBACK, 0},
                               .n = 2};
    spec_known_name(spec, f->name);
    snprintf(f->task, sizeof f->task, "%s", t->id);
    snprintf(f->request_host, sizeof f->request_host, "%s", q->request_host);
    if (t->st->owner.set) f->sent_bytes = billing_relayed_bytes_counter(b, t->st->owner.name);
    f->pid = t->run.pid;
    f->start_ticks = t->run.start_ticks;
    for (size_t i = 0; i < spec->n_addresses && f->n < array_len(f->addresses); i++)
        f->addresses[f->n++] = spec->addresses[i]->address;
    fair_share_take(places, &f->share, spec->app);
    bus_stream_accept(s, &ops, f);
    if (microvm_wanted(spec->spec)) return connect_in_guest(f, t, why);
    f->opening = t->st->owner.set; /* a tenant's process could make the open block */
    if (f->opening) {
        core_queue_job(c, CORE_QUERIES, spec->app, open_netns, on_netns_opened, f);
    } else {
        open_netns(f);
        begin_connect(f);
    }
    return 0;
}

static void respond_with_container_name(struct bus_stream *s, const struct task *t) {
    char name[SPEC_NAME_MAX];
    Orlop__PortForwardData m = ORLOP__PORT_FORWARD_DATA__INIT;
    spec_known_name(t->st->spec, name);
    m.container = name;
    bus_respond_pb(s, &m.base);
}

void port_forward_handle_request(struct core *c, struct port_forwards *all, struct bus_stream *s,
                                 const uint8_t *body, size_t len) {
    struct arena a;
    struct err why = {.code = -EBADMSG, .text = "malformed request"};
    arena_init(&a, FORWARD_REQUEST_BYTES);
    const Orlop__PortForwardRequest *q =
        arena_unpack(&a, &orlop__port_forward_request__descriptor, body, len);
    const struct task *t = q ? rec_task(&c->rec, q->task) : NULL;
    struct list *places = !t || !t->st || !*t->st->spec->spec->sandbox ? &all->others
                          : q->port == SANDBOX_DAEMON_PORT             ? &all->of_daemons
                                                                       : &all->of_sandbox_ports;
    int r = q ? validate_forward_request(t, q, places, &why) : why.code;
    if (r == 0 && q->probe)
        respond_with_container_name(s, t);
    else if (r == 0)
        r = begin_forward(all->billing, places, s, t, q, &why);
    if (r < 0) bus_fail(s, r, "%s", why.text);
    arena_fini(&a);
}

static void close_pausing_sandbox_forwards(const struct list *places) {
    list_each_safe (it, places) {
        struct port_forward *f = list_entry(it, struct port_forward, share.node);
        const struct task *t = rec_task(&f->core->rec, f->task);
        if (!t || !t->st || !is_sandbox_pausing(t)) continue;
        if (f->tunnel) {
            tunnel_abort(steal_ptr(&f->tunnel));
        } else if (f->poll) {
            stop_polling(f);
            timer_stop(&f->timer);
            bus_fail(f->stream, EINPROGRESS, "the sandbox is pausing");
        }
    }
}

void port_forwards_close_if_pausing(const struct port_forwards *all) {
    close_pausing_sandbox_forwards(&all->of_daemons);
    close_pausing_sandbox_forwards(&all->of_sandbox_ports);
}
