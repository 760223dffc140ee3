// SPDX-License-Identifier: Apache-2.0
/* A custom BIO connects the SSL object to `in` and `out`, which avoids extra copies and idle buffers. Session
 * tickets are off: a full handshake takes a millisecond, and revalidates the certificate. */
#include "tls.h"

#include <errno.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/identity/identity_internal.h"

enum {
    SEAL_MAX = 64 << 10,       /* encrypted at a time */
    CHAIN_MAX_BYTES = 8 << 10, /* certificate bytes from an unauthenticated peer */
    CHAIN_MAX = 8,             /* a scheduler sends at most four */
    IDLE_MAX = 64,             /* records without data, such as key updates, allowed per... */
    IDLE_BYTES = 1 << 20,      /* ...this many bytes of application data */
};

/* --- errors ---------------------------------------------------------------------------------- */

/* Messages for TLS alerts and protocol mismatches. In TLS 1.3, an alert about the client's
 * certificate arrives after the client has finished its handshake. */
static const struct {
    int reason;
    int code;
    const char *text;
} alerts[] = {
    {SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED, -EACCES,
     "the peer reports that the local certificate has expired; check the clock"},
    {SSL_R_SSLV3_ALERT_BAD_CERTIFICATE, -EACCES,
     "the peer rejects the local certificate; check the clock"},
    {SSL_R_TLSV1_ALERT_UNKNOWN_CA, -EACCES,
     "the peer does not trust the local certificate: it belongs to another cluster"},
    {SSL_R_WRONG_VERSION_NUMBER, -EPROTO, "the server at this address is not a scheduler"},
    {SSL_R_UNSUPPORTED_PROTOCOL, -EPROTO, "the server at this address is not a scheduler"},
};

static int explain_verify_error(const SSL *ssl, struct err *err) {
    long why = SSL_get_verify_result(ssl);
    if (why == X509_V_ERR_CERT_HAS_EXPIRED)
        return err_say(err, -EACCES, "the peer's certificate has expired; check the local clock");
    if (why == X509_V_ERR_INVALID_PURPOSE || why == X509_V_ERR_APPLICATION_VERIFICATION)
        return err_say(err, -EACCES, "the peer is not a scheduler");
    return err_say(err, -EACCES, "the scheduler there belongs to another cluster");
}

/* Converts the thread's OpenSSL error queue to ERR, and clears the queue. */
static int translate_openssl_error(const SSL *ssl, struct err *err) {
    unsigned long code = ERR_peek_last_error();
    int reason = ERR_GET_REASON(code);
    char text[160];
    ERR_error_string_n(code, text, sizeof text);
    ERR_clear_error();
    if (reason == SSL_R_CERTIFICATE_VERIFY_FAILED) return explain_verify_error(ssl, err);
    if (reason == ERR_R_MALLOC_FAILURE) return err_set(err, -ENOMEM, "TLS");
    for (size_t i = 0; i < array_len(alerts); i++)
        if (alerts[i].reason == reason) return err_say(err, alerts[i].code, "%s", alerts[i].text);
    return err_say(err, -EPROTO, "TLS failed: %s", text);
}

/* --- the BIO --------------------------------------------------------------------------------- */

static int bio_read(BIO *b, char *p, int n) {
    struct tls *t = BIO_get_data(b);
    size_t have = bytes_left(&t->in), take = have < (size_t) n ? have : (size_t) n;
    BIO_clear_retry_flags(b);
    if (take == 0) {
        BIO_set_retry_read(b);
        return -1;
    }
    memcpy(p, t->in.p + t->in.at, take);
    t->in.at += take;
    return (int) take;
}

static int bio_write(BIO *b, const char *p, int n) {
    struct tls *t = BIO_get_data(b);
    BIO_clear_retry_flags(b);
    uint8_t *to = bytes_append_uninitialized(&t->out, (size_t) n);
    if (!to) return -1;
    memcpy(to, p, (size_t) n);
    return n;
}

static long bio_ctrl(BIO *, int cmd, long, void *) {
    return cmd == BIO_CTRL_FLUSH;
}

static BIO_METHOD *bio_method;
static int pin_index = -1; /* SSL_CTX ex_data index of the pinned CA digest */

static void free_pin(void *, void *pin, CRYPTO_EX_DATA *, int, long, void *) {
    mem_free(pin);
}

static void init_once(void) {
    bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "orlop");
    if (!bio_method) return;
    BIO_meth_set_read(bio_method, bio_read);
    BIO_meth_set_write(bio_method, bio_write);
    BIO_meth_set_ctrl(bio_method, bio_ctrl);
    pin_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, free_pin);
}

/* --- peer verification ----------------------------------------------------------------------- */

/* BODY is a Certificate message (RFC 8446, 4.4.2). OpenSSL validates its lengths later. */
static bool is_chain_cheap_to_decode(const uint8_t *body, size_t len) {
    size_t n = 0;
    for (size_t at = 1 + (size_t) body[0] + 3; at + 3 <= len; n++) {
        at += 3 + ((size_t) body[at] << 16 | (size_t) body[at + 1] << 8 | body[at + 2]);
        if (at + 2 <= len) at += 2 + ((size_t) body[at] << 8 | body[at + 1]); /* extensions */
    }
    return n <= CHAIN_MAX && !cert__has_explicit_curve_params(body, len);
}

/* OpenSSL decodes every key in a chain before verifying it, and a crafted chain takes seconds. This
 * is the only callback before decoding, and it cannot return an error. It overwrites the message
 * instead, so that the handshake fails immediately. */
static void on_message(int sent, int, int type, const void *message, size_t len, SSL *, void *) {
    uint8_t *m = (uint8_t *) (uintptr_t) message;
    if (sent || type != SSL3_RT_HANDSHAKE || len <= SSL3_HM_HEADER_LENGTH) return;
    uint8_t *body = m + SSL3_HM_HEADER_LENGTH;
    len -= SSL3_HM_HEADER_LENGTH;
    if (m[0] == SSL3_MT_CERTIFICATE && !is_chain_cheap_to_decode(body, len))
        memset(body, 0xff, len);
}

/* This is the only check of dates; OpenSSL's is off. A certificate that is not valid yet shows a wrong clock, and says
 * nothing about its owner. A scheduler has had the CA's key and can sign itself any date, so only its removal and a new
 * CA lock it out. Refusing its expired certificate would only prevent the election after which it renews it. */
static bool has_expired(const struct cert_info *peer) {
    return peer->role != ROLE_SCHEDULER && peer->until_s <= clock_unix_ms() / 1000;
}

static int check_role(int good, X509_STORE_CTX *ctx, bool allow_node) {
    if (!good || X509_STORE_CTX_get_error_depth(ctx) > 0) return good;
    struct cert_info peer;
    cert__inspect(X509_STORE_CTX_get_current_cert(ctx), &peer);
    bool has_role = peer.role == ROLE_SCHEDULER || (allow_node && peer.role == ROLE_NODE);
    if (has_role && !has_expired(&peer)) return 1;
    X509_STORE_CTX_set_error(ctx, has_role ? X509_V_ERR_CERT_HAS_EXPIRED
                                           : X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
}

static int verify_server_is_scheduler(int good, X509_STORE_CTX *ctx) {
    return check_role(good, ctx, false);
}

static int verify_server_is_node_or_scheduler(int good, X509_STORE_CTX *ctx) {
    return check_role(good, ctx, true);
}

static X509 *find_pinned_ca(STACK_OF(X509) * sent, const uint8_t *pin) {
    uint8_t its[CERT_PIN_LEN];
    for (int i = 0; i < sk_X509_num(sent); i++) {
        X509 *x = sk_X509_value(sent, i);
        if (cert__fingerprint(x, its) && memcmp(its, pin, sizeof its) == 0) return x;
    }
    return NULL;
}

/* Replaces the default verification: the pinned CA must be in the chain that the scheduler sends.
 * Dates are ignored; clock skew is reported later, when both clocks are known. */
static int check_pinned(X509_STORE_CTX *ctx, void *) {
    const SSL *ssl = X509_STORE_CTX_get_ex_data(ctx, SSL_get_ex_data_X509_STORE_CTX_idx());
    const uint8_t *pin = SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), pin_index);
    X509 *ca = find_pinned_ca(X509_STORE_CTX_get0_untrusted(ctx), pin);
    STACK_OF(X509) *trusted = ca ? sk_X509_new_null() : NULL;
    int good = 0;
    if (trusted && sk_X509_push(trusted, ca)) {
        X509_STORE_CTX_set0_trusted_stack(ctx, trusted);
        X509_STORE_CTX_set_flags(ctx, X509_V_FLAG_NO_CHECK_TIME);
        good = X509_verify_cert(ctx) == 1;
    } else {
        X509_STORE_CTX_set_error(ctx, X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN);
    }
    sk_X509_free(trusted);
    return good;
}

/* --- contexts -------------------------------------------------------------------------------- */

static SSL_CTX *context_new(void) {
    SSL_CTX *c = SSL_CTX_new(TLS_method());
    if (!c) return NULL;
    SSL_CTX_set_mode(c, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_clear_mode(c, SSL_MODE_AUTO_RETRY); /* tls_decrypt_input() counts records */
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_max_cert_list(c, CHAIN_MAX_BYTES);
    SSL_CTX_set_msg_callback(c, on_message);
#ifdef SSL_OP_NO_RX_CERTIFICATE_COMPRESSION /* on_message() cannot decompress */
    SSL_CTX_set_options(c, SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
#endif
    if (SSL_CTX_set_min_proto_version(c, TLS1_3_VERSION) == 1 &&
        SSL_CTX_set_num_tickets(c, 0) == 1 && SSL_CTX_set1_groups_list(c, "P-256:X25519") == 1)
        return c;
    SSL_CTX_free(c);
    return NULL;
}

static bool add_trusted_cas(SSL_CTX *c, const struct identity *id) {
    for (int i = 0; i < sk_X509_num(id->cas); i++)
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(c), sk_X509_value(id->cas, i)) != 1)
            return false;
    /* See has_expired(). */
    return X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(c), X509_V_FLAG_NO_CHECK_TIME) == 1;
}

/* Includes our CA cross-signed by the previous CA, the only one trusted by a peer that missed the rotation. */
static bool use_certificate_chain(SSL_CTX *c, const struct identity *id) {
    if (SSL_CTX_use_certificate(c, sk_X509_value(id->certs, 0)) != 1) return false;
    for (int i = 1; i < sk_X509_num(id->certs); i++)
        if (SSL_CTX_add1_chain_cert(c, sk_X509_value(id->certs, i)) != 1) return false;
    return SSL_CTX_use_PrivateKey(c, id->key) == 1;
}

/* A joining node knows only the CA's digest, so it needs the certificate. */
static bool add_cas_to_chain(SSL_CTX *c, const struct identity *id) {
    for (int i = 0; i < sk_X509_num(id->cas); i++)
        if (SSL_CTX_add1_chain_cert(c, sk_X509_value(id->cas, i)) != 1) return false;
    return true;
}

static bool pin(SSL_CTX *c, const struct identity *id) {
    void *digest = mem_dup(id->pin, sizeof id->pin);
    if (!digest) return false;
    if (SSL_CTX_set_ex_data(c, pin_index, digest) != 1) {
        mem_free(digest);
        return false;
    }
    SSL_CTX_set_cert_verify_callback(c, check_pinned, NULL);
    return true;
}

static bool create_client_context(struct tls_contexts *c, const struct identity *id) {
    c->dial = context_new();
    if (!c->dial) return false;
    SSL_CTX_set_verify(c->dial, SSL_VERIFY_PEER, verify_server_is_scheduler);
    if (id->pinned) return pin(c->dial, id);
    return add_trusted_cas(c->dial, id) && (!id->certs || use_certificate_chain(c->dial, id));
}

static bool create_server_context(struct tls_contexts *c, const struct identity *id) {
    if (!id->certs) return true;
    c->listen = context_new();
    if (!c->listen) return false;
    /* An expired certificate passes, so that its owner can renew it (tls_peer: no role). */
    SSL_CTX_set_verify(c->listen, SSL_VERIFY_PEER, NULL);
    return add_trusted_cas(c->listen, id) && use_certificate_chain(c->listen, id) &&
           add_cas_to_chain(c->listen, id);
}

static uv_once_t once = UV_ONCE_INIT;

int tls_contexts_init(struct tls_contexts *c, const struct identity *id, struct err *err) {
    uv_once(&once, init_once);
    *c = (struct tls_contexts){0};
    if (bio_method && pin_index >= 0 && create_client_context(c, id) &&
        create_server_context(c, id))
        return 0;
    tls_contexts_fini(c);
    return err_wrap(err, translate_openssl_error(NULL, err), "cannot prepare TLS");
}

static char no_password[] = ""; /* prevents a password prompt */

static bool use_pem_chain(SSL_CTX *c, const char *chain) {
    BIO *b = BIO_new_mem_buf(chain, -1);
    size_t n = 0;
    bool good = b;
    for (X509 *x; good && (x = PEM_read_bio_X509(b, NULL, NULL, no_password)); n++) {
        good = (n ? SSL_CTX_add1_chain_cert(c, x) : SSL_CTX_use_certificate(c, x)) == 1;
        X509_free(x);
    }
    BIO_free(b);
    return good && n;
}

static bool use_pem_key(SSL_CTX *c, const char *key) {
    BIO *b = BIO_new_mem_buf(key, -1);
    EVP_PKEY *k = b ? PEM_read_bio_PrivateKey(b, NULL, NULL, no_password) : NULL;
    bool good = k && SSL_CTX_use_PrivateKey(c, k) == 1 && SSL_CTX_check_private_key(c) == 1;
    EVP_PKEY_free(k);
    BIO_free(b);
    return good;
}

int tls_contexts_init_from_pem(struct tls_contexts *c, const char *chain, const char *key,
                               struct err *err) {
    uv_once(&once, init_once);
    *c = (struct tls_contexts){.listen = bio_method ? context_new() : NULL};
    const char *fault = !c->listen                         ? "out of memory"
                        : !use_pem_chain(c->listen, chain) ? "no PEM certificate found"
                        : !use_pem_key(c->listen, key)
                            ? "the key must match the certificate, and be in PEM without a password"
                            : NULL;
    ERR_clear_error();
    if (!fault) return 0;
    tls_contexts_fini(c);
    return err_say(err, -EINVAL, "%s", fault);
}

void tls_contexts_fini(struct tls_contexts *c) {
    SSL_CTX_free(c->listen);
    SSL_CTX_free(c->dial);
    *c = (struct tls_contexts){0};
}

/* --- one connection -------------------------------------------------------------------------- */

struct tls *tls_new(const struct tls_contexts *c, bool listens) {
    struct tls *t = mem_zalloc(sizeof *t);
    if (!t) return NULL;
    t->listens = listens;
    t->ctx = listens ? c->listen : c->dial;
    SSL_CTX_up_ref(t->ctx);
    return t;
}

void tls_allow_node_as_server(struct tls *t) {
    t->to_node = true;
}

void tls_free(struct tls *t) {
    if (!t) return;
    SSL_free(t->ssl);
    SSL_CTX_free(t->ctx);
    mem_free(t->in.p);
    mem_free(t->out.p);
    mem_free(t);
}

/* Called lazily, so that a silent peer costs no SSL object. */
static int create_ssl(struct tls *t) {
    t->ssl = SSL_new(t->ctx);
    BIO *bio = t->ssl ? BIO_new(bio_method) : NULL;
    if (!bio) return -ENOMEM;
    BIO_set_data(bio, t);
    BIO_set_init(bio, 1);
    SSL_set_bio(t->ssl, bio, bio);
    if (t->listens)
        SSL_set_accept_state(t->ssl);
    else
        SSL_set_connect_state(t->ssl);
    if (!t->to_node) return 0;
    SSL_set_verify(t->ssl, SSL_VERIFY_PEER, verify_server_is_node_or_scheduler);
    /* Node certificates only have the clientAuth usage, so verify the server for that purpose. */
    return SSL_set_purpose(t->ssl, X509_PURPOSE_SSL_CLIENT) == 1 ? 0 : -ENOMEM;
}

int tls_handshake(struct tls *t, struct err *err) {
    ERR_clear_error();
    if (!t->ssl && create_ssl(t) < 0) return err_set(err, -ENOMEM, "TLS");
    int r = SSL_do_handshake(t->ssl);
    if (r == 1) {
        t->up = true;
        return 1;
    }
    return SSL_get_error(t->ssl, r) == SSL_ERROR_WANT_READ ? 0
                                                           : translate_openssl_error(t->ssl, err);
}

/* A key update costs as much CPU as reading thousands of bytes. Without a limit, a peer could
 * request one in every record and stall the event loop. */
static bool is_within_empty_record_limit(struct tls *t, size_t brought) {
    t->brought += brought;
    if (t->brought >= IDLE_BYTES) t->brought = t->idle = 0;
    if (!brought) t->idle++;
    return t->idle <= IDLE_MAX;
}

int tls_decrypt_input(struct tls *t, struct wire_bytes *rx, struct err *err) {
    size_t before = rx->len, n;
    ERR_clear_error();
    for (; rx->len < rx->cap; rx->len += n) {
        int r = SSL_read_ex(t->ssl, rx->p + rx->len, rx->cap - rx->len, &n);
        if (r != 1) n = 0;
        int why = r == 1 ? SSL_ERROR_NONE : SSL_get_error(t->ssl, r);
        bool idle = why == SSL_ERROR_WANT_READ && bytes_left(&t->in) > 0; /* more records follow */
        if ((idle || r == 1) && !is_within_empty_record_limit(t, n))
            return err_say(err, -EPROTO, "the peer requests too many TLS key updates");
        if (idle || r == 1) continue;
        t->dry = why == SSL_ERROR_WANT_READ;
        if (t->dry || rx->len > before) break; /* deliver data received before an error */
        if (why == SSL_ERROR_ZERO_RETURN) return err_say(err, -ECONNRESET, "closed by the peer");
        return translate_openssl_error(t->ssl, err);
    }
    return rx->len > before;
}

int tls_encrypt_output(struct tls *t, struct wire_bytes *plain) {
    size_t n = bytes_left(plain), done;
    if (n == 0) return 0;
    if (n > SEAL_MAX) n = SEAL_MAX;
    ERR_clear_error();
    if (SSL_write_ex(t->ssl, plain->p + plain->at, n, &done) != 1)
        return translate_openssl_error(t->ssl, NULL);
    plain->at += done;
    return 0;
}

void tls_send_close_notify(struct tls *t) {
    (void) SSL_shutdown(t->ssl); /* best-effort close_notify */
    ERR_clear_error();
}

void tls_peer(const struct tls *t, struct bus_peer *ret) {
    X509 *x = SSL_get0_peer_certificate(t->ssl);
    if (!x) return;
    struct cert_info info;
    cert__inspect(x, &info);
    ret->expired = has_expired(&info);
    ret->role = ret->expired ? ROLE_NONE : info.role;
    ret->id = info.id;
    memcpy(ret->name, info.name, sizeof ret->name);
    memcpy(ret->key, info.key, sizeof ret->key);
    memcpy(ret->issuer, info.issuer, sizeof ret->issuer);
}
