// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/registry.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "runtime/fetch/registry_error.h"

enum { LOGINS_MAX = 3 }; /* authentication attempts per request */

void registry_init(struct registry *r, const struct fetch_image *image) {
    size_t n = 0;
    r->image = image;
    for (size_t i = 0; i < r->n; i++)
        if (image->mode == FETCH_PULL || !r->endpoints[i].mirror)
            r->endpoints[n++] = r->endpoints[i];
    r->n = n;
    for (size_t i = 0; i < r->n; i++) {
        const struct fetch_endpoint *e = &r->endpoints[i];
        (void) snprintf(r->repository[i], sizeof r->repository[i], "%s%s", e->below,
                        image->repository);
        auth_init(&r->auth[i], e->mirror ? e->login : &image->login, r->repository[i], e->insecure);
        r->auth[i].push = image->mode == FETCH_PUSH;
        r->auth[i].from = *image->from ? image->from : NULL;
    }
}

void registry_fini(struct registry *r) {
    for (size_t i = 0; i < r->n; i++) auth_fini(&r->auth[i]);
}

int registry_conn_init(struct registry_conn *l, struct registry *r) {
    l->registry = r;
    l->options =
        (struct http_options){.patience = r->patience, .trust = r->trust, .ca_file = r->ca_file};
    return http_new(&l->options, &l->http);
}

void registry_conn_fini(struct registry_conn *l) {
    http_free(l->http);
    l->http = NULL;
}

/* --- one endpoint ---------------------------------------------------------------------------- */

static bool status_is_200_or_206(const struct fetch_response *a) {
    return a->status == 200 || a->status == 206;
}

static enum cause_login credential_state(const struct registry *r, size_t i) {
    const struct fetch_login *l = r->auth[i].login;
    if (!l || (!*l->user && !*l->token)) return CAUSE_NO_LOGIN;
    return r->auth[i].login_refused ? CAUSE_LOGIN_REFUSED : CAUSE_LOGIN;
}

/* Records that the endpoint works. An error from a mirror does not count, nor the 400 with which a
 * TLS port rejects plain HTTP. */
static void record_endpoint_responded(struct registry *r, size_t i,
                                      const struct fetch_response *a) {
    const struct fetch_endpoint *e = &r->endpoints[i];
    bool expects_tls =
        a->status == 400 && !strstr(a->type, "json") && str_starts(e->url, "http://");
    if (a->status && !a->elsewhere && !expects_tls && (!e->mirror || status_is_200_or_206(a)))
        atomic_store(&r->spoke[i], true);
}

static int request_with_auth(struct registry_conn *l, size_t at, struct http_call *call,
                             struct err *err) {
    struct auth *auth = &l->registry->auth[at];
    for (int i = 0;; i++) {
        char *value = NULL;
        unsigned number = 0;
        int r = auth_copy_header_value(auth, &value, &number);
        if (r < 0) return err_set(err, r, "cannot send a registry request");
        call->authorization = value;
        r = http_request_with_redirects(l->http, call, &l->answer, err);
        call->authorization = NULL;
        if (value) explicit_bzero(value, strlen(value));
        mem_free(value);
        record_endpoint_responded(l->registry, at, &l->answer);
        /* Ignore challenges from redirect targets: they must not choose where credentials go. */
        if (r < 0 || l->answer.status != 401 || l->answer.elsewhere || i == LOGINS_MAX) return r;
        auto_free struct fetch_response *refusal = mem_dup(&l->answer, sizeof l->answer);
        if (!refusal) return err_set(err, -ENOMEM, "cannot send a registry request");
        r = auth_renew(auth, l->http, refusal, number, &l->answer, err);
        if (r == -EACCES || r == -EBADMSG) l->answer = *refusal;
        if (r == -EACCES) return *err->text ? r : 0; /* the caller reports the 401 */
        if (r < 0) return r;
    }
}

/* Mirrors and registries in the node's configuration are exempt from tenants' address
 * restrictions. */
static void select_endpoint(struct registry_conn *l, const struct fetch_endpoint *e) {
    bool own = e->mirror || e->named || l->registry->trust.named;
    memcpy(l->options.host, e->host, sizeof l->options.host);
    l->options.insecure = e->insecure;
    l->options.foreign = l->registry->image->foreign && !own;
}

/* WHAT is a path below the repository, or NULL to ping the registry. */
static int request_endpoint(struct registry_conn *l, size_t i, const char *what,
                            struct http_call *call, struct err *err) {
    struct registry *r = l->registry;
    const struct fetch_endpoint *e = &r->endpoints[i];
    auto_free char *url = what ? mem_printf("%s/v2/%s/%s", e->url, r->repository[i], what)
                               : mem_printf("%s/v2/", e->url);
    if (!url) return err_set(err, -ENOMEM, "cannot send a registry request");
    select_endpoint(l, e);
    call->url = url;
    *err = (struct err){0};
    int code = request_with_auth(l, i, call, err);
    call->url = NULL;
    if (code < 0 || status_is_200_or_206(&l->answer)) return code;
    return r->image->mode == FETCH_PULL
               ? registry_error(&l->answer, r->image, credential_state(r, i), err)
               : registry_push_error(&l->answer, r->image, credential_state(r, i), err);
}

/* --- fallback and retries -------------------------------------------------------------------- */

static bool got_no_response(int code, const struct fetch_response *a) {
    return a->status == 0 &&
           (code == -EPROTO || code == -ECONNREFUSED || code == -ECONNRESET || code == -ETIMEDOUT);
}

/* A mirror falls back to its registry. An insecure registry falls back to plain HTTP only if it has
 * never responded over TLS. */
static bool should_fall_back(const struct registry *r, size_t i, int code,
                             const struct fetch_response *a) {
    if (i + 1 >= r->n || code == -ENOMEM) return false;
    /* After a 200 or 206, data may have been consumed. */
    if (r->endpoints[i].mirror) return !status_is_200_or_206(a);
    return got_no_response(code, a) && !atomic_load(&r->spoke[i]);
}

int registry_request_with_fallback(struct registry_conn *l, const char *what,
                                   struct http_call *call, struct err *err) {
    struct registry *r = l->registry;
    struct err own, over_tls = {0};
    if (!err) err = &own;
    for (size_t i = atomic_load(&r->at);; i++) {
        int code = request_endpoint(l, i, what, call, err);
        if (code == 0) atomic_store(&r->at, i);
        /* Plain HTTP failed too, so report the TLS error, which may be transient. */
        if (code < 0 && over_tls.code < 0 && !atomic_load(&r->spoke[i])) {
            *err = over_tls;
            l->answer = (struct fetch_response){0};
            return err->code;
        }
        if (code == 0 || !should_fall_back(r, i, code, &l->answer)) return code;
        over_tls = r->endpoints[i].mirror ? (struct err){0} : *err;
    }
}

static bool any_endpoint_responded(const struct registry *r) {
    for (size_t i = 0; i < r->n; i++)
        if (atomic_load(&r->spoke[i])) return true;
    return false;
}

int registry_wait_before_retry(struct registry_conn *l, int code, const struct err *err) {
    struct registry *r = l->registry;
    bool refused = l->answer.status >= 400;
    /* Blob URLs expire after minutes, so an error from a redirect target is retried to get a new
     * one. */
    long status = refused && l->answer.elsewhere ? 500 : l->answer.status;
    if (code == -ECONNREFUSED && !any_endpoint_responded(r)) return code;
    int64_t pause = fetch_retry_delay_ms(&r->patience, ++l->tries, refused ? 0 : code, status,
                                         l->answer.retry_after_s);
    if (pause < 0) return code;
    if (r->waiting) r->waiting(r->ctx, err->text);
    (void) poll(NULL, 0, (int) pause);
    if (r->waiting) r->waiting(r->ctx, "");
    return 0;
}

/* --- writing --------------------------------------------------------------------------------- */

static int send_to_absolute_url(struct registry_conn *l, size_t i, const char *url,
                                struct http_call *call, struct err *err) {
    struct registry *r = l->registry;
    const struct fetch_endpoint *e = &r->endpoints[i];
    bool own = http_same_origin(url, e->url);
    select_endpoint(l, e);
    call->url = url;
    *err = (struct err){0};
    /* An upload URL at another origin is presigned, and gets no credentials. */
    int code = own ? request_with_auth(l, i, call, err)
                   : http_request_with_redirects(l->http, call, &l->answer, err);
    call->url = NULL;
    return code;
}

int registry_ping(struct registry_conn *l, struct err *err) {
    struct registry *r = l->registry;
    int code;
    l->tries = 0;
    do {
        struct http_call call = {0};
        code = registry_request_with_fallback(l, NULL, &call, err);
        for (size_t i = 0; i < r->n; i++)
            if (r->auth[i].login_refused)
                return err_say(err, -EACCES,
                               "%s rejected the credentials: user or password is wrong",
                               r->image->registry);
        if (code == 0 || !any_endpoint_responded(r))
            /* Fail fast if nothing responds: the user is waiting, and may have mistyped the
             * host. */
            return code;
    } while (registry_wait_before_retry(l, code, err) == 0);
    return code;
}

int registry_send_to_current_endpoint(struct registry_conn *l, const char *url,
                                      struct http_call *call, struct err *err) {
    struct registry *r = l->registry;
    size_t i = atomic_load(&r->at);
    if (strstr(url, "://")) return send_to_absolute_url(l, i, url, call, err);
    auto_free char *full =
        mem_printf("%s/v2/%s/%s", r->endpoints[i].url, r->image->repository, url);
    return full ? send_to_absolute_url(l, i, full, call, err)
                : err_set(err, -ENOMEM, "cannot send a registry request");
}
