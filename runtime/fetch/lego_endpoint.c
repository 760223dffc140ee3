// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/lego_endpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>

#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/identity/route_cert.h"
#include "proto/validate/route.h"

enum {
    ENDPOINT_MESSAGE_MAX = 4096,
    ENDPOINT_IO_S = 30,
    ENDPOINT_HOLD_MS = 5000, /* well below lego's timeout for a response */
};

int lego_endpoint_open(struct lego_endpoint *e, struct err *err) {
    static char pem[ROUTE_PEM_MAX];
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof at;
    e->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (e->listener < 0 || bind(e->listener, (struct sockaddr *) &at, len) < 0 ||
        listen(e->listener, SOMAXCONN) < 0 ||
        getsockname(e->listener, (struct sockaddr *) &at, &len) < 0)
        return err_set(err, -errno, "cannot listen on 127.0.0.1 for lego");
    e->port = ntohs(at.sin_port);
    (void) snprintf(e->url, sizeof e->url, "https://127.0.0.1:%u", e->port);

    int r = route_cert_self_sign("127.0.0.1", clock_unix_ms() / 1000, pem, sizeof pem);
    if (!r) r = fd_replace_file(AT_FDCWD, LEGO_ENDPOINT_PEM, pem, strlen(pem), 0600);
    e->tls = r ? NULL : SSL_CTX_new(TLS_server_method());
    if (e->tls && SSL_CTX_use_certificate_chain_file(e->tls, LEGO_ENDPOINT_PEM) == 1 &&
        SSL_CTX_use_PrivateKey_file(e->tls, LEGO_ENDPOINT_PEM, SSL_FILETYPE_PEM) == 1)
        return 0;
    return err_set(err, r ? r : -ENOMEM, "cannot set up TLS for lego");
}

static void write_authorization(const struct lego_endpoint *e, struct buf *out) {
    struct pollfd validated = {.fd = e->validated, .events = POLLIN};
    bool done = e->published && poll(&validated, 1, ENDPOINT_HOLD_MS) > 0;
    bool wildcard = str_starts(e->host, "*.");
    buf_printf(out,
               "{\"status\":\"%s\",\"wildcard\":%s,"
               "\"identifier\":{\"type\":\"dns\",\"value\":\"%s\"},"
               "\"challenges\":[{\"type\":\"dns-01\",\"status\":\"pending\","
               "\"url\":\"%s/challenge\",\"token\":\"%s\"}]}",
               done ? "deactivated" : "pending", wildcard ? "true" : "false",
               e->host + (wildcard ? 2 : 0), e->url, e->token);
}

static void write_mock_acme_response(struct lego_endpoint *e, const char *request,
                                     struct buf *out) {
    if (str_starts(request, "GET / ")) {
        buf_printf(out,
                   "{\"newNonce\":\"%s/nonce\",\"newAccount\":\"%s/account\","
                   "\"newOrder\":\"%s/order\"}",
                   e->url, e->url, e->url);
    } else if (str_starts(request, "POST /account ")) {
        buf_puts(out, "{\"status\":\"valid\"}");
    } else if (str_starts(request, "POST /order ")) {
        buf_printf(out,
                   "{\"status\":\"pending\",\"identifiers\":[{\"type\":\"dns\",\"value\":\"%s\"}],"
                   "\"authorizations\":[\"%s/authorization\"]}",
                   e->host, e->url);
    } else if (str_starts(request, "POST /authorization ")) {
        write_authorization(e, out);
    } else if (str_starts(request, "POST /challenge ")) {
        e->published = true;
        buf_puts(out, "{\"status\":\"processing\"}");
    }
}

/* The request line, which is in the first TLS record, determines the response. */
static void respond_to_lego(struct lego_endpoint *e, SSL *tls) {
    char text[ENDPOINT_MESSAGE_MAX] = "";
    struct buf body;
    if (SSL_accept(tls) != 1 || SSL_read(tls, text, sizeof text - 1) <= 0) return;
    buf_init(&body, sizeof text / 2);
    write_mock_acme_response(e, text, &body);
    int n = snprintf(text, sizeof text,
                     "HTTP/1.1 200 OK\r\nConnection: close\r\nReplay-Nonce: none\r\n"
                     "Location: %s/account\r\nLink: <%s/authorization>;rel=\"up\"\r\n"
                     "Content-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                     e->url, e->url, body.len, buf_str(&body));
    buf_fini(&body);
    if (SSL_write(tls, text, n) != n) return;
    while (SSL_read(tls, text, sizeof text) > 0) {
    } /* unread data would reset the connection */
}

bool lego_endpoint_serve_one_request(struct lego_endpoint *e, int lego) {
    struct pollfd fds[] = {{.fd = lego, .events = POLLIN}, {.fd = e->listener, .events = POLLIN}};
    const struct timeval timeout = {.tv_sec = ENDPOINT_IO_S};
    if (poll(fds, 2, -1) < 0 || fds[0].revents) return false;
    auto_fd int fd = accept4(e->listener, NULL, NULL, SOCK_CLOEXEC);
    SSL *tls = fd < 0 ? NULL : SSL_new(e->tls);
    if (tls && setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
        SSL_set_fd(tls, fd) == 1)
        respond_to_lego(e, tls);
    SSL_free(tls);
    return true;
}
