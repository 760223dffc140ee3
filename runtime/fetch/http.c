// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/http.h"

#include <curl/curl.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/fetch/address.h"
#include "runtime/fetch/chain.h"
#include "runtime/fetch/proxy.h"

enum { RECEIVE_BYTES = 256 << 10, REFUSAL_MAX = 256 << 10 };

struct http {
    const struct http_options *o;
    CURL *curl;
    char why[CURL_ERROR_SIZE];
    char afar[FETCH_HOST_MAX]; /* the registry's host, once it is known to be remote */

    /* State of the current call: */
    const struct http_call *call;
    struct fetch_response *answer;
    struct err err; /* the error of take() or another callback */
    bool looked;    /* the response headers have been read */
    bool elsewhere; /* the host is not the registry's */
    bool barred;    /* the address is forbidden */
    bool proxied;   /* connecting to the node's configured proxy */
    size_t refusal;
    uint64_t given; /* request body bytes sent */
    curl_off_t moved;
    int64_t moved_ms;
};

/* --- the response ---------------------------------------------------------------------------- */

static const char *header(CURL *c, const char *name, size_t i) {
    struct curl_header *h = NULL;
    return curl_easy_header(c, name, i, CURLH_HEADER, -1, &h) == CURLHE_OK ? h->value : NULL;
}

static void copy_header(CURL *c, const char *name, char *ret, size_t size) {
    const char *v = header(c, name, 0);
    (void) snprintf(ret, size, "%s", v ? v : "");
}

/* TEXT may be NULL, or have a fraction. The result is at least 1, or 0 if TEXT is invalid. */
static int64_t parse_seconds(const char *text) {
    char *end = NULL;
    const double s = text ? strtod(text, &end) : -1;
    if (end == text || !(s >= 0 && s < INT32_MAX)) return 0;
    const int64_t whole = (int64_t) s;
    return whole + (!whole || s > (double) whole);
}

static void read_response_headers(struct http *h) {
    struct fetch_response *a = h->answer;
    curl_off_t wait = 0;
    size_t at = 0;
    const char *v;
    h->looked = true;
    (void) curl_easy_getinfo(h->curl, CURLINFO_RESPONSE_CODE, &a->status);
    if (curl_easy_getinfo(h->curl, CURLINFO_RETRY_AFTER, &wait) == CURLE_OK)
        a->retry_after_s = wait;
    a->reset_after_s = parse_seconds(header(h->curl, "X-RateLimit-Reset-After", 0));
    copy_header(h->curl, "Content-Type", a->type, sizeof a->type);
    copy_header(h->curl, "Docker-Content-Digest", a->digest, sizeof a->digest);
    copy_header(h->curl, "ETag", a->etag, sizeof a->etag);
    copy_header(h->curl, "Location", a->location, sizeof a->location);
    for (size_t i = 0; (v = header(h->curl, "WWW-Authenticate", i)) && at < sizeof a->challenge;
         i++)
        at += (size_t) snprintf(a->challenge + at, sizeof a->challenge - at, "%s, ", v);
    v = header(h->curl, "Content-Range", 0);
    if (v && strncasecmp(v, "bytes ", 6) == 0) a->from = strtoull(v + 6, NULL, 10);
}

static void append_response_text(struct fetch_response *a, const char *data, size_t n) {
    size_t have = strlen(a->text), room = sizeof a->text - 1 - have;
    memcpy(a->text + have, data, n < room ? n : room); /* the buffer was zeroed */
}

static bool is_white_space(const char *data, size_t n) {
    while (n && strchr(" \t\r\n", data[n - 1])) n--;
    return !n;
}

static size_t on_body(char *data, size_t one, size_t n, void *ctx) {
    struct http *h = ctx;
    if (!h->looked) {
        read_response_headers(h);
        h->moved_ms = clock_mono_ms(); /* the stall timeout starts with the body */
    }
    bool wanted = h->answer->status == 200 || h->answer->status == 206;
    if (wanted && h->call->take) {
        int r = h->call->take(h->call->ctx, h->answer, data, n, &h->err);
        if (r < 0) h->err.code = r;
        return r < 0 ? 0 : n * one;
    }
    if (h->call->padded && is_white_space(data, n))
        h->moved_ms = clock_mono_ms();
    else
        append_response_text(h->answer, data, n);
    h->refusal += n;
    return h->refusal > REFUSAL_MAX ? 0 : n * one; /* abort an overlong error body */
}

/* --- destination checks ---------------------------------------------------------------------- */

/* Traffic to one of the node's own addresses bypasses firewalls, and looks local to its services.
 * This test sends no packet. */
static bool is_own_address(const struct sockaddr *a, socklen_t len) {
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } to = {.any = {0}}, from = {.any = {0}};
    socklen_t n = sizeof from;
    struct sockaddr_in wrapped;
    a = fetch_unwrap_embedded_ipv4(a, &wrapped);
    if (a->sa_family == AF_INET) len = sizeof wrapped;
    auto_fd int fd = socket(a->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (len > sizeof to) return true;
    memcpy(&to, a, len);
    /* IP_MULTICAST_IF accepts exactly the local addresses. Comparing with the source address would
     * miss secondary addresses, whose source is the primary one. */
    if (a->sa_family == AF_INET)
        return setsockopt(fd, IPPROTO_IP, IP_MULTICAST_IF, &to.in.sin_addr,
                          sizeof to.in.sin_addr) == 0;
    if (fd < 0 || connect(fd, &to.any, len) < 0 || getsockname(fd, &from.any, &n) < 0) return false;
    return IN6_ARE_ADDR_EQUAL(&to.in6.sin6_addr, &from.in6.sin6_addr);
}

static bool is_forbidden_address(const struct http *h, const struct sockaddr *a, socklen_t len) {
    if (h->o->foreign) return !fetch_may_connect(a, FETCH_INTERNET) || is_own_address(a, len);
    return (h->elsewhere || str_eq(h->afar, h->o->host)) &&
           !fetch_may_connect(a, fetch_is_loopback(h->o->host) ? FETCH_MACHINE : FETCH_NETWORK);
}

/* Guards against DNS rebinding: a remote registry could redirect to another port, and resolve its
 * name to loopback. */
static void record_remote_registry(struct http *h) {
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *a = NULL;
    char *ip = NULL;
    if (h->elsewhere || !h->answer->status) return;
    (void) curl_easy_getinfo(h->curl, CURLINFO_PRIMARY_IP, &ip);
    bool is_known = !h->proxied && ip && getaddrinfo(ip, NULL, &hints, &a) == 0;
    if (!is_known || fetch_may_connect(a->ai_addr, FETCH_NETWORK))
        memcpy(h->afar, h->o->host, sizeof h->afar);
    if (is_known) freeaddrinfo(a);
}

static curl_socket_t on_socket(void *ctx, curlsocktype, struct curl_sockaddr *a) {
    struct http *h = ctx;
    h->barred = !h->proxied && is_forbidden_address(h, &a->addr, a->addrlen);
    if (h->barred) return CURL_SOCKET_BAD;
    return socket(a->family, a->socktype | SOCK_CLOEXEC, a->protocol);
}

/* The proxy resolves names itself, so only a literal address can be checked. */
static bool is_forbidden_via_proxy(const struct http *h, const char *host) {
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
    struct addrinfo *a = NULL;
    char bare[FETCH_HOST_MAX];
    size_t n = strlen(host), brackets = n > 2 && *host == '[';
    (void) snprintf(bare, sizeof bare, "%.*s", (int) (n - 2 * brackets), host + brackets);
    if (!h->proxied || getaddrinfo(bare, NULL, &hints, &a) != 0) return false;
    bool barred = is_forbidden_address(h, a->ai_addr, a->ai_addrlen);
    freeaddrinfo(a);
    return barred;
}

struct place { /* an origin; the port is always set */
    char scheme[8], host[FETCH_HOST_MAX], port[8];
    char shown[FETCH_HOST_MAX]; /* for messages: omits a default port */
};

static void copy_part(CURLU *u, CURLUPart part, unsigned flags, char *ret, size_t size) {
    char *v = NULL;
    *ret = 0;
    if (curl_url_get(u, part, &v, flags) == CURLUE_OK) (void) snprintf(ret, size, "%s", v);
    curl_free(v);
}

static int parse_origin(const char *url, struct place *ret) {
    CURLU *u = curl_url();
    if (!u) return -ENOMEM;
    int r = curl_url_set(u, CURLUPART_URL, url, 0) == CURLUE_OK ? 0 : -EBADMSG;
    if (r == 0) {
        copy_part(u, CURLUPART_SCHEME, 0, ret->scheme, sizeof ret->scheme);
        copy_part(u, CURLUPART_HOST, 0, ret->host, sizeof ret->host);
        copy_part(u, CURLUPART_PORT, CURLU_DEFAULT_PORT, ret->port, sizeof ret->port);
        bool usual = str_eq(ret->port, str_eq(ret->scheme, "https") ? "443" : "80");
        (void) snprintf(ret->shown, sizeof ret->shown, "%.240s%s%s", ret->host, usual ? "" : ":",
                        usual ? "" : ret->port);
    }
    curl_url_cleanup(u);
    return r;
}

static bool same_origin(const struct place *a, const struct place *b) {
    return str_eq(a->scheme, b->scheme) && strcasecmp(a->host, b->host) == 0 &&
           str_eq(a->port, b->port);
}

bool http_is_loopback(const char *url) {
    struct place p = {0};
    return parse_origin(url, &p) == 0 && fetch_is_loopback(p.host);
}

bool http_same_origin(const char *url, const char *other) {
    struct place a = {0}, b = {0};
    return parse_origin(url, &a) == 0 && parse_origin(other, &b) == 0 && same_origin(&a, &b);
}

int http_resolve_location(char url[static HTTP_URL_MAX], const char *location) {
    CURLU *u = curl_url();
    char *next = NULL;
    int r = u ? -EBADMSG : -ENOMEM;
    if (u && curl_url_set(u, CURLUPART_URL, url, 0) == CURLUE_OK &&
        curl_url_set(u, CURLUPART_URL, location, 0) == CURLUE_OK &&
        curl_url_get(u, CURLUPART_URL, &next, 0) == CURLUE_OK && strlen(next) < HTTP_URL_MAX) {
        memcpy(url, next, strlen(next) + 1);
        r = 0;
    }
    curl_free(next);
    curl_url_cleanup(u);
    return r;
}

/* --- one request ----------------------------------------------------------------------------- */

/* Like Go, this also reads upper-case HTTP_PROXY, which libcurl ignores because of CGI. */
static const char *proxy_from_environment(const char *scheme) {
    static const char *const names[][4] = {{"https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"},
                                           {"HTTP_PROXY", "http_proxy", "all_proxy", "ALL_PROXY"}};
    for (size_t i = 0; i < 4; i++) {
        const char *v = getenv(names[str_eq(scheme, "http")][i]);
        if (!str_empty(v)) return v;
    }
    return NULL;
}

static const char *no_proxy(void) {
    const char *v = getenv("NO_PROXY");
    return str_empty(v) ? getenv("no_proxy") : v;
}

/* Loopback destinations never use a proxy. */
static void set_proxy(struct http *h, const struct place *p) {
    bool direct =
        fetch_is_loopback(p->host) || fetch_no_proxy_matches(no_proxy(), p->host, p->port);
    const char *proxy = direct ? "" : proxy_from_environment(p->scheme);
    h->proxied = !str_empty(proxy);
    (void) curl_easy_setopt(h->curl, CURLOPT_PROXY, proxy);
    (void) curl_easy_setopt(h->curl, CURLOPT_NOPROXY, ""); /* NO_PROXY was applied above */
}

static void set_tls(struct http *h, const struct place *p) {
    const struct http_options *o = h->o;
    char host[FETCH_HOST_MAX + 8];
    (void) snprintf(host, sizeof host, "%s:%s", p->host, p->port);
    bool client = *o->trust.client_host &&
                  (str_eq(o->trust.client_host, host) || str_eq(o->trust.client_host, p->host));
    long check = o->insecure ? 0 : 1; /* also for the token server, as in Docker */
    (void) curl_easy_setopt(h->curl, CURLOPT_CAINFO, o->ca_file ? o->ca_file : FETCH_CA_FILE);
    (void) curl_easy_setopt(h->curl, CURLOPT_CAPATH, NULL);
    if (o->ca_pem) {
        struct curl_blob ca = {(void *) (uintptr_t) o->ca_pem, strlen(o->ca_pem), CURL_BLOB_NOCOPY};
        (void) curl_easy_setopt(h->curl, CURLOPT_CAINFO, NULL);
        (void) curl_easy_setopt(h->curl, CURLOPT_CAINFO_BLOB, &ca);
    }
    (void) curl_easy_setopt(h->curl, CURLOPT_SSL_VERIFYPEER, check);
    (void) curl_easy_setopt(h->curl, CURLOPT_SSL_VERIFYHOST, check * 2);
    (void) curl_easy_setopt(h->curl, CURLOPT_SSLCERT, client ? FETCH_CERT_FILE : NULL);
    (void) curl_easy_setopt(h->curl, CURLOPT_SSLKEY, client ? FETCH_KEY_FILE : NULL);
    fetch_reject_costly_cert_chains(h->curl, &h->err);
}

static void set_timeouts(struct http *h) {
    const struct fetch_retry *p = &h->o->patience;
    (void) curl_easy_setopt(h->curl, CURLOPT_NOSIGNAL, 1L);
    (void) curl_easy_setopt(h->curl, CURLOPT_CONNECTTIMEOUT_MS, (long) p->connect_ms);
    (void) curl_easy_setopt(h->curl, CURLOPT_TIMEOUT_MS, h->call->large ? 0L : (long) p->small_ms);
    /* Keepalives distinguish a busy registry from a dead one, and keep NAT entries from
     * expiring. */
    (void) curl_easy_setopt(h->curl, CURLOPT_TCP_KEEPALIVE, 1L);
    (void) curl_easy_setopt(h->curl, CURLOPT_TCP_KEEPIDLE, (long) p->stall_s);
    (void) curl_easy_setopt(h->curl, CURLOPT_TCP_KEEPINTVL, (long) p->stall_s);
}

/* Runs about once a second. After the request is sent, the longer timeout applies until the first
 * response byte: a registry may need minutes to copy a layer, or a cache to fetch it. */
static int on_progress(void *ctx, curl_off_t, curl_off_t down, curl_off_t, curl_off_t up) {
    struct http *h = ctx;
    const struct fetch_retry *p = &h->o->patience;
    int64_t now = clock_mono_ms(), since = now - h->moved_ms;
    if (h->call->sent) h->call->sent(h->call->ctx, h->given); /* keeps the agent from timing out */
    if ((down + up - h->moved) * 1000 > FETCH_SLOWEST * since) {
        h->moved = down + up;
        h->moved_ms = now;
        return 0;
    }
    bool server_is_processing = (!h->looked || h->call->padded) && h->given == h->call->size;
    if (since <= (server_is_processing ? p->wait_ms : p->stall_s * 1000)) return 0;
    return err_say(&h->err, -ETIMEDOUT, "%s has stopped responding", h->answer->host);
}

static void set_callbacks(struct http *h) {
    (void) curl_easy_setopt(h->curl, CURLOPT_ERRORBUFFER, h->why);
    (void) curl_easy_setopt(h->curl, CURLOPT_WRITEFUNCTION, on_body);
    (void) curl_easy_setopt(h->curl, CURLOPT_WRITEDATA, h);
    (void) curl_easy_setopt(h->curl, CURLOPT_OPENSOCKETFUNCTION, on_socket);
    (void) curl_easy_setopt(h->curl, CURLOPT_OPENSOCKETDATA, h);
    (void) curl_easy_setopt(h->curl, CURLOPT_NOPROGRESS, 0L);
    (void) curl_easy_setopt(h->curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void) curl_easy_setopt(h->curl, CURLOPT_XFERINFODATA, h);
}

/* --- the request body ------------------------------------------------------------------------ */

static size_t on_read(char *to, size_t one, size_t n, void *ctx) {
    struct http *h = ctx;
    uint64_t left = h->call->size - h->given;
    size_t want = one * n < left ? one * n : (size_t) left;
    ssize_t got = (ssize_t) want;
    if (h->call->text)
        memcpy(to, h->call->text + h->given, want);
    else if (want)
        got = pread(h->call->body, to, want, (off_t) h->given);
    if (got < 0 || (want && got == 0)) {
        (void) err_set(&h->err, got < 0 ? -errno : -EIO, "cannot read the data to upload");
        return CURL_READFUNC_ABORT;
    }
    h->given += (uint64_t) got;
    if (h->call->sent) h->call->sent(h->call->ctx, h->given);
    return (size_t) got;
}

/* libcurl rewinds the body to retry once if the connection broke before the response. */
static int on_seek(void *ctx, curl_off_t to, int from) {
    struct http *h = ctx;
    if (from != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
    h->given = (uint64_t) to;
    return CURL_SEEKFUNC_OK;
}

static void set_body(struct http *h) {
    (void) curl_easy_setopt(h->curl, CURLOPT_UPLOAD, 1L);
    (void) curl_easy_setopt(h->curl, CURLOPT_CUSTOMREQUEST, h->call->method);
    (void) curl_easy_setopt(h->curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t) h->call->size);
    (void) curl_easy_setopt(h->curl, CURLOPT_READFUNCTION, on_read);
    (void) curl_easy_setopt(h->curl, CURLOPT_READDATA, h);
    (void) curl_easy_setopt(h->curl, CURLOPT_SEEKFUNCTION, on_seek);
    (void) curl_easy_setopt(h->curl, CURLOPT_SEEKDATA, h);
}

static void set_request(struct http *h, const char *url, const struct place *p) {
    const struct http_call *c = h->call;
    char range[48];
    curl_easy_reset(h->curl); /* keeps open connections */
    (void) curl_easy_setopt(h->curl, CURLOPT_URL, url);
    (void) curl_easy_setopt(h->curl, CURLOPT_PROTOCOLS_STR, "http,https");
    (void) curl_easy_setopt(h->curl, CURLOPT_HTTP_VERSION, (long) CURL_HTTP_VERSION_1_1);
    (void) curl_easy_setopt(h->curl, CURLOPT_USERAGENT, "orlop");
    (void) curl_easy_setopt(h->curl, CURLOPT_BUFFERSIZE, (long) RECEIVE_BYTES);
    if (c->head) (void) curl_easy_setopt(h->curl, CURLOPT_NOBODY, 1L);
    if (c->form) (void) curl_easy_setopt(h->curl, CURLOPT_POSTFIELDS, c->form);
    if (c->from) {
        (void) snprintf(range, sizeof range, "%llu-%llu", (unsigned long long) c->from,
                        (unsigned long long) c->to);
        (void) curl_easy_setopt(h->curl, CURLOPT_RANGE, range);
    }
    set_proxy(h, p);
    set_tls(h, p);
    set_timeouts(h);
    set_callbacks(h);
    if (c->method) set_body(h);
}

static void set_aws_sigv4_options(struct http *h, const struct http_signer *s) {
    char service[96];
    (void) snprintf(service, sizeof service, "aws:amz:%s:s3", s->region);
    (void) curl_easy_setopt(h->curl, CURLOPT_AWS_SIGV4, service);
    (void) curl_easy_setopt(h->curl, CURLOPT_USERNAME, s->access_key);
    (void) curl_easy_setopt(h->curl, CURLOPT_PASSWORD, s->secret_key);
}

/* LOGIN is true if the request goes to the origin that the credentials are for. */
static int add_headers(struct http *h, bool login, struct curl_slist **ret) {
    const char *const parts[][2] = {
        {"Accept: ", h->call->accept},
        {"Content-Type: ", h->call->type},
        /* Disable Expect, or libcurl waits a second. S3 handles it, and libcurl 7 would sign the
         * omitted header. */
        {"Expect:", h->call->method && !h->call->signer ? "" : NULL},
        {"x-amz-content-sha256: ", h->call->signer ? h->call->signer->hex : NULL},
        {"Authorization: ", login ? h->call->authorization : NULL}};
    for (size_t i = 0; i < array_len(parts); i++) {
        if (!parts[i][1]) continue;
        auto_free char *line = mem_printf("%s%s", parts[i][0], parts[i][1]);
        struct curl_slist *more = line ? curl_slist_append(*ret, line) : NULL;
        if (!more) return -ENOMEM;
        *ret = more;
    }
    for (const char *const *line = h->call->headers; line && *line; line++) {
        struct curl_slist *more = curl_slist_append(*ret, *line);
        if (!more) return -ENOMEM;
        *ret = more;
    }
    return curl_easy_setopt(h->curl, CURLOPT_HTTPHEADER, *ret) == CURLE_OK ? 0 : -ENOMEM;
}

static int connect_error(const struct http *h, const char *host, struct err *err) {
    long os = 0;
    (void) curl_easy_getinfo(h->curl, CURLINFO_OS_ERRNO, &os);
    if (h->barred && !h->elsewhere && h->o->foreign)
        return err_say(err, -EACCES,
                       "tenants may use only public registries and those configured on the node: "
                       "%s is neither; to allow it, create the directory /etc/docker/certs.d/%s",
                       host, host);
    if (h->barred)
        return err_say(err, -EACCES, "%s redirects to %s, which %s: refused", h->o->host, host,
                       h->o->foreign ? "is not a public address" : "is local to this node");
    const char *why = os ? err_text((int) os) : "unreachable";
    if (h->proxied)
        return err_say(err, -ECONNREFUSED,
                       "the proxy for %s (HTTPS_PROXY or HTTP_PROXY) does not respond: %s", host,
                       why);
    return err_say(err, -ECONNREFUSED, "%s does not respond: %s", host, why);
}

static int certificate_error(const struct http *h, const char *host, struct err *err) {
    if (h->o->ca_pem)
        return err_say(err, -EKEYREJECTED,
                       "the given CA does not verify the certificate of %s (%.80s)", host, h->why);
    const char *missing = h->o->trust.missing_cas;
    if (*missing)
        return err_say(
            err, -EKEYREJECTED,
            "the certificate of %s cannot be checked: %.80s is missing; install ca-certificates",
            host, missing);
    const char *empty = h->o->trust.empty_ca;
    if (*empty)
        return err_say(err, -EKEYREJECTED,
                       "the certificate of %s is not trusted, and %.150s has no PEM certificate",
                       host, empty);
    return err_say(
        err, -EKEYREJECTED,
        "the certificate of %s is not trusted (%.80s): put its CA in /etc/docker/certs.d/%s/ca.crt",
        host, h->why, h->o->host);
}

/* Also covers a proxy that rejected the CONNECT to HOST. */
static int transfer_error(const struct http *h, CURLcode code, const char *host, struct err *err) {
    long status = 0;
    (void) curl_easy_getinfo(h->curl, CURLINFO_HTTP_CONNECTCODE, &status);
    if (status == 407)
        return err_say(err, -EACCES, "the proxy in HTTPS_PROXY requires valid credentials");
    if (status >= 400 && status < 500)
        return err_say(err, -EACCES, "the proxy in HTTPS_PROXY denies access to %s (HTTP %ld)",
                       host, status);
    return err_say(err, -ECONNRESET, "the connection to %s broke: %.100s", host,
                   *h->why ? h->why : curl_easy_strerror(code));
}

static int translate_curl_error(const struct http *h, CURLcode code, const char *host,
                                struct err *err) {
    switch ((int) code) {
    case CURLE_COULDNT_RESOLVE_HOST:
        return err_say(err, -EHOSTUNREACH,
                       "cannot resolve host %s; check the name, DNS and the network", host);
    case CURLE_COULDNT_RESOLVE_PROXY:
        return err_say(err, -EHOSTUNREACH, "cannot resolve the proxy in HTTPS_PROXY or HTTP_PROXY");
    case CURLE_COULDNT_CONNECT:
        return connect_error(h, host, err);
    case CURLE_OPERATION_TIMEDOUT:
        return err_say(err, -ETIMEDOUT, "%s has stopped responding", host);
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_ISSUER_ERROR:
        return certificate_error(h, host, err);
    case CURLE_SSL_CONNECT_ERROR:
        return err_say(err, -EPROTO, "TLS handshake with %s failed: %.80s%s", host, h->why,
                       h->o->insecure ? ""
                                      : "; if it has no TLS, add it to insecure-registries in "
                                        "/etc/orlop/registries.json");
    case CURLE_OUT_OF_MEMORY:
        return err_set(err, -ENOMEM, "cannot send a request to %s", host);
    default: /* one of many connection errors */
        return transfer_error(h, code, host, err);
    }
}

static int perform_one_request(struct http *h, const char *url, const struct place *p, bool login,
                               struct err *err) {
    struct curl_slist *headers = NULL;
    struct fetch_response *a = h->answer;
    h->err = (struct err){0};
    h->looked = false;
    h->refusal = 0;
    h->given = 0;
    h->moved = 0;
    h->moved_ms = clock_mono_ms();
    *h->why = 0;
    memset(a, 0, sizeof *a);
    memcpy(a->host, p->shown, sizeof a->host);
    a->elsewhere = h->elsewhere;
    set_request(h, url, p);
    if (login && h->call->signer) set_aws_sigv4_options(h, h->call->signer);
    int r = add_headers(h, login, &headers);
    h->barred = is_forbidden_via_proxy(h, p->host);
    CURLcode code = r < 0       ? CURLE_OUT_OF_MEMORY
                    : h->barred ? CURLE_COULDNT_CONNECT
                                : curl_easy_perform(h->curl);
    if (!h->looked && code == CURLE_OK) read_response_headers(h);
    record_remote_registry(h);
    if (h->err.code < 0) {
        r = h->err.code;
        if (err) *err = h->err;
    } else if (code != CURLE_OK && h->refusal <= REFUSAL_MAX)
        r = translate_curl_error(h, code, p->shown, err);
    (void) curl_easy_setopt(h->curl, CURLOPT_HTTPHEADER, NULL);
    curl_slist_free_all(headers);
    return r;
}

static bool is_redirect(const struct fetch_response *a) {
    return (a->status == 301 || a->status == 302 || a->status == 303 || a->status == 307 ||
            a->status == 308) &&
           *a->location;
}

/* Advances URL and P to the redirect's target. Returns 1 if the origin changed, so that credentials
 * must no longer be sent. */
static int advance_to_redirect_target(struct http *h, char url[static HTTP_URL_MAX],
                                      struct place *p, struct err *err) {
    struct place before = *p;
    int r = http_resolve_location(url, h->answer->location);
    if (r == 0) r = parse_origin(url, p);
    if (r == -ENOMEM) return err_set(err, r, "cannot follow a redirect");
    if (r < 0 || !(str_eq(p->scheme, "https") || str_eq(p->scheme, "http")))
        return err_say(err, -EBADMSG, "%s redirects to an invalid or non-HTTP URL", before.shown);
    if (str_eq(before.scheme, "https") && str_eq(p->scheme, "http"))
        return err_say(err, -EBADMSG, "%s redirects from https to http, to %s: refused",
                       before.host, p->host);
    return !same_origin(&before, p);
}

static bool is_registry_host(const struct http *h, const struct place *p) {
    size_t n = strlen(p->host);
    return strncasecmp(h->o->host, p->host, n) == 0 && (!h->o->host[n] || h->o->host[n] == ':');
}

int http_request_with_redirects(struct http *h, const struct http_call *c,
                                struct fetch_response *ret, struct err *err) {
    struct place p = {0};
    bool login = true;
    auto_free char *url = mem_alloc(HTTP_URL_MAX);
    if (!url) return err_set(err, -ENOMEM, "cannot send a registry request");
    if ((size_t) snprintf(url, HTTP_URL_MAX, "%s", c->url) >= HTTP_URL_MAX ||
        parse_origin(url, &p) < 0)
        return err_say(err, -EBADMSG, "invalid URL for %s", h->o->host);
    h->call = c;
    h->answer = ret;
    for (int i = 0; i <= HTTP_REDIRECTS_MAX; i++) {
        h->elsewhere = !is_registry_host(h, &p);
        int r = perform_one_request(h, url, &p, login, err);
        if (r < 0 || c->stays || !is_redirect(ret)) return r;
        r = advance_to_redirect_target(h, url, &p, err);
        if (r < 0) return r;
        login = login && r == 0;
        if (r && c->form) /* a refresh token */
            return err_say(err, -EACCES, "%s redirects credentials to another host: refused",
                           h->o->host);
    }
    return err_say(err, -ELOOP, "redirect loop at %s: more than %d redirects", h->o->host,
                   HTTP_REDIRECTS_MAX);
}

int http_new(const struct http_options *o, struct http **ret) {
    struct http *h = mem_zalloc(sizeof *h);
    if (!h) return -ENOMEM;
    h->o = o;
    h->curl = curl_easy_init();
    if (!h->curl) {
        mem_free(h);
        return -ENOMEM;
    }
    *ret = h;
    return 0;
}

void http_free(struct http *h) {
    if (!h) return;
    curl_easy_cleanup(h->curl);
    mem_free(h);
}

char *http_escape(const char *s) {
    char *text = curl_easy_escape(NULL, s, 0);
    char *own = text ? mem_strdup(text) : NULL;
    if (text) explicit_bzero(text, strlen(text)); /* the text may be a token */
    curl_free(text);
    return own;
}
