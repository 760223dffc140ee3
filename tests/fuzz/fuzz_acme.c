// SPDX-License-Identifier: Apache-2.0
/* The responses of an ACME server during one order. The first byte selects the kind of order. Each following line is a
 * response: "STATUS|RETRY-AFTER|LOCATION|BODY". Waits are bounded, and an order ends with a certificate or a reason. */
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/identity/openssl.h"
#include "runtime/fetch/acme.h"
#include "runtime/fetch/lego.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
typeof(curl_easy_setopt) __wrap_curl_easy_setopt;
typeof(curl_easy_perform) __wrap_curl_easy_perform;
typeof(curl_easy_getinfo) __wrap_curl_easy_getinfo;
typeof(curl_easy_header) __wrap_curl_easy_header;
typeof(poll) __wrap_poll;

static struct {
    char *rest, *status, *retry_after, *location;
    curl_write_callback write;
    void *ctx;
} server;

CURLcode __wrap_curl_easy_setopt(CURL *curl, CURLoption option, ...) {
    va_list args;
    (void) curl;
    va_start(args, option);
    if (option == CURLOPT_WRITEFUNCTION) server.write = va_arg(args, curl_write_callback);
    if (option == CURLOPT_WRITEDATA) server.ctx = va_arg(args, void *);
    if (option == CURLOPT_URL) ensure(strlen(va_arg(args, char *)) < ACME_URL_MAX);
    va_end(args);
    return CURLE_OK;
}

CURLcode __wrap_curl_easy_perform(CURL *) {
    char *body = strsep(&server.rest, "\n");
    if (!body) return CURLE_PEER_FAILED_VERIFICATION; /* not retried */
    server.status = strsep(&body, "|");
    server.retry_after = strsep(&body, "|");
    server.location = strsep(&body, "|");
    if (!body) return CURLE_RECV_ERROR;
    return server.write(body, 1, strlen(body), server.ctx) == strlen(body) ? CURLE_OK
                                                                           : CURLE_WRITE_ERROR;
}

CURLcode __wrap_curl_easy_getinfo(CURL *curl, CURLINFO info, ...) {
    va_list args;
    (void) curl;
    ensure(info == CURLINFO_RESPONSE_CODE);
    va_start(args, info);
    *va_arg(args, long *) = strtol(server.status, NULL, 10);
    va_end(args);
    return CURLE_OK;
}

CURLHcode __wrap_curl_easy_header(CURL *, const char *name, size_t, unsigned, int,
                                  struct curl_header **ret) {
    static struct curl_header header;
    header.value =
        str_eq(name, "Retry-After") ? server.retry_after : server.location; /* also the nonce */
    *ret = &header;
    return *header.value ? CURLHE_OK : CURLHE_MISSING;
}

int __wrap_poll(struct pollfd *fds, nfds_t n, int ms) {
    ensure(!fds && !n && ms > 0 && ms <= ACME_ORDER_MS + ACME_PROPAGATION_MS);
    return 0;
}

/* The token becomes part of a JSON text without escaping. */
bool lego_publish_dns_record(int, const char *token, char error[static ACME_REFUSAL_MAX]) {
    ensure(strlen(token) < ACME_TOKEN_MAX && !strpbrk(token, "\"\\\n"));
    snprintf(error, ACME_REFUSAL_MAX, "the provider refuses");
    return *token != 'x';
}

void lego_remove_dns_record(int) {
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct acme_order order = {.server = "https://ca.test",
                                      .host = "shop.test",
                                      .current_id = "a.b",
                                      .dns.provider = "exec",
                                      .eab_key_len = 32};
    static struct acme_result result;
    static char *key;
    if (!size) return 0;
    ensure(key || cert_new_key(&key, NULL) == 0);
    snprintf(order.account_key, sizeof order.account_key, "%s", key);
    order.renewal_info = *data & 1;
    *order.eab_id = *data & 2 ? 'i' : 0;
    *order.email = *data & 4 ? 'e' : 0;
    auto_free char *text = server.rest = mem_strndup((const char *) data + 1, size - 1);
    memset(&result, 0, sizeof result);
    acme_get_cert_or_renewal_info(&order, -1, &result);
    ensure(order.renewal_info || *result.pem || *result.refusal);
    ensure(result.retry_after_s <= ACME_RETRY_AFTER_MAX_S);
    return 0;
}
