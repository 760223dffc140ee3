// SPDX-License-Identifier: Apache-2.0
/* Listeners and dialers. made() receives a connection at once (ipc://, tcp://) or after the TLS handshake. A
 * rejected peer gets an alert and time to read it.
 * A listener has at most WIRE_SHAKES_MAX handshakes, and evicts the oldest from the busiest address. Each is limited
 * to WIRE_SHAKE_MS and SHAKE_BYTES. A silent peer costs no SSL object.
 * Under overload, handshakes in progress have priority and long-queued ones are dropped; otherwise all of them would
 * use CPU and then time out. */
#include <errno.h>
#include <nng/nng.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "wire.h"

enum {
    ACCEPTS = 16, /* concurrent accepts, and so the limit per loop iteration */
    DIAL_MS = 10000,
    FALLBACK_MS = 2000,      /* for IPv6, if the name also has an IPv4 address */
    DIALER_GRACE_MS = 30000, /* the resolver's own timeout */
    SHAKE_BYTES = 32 << 10,
    /* Prioritized reads per handshake, so that a slow sender cannot block its lane. */
    SHAKE_PIECES = 4,
    SOCKET_MODE = 0600,
    URL_MAX = 512,
};

/* Listener or dialer. */
struct endpoint {
    struct wire_pool *pool;
    wire_made *made;
    void *owner;
    bool listens, tls;
    bool to_node;       /* tls_allow_node_as_server */
    struct list shakes; /* the oldest first */
    size_t n_shakes;
};

/* --- handshakes ------------------------------------------------------------------------------ */

struct shake {
    struct list link;
    struct endpoint *of;
    struct wire *wire;
    size_t bytes, pieces; /* received so far */
    bool refused;         /* an alert is being sent */
};

static void handshake_free(struct shake *h) {
    list_del(&h->link);
    h->of->n_shakes--;
    mem_free(h);
}

static void handshake_abort(struct shake *h) {
    wire_close(h->wire);
    handshake_free(h);
}

static void abort_handshakes(struct endpoint *e) {
    list_each_safe (at, &e->shakes) handshake_abort(list_entry(at, struct shake, link));
}

static void handshake_complete(struct shake *h) {
    struct endpoint *e = h->of;
    struct wire *w = h->wire;
    handshake_free(h);
    w->deadline_ms = 0;
    w->recv_mail.overtakes = false;
    e->made(e->owner, w, 0, "");
}

/* Only dialers report failed handshakes. */
static void report_failure(const struct endpoint *e, int code, const char *text) {
    if (!e->listens) e->made(e->owner, NULL, code, text);
}

/* Keeps the connection until the peer closes it or the deadline passes. Closing with unread data
 * would send a TCP reset, and the peer could lose the TLS alert. */
static void handshake_reject(struct shake *h, int code, const char *text) {
    h->refused = true;
    bool waits = wire_receive(h->wire, 0) == 0;
    struct endpoint *e = h->of;
    if (!waits) handshake_abort(h);
    report_failure(e, code, text);
}

static void handshake_continue(struct shake *h) {
    struct err err = {0};
    int r = wire_handshake(h->wire, &err);
    if (r > 0) {
        handshake_complete(h);
        return;
    }
    if (r == 0) r = wire_receive(h->wire, 0);
    if (r < 0) handshake_reject(h, r, err.text[0] ? err.text : "out of memory for TLS");
}

static bool handshake_queued_too_long(const struct shake *h) {
    const struct mail_lane *l = h->wire->recv_mail.lane;
    return !h->pieces && l && l->first &&
           h->wire->deadline_ms - clock_mono_ms() < WIRE_SHAKE_MS / 2;
}

static void on_handshake_error(void *owner, int code, const char *text);

static void on_received(void *owner) {
    struct shake *h = owner;
    struct wire_bytes *in = &h->wire->tls->in;
    if (handshake_queued_too_long(h)) {
        handshake_abort(h);
        return;
    }
    h->wire->recv_mail.overtakes = ++h->pieces <= SHAKE_PIECES;
    h->bytes += bytes_left(in);
    if (!h->refused && h->bytes > SHAKE_BYTES) {
        on_handshake_error(h, -EPROTO, "the peer's TLS handshake is too large");
        return;
    }
    if (h->refused) {
        in->at = in->len;
        if (h->bytes > SHAKE_BYTES || wire_receive(h->wire, 0) < 0) handshake_abort(h);
        return;
    }
    handshake_continue(h);
}

static void on_sent(void *) {
}

static void on_handshake_error(void *owner, int code, const char *text) {
    struct shake *h = owner;
    struct endpoint *e = h->of;
    bool refused = h->refused;
    handshake_abort(h);
    if (refused) return;
    report_failure(e, code,
                   code == -ECONNRESET ? "closed by the peer during the TLS handshake" : text);
}

static const struct wire_ops shake_ops = {on_received, on_sent, on_handshake_error};

static void evict_handshake_of_busiest_peer(struct endpoint *e) {
    struct mail_census senders = {0};
    list_each (at, &e->shakes)
        mailbox_count(e->pool->mailbox, &senders,
                      list_entry(at, struct shake, link)->wire->recv_mail.lane);
    list_each_entry (struct shake, h, &e->shakes, link) {
        if (h->wire->recv_mail.lane != senders.lane) continue;
        handshake_abort(h);
        return;
    }
}

/* W must have its TLS state. The dialer sends the first message. */
static void handshake_begin(struct endpoint *e, struct wire *w) {
    struct shake *h = mem_zalloc(sizeof *h);
    if (!h) {
        wire_close(w);
        report_failure(e, -ENOMEM, "out of memory for TLS");
        return;
    }
    if (e->listens) w->recv_mail.lane = mailbox_lane_of_address(e->pool->mailbox, wire_peer_ip(w));
    if (e->listens && e->n_shakes >= WIRE_SHAKES_MAX) evict_handshake_of_busiest_peer(e);
    *h = (struct shake){.of = e, .wire = w};
    list_add_tail(&e->shakes, &h->link);
    e->n_shakes++;
    w->deadline_ms = clock_mono_ms() + WIRE_SHAKE_MS;
    wire_attach(w, &shake_ops, h);
    if (!e->listens)
        handshake_continue(h);
    else if (wire_receive(w, 0) < 0)
        handshake_abort(h);
}

/* --- connections ----------------------------------------------------------------------------- */

/* Shared by listeners and dialers: one aio whose output is a stream. */
struct maker {
    struct endpoint *of;
    struct mail mail;
    nng_aio *aio;
    bool busy, closing;
    void (*free)(struct maker *k);
};

struct wire_listener {
    struct endpoint endpoint;
    struct maker makers[ACCEPTS];
    size_t n_makers; /* not freed yet */
    nng_stream_listener *nng;
    bool closing;
};

struct wire_dialer {
    struct endpoint endpoint;
    struct maker maker;
    nng_stream_dialer *nng;
    nng_stream_dialer *ipv6; /* only for a host name */
    int ipv4_error;          /* nng's code, while IPV6 dials */
    bool cut_short;          /* closed during a dial */
};

static void on_accept_or_dial_done(void *arg) {
    struct maker *k = arg;
    mailbox_push(k->of->pool->mailbox, &k->mail);
}

/* Takes ownership of STREAM. */
static void wrap_new_connection(struct endpoint *e, nng_stream *stream) {
    struct tls *tls = e->tls ? tls_new(&e->pool->tls, e->listens) : NULL;
    if (e->tls && !tls) {
        nng_stream_free(stream);
        e->made(e->owner, NULL, -ENOMEM, "out of memory");
        return;
    }
    if (e->to_node) tls_allow_node_as_server(tls);
    struct wire *w = wire_new(e->pool, stream, tls);
    if (!w) tls_free(tls);
    if (w && tls)
        handshake_begin(e, w);
    else
        e->made(e->owner, w, w ? 0 : -ENOMEM, "out of memory");
}

/* Returns 0 if it dials again, or else the error to report. NNG_EADDRINVAL: the name has no address of that family. */
static int fall_back_to_ipv6(struct wire_dialer *d, int code) {
    if (d->ipv4_error) return d->ipv4_error == NNG_EADDRINVAL ? code : d->ipv4_error;
    if (!d->ipv6) return code;
    d->ipv4_error = code;
    d->maker.busy = true;
    nng_aio_set_timeout(d->maker.aio, code == NNG_EADDRINVAL ? DIAL_MS : FALLBACK_MS);
    nng_stream_dialer_dial(d->ipv6, d->maker.aio);
    return 0;
}

static void handle_accept_or_dial_result(struct mail *m) {
    struct maker *k = container_of(m, struct maker, mail);
    struct endpoint *e = k->of;
    bool was_busy = k->busy;
    k->busy = false;
    int code = was_busy ? nng_aio_result(k->aio) : NNG_ECLOSED;
    nng_stream *stream = code ? NULL : nng_aio_get_output(k->aio, 0);
    if (k->closing) {
        if (stream) nng_stream_free(stream);
        k->free(k);
    } else if (code) {
        if (!e->listens) code = fall_back_to_ipv6(container_of(k, struct wire_dialer, maker), code);
        if (code) e->made(e->owner, NULL, wire__errno(code), nng_strerror(code));
    } else {
        wrap_new_connection(e, stream);
        if (e->listens && e->tls) wire_accept(container_of(e, struct wire_listener, endpoint));
    }
}

static int connect_op_init(struct maker *k, struct endpoint *e, void (*free)(struct maker *)) {
    *k = (struct maker){.of = e, .free = free};
    k->mail.deliver = handle_accept_or_dial_result;
    if (nng_aio_alloc(&k->aio, on_accept_or_dial_done, k)) return -ENOMEM;
    e->pool->mailbox->users++;
    return 0;
}

static void connect_op_fini(struct maker *k) {
    nng_aio_free(k->aio);
    k->of->pool->mailbox->users--;
}

static void connect_op_close(struct maker *k) {
    k->closing = true;
    if (!k->busy) mailbox_push(k->of->pool->mailbox, &k->mail);
}

/* Sets *RET to the URL to pass to nng, using BUF if it differs from URL. */
static int translate_url_for_nng(struct endpoint *e, const char *url, char buf[static URL_MAX],
                                 const char **ret, struct err *err) {
    *ret = url;
    if (str_starts(url, "ipc://") || str_starts(url, "tcp://")) return 0;
    e->to_node = !e->listens && str_starts(url, "node://");
    e->tls = e->to_node || str_starts(url, "tls://");
    if (!e->tls || strlen(url) + 1 >= URL_MAX)
        return err_say(err, -EPROTONOSUPPORT,
                       "'%s': only ipc://, tls:// and tcp:// addresses are supported", url);
    if (!(e->listens ? e->pool->tls.listen : e->pool->tls.dial))
        return err_say(err, -ENOKEY, "'%s' needs a certificate, and there is none", url);
    /* nng only tries a name's first address, which is IPv6 if there is one, but schedulers listen
     * on IPv4 unless given an IPv6 literal. So names use tcp4, and then tcp6. Literals do not,
     * because nng only resolves configured address families, and loopback does not count. */
    const char *host = strstr(url, "://") + strlen("://");
    bool is_name = !e->listens && *host != '[' && host[strspn(host, "0123456789.:")] != '\0';
    snprintf(buf, URL_MAX, "%s://%s", is_name ? "tcp4" : "tcp", host);
    *ret = buf;
    return 0;
}

static void endpoint_init(struct endpoint *e, struct wire_pool *pool, wire_made *made,
                          void *owner) {
    *e = (struct endpoint){.pool = pool, .made = made, .owner = owner};
    list_init(&e->shakes);
}

/* --- listeners ------------------------------------------------------------------------------- */

static void listener_free(struct wire_listener *l) {
    nng_stream_listener_free(l->nng);
    mem_free(l);
}

static void free_accept_op(struct maker *k) {
    struct wire_listener *l = container_of(k->of, struct wire_listener, endpoint);
    connect_op_fini(k);
    if (--l->n_makers == 0) listener_free(l);
}

/* Returns -EADDRINUSE if a process still listens on PATH. */
static int remove_stale_socket(const char *path, struct err *err) {
    struct stat st;
    if (lstat(path, &st) < 0)
        return errno == ENOENT ? 0 : err_set(err, -errno, "cannot stat %s", path);
    if (!S_ISSOCK(st.st_mode)) return err_say(err, -EEXIST, "%s exists and is not a socket", path);
    struct sockaddr_un addr = {.sun_family = AF_UNIX};
    size_t n = strlen(path);
    if (n >= sizeof addr.sun_path) return err_set(err, -ENAMETOOLONG, "socket '%s'", path);
    memcpy(addr.sun_path, path, n);
    auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) return err_set(err, -errno, "cannot create a socket");
    if (connect(fd, (struct sockaddr *) &addr, sizeof addr) == 0 || errno != ECONNREFUSED)
        return err_say(err, -EADDRINUSE, "another process is already listening on %s", path);
    if (unlink(path) < 0 && errno != ENOENT)
        return err_set(err, -errno, "cannot remove the old %s", path);
    return 0;
}

/* nng sets the file mode between bind(2) and listen(2), so no client can connect earlier. */
static int open_listener(struct wire_listener *l, const char *url, struct err *err) {
    bool ipc = str_starts(url, "ipc://");
    if (ipc) {
        int r = remove_stale_socket(url + strlen("ipc://"), err);
        if (r < 0) return r;
    }
    int code = nng_stream_listener_alloc(&l->nng, url);
    if (code) return err_set(err, wire__errno(code), "cannot listen on %s", url);
    if (ipc) code = nng_stream_listener_set_int(l->nng, NNG_OPT_IPC_PERMISSIONS, SOCKET_MODE);
    if (!code) code = nng_stream_listener_listen(l->nng);
    if (!code) return 0;
    nng_stream_listener_free(l->nng);
    return err_set(err, wire__errno(code), "cannot listen on %s", url);
}

int wire_listen(struct wire_pool *pool, const char *url, wire_made *made, void *owner,
                struct wire_listener **ret, struct err *err) {
    char buf[URL_MAX];
    auto_free struct wire_listener *l = mem_zalloc(sizeof *l);
    if (!l) return err_set(err, -ENOMEM, "cannot listen on %s", url);
    endpoint_init(&l->endpoint, pool, made, owner);
    l->endpoint.listens = true;
    int r = translate_url_for_nng(&l->endpoint, url, buf, &url, err);
    if (!r) r = open_listener(l, url, err);
    if (r < 0) return r;
    for (; r == 0 && l->n_makers < ACCEPTS; l->n_makers += r == 0) {
        struct maker *k = &l->makers[l->n_makers];
        r = connect_op_init(k, &l->endpoint, free_accept_op);
        if (r == 0) nng_aio_set_timeout(k->aio, NNG_DURATION_INFINITE);
    }
    if (r < 0) {
        while (l->n_makers > 0) connect_op_fini(&l->makers[--l->n_makers]);
        listener_free(steal_ptr(&l));
        return err_set(err, r, "cannot listen on %s", url);
    }
    *ret = steal_ptr(&l);
    return 0;
}

void wire_accept(struct wire_listener *l) {
    for (size_t i = 0; i < ACCEPTS && !l->closing; i++) {
        struct maker *k = &l->makers[i];
        if (k->busy) continue;
        k->busy = true;
        nng_stream_listener_accept(l->nng, k->aio);
    }
}

int wire_listener_port(const struct wire_listener *l) {
    int port = 0;
    (void) nng_stream_listener_get_int(l->nng, NNG_OPT_TCP_BOUND_PORT, &port); /* 0 for ipc */
    return port;
}

void wire_listener_close(struct wire_listener *l) {
    if (!l || l->closing) return;
    l->closing = true;
    abort_handshakes(&l->endpoint);
    for (size_t i = 0; i < ACCEPTS; i++) connect_op_close(&l->makers[i]);
    nng_stream_listener_close(l->nng);
}

/* --- dialers --------------------------------------------------------------------------------- */

/* nng up to 1.10 panics if a dialer is freed while its address, even a numeric one, is being
 * resolved: both threads complete the same request. A dialer closed during a dial is therefore
 * freed only after the resolver's timeout. Any that remain at exit are not freed. */
struct resting {
    struct list link;
    nng_stream_dialer *nng, *ipv6;
    int64_t since_ms;
};
static struct list resting = {&resting, &resting}; /* the oldest first; [bus] */

static void free_nng_dialers(nng_stream_dialer *first, nng_stream_dialer *ipv6) {
    nng_stream_dialer_free(first);
    if (ipv6) nng_stream_dialer_free(ipv6);
}

static void free_expired_dialers(void) {
    int64_t now_ms = clock_mono_ms();
    list_each_safe (it, &resting) {
        struct resting *r = list_entry(it, struct resting, link);
        if (now_ms - r->since_ms < DIALER_GRACE_MS) return;
        list_del(it);
        free_nng_dialers(r->nng, r->ipv6);
        mem_free(r);
    }
}

static void dialer_free(struct maker *k) {
    struct wire_dialer *d = container_of(k, struct wire_dialer, maker);
    struct resting *r = d->cut_short ? mem_zalloc(sizeof *r) : NULL;
    connect_op_fini(k);
    if (r) {
        *r = (struct resting){.nng = d->nng, .ipv6 = d->ipv6, .since_ms = clock_mono_ms()};
        list_add_tail(&resting, &r->link);
    } else {
        free_nng_dialers(d->nng, d->ipv6);
    }
    mem_free(d);
}

int wire_dialer_new(struct wire_pool *pool, const char *url, wire_made *made, void *owner,
                    struct wire_dialer **ret, struct err *err) {
    char buf[URL_MAX];
    free_expired_dialers();
    auto_free struct wire_dialer *d = mem_zalloc(sizeof *d);
    if (!d) return err_set(err, -ENOMEM, "cannot dial %s", url);
    endpoint_init(&d->endpoint, pool, made, owner);
    int r = translate_url_for_nng(&d->endpoint, url, buf, &url, err);
    if (r < 0) return r;
    int code = nng_stream_dialer_alloc(&d->nng, url);
    if (code) return err_set(err, wire__errno(code), "cannot dial %s", url);
    if (str_starts(url, "tcp4://")) {
        buf[strlen("tcp")] = '6';
        code = nng_stream_dialer_alloc(&d->ipv6, buf);
    }
    /* nng can be built without IPv6. */
    r = code && code != NNG_ENOTSUP ? wire__errno(code)
                                    : connect_op_init(&d->maker, &d->endpoint, dialer_free);
    if (r < 0) {
        free_nng_dialers(d->nng, d->ipv6);
        return err_set(err, r, "cannot dial %s", url);
    }
    *ret = steal_ptr(&d);
    return 0;
}

void wire_dial(struct wire_dialer *d) {
    if (d->maker.busy || d->maker.closing) return;
    d->maker.busy = true;
    d->ipv4_error = 0;
    nng_aio_set_timeout(d->maker.aio, DIAL_MS);
    nng_stream_dialer_dial(d->nng, d->maker.aio);
}

bool wire_dialer_is_handshaking(const struct wire_dialer *d) {
    return d->endpoint.n_shakes > 0;
}

void wire_dialer_close(struct wire_dialer *d) {
    if (!d || d->maker.closing) return;
    abort_handshakes(&d->endpoint);
    d->cut_short = d->maker.busy;
    connect_op_close(&d->maker);
    nng_stream_dialer_close(d->nng);
    if (d->ipv6) nng_stream_dialer_close(d->ipv6);
}
