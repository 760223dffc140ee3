// SPDX-License-Identifier: Apache-2.0
#include "client.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/core/consent.h"
#include "failover.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/upgrade.h"
#include "proto/model/write_outcome.h"
#include "proto/platform/host_programs.h"
#include "proto/platform/os.h"
#include "proto/validate/check.h"
#include "ssh_transport.h"

enum {
    CONNECT_MS = 5000,
    HANDSHAKE_MS = 5000, /* more, when somebody is there */
    REDIAL_MS = 30000,   /* well above the longest backoff of the bus */
    RETRY_MS = 200,
    CLIENT_ID_BYTES = 16,
};

struct client {
    uv_loop_t loop;
    struct bus *bus;
    struct bus_conn *conn;
    struct failover *failover; /* NULL: there is only one address */
    struct ssh_transport *ssh; /* NULL: a direct connection */
    client_ssh_check *ssh_check;
    char *context; /* for ssh_check */
    struct timer timer;
    uv_signal_t signals[2];
    bool has_signals;
    bool timer_fired, interrupted, gone;
    bool refused; /* our certificate */
    bool warned_incomplete;
    unsigned patience_ms;
    unsigned dial_failures;
    struct err dial_err;
    uint8_t id[CLIENT_ID_BYTES];
    uint64_t requests;
    uint32_t state_version; /* the cluster's; 0: not known yet */
    char *tenant;           /* "": for none */
};

static void on_dial_failed(void *ctx, struct bus_conn *conn, const struct err *why) {
    struct client *c = ctx;
    (void) conn;
    c->dial_failures++;
    c->dial_err = *why;
}

/* Of a certificate that it refuses a scheduler says so when we take ourselves for connected. */
static void on_down(void *ctx, struct bus_conn *conn, const struct err *why) {
    struct client *c = ctx;
    (void) conn;
    c->refused = why->code == -EACCES;
}

static const struct bus_conn_ops conn_ops = {NULL, on_down, NULL, on_dial_failed};

static void on_timer(void *ctx) {
    struct client *c = ctx;
    c->timer_fired = true;
}

static void arm(struct client *c, unsigned ms) {
    c->timer_fired = false;
    timer_start(&c->timer, &c->loop, ms, on_timer, c);
}

void client_run_once(struct client *c) {
    uv_run(&c->loop, UV_RUN_ONCE);
}

static int setup(struct client *c, const struct identity *id, struct err *err) {
    c->patience_ms = CLIENT_RESTART_MS;
    c->tenant = need(mem_strdup(""));
    int r = uv_loop_init(&c->loop);
    if (r < 0) return err_set(err, r, "cannot create an event loop");
    r = bus_new(&c->loop, &c->bus);
    if (r < 0) return err_set(err, r, "cannot create a connection");
    ensure(os_random(c->id, sizeof c->id) == 0);
    return id ? bus_set_identity(c->bus, id, err) : 0;
}

/* PATIENT: also when the first attempt fails. */
static int dial(const char *url, const struct identity *id, unsigned wait_ms, bool patient,
                struct client **ret, struct err *err) {
    struct client *c = need(mem_zalloc(sizeof *c));
    int r = setup(c, id, err);
    if (r == 0) r = bus_dial(c->bus, url, &conn_ops, c, &c->conn, err);
    if (r < 0) {
        client_close(c);
        return r;
    }
    bool more = false;
    arm(c, wait_ms);
    while (!bus_conn_is_up(c->conn) && !c->timer_fired &&
           (patient || c->dial_failures == 0 || c->dial_err.code == -EAGAIN)) { /* it is busy */
        client_run_once(c);
        if (c->timer_fired && !patient && !more && (more = bus_conn_is_reached(c->conn)))
            arm(c, HANDSHAKE_MS);
    }
    if (bus_conn_is_up(c->conn)) {
        *ret = c;
        return 0;
    }
    if (c->dial_failures && c->dial_err.code != -EAGAIN)
        r = err_say(err, c->dial_err.code, "%s", c->dial_err.text);
    else
        r = err_say(err, -ETIMEDOUT, "no response");
    client_close(c);
    return r;
}

int client_dial(const char *url, const struct identity *id, unsigned wait_ms, struct client **ret,
                struct err *err) {
    return dial(url, id, wait_ms, false, ret, err);
}

/* On failure the connection stays what it was. */
static int select_scheduler(struct client *c, struct err *err) {
    int r;
    failover_start(c->failover);
    timer_repeat(&c->timer, &c->loop, FAILOVER_POLL_MS, FAILOVER_POLL_MS, on_timer, c);
    while ((r = failover_poll(c->failover, &c->conn, err)) == -EINPROGRESS && !c->interrupted)
        client_run_once(c);
    timer_stop(&c->timer);
    return r == -EINPROGRESS ? err_say(err, -EINTR, "interrupted") : r;
}

int client_dial_any(const Orlop__Members *schedulers, const struct identity *id,
                    struct client **ret, struct err *err) {
    if (!schedulers || !schedulers->n_members)
        return err_say(err, -ENOENT, "no scheduler address is configured");
    if (schedulers->n_members == 1) {
        const char *address = schedulers->members[0]->address;
        auto_free char *url = need(mem_printf("tls://%s", address));
        int r = client_dial(url, id, CONNECT_MS, ret, err);
        return r < 0 ? err_wrap(err, r, "%s", address) : 0;
    }
    struct client *c = need(mem_zalloc(sizeof *c));
    int r = setup(c, id, err);
    if (r == 0) {
        c->failover = failover_new(c->bus, schedulers);
        r = select_scheduler(c, err);
    }
    if (r == 0) *ret = steal_ptr(&c);
    client_close(c);
    return r;
}

static void await_connection(struct client *c, bool up) {
    arm(c, REDIAL_MS);
    while (bus_conn_is_up(c->conn) != up && !c->timer_fired && !c->interrupted) client_run_once(c);
    timer_stop(&c->timer);
}

static int check_ssh_host(struct client *c, struct err *err) {
    const char *url = ssh_transport_host(c->ssh);
    auto_free char *tenant = need(mem_strdup(c->tenant));
    unsigned retry_ms = client_set_retry_ms(c, 0);
    struct err why = {0};
    client_act_for(c, "");
    int r = c->ssh_check(c, c->context, url, &why);
    client_act_for(c, tenant);
    (void) client_set_retry_ms(c, retry_ms);
    if (r == 0) return 0;
    ssh_transport_disconnect(c->ssh);
    return err_say(err, r, "%s: %s", url, why.text);
}

static int connect_ssh(struct client *c, struct err *err) {
    int r = -ENOENT;
    for (size_t i = 0; r < 0 && r != -EINTR && i < ssh_transport_host_count(c->ssh); i++) {
        const char *url = NULL;
        if (i && err) fprintf(stderr, "orlop: skipping %s\n", err->text);
        r = ssh_transport_listen(c->ssh, &url, err);
        if (r == 0 && !c->conn) r = bus_dial(c->bus, url, &conn_ops, c, &c->conn, err);
        if (r < 0) return r;
        await_connection(c, true);
        r = ssh_transport_connect_next_host(c->ssh, err);
        uv_update_time(&c->loop); /* the login has blocked the loop */
        if (r == 0 && c->ssh_check) r = check_ssh_host(c, err);
        if (r < 0) await_connection(c, false);
    }
    return r;
}

const char *client_ssh_url(const struct client *c) {
    return c->ssh ? ssh_transport_host(c->ssh) : NULL;
}

int client_dial_ssh(const struct strv *urls, client_ssh_check *check, const char *context,
                    struct client **ret, struct err *err) {
    auto_client struct client *c = need(mem_zalloc(sizeof *c));
    c->ssh = ssh_transport_new(urls);
    c->ssh_check = check;
    c->context = need(mem_strdup(context));
    int r = setup(c, NULL, err);
    if (r == 0) r = connect_ssh(c, err);
    if (r == 0) *ret = steal_ptr(&c);
    return r;
}

int client_try_open(struct cli *cli, unsigned wait_ms, struct client **ret, struct err *err) {
    char path[PATHS_FULL_MAX], url[PATHS_FULL_MAX + 8];
    snprintf(url, sizeof url, "ipc://%s", paths_run(&cli->paths, "api.sock", path));
    return dial(url, NULL, wait_ms ? wait_ms : CONNECT_MS, wait_ms > 0, ret, err);
}

void client_act_for(struct client *c, const char *tenant) {
    mem_free(c->tenant);
    c->tenant = need(mem_strdup(tenant));
}

bool client_acts_for_tenant(const struct client *c) {
    return *c->tenant;
}

static void on_bus_closed(void *ctx) {
    struct client *c = ctx;
    c->gone = true;
}

/* libuv discards a signal that it has caught but not delivered yet. */
static void close_signals(struct client *c) {
    uv_ref((uv_handle_t *) &c->signals[0]);
    uv_run(&c->loop, UV_RUN_NOWAIT);
    for (unsigned i = 0; i < array_len(c->signals); i++)
        uv_close((uv_handle_t *) &c->signals[i], NULL);
}

void client_close(struct client *c) {
    if (!c) return;
    timer_stop(&c->timer);
    if (c->bus)
        bus_close(c->bus, on_bus_closed, c);
    else
        c->gone = true;
    while (!c->gone) client_run_once(c);
    if (c->has_signals) close_signals(c);
    while (uv_loop_close(&c->loop) == UV_EBUSY) client_run_once(c);
    failover_free(c->failover);
    ssh_transport_free(c->ssh);
    mem_free(c->context);
    mem_free(c->tenant);
    mem_free(c);
}

uv_loop_t *client_loop(struct client *c) {
    return &c->loop;
}

struct bus_conn *client_conn(struct client *c) {
    return c->conn;
}

static bool ever_interrupted;

static void on_signal(uv_signal_t *s, int signum) {
    struct client *c = s->data;
    (void) signum;
    c->interrupted = ever_interrupted = true;
}

bool client_ever_interrupted(void) {
    return ever_interrupted;
}

void client_catch_interrupt(struct client *c) {
    static const int signals[] = {SIGINT, SIGTERM};
    if (c->has_signals) return;
    for (unsigned i = 0; i < array_len(c->signals); i++) {
        ensure(uv_signal_init(&c->loop, &c->signals[i]) == 0);
        c->signals[i].data = c;
        ensure(uv_signal_start(&c->signals[i], on_signal, signals[i]) == 0);
        uv_unref((uv_handle_t *) &c->signals[i]);
    }
    c->has_signals = true;
}

bool client_interrupted(const struct client *c) {
    return c->interrupted;
}

int client_wait(struct client *c, unsigned ms) {
    arm(c, ms);
    while (!c->timer_fired && !c->interrupted) client_run_once(c);
    return c->interrupted ? -EINTR : 0;
}

unsigned client_set_retry_ms(struct client *c, unsigned ms) {
    unsigned before = c->patience_ms;
    c->patience_ms = ms;
    return before;
}

/* --- calls ---------------------------------------------------------------------------------- */

struct call {
    int (*on_data)(void *ctx, const uint8_t *body, size_t len);
    void *ctx;
    bool over;
    int stopped; /* what on_data returned */
    struct err err;
};

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct call *k = ctx;
    int r = k->on_data(k->ctx, body, len);
    if (r >= 0) return;
    k->stopped = r;
    bus_cancel(s);
}

static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct call *k = ctx;
    (void) s;
    k->over = true;
    k->err = *err;
}

static const struct bus_stream_ops call_ops = {on_data, NULL, NULL, on_closed};

static char deployed_app[CHECK_NAME_MAX + 1];

void client_set_deployed_app(const char *app) {
    snprintf(deployed_app, sizeof deployed_app, "%s", app);
}

static void name_deployed_app(const ProtobufCMessage *request) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "deployer_of");
    if (f && *deployed_app) *(char **) ((uintptr_t) request + f->offset) = deployed_app;
}

int client_request(struct client *c, uint32_t method, const ProtobufCMessage *request,
                   const struct bus_stream_ops *ops, void *ctx, struct bus_stream **ret) {
    name_deployed_app(request);
    if (!*c->tenant || method == ORLOP__METHOD__RENEW)
        return bus_request_pb(c->conn, method, request, ops, ctx, ret);
    Orlop__ForTenant m = ORLOP__FOR_TENANT__INIT;
    auto_free uint8_t *body = need(pb_pack(request, &m.body.len));
    m.tenant = c->tenant;
    m.method = method;
    m.body.data = body;
    return bus_request_pb(c->conn, ORLOP__METHOD__FOR_TENANT, &m.base, ops, ctx, ret);
}

static int run_stream(struct client *c, uint32_t method, const ProtobufCMessage *request,
                      int (*take)(void *ctx, const uint8_t *body, size_t len), void *ctx,
                      struct err *err) {
    struct call k = {.on_data = take, .ctx = ctx};
    struct bus_stream *s;
    int r = client_request(c, method, request, &call_ops, &k, &s);
    if (r < 0) return err_set(err, r, "cannot send the request");
    while (!k.over) {
        client_run_once(c);
        if (c->interrupted && !k.over && !k.stopped) {
            k.stopped = -EINTR;
            bus_cancel(s);
        }
    }
    if (k.stopped)
        return err_say(err, k.stopped, "%s",
                       k.stopped == -EINTR ? "interrupted" : err_text(k.stopped));
    if (k.err.code == 0) return 0;
    if (k.err.code == -ECONNRESET && !bus_conn_is_up(c->conn))
        return err_say(err, -ECONNRESET, "lost the connection to the scheduler: %s", k.err.text);
    return err_say(err, k.err.code, "%s", k.err.text[0] ? k.err.text : err_text(k.err.code));
}

static int collect(void *ctx, const uint8_t *body, size_t len) {
    return buf_add(ctx, body, len);
}

/* Leaves the version unknown if the request fails: the caller's own request then gets the same error, or may not need
 * the permission. */
static int learn_state_version(struct client *c, struct err *err) {
    const Orlop__Empty request = ORLOP__EMPTY__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct buf body;
    buf_init(&body, CLIENT_RESPONSE_MAX);
    const int r = run_stream(c, ORLOP__METHOD__VERSION, &request.base, collect, &body, NULL);
    const Orlop__VersionAnswer *m =
        r < 0 ? NULL
              : arena_unpack(&a, &orlop__version_answer__descriptor, buf_str(&body), body.len);
    buf_fini(&body);
    if (!m) return r == -EINTR ? err_say(err, r, "interrupted") : 0;

    const bool is_old_release = version_is_older(m->version, RELEASE_PREVIOUS);
    if (!is_old_release && (!m->state_version || m->state_version >= STATE_VERSION_PREVIOUS)) {
        c->state_version = m->state_version;
        return 0;
    }
    /* A scheduler that has just been upgraded is about to raise the state version. */
    return err_say(err, is_old_release ? -ENOTSUP : -EAGAIN,
                   "the cluster has a scheduler older than Orlop " RELEASE_PREVIOUS
                   ", which this client cannot use; "
                   "upgrade the cluster, or use a client of its release");
}

/* An older leader would silently ignore what it does not know. */
static int check_cluster_understands(struct client *c, uint32_t method,
                                     const ProtobufCMessage *request, struct err *err) {
    const bool is_new = upgrade_check_request(method, request, STATE_VERSION_PREVIOUS, NULL) < 0;
    if (!is_new && (c->state_version || !method_is_public_write(method))) return 0;

    const int r = c->state_version < STATE_VERSION_NEWEST ? learn_state_version(c, err) : 0;
    if (r < 0 || !is_new) return r;
    if (!c->state_version)
        return err_say(err, -EAGAIN, "the scheduler has not reported the cluster's version; retry");
    return upgrade_check_request(method, request, c->state_version, err);
}

int client_stream(struct client *c, uint32_t method, const ProtobufCMessage *request,
                  int (*take)(void *ctx, const uint8_t *body, size_t len), void *ctx,
                  struct err *err) {
    int r = check_cluster_understands(c, method, request, err);
    if (r == 0) r = run_stream(c, method, request, take, ctx, err);
    /* An unknown method is often the first sign of an old cluster, and the message should name that cause. */
    if (r == -ENOSYS && !c->state_version && learn_state_version(c, err) == -ENOTSUP)
        return -ENOTSUP;
    return r;
}

/* Messages of one type put behind each other are one message, repeated fields joined. */
static int collect_response(struct client *c, uint32_t method, const ProtobufCMessage *request,
                            struct buf *all, struct err *err) {
    Orlop__Consent **field = consent_field(request);
    const bool sets_consent = field && !*field;
    for (;;) {
        if (sets_consent) *field = consent_current();
        buf_reset(all);
        int r = client_stream(c, method, request, collect, all, err);
        if (sets_consent) *field = NULL;
        if (!all->len || (!field && method != ORLOP__METHOD__DRY_RUN)) return r;

        /* Every response has its consequences under the same number, so this type can read them from any. */
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const Orlop__Consequences *m =
            arena_unpack(&a, &orlop__consequences__descriptor, buf_str(all), all->len);
        if (m && r == 0) consent_print_reports(m->consequences, m->n_consequences);
        if (r == 0 && method_is_public_write(method)) consent_forget_plan();
        if (r == 0 || !m) return r;

        struct err failure = err ? *err : (struct err){.code = r};
        r = consent_handle_failure(m, &failure);
        if (err) *err = r ? failure : (struct err){0};
        if (r < 0) return r;
        uv_update_time(&c->loop); /* the question has blocked the loop */
    }
}

static int ask_once(struct client *c, uint32_t method, const ProtobufCMessage *request,
                    const ProtobufCMessageDescriptor *desc, struct arena *a, void **ret,
                    struct err *err) {
    struct buf all;
    buf_init(&all, CLIENT_RESPONSE_MAX);
    int r = collect_response(c, method, request, &all, err);
    if (r == 0) {
        *ret = arena_unpack(a, desc, buf_str(&all), all.len);
        if (!*ret) r = err_say(err, -EBADMSG, "the scheduler's response is malformed");
    }
    buf_fini(&all);
    return r;
}

/* Reading may be repeated, and a write that carries its RequestId: it is done once. */
static bool is_repeatable(uint32_t method) {
    return method != ORLOP__METHOD__IMAGE_REMOVE && method != ORLOP__METHOD__VOLUME_REMOVE;
}

/* It is starting, or was restarted, or the agent that it asked: not a refusal. */
static bool is_passing(const struct client *c, uint32_t method, int code) {
    if (code == -EAGAIN) return true;
    if (c->refused) return false;
    bool lost = code == -ECONNRESET || (code == -ENOTCONN && !bus_conn_is_up(c->conn));
    return lost && is_repeatable(method);
}

/* NULL unless REQUEST is a write. */
static const ProtobufCFieldDescriptor *request_id_field(const ProtobufCMessage *request) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "request");
    return f && f->descriptor == &orlop__request_id__descriptor ? f : NULL;
}

int client_try_decode(struct client *c, uint32_t method, const ProtobufCMessage *request,
                      const ProtobufCMessageDescriptor *desc, struct arena *a, void **ret,
                      struct err *err) {
    int64_t deadline = 0; /* from the first failure: an answer may be held for long before */
    for (bool unsure = false;;) {
        int r = ask_once(c, method, request, desc, a, ret, err);
        if (!deadline) deadline = clock_mono_ms() + c->patience_ms;
        if (!is_passing(c, method, r) || clock_mono_ms() >= deadline) {
            if (r < 0 && unsure) write_outcome_warn(err);
            return r;
        }
        unsure = unsure || (request_id_field(request) && write_outcome_unknown(err));
        r = client_wait(c, RETRY_MS);
        if (r < 0) return err_say(err, r, "interrupted");
        /* A recovery makes the scheduler that receives it the only one: it must not move on to another. */
        bool reconnects = c->ssh ? !bus_conn_is_up(c->conn) : c->failover != NULL;
        if (!reconnects || method == ORLOP__METHOD__MEMBER_RECOVER) continue;
        r = c->ssh ? connect_ssh(c, NULL) : select_scheduler(c, NULL);
        if (r == -EINTR) return err_say(err, r, "interrupted");
        c->refused = r == -EACCES;
    }
}

int client_try_untyped(struct client *c, uint32_t method, const ProtobufCMessage *request,
                       struct arena *a, void **ret, struct err *err) {
    const ProtobufCMessageDescriptor *desc = method_response_type(method);
    ensure(desc);
    return client_try_decode(c, method, request, desc, a, ret, err);
}

/* Lists of all nodes say when a part is missing. */
static void tell_left_out(struct client *c, const ProtobufCMessage *m) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, "left_out");
    if (!f || f->type != PROTOBUF_C_TYPE_STRING || f->label == PROTOBUF_C_LABEL_REPEATED) return;
    char *text = *(char **) ((uintptr_t) m + f->offset);
    if (!*text || c->warned_incomplete) return;
    c->warned_incomplete = true;
    str_make_printable(text, "");
    fprintf(stderr, "orlop: incomplete result: %s\n", text);
}

int client_call_untyped(struct client *c, uint32_t method, const ProtobufCMessage *request,
                        struct arena *a, void **ret) {
    struct err err = {0};
    int r = client_try_untyped(c, method, request, a, ret, &err);
    if (r == 0 && *ret) tell_left_out(c, *ret);
    return r < 0 ? cli_fail(cli_exit_of(r), "%s", err.text) : 0;
}

bool client_error_means_absent(int code) {
    return code == -ENOENT || code == -EINVAL || code == -EPERM;
}

int client_lookup_untyped(struct client *c, uint32_t method, const ProtobufCMessage *request,
                          struct arena *a, void **ret) {
    struct err err = {0};
    *ret = NULL;
    const int r = client_try_untyped(c, method, request, a, ret, &err);
    return r == 0 || client_error_means_absent(r) ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
}

void client_request_id(struct client *c, Orlop__RequestId *id) {
    orlop__request_id__init(id);
    id->client = (ProtobufCBinaryData){.len = sizeof c->id, .data = c->id};
    id->number = ++c->requests;
}

int client_call_write_untyped(struct client *c, uint32_t method, ProtobufCMessage *request,
                              struct arena *a, void **ret) {
    const ProtobufCFieldDescriptor *f = request_id_field(request);
    ensure(f);
    Orlop__RequestId id, **field = (void *) ((char *) request + f->offset);
    client_request_id(c, &id);
    *field = &id;
    int r = client_call_untyped(c, method, request, a, ret);
    *field = NULL;
    return r;
}

int client_write_untyped(struct client *c, uint32_t method, ProtobufCMessage *request) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    void *response = NULL;
    return client_call_write_untyped(c, method, request, &a, &response);
}
