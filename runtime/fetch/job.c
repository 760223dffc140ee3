// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/job.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/ipc/fetch_job_protocol.h"
#include "proto/ipc/webhook_protocol.h"
#include "proto/platform/helper.h"

enum { BODY_MAX = 16 << 20 };

static int append_to_body(void *ctx, const struct fetch_response *a, const char *data, size_t n,
                          struct err *err) {
    if (buf_add(ctx, data, n) == 0) return 0;
    return err_say(err, -EFBIG, "the response of %s exceeds %d MiB", a->host, BODY_MAX >> 20);
}

int job_request_json(struct job_client *c, struct http_call call, json_t **ret, struct err *err) {
    const struct fetch_response *a = &c->response;
    struct buf body;
    buf_init(&body, BODY_MAX);
    call.accept = "application/json";
    call.take = append_to_body;
    call.ctx = &body;
    c->response.status = 0;

    int r = http_request_with_redirects(c->http, &call, &c->response, err);
    if (r == -EPROTO) /* these two replace the advice about registries */
        (void) err_say(err, r, "TLS handshake with %s failed", a->host);
    if (r == -EKEYREJECTED)
        (void) err_say(err, r, "the certificate of %s is not trusted; pass its CA with --ca",
                       a->host);
    if (r >= 0 && !http_is_success(a->status))
        r = err_say(err, -EREMOTEIO, "%s returned HTTP %ld", a->host, a->status);
    if (r >= 0 && !(*ret = json_loadb(buf_str(&body), body.len, JSON_REJECT_DUPLICATES, NULL)))
        r = err_say(err, -EBADMSG, "the response of %s is not JSON", a->host);
    buf_fini(&body);
    return r < 0 ? r : 0;
}

static int open_confined_client(const char *url, const char *ca, webhook_confine confine,
                                struct http **ret, struct err *err) {
    static struct http_options options;
    struct fetch_endpoint to = {0};
    int len;
    if (!strstr(url, "://")) return err_say(err, -EINVAL, "invalid URL");
    const char *host = webhook_host(url, &len);
    (void) snprintf(to.host, sizeof to.host, "%.*s", len, host);
    memcpy(options.host, to.host, sizeof options.host);
    if (*ca) options.ca_pem = ca;
    options.patience = fetch_retry_default;
    options.patience.connect_ms = options.patience.small_ms = FETCH_JOB_REQUEST_MS;

    int r = confine(&to, 1, &options.trust, err);
    if (r == 0 && (r = http_new(&options, ret)) < 0) return err_set(err, r, "libcurl");
    return r;
}

static int run_job(struct job_client *c, const Orlop__FetchJob *job, webhook_confine confine,
                   Orlop__FetchJobResult *ret, struct err *err) {
    static Orlop__OidcResult oidc = ORLOP__OIDC_RESULT__INIT;
    static Orlop__PullRequestResult pull_requests = ORLOP__PULL_REQUEST_RESULT__INIT;
    int r;
    if (job->oidc && job->oidc->provider) {
        const Orlop__SsoProvider *p = job->oidc->provider;
        r = open_confined_client(p->issuer, p->ca, confine, &c->http, err);
        if (!r) r = oidc_run_job(c, job->oidc, &oidc, err);
        if (!r) ret->oidc = &oidc;
    } else if (job->pull_requests) {
        const Orlop__PullRequestJob *p = job->pull_requests;
        r = open_confined_client(p->repository_url, p->ca, confine, &c->http, err);
        if (!r) r = pull_requests_run_job(c, p, &pull_requests, err);
        if (!r) ret->pull_requests = &pull_requests;
    } else {
        r = err_say(err, -EINVAL, "unknown job");
    }
    return r;
}

static const Orlop__FetchJob *read_job(int file, struct arena *a) {
    uint8_t *data = arena_alloc(a, FETCH_JOB_BYTES_MAX);
    const ssize_t len = data ? pread(file, data, FETCH_JOB_BYTES_MAX, 0) : -1;
    return len > 0 ? arena_unpack(a, &orlop__fetch_job__descriptor, data, (size_t) len) : NULL;
}

int job_serve(int control, webhook_confine confine) {
    static struct job_client client;
    Orlop__FetchJobResult result = ORLOP__FETCH_JOB_RESULT__INIT;
    struct err err = {0};
    char byte;
    int file;
    size_t len;
    arena_init(&client.arena, (size_t) 16 * FETCH_JOB_BYTES_MAX);
    if (helper_recv(control, &byte, 1, &file) <= 0) return 2;
    const Orlop__FetchJob *job = read_job(file, &client.arena);
    if (!job) return 2;

    result.error_code = run_job(&client, job, confine, &result, &err);
    if (result.error_code) {
        str_make_printable(err.text, "");
        result.error = err.text;
        result.retry_after_s = client.response.retry_after_s;
    }

    auto_free uint8_t *packed = pb_pack(&result.base, &len);
    return !packed || len > FETCH_JOB_BYTES_MAX || ftruncate(file, 0) < 0 ||
           fd_pwrite_all(file, packed, len, 0) < 0;
}
