// SPDX-License-Identifier: Apache-2.0
/* Connects a client to a port of a guest. The request authenticates itself, and writes nothing to the log unless it
 * resumes the sandbox. -EINPROGRESS tells the gateway to try again.
 * Any scheduler connects to the guest's node itself, so that an election ends no connection. A follower's state may be
 * behind, so it leaves every refusal to the leader. */
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include "bus.pb-c.h"
#include "metrics.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"
#include "request.h"
#include "scheduler/api/scope.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"

enum {
    SIGNED_TEXT_MAX = 4200,
    SIGNATURE_LEN = 46,
    SEARCH_SHARE = 10,
    SEARCH_BURST_NS = 1000000000
};

static bool is_same_secret(const char *given, const char *secret) {
    return strlen(given) == strlen(secret) && CRYPTO_memcmp(given, secret, strlen(secret)) == 0;
}

static bool signature_matches_sandbox(const Orlop__Sandbox *m, const Orlop__SandboxOpenRequest *q) {
    uint8_t hash[SHA256_DIGEST_LENGTH];
    char signature[SIGNATURE_LEN + 2] = "v1_";
    auto_free char *text = mem_printf("%s%s%s", q->before, m->access_token, q->after);
    if (!text) return false;
    SHA256((const uint8_t *) text, strlen(text), hash);
    base64_encode(hash, sizeof hash, BASE64_UNPADDED, signature + strlen(signature));
    return is_same_secret(q->signature, signature);
}

/* With a single address for all sandboxes, a signed URL does not name one. Anyone can cause this search, so its CPU
 * time is rate limited. */
static int find_sandbox_by_signature(struct sched *s, const Orlop__SandboxOpenRequest *q,
                                     const Orlop__Sandbox **ret, struct err *why) {
    struct sandbox_driver *d = sandbox_driver_of(s);
    const int64_t began_ns = clock_mono_ns();
    const Orlop__Sandbox *m, *paused;
    if (ratelimit_delay(&d->searches, SEARCH_BURST_NS, began_ns))
        return err_say(why, -EMFILE, "too many requests with signed URLs; retry");
    for (size_t i = 0; (m = sandbox_index_next_active(&s->state, &i));)
        if (signature_matches_sandbox(m, q)) break;
    for (size_t i = 0; !m && s->ready && (paused = map_next_value(&s->state.sandboxes, &i));)
        if (paused->settings->auto_resume && signature_matches_sandbox(paused, q)) m = paused;
    ratelimit_charge(&d->searches, SEARCH_SHARE * (clock_mono_ns() - began_ns), began_ns);
    *ret = m;
    return 0;
}

static int authenticate(struct sched *s, const Orlop__SandboxOpenRequest *q,
                        const Orlop__Sandbox **ret, struct err *why) {
    const bool daemon = q->port == SANDBOX_DAEMON_PORT, is_signed = daemon && *q->signature;
    if (strlen(q->before) + strlen(q->after) > SIGNED_TEXT_MAX)
        return err_say(why, -EINVAL, "the path is too long");
    *ret = map_get(&s->state.sandboxes, q->id);
    if (is_signed && !*q->id && find_sandbox_by_signature(s, q, ret, why) < 0) return why->code;
    const Orlop__Sandbox *m = *ret;
    if (is_signed && (m ? !signature_matches_sandbox(m, q) : !*q->id))
        return err_say(why, -ENOKEY, "invalid signature");
    if (!m || m->phase == SANDBOX_REMOVING || m->helper)
        return err_say(why, -ENOENT, "the sandbox was not found: it was killed or has timed out");
    if (daemon && !is_signed && !is_same_secret(q->token, m->access_token))
        return err_say(why, -ENOKEY, "missing or invalid access token");
    if (q->runs_code && !is_same_secret(q->access_token, m->access_token))
        return err_say(why, -ENOKEY, "missing or invalid access token");
    if (!daemon && m->settings->private_ports && !is_same_secret(q->token, m->traffic_token))
        return err_say(why, -EPERM, "missing or invalid traffic access token");
    const Orlop__Tenant *tenant = state_tenant(&s->state, m->tenant);
    return tenant && tenant->locked ? err_say(why, -EPERM, "the sandbox's tenant is locked") : 0;
}

/* After a failed resume, only `sandbox-connect` tries again, so that requests cannot keep a node busy. */
static int resume_for_request(struct sched *s, const Orlop__Sandbox *m, struct err *why) {
    struct sandbox_plan plan;
    SCOPED_ARENA(a, SANDBOX_PLAN_BYTES);
    if (*m->error) return err_say(why, -EIO, "cannot resume the sandbox: %.200s", m->error);
    plan_init_sandbox(&plan, &s->state, &a, sched_now_ms(s));
    (void) plan_edit_sandbox(&plan, m);
    if (s->restoring || !sandbox_app_is_gone(&s->state, m) ||
        !sandbox_driver_claim_proposal(s, &plan.change))
        return 0;

    const uint64_t timeout_ms = MAX(m->first_timeout_ms, (uint64_t) SANDBOX_DEFAULT_TIMEOUT_MS);
    int r = run_plan_resume(&plan, m, timeout_ms, true, why);
    if (r < 0) return r;
    r = a.exhausted ? -ENOMEM
                    : sched_propose_one(s, ORLOP__ENTRY__WHAT_SANDBOX, &plan.change, NULL, NULL);
    return r < 0 ? err_set(why, r, "cannot resume the sandbox") : 0;
}

static int check_running_or_auto_resume(struct sched *s, const Orlop__Sandbox *m, struct err *why) {
    if (m->phase == SANDBOX_RUNNING) return 0;
    if (m->phase == SANDBOX_PAUSED && !m->moving && s->ready) {
        int r = m->settings->auto_resume
                    ? resume_for_request(s, m, why)
                    : err_say(why, -ENOENT, "the sandbox was not found: it is paused");
        if (r < 0) return r;
    }
    return err_say(why, -EINPROGRESS, "the sandbox is starting or pausing");
}

static int relay_to_guest(struct sched *s, struct bus_stream *stream, const Orlop__Sandbox *m,
                          uint32_t port, struct err *why) {
    static const struct bus_stream_ops no_callbacks = {0};
    Orlop__PortForwardRequest forward = ORLOP__PORT_FORWARD_REQUEST__INIT;
    char asker[TENANT_NAME_MAX + 1];
    struct bus_stream *out;
    if (!lifecycle_running_task(&s->state, m, why)) return why->code;
    struct task *t = sandbox_task(&s->state, m);
    struct bus_conn *conn = agents_conn_of_any_session(s->agents, t->node);
    if (!conn) return err_say(why, -ENOTCONN, "the sandbox's node is not connected");

    forward.task = t->id;
    forward.port = port;
    forward.of_sandbox = true;
    forward.request_host = m->settings->request_host;
    if (bus_request_pb(conn, ORLOP__METHOD__PORT_FORWARD, &forward.base, &no_callbacks, NULL,
                       &out) < 0)
        return err_say(why, -EAGAIN, "too many open requests to the node; retry");

    snprintf(asker, sizeof asker, "%s" SCOPE_TENANT_SUFFIX, m->tenant);
    if (*m->tenant)
        bus_stream_count_for(stream, asker); /* so that locking the tenant ends the stream */
    bus_stream_accept(stream, &no_callbacks, NULL);
    bus_relay(stream, out);
    return 0;
}

void api__sandbox_open(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__SandboxOpenRequest *q = (const void *) req;
    const Orlop__Sandbox *m = NULL;
    struct err why = {0};
    int r = authenticate(s, q, &m, &why);
    if (r == 0) r = check_running_or_auto_resume(s, m, &why);
    if (r == 0) r = relay_to_guest(s, stream, m, q->port, &why);

    if (r < 0 && s->ready)
        bus_fail(stream, r, "%s", why.text);
    else if (r < 0)
        cluster_forward_to_leader(s->cluster, stream, s->scope->method, s->scope->body,
                                  s->scope->len);
}
