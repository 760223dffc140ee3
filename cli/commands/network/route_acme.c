// SPDX-License-Identifier: Apache-2.0
#include "route_acme.h"

#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/codec/base64.h"
#include "proto/ipc/acme.h"
#include "proto/model/credentials_file.h"

static char *copy_or_empty_if_none(struct arena *a, const char *text) {
    return need(arena_strdup(a, str_eq(text, "none") ? "" : text));
}

static char *strip_space(char *text) {
    text += strspn(text, " \t\r\n");
    for (size_t n = strlen(text); n && strchr(" \t\r\n", text[n - 1]);) text[--n] = 0;
    return text;
}

static char *strip_quotes(char *text) {
    size_t n = strlen(text = strip_space(text));
    if (n < 2 || !strchr("\"'", *text) || text[n - 1] != *text) return text;
    text[n - 1] = 0;
    return text + 1;
}

/* Prints an error and returns NULL on failure. */
static char *read_secret_text(const char *file, struct arena *a) {
    auto_free char *text = NULL;
    struct err err = {0};
    if (text_read(file, (size_t) 4 * ACME_CREDENTIALS_MAX, TEXT_STRICT, &text, &err) == 0)
        return need(arena_strdup(a, text));
    (void) cli_fail(EXIT_FAILED, "cannot read %s: %s", file, err.text);
    return NULL;
}

static int read_dns_credentials(const char *file, struct arena *a, ProtobufCBinaryData *ret) {
    struct credentials_file lines = {.rest = read_secret_text(file, a)};
    struct err err = {0};
    if (!lines.rest) return EXIT_FAILED;
    size_t size = strlen(lines.rest) + 2, len = 0;
    char *out = need(arena_alloc(a, size));
    const char *name, *value;
    while (credentials_file_next(&lines, &name, &value, &err) > 0)
        len += (size_t) snprintf(out + len, size - len, "%s=%s\n", name, value);
    if (err.code) return cli_fail(EXIT_FAILED, "%s:%u: %s", file, lines.line, err.text);
    *ret = (ProtobufCBinaryData){len, (uint8_t *) out};
    return len ? 0 : cli_fail(EXIT_FAILED, "%s has no variables", file);
}

static int read_eab_key(const char *file, struct arena *a, ProtobufCBinaryData *ret) {
    char *text = read_secret_text(file, a);
    if (!text) return EXIT_FAILED;
    text = strip_quotes(text);
    const size_t n = strlen(text);
    uint8_t *key = need(arena_alloc(a, n + 1));
    const ssize_t len = base64_decode(text, n, BASE64_JOSE, key, n);
    *ret = (ProtobufCBinaryData){len > 0 ? (size_t) len : 0, key};
    if (len > 0) return 0;
    return cli_fail(EXIT_FAILED, "%s must contain only the HMAC key, in base64url", file);
}

static int apply_dns_options(const struct route_acme_options *o, struct arena *a,
                             Orlop__RouteSetRequest *q) {
    Orlop__AcmeDns *dns = q->wanted->acme_dns;
    if (o->provider) {
        if (!dns) orlop__acme_dns__init(dns = need(arena_alloc(a, sizeof *dns)));
        dns->provider = copy_or_empty_if_none(a, o->provider);
        if (!*dns->provider) dns = NULL;
        q->wanted->acme_dns = dns;
    }
    if (!o->credentials && !o->resolver && !o->domains.n) return 0;
    if (!dns) return cli_fail(EXIT_FAILED, "no DNS provider is set: add --dns PROVIDER");
    if (o->resolver) dns->resolver = copy_or_empty_if_none(a, o->resolver);
    if (o->domains.n) {
        dns->domains = o->domains.v;
        dns->n_domains = o->domains.n == 1 && str_eq(o->domains.v[0], "none") ? 0 : o->domains.n;
    }
    return o->credentials ? read_dns_credentials(o->credentials, a, &q->dns_credentials) : 0;
}

bool route_acme_has_options(const struct route_acme_options *o) {
    return o->provider || o->credentials || o->resolver || o->eab_id || o->eab_key || o->domains.n;
}

int route_acme_apply(const struct route_acme_options *o, const Orlop__Routing *old, struct arena *a,
                     Orlop__RouteSetRequest *q) {
    if (o->eab_id) {
        q->wanted->acme_eab_id = copy_or_empty_if_none(a, o->eab_id);
    } else if (*old->acme_eab_id && *old->acme_server &&
               !str_eq(old->acme_server, q->wanted->acme_server)) {
        fputs("orlop: clearing the previous ACME server's external account binding\n", stderr);
        q->wanted->acme_eab_id = copy_or_empty_if_none(a, "");
    }
    int r = o->eab_key ? read_eab_key(o->eab_key, a, &q->eab_key) : 0;
    return r ? r : apply_dns_options(o, a, q);
}

void route_acme_print(const Orlop__Routing *r) {
    Orlop__AcmeDns *dns = r->acme_dns;
    if (*r->acme_eab_id) {
        str_make_printable(str_writable(r->acme_eab_id), "");
        printf("external account: %s\n", r->acme_eab_id);
    }
    if (!dns) return;
    str_make_printable(str_writable(dns->provider), "");
    str_make_printable(str_writable(dns->resolver), "");
    printf("DNS challenge: %s, for wildcards", dns->provider);
    for (size_t i = 0; i < dns->n_domains; i++) {
        str_make_printable(str_writable(dns->domains[i]), "");
        printf(", %s", dns->domains[i]);
    }
    printf("%s%s\n", *dns->resolver ? "; resolver: " : "", dns->resolver);
}
