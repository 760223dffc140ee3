// SPDX-License-Identifier: Apache-2.0
/* OpenSSL reads and writes memory buffers, and this file moves their contents from and to the socket. That way the
 * position of each write in the TCP stream is known. */
#include "agent/logs/tls.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/platform/ca_bundle.h"

enum {
    SERVER_CLOSE_MS = 5000, /* from the server's close_notify to the end of its stream */
    FINISH_MS = 1000,       /* short, because the node sends no heartbeats meanwhile */
};

struct log_tls {
    uv_loop_t *loop;
    const struct log_tls_ops *ops;
    void *ctx;
    struct log_socket *socket;
    SSL *ssl;
    BIO *input, *output; /* owned by SSL */
    int64_t sent_bytes;  /* taken by the kernel */
    bool established, ended_cleanly;
    struct timer closing; /* active after the server's close_notify */
};

static int openssl_error(struct err *err, const char *what) {
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    ERR_clear_error();
    return err_say(err, -EPROTO, "%s: %s", what, reason ? reason : "unknown error");
}

static int socket_error(struct err *err, int code) {
    const bool closed = code == -EPIPE || code == -ECONNRESET;
    return err_say(err, code, "%s", closed ? "the server closed the connection" : err_text(code));
}

/* ---- certificates ---- */

static int no_password(char *, int, int, void *) {
    return -1;
}

static int trust_certificate(SSL_CTX *c, X509 *x, bool) {
    return X509_STORE_add_cert(SSL_CTX_get_cert_store(c), x);
}

static int present_certificate(SSL_CTX *c, X509 *x, bool first) {
    return first ? SSL_CTX_use_certificate(c, x) : (int) SSL_CTX_add1_chain_cert(c, x);
}

static bool load_certificates(SSL_CTX *c, const char *pem,
                              int (*add)(SSL_CTX *c, X509 *x, bool first)) {
    BIO *in = BIO_new_mem_buf(pem, -1);
    size_t n = 0;
    bool ok = in != NULL;
    for (X509 *x; ok && (x = PEM_read_bio_X509(in, NULL, no_password, NULL)); n++) {
        ok = add(c, x, n == 0) == 1;
        X509_free(x);
    }
    BIO_free(in);
    if (ok && n) ERR_clear_error(); /* the end of the input is reported as an error */
    return ok && n;
}

static bool load_key(SSL_CTX *c, const char *pem) {
    BIO *in = BIO_new_mem_buf(pem, -1);
    EVP_PKEY *key = in ? PEM_read_bio_PrivateKey(in, NULL, no_password, NULL) : NULL;
    const bool ok = key && SSL_CTX_use_PrivateKey(c, key) == 1;
    EVP_PKEY_free(key);
    BIO_free(in);
    return ok;
}

static int load_system_cas(SSL_CTX *c, struct err *err) {
    const char *path = getenv("SSL_CERT_FILE");
    if (str_empty(path)) path = ca_bundle_find("");
    if (path && SSL_CTX_load_verify_file(c, path) == 1) return 0;
    ERR_clear_error();
    return err_say(
        err, -ENOENT,
        "cannot load the system's CA certificates: install ca-certificates, or use --ca");
}

static int configure_context(SSL_CTX *c, const Orlop__SyslogServer *server, struct err *err) {
    SSL_CTX_set_min_proto_version(c, TLS1_2_VERSION);
    SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION);
    SSL_CTX_set_verify(c, SSL_VERIFY_PEER, NULL);
    /* The CA may be an intermediate one. */
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(c), X509_V_FLAG_PARTIAL_CHAIN);

    if (*server->certificate && !(load_certificates(c, server->certificate, present_certificate) &&
                                  load_key(c, server->key)))
        return openssl_error(err, "cannot use the client certificate");
    if (!*server->ca) return load_system_cas(c, err);
    if (load_certificates(c, server->ca, trust_certificate)) return 0;
    return openssl_error(err, "cannot use the CA certificate");
}

int log_tls_context_new(const Orlop__SyslogServer *server, SSL_CTX **ret, struct err *err) {
    ERR_clear_error();
    SSL_CTX *c = SSL_CTX_new(TLS_client_method());
    int r = c ? configure_context(c, server, err) : openssl_error(err, "cannot set up TLS");
    if (r < 0)
        SSL_CTX_free(c);
    else
        *ret = c;
    return r;
}

/* ---- the connection ---- */

/* Returns 0 also if the socket is full; on_writable then continues. */
static int flush_output(struct log_tls *t, struct err *err) {
    char *data, consumed[4096];
    for (long len; (len = BIO_get_mem_data(t->output, &data)) > 0;) {
        int64_t n = log_socket_send(t->socket, data, (size_t) len);
        if (n < 0) return n == -EAGAIN ? 0 : socket_error(err, (int) n);
        t->sent_bytes += n;
        while (n > 0) /* a memory BIO has no other way to drop a prefix */
            n -= BIO_read(t->output, consumed,
                          n < (int) sizeof consumed ? (int) n : (int) sizeof consumed);
    }
    return 0;
}

static void on_close_timeout(void *ctx) {
    struct log_tls *t = ctx;
    struct err err = {0};
    socket_error(&err, -EPIPE);
    t->ops->broken(t->ctx, &err);
}

/* A server sends close_notify even if it has not read everything. Only what follows tells: a FIN, or a reset. */
static void await_end_of_stream(struct log_tls *t) {
    if (!timer_active(&t->closing))
        timer_start(&t->closing, t->loop, SERVER_CLOSE_MS, on_close_timeout, t);
}

/* Advances the handshake, and then discards the server's data: syslog has no responses. */
static int process_input(struct log_tls *t, struct err *err) {
    char ignored[512];
    int n;
    ERR_clear_error();
    while ((n = SSL_read(t->ssl, ignored, sizeof ignored)) > 0) continue;
    const int reason = SSL_get_error(t->ssl, n);
    t->established |= SSL_is_init_finished(t->ssl) == 1;
    if (reason == SSL_ERROR_ZERO_RETURN) await_end_of_stream(t);
    if (reason == SSL_ERROR_WANT_READ || reason == SSL_ERROR_ZERO_RETURN) return 0;

    const long verified = SSL_get_verify_result(t->ssl);
    if (verified == X509_V_OK) return openssl_error(err, "TLS error");
    ERR_clear_error();
    return err_say(err, -EPROTO, "cannot verify the server's certificate: %s",
                   X509_verify_cert_error_string(verified));
}

static void on_writable(void *ctx) {
    struct log_tls *t = ctx;
    struct err err = {0}, flush_err = {0};
    int r = process_input(t, &err);
    int flushed = flush_output(t, &flush_err); /* after an error, this is the alert */
    if (r < 0 || flushed < 0)
        t->ops->broken(t->ctx, r < 0 ? &err : &flush_err);
    else if (log_tls_is_writable(t))
        t->ops->writable(t->ctx);
}

static void on_broken(void *ctx, const struct err *why) {
    struct log_tls *t = ctx;
    struct err err = *why;
    t->ended_cleanly = why->code == -EPIPE && timer_active(&t->closing);
    if (why->code == -EPIPE || why->code == -ECONNRESET) socket_error(&err, why->code);
    t->ops->broken(t->ctx, &err);
}

static void on_received(void *ctx, const void *data, size_t len) {
    struct log_tls *t = ctx;
    struct err err = {0};
    if (BIO_write(t->input, data, (int) len) == (int) len) {
        on_writable(t);
        return;
    }
    openssl_error(&err, "TLS error");
    t->ops->broken(t->ctx, &err);
}

static const struct log_socket_ops socket_ops = {
    .writable = on_writable, .broken = on_broken, .received = on_received};

static bool expect_host(SSL *ssl, const char *host) {
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host) == 1) return true;
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    return SSL_set1_host(ssl, host) == 1 && SSL_set_tlsext_host_name(ssl, str_writable(host)) == 1;
}

static bool create_ssl(struct log_tls *t, SSL_CTX *context, const char *host) {
    if (!(t->ssl = SSL_new(context))) return false;
    t->input = BIO_new(BIO_s_mem());
    t->output = BIO_new(BIO_s_mem());
    SSL_set_bio(t->ssl, t->input, t->output);
    SSL_set_connect_state(t->ssl);
    return t->input && t->output && expect_host(t->ssl, host);
}

int log_tls_open(uv_loop_t *loop, SSL_CTX *context, const struct logging_address *to, unsigned nth,
                 const struct log_tls_ops *ops, void *ctx, struct log_tls **ret, struct err *err) {
    struct log_tls *t = mem_zalloc(sizeof *t);
    if (!t) return err_set(err, -ENOMEM, "cannot connect");
    t->loop = loop;
    t->ops = ops;
    t->ctx = ctx;
    int r = create_ssl(t, context, to->host)
                ? log_socket_open(loop, to, nth, &socket_ops, t, &t->socket, err)
                : openssl_error(err, "cannot set up TLS");
    if (r < 0)
        log_tls_close(t);
    else
        *ret = t;
    return r;
}

bool log_tls_is_established(const struct log_tls *t) {
    return t->established;
}

bool log_tls_is_writable(const struct log_tls *t) {
    return t->established && !timer_active(&t->closing) && BIO_ctrl_pending(t->output) == 0;
}

int64_t log_tls_send(struct log_tls *t, const void *data, size_t len, struct err *err) {
    size_t written;
    ERR_clear_error();
    if (SSL_write_ex(t->ssl, data, len, &written) != 1) return openssl_error(err, "TLS error");
    int r = flush_output(t, err);
    return r < 0 ? r : t->sent_bytes + (int64_t) BIO_ctrl_pending(t->output);
}

int64_t log_tls_acknowledged(const struct log_tls *t, struct err *err) {
    const int64_t unacked = log_socket_unacked(t->socket);
    return unacked < 0 ? socket_error(err, (int) unacked) : t->sent_bytes - unacked;
}

bool log_tls_is_closing(const struct log_tls *t) {
    return timer_active(&t->closing);
}

bool log_tls_ended_cleanly(const struct log_tls *t) {
    return t->ended_cleanly;
}

bool log_tls_finish(struct log_tls *t) {
    struct err ignored = {0};
    if (!log_tls_is_writable(t)) return false;
    t->established = false;
    const bool sent = SSL_shutdown(t->ssl) >= 0 && flush_output(t, &ignored) == 0 &&
                      BIO_ctrl_pending(t->output) == 0;
    return sent && log_socket_finish(t->socket, FINISH_MS);
}

void log_tls_close(struct log_tls *t) {
    struct err ignored = {0};
    if (!t) return;
    timer_stop(&t->closing);
    if (t->established && SSL_shutdown(t->ssl) >= 0) (void) flush_output(t, &ignored);
    ERR_clear_error();
    log_socket_close(t->socket);
    SSL_free(t->ssl);
    mem_free(t);
}
