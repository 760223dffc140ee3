// SPDX-License-Identifier: Apache-2.0
/* On a timer or a new connection, RENEW reports the certificate's issuer and learns the current CA. If needed, a
 * second RENEW sends a signing request, and the new certificate is saved and given to the bus. A final RENEW reports
 * that it is in use, so that the scheduler can retire the old CA. */
#include "renewal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/identity/identity.h"
#include "proto/platform/os.h"

enum { ANSWER_BUDGET = 1 << 20, CAS_MAX = 64 << 10, RETRY_MS = 5000 };

enum step { ASK = 1, WANT, TELL }; /* query the CA; request a certificate; confirm it */

struct renewal {
    struct bus *bus;
    const struct renewal_ops *ops;
    void *ctx;
    char dir[PATHS_FULL_MAX];
    struct cert_info info;  /* of the current certificate */
    struct bus_conn *conn;  /* NULL: no scheduler is up */
    struct bus_stream *out; /* the request in flight */
    char *key;              /* for the requested certificate */
    enum step step, next;   /* 0: none */
    bool check_pending;     /* requested after the last ASK was sent, whose response may be stale */
    int refused;            /* the last error, to log only changes */
    uv_timer_t timer;
    bool closing, timer_closed;
};

static void send_request(struct renewal *r, enum step step);
static void check_certificate(struct renewal *r);
static void on_timer(uv_timer_t *t);

static void free_if_done(struct renewal *r) {
    if (r->out || !r->timer_closed) return;
    cert_wipe_and_free_key(r->key);
    mem_free(r);
}

/* --- files ----------------------------------------------------------------------------------- */

/* Picks up a certificate that has changed on disk. */
static int reload_certificate(struct renewal *r, struct err *err) {
    struct identity *id;
    int e = identity_load(r->dir, &id, err);
    if (e < 0) return e;
    const struct cert_info *now = identity_info(id);
    bool same = now->id == r->info.id && now->until_s == r->info.until_s &&
                str_eq(now->issuer, r->info.issuer);
    if (!same) e = bus_set_identity(r->bus, id, err);
    if (!same && e == 0) r->info = *now;
    identity_free(id);
    return e;
}

static bool has_same_cas(const struct renewal *r, const char *cas) {
    char path[PATHS_FULL_MAX + 8];
    auto_free char *have = NULL;
    snprintf(path, sizeof path, "%s/ca.pem", r->dir);
    return fd_read_file(AT_FDCWD, path, CAS_MAX, &have, NULL) == 0 && str_eq(have, cas);
}

/* --- responses ------------------------------------------------------------------------------- */

/* The scheduler's clock dates the next certificate and validates the current one. */
static int64_t scheduler_time_s(const Orlop__RenewAnswer *m) {
    return m->time_unix_ms / 1000;
}

/* A certificate is not yet valid only if both clocks agree: a scheduler far behind would sign an expired one. */
static bool is_past_half_life_or_not_yet_valid(const struct renewal *r,
                                               const Orlop__RenewAnswer *m) {
    return cert_is_past_half_life(&r->info, scheduler_time_s(m)) ||
           (scheduler_time_s(m) < r->info.from_s && clock_unix_ms() / 1000 < r->info.from_s);
}

static void install_certificate(struct renewal *r, const Orlop__RenewAnswer *m) {
    struct err err = {0};
    bool expired = r->info.until_s <= scheduler_time_s(m);
    enum role was = r->info.role;
    int e = identity_save(r->dir, m->cas, m->cert, r->key, &err);
    if (e == 0) e = reload_certificate(r, &err);
    if (e < 0) {
        log_warn("identity.renew", "error=\"%s\" next=\"retry later\"", err.text);
        return;
    }
    /* Reconnecting would only start the next renewal, without end. */
    if (r->info.until_s <= scheduler_time_s(m)) expired = false;
    r->next = TELL;
    log_info("identity.renewed", "name=\"%s\" ca=\"%s\"", r->info.name, r->info.issuer);
    if (r->ops->renewed) r->ops->renewed(r->ctx, expired, was != r->info.role);
}

static bool needs_renewal(const struct renewal *r, const Orlop__RenewAnswer *m) {
    if (!str_eq(m->role, role_name(r->info.role))) return true;
    if (r->info.role == ROLE_SCHEDULER) return false;
    return is_past_half_life_or_not_yet_valid(r, m) || !str_eq(m->ca, r->info.issuer) ||
           !has_same_cas(r, m->cas);
}

static void on_data(void *ctx, struct bus_stream *, const uint8_t *body, size_t len) {
    struct renewal *r = ctx;
    SCOPED_ARENA(a, ANSWER_BUDGET);
    const Orlop__RenewAnswer *m = arena_unpack(&a, &orlop__renew_answer__descriptor, body, len);
    if (m && r->step == WANT && *m->cert)
        install_certificate(r, m);
    else if (m && r->step == ASK && needs_renewal(r, m))
        r->next = WANT;
}

static uint64_t random_delay_ms(void) {
    return RETRY_MS + os_random_nonblocking() % RENEWAL_ASK_MS;
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct renewal *r = ctx;
    r->out = NULL;
    if (r->closing) {
        free_if_done(r);
        return;
    }
    if (err->code && err->code != -ECONNRESET && err->code != r->refused)
        log_info("identity.renew", "error=\"%s\" next=\"retry later\"", err->text);
    if (err->code != -ECONNRESET) r->refused = err->code;
    if (err->code == -EAGAIN) /* no leader, so signing is unavailable */
        (void) uv_timer_start(&r->timer, on_timer, RETRY_MS, RENEWAL_ASK_MS);
    else if (err->code == -EBUSY) /* overloaded: retry with jitter */
        (void) uv_timer_start(&r->timer, on_timer, random_delay_ms(), RENEWAL_ASK_MS);
    else if (err->code == 0 && r->next)
        send_request(r, r->next);
    else if (r->check_pending)
        check_certificate(r);
}

/* --- requests -------------------------------------------------------------------------------- */

/* Uses the existing key, because the cluster rejects any other. */
static int make_signing_request(struct renewal *r, char **ret) {
    struct identity *id;
    cert_wipe_and_free_key(r->key);
    r->key = NULL;
    int e = identity_load(r->dir, &id, NULL);
    if (e < 0) return e;
    e = identity_export_key_pem(id, &r->key, NULL);
    identity_free(id);
    return e < 0 ? e : cert_create_csr(r->key, ret, NULL);
}

static void send_request(struct renewal *r, enum step step) {
    static const struct bus_stream_ops ops = {.data = on_data, .closed = on_closed};
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    auto_free char *request = NULL;
    if (!r->conn || r->out || r->closing) return;
    if (step == WANT && make_signing_request(r, &request) < 0) return; /* retried later */
    if (request) q.request = request;
    q.ca = r->info.issuer;
    q.keeps_key = true;
    r->step = step;
    r->next = 0;
    if (bus_request_pb(r->conn, ORLOP__METHOD__RENEW, &q.base, &ops, r, &r->out) < 0) r->out = NULL;
}

static void check_certificate(struct renewal *r) {
    struct err err = {0};
    if (reload_certificate(r, &err) < 0)
        log_warn("identity.load", "error=\"%s\" next=\"keep the current certificate\"", err.text);
    r->check_pending = r->out != NULL;
    if (r->conn && bus_conn_peer(r->conn).role == ROLE_SCHEDULER) send_request(r, ASK);
}

static void on_timer(uv_timer_t *t) {
    check_certificate(t->data);
}

void renewal_on_connected(struct renewal *r, struct bus_conn *conn) {
    r->conn = conn;
    check_certificate(r);
}

/* The scheduler may have rejected the certificate, so check for a newer one on disk. */
bool renewal_on_disconnected(struct renewal *r, const struct bus_conn *conn) {
    bool polled = r->conn == conn;
    if (polled) r->conn = NULL;
    if (!r->closing) (void) reload_certificate(r, NULL); /* on failure, keep the current one */
    return polled;
}

int64_t renewal_expiry_s(const struct renewal *r) {
    return r->info.role == ROLE_SCHEDULER ? 0 : r->info.until_s;
}

/* --- lifecycle ------------------------------------------------------------------------------- */

int renewal_new(uv_loop_t *loop, struct bus *bus, const char *dir, const struct renewal_ops *ops,
                void *ctx, struct renewal **ret, struct err *err) {
    struct renewal *r = mem_zalloc(sizeof *r);
    if (!r) return err_set(err, -ENOMEM, "cannot watch the certificate");
    r->bus = bus;
    r->ops = ops;
    r->ctx = ctx;
    snprintf(r->dir, sizeof r->dir, "%s", dir);
    int e = reload_certificate(r, err);
    if (e < 0) {
        mem_free(r);
        return e;
    }
    (void) uv_timer_init(loop, &r->timer); /* cannot fail */
    r->timer.data = r;
    (void) uv_timer_start(&r->timer, on_timer, RENEWAL_ASK_MS, RENEWAL_ASK_MS);
    *ret = r;
    return 0;
}

static void on_timer_closed(uv_handle_t *h) {
    struct renewal *r = h->data;
    r->timer_closed = true;
    free_if_done(r);
}

void renewal_close(struct renewal *r) {
    if (!r || r->closing) return;
    r->closing = true;
    if (r->out) bus_cancel(r->out);
    uv_close((uv_handle_t *) &r->timer, on_timer_closed);
}
