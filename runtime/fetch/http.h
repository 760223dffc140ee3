// SPDX-License-Identifier: Apache-2.0
/* HTTP/1.1 client on libcurl, without decompression. Not thread-safe.
 * Credentials go only to their original scheme, host and port. Redirects must be HTTP or HTTPS, and may not
 * downgrade HTTPS or lead to node-local addresses (endpoint.h).
 * Transient errors: -EHOSTUNREACH (DNS), -ECONNREFUSED, -ETIMEDOUT, -ECONNRESET. Others: -EPROTO (TLS handshake),
 * -EKEYREJECTED (untrusted certificate), -ELOOP, -EBADMSG, and errors from `take`. Messages name hosts but never
 * URLs, whose query may be secret. */
#ifndef ORLOP_FETCH_HTTP_H
#define ORLOP_FETCH_HTTP_H

#include <stddef.h>
#include <stdint.h>

#include "proto/base/err.h"
#include "runtime/fetch/endpoint.h"
#include "runtime/fetch/retry.h"
#include "runtime/fetch/trust.h"

enum {
    HTTP_URL_MAX = 8192,
    HTTP_TEXT_MAX = 2048, /* bytes kept of an error body */
    HTTP_REDIRECTS_MAX = 10,
};

struct fetch_response {
    long status;
    char host[FETCH_HOST_MAX]; /* the responding host */
    bool elsewhere;            /* HOST is a redirect target, not the registry */
    char type[128], digest[80], etag[128], challenge[4096];
    char text[HTTP_TEXT_MAX]; /* start of the body, unless `take` consumed it */
    uint64_t from;            /* where a part begins: Content-Range */
    int64_t retry_after_s;    /* 0: not given */
    int64_t reset_after_s;    /* X-RateLimit-Reset-After, rounded up; 0: not given */
    char location[HTTP_URL_MAX];
};

static inline bool http_is_success(long status) {
    return status >= 200 && status < 300;
}

/* Receives body data of a 200 or 206 response. A negative return value aborts with that code. */
typedef int (*http_set_body_callback)(void *ctx, const struct fetch_response *a, const char *data,
                                      size_t n, struct err *err);

/* S3 SigV4 signing. Redirects treat it like credentials. */
struct http_signer {
    const char *region, *access_key, *secret_key;
    const char *hex; /* the SHA-256 of the body */
};

struct http_call {
    const char *url;
    const char *accept;               /* NULL: anything */
    const char *authorization;        /* the header's value; NULL: none */
    const char *form;                 /* for POST; NULL: GET */
    const struct http_signer *signer; /* NULL: none */
    bool head;
    const char *const *headers; /* optional NULL-terminated list of extra headers */
    bool stays;                 /* do not follow redirects */
    const char
        *method;      /* "POST", "PUT", "PATCH" with SIZE bytes of the file BODY; NULL: as above */
    const char *type; /* Content-Type, or NULL */
    int body;
    const char *text; /* instead of the file; NULL: none */
    uint64_t size;
    void (*sent)(void *ctx,
                 uint64_t bytes); /* optional upload progress; also called about once a second */
    uint64_t from, to;            /* inclusive byte range; 0: everything */
    bool large;  /* no small_ms deadline; the first byte must arrive within wait_ms */
    bool padded; /* the server sends white space before the body for as long as it works */
    http_set_body_callback take;
    void *ctx;
};

struct http; /* connections that stay open from call to call */

struct http_options {
    struct fetch_retry patience; /* timeouts and retry policy */
    struct fetch_trust trust;
    const char *ca_file;       /* NULL: FETCH_CA_FILE */
    const char *ca_pem;        /* trusted instead of any file; may be NULL */
    char host[FETCH_HOST_MAX]; /* the registry */
    bool insecure;             /* skip certificate verification */
    bool foreign;              /* chosen by a tenant, so local addresses are forbidden */
};

must_use int http_new(const struct http_options *o, struct http **ret); /* O is borrowed */
void http_free(struct http *h);                                         /* NULL allowed */

/* RET is also filled for an incomplete response. */
must_use int http_request_with_redirects(struct http *h, const struct http_call *c,
                                         struct fetch_response *ret, struct err *err);

/* Resolves LOCATION relative to URL, in place. */
must_use int http_resolve_location(char url[static HTTP_URL_MAX], const char *location);
/* Tests the host that curl would connect to, ignoring userinfo. */
bool http_is_loopback(const char *url);
/* The same scheme, host and port? */
bool http_same_origin(const char *url, const char *other);

/* Percent-encodes S. Free the result with mem_free. */
must_use char *http_escape(const char *s);

#endif
