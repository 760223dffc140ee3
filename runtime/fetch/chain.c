// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/chain.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <string.h>

#include "proto/base/str.h"
#include "proto/identity/openssl.h"

enum { CHAIN_MAX = 32 };

/* BODY is a TLS Certificate message, to which TLS 1.3 adds a context and extensions. OpenSSL
 * validates the lengths later. */
static bool chain_is_cheap_to_verify(const uint8_t *body, size_t len, bool tls13) {
    size_t n = 0;
    for (size_t at = (tls13 ? 1 + (size_t) body[0] : 0) + 3; at + 3 <= len; n++) {
        at += 3 + ((size_t) body[at] << 16 | (size_t) body[at + 1] << 8 | body[at + 2]);
        if (tls13 && at + 2 <= len) at += 2 + ((size_t) body[at] << 8 | body[at + 1]);
    }
    return n <= CHAIN_MAX && !cert__has_explicit_curve_params(body, len);
}

/* This callback cannot reject a message, so it corrupts it, as in proto/bus/tls.c. */
static void reject_expensive_chain(int sent, int, int type, const void *message, size_t len,
                                   SSL *ssl, void *why) {
    uint8_t *m = (uint8_t *) (uintptr_t) message;
    if (sent || type != SSL3_RT_HANDSHAKE || len <= SSL3_HM_HEADER_LENGTH ||
        m[0] != SSL3_MT_CERTIFICATE)
        return;
    uint8_t *body = m + SSL3_HM_HEADER_LENGTH;
    len -= SSL3_HM_HEADER_LENGTH;
    if (chain_is_cheap_to_verify(body, len, SSL_version(ssl) >= TLS1_3_VERSION)) return;
    memset(body, 0xff, len);
    (void) err_say(why, -EKEYREJECTED,
                   "server certificates rejected: there are more than %d, or one has explicit "
                   "curve parameters",
                   CHAIN_MAX);
}

static CURLcode install_tls_message_callback(CURL *curl, void *context, void *why) {
    (void) curl;
    SSL_CTX_set_msg_callback(context, reject_expensive_chain);
    SSL_CTX_set_msg_callback_arg(context, why);
#ifdef SSL_OP_NO_RX_CERTIFICATE_COMPRESSION /* reject_expensive_chain() cannot inspect compressed chains */
    SSL_CTX_set_options(context, SSL_OP_NO_RX_CERTIFICATE_COMPRESSION);
#endif
    return CURLE_OK;
}

static bool has_openssl;

/* Runs once, because curl_version_info() writes to static memory. */
static void detect_openssl(void) {
    const char *library = curl_version_info(CURLVERSION_NOW)->ssl_version;
    has_openssl = library && str_starts(library, "OpenSSL/");
}

void fetch_reject_costly_cert_chains(CURL *curl, struct err *why) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, detect_openssl);
    if (!has_openssl) return;
    (void) curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, install_tls_message_callback);
    (void) curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, why);
}
