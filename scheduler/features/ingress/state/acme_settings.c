// SPDX-License-Identifier: Apache-2.0
#include "acme_settings.h"

#include <errno.h>

#include "proto/ipc/acme.h"

enum { ACME_DNS_DOMAINS_MAX = 64 };

static const char *provider_of(const Orlop__Routing *r) {
    return r->acme_dns ? r->acme_dns->provider : "";
}

Orlop__StoredRouting acme_settings_merge(const Orlop__StoredRouting *old,
                                         const Orlop__RouteSetRequest *r) {
    Orlop__StoredRouting m = *old;
    m.routing = r->wanted;
    if (!m.account_key.len) {
        m.account_key = r->account_key;
        m.thumbprint = r->thumbprint;
    }
    if (!r->wanted) return m;
    if (r->dns_credentials.len || !str_eq(provider_of(old->routing), provider_of(r->wanted)))
        m.dns_credentials = r->dns_credentials;
    if (r->eab_key.len || !str_eq(old->routing->acme_eab_id, r->wanted->acme_eab_id))
        m.eab_key = r->eab_key;
    return m;
}

static bool is_ascii_word(const char *s, size_t size) {
    size_t n = 0;
    while (s[n] > ' ' && s[n] < 0x7f) n++;
    return !s[n] && n < size;
}

/* TEXT must consist of NAME=VALUE lines. Each NAME becomes a file name. */
static bool is_valid_credentials_text(const ProtobufCBinaryData *text) {
    size_t name_len = 0;
    bool in_value = false;
    for (size_t i = 0; i < text->len; i++) {
        char c = (char) text->data[i];
        if (!c) return false;
        if (in_value || (c == '=' && name_len)) {
            in_value = c != '\n';
            name_len = 0;
        } else if (!strchr("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_", c) ||
                   ++name_len == ACME_NAME_MAX / 2) {
            return false;
        }
    }
    return !name_len && text->len < ACME_CREDENTIALS_MAX;
}

static int check_dns_settings(const Orlop__AcmeDns *dns, const ProtobufCBinaryData *credentials,
                              struct err *why) {
    if (!dns)
        return credentials->len ? err_say(why, -EINVAL, "DNS credentials need a provider") : 0;
    if (route_check_host(dns->provider, NULL) < 0)
        return err_say(why, -EINVAL, "invalid DNS provider \"%.40s\": `lego dnshelp` lists them",
                       dns->provider);
    if (!is_ascii_word(dns->resolver, ACME_NAME_MAX))
        return err_say(why, -EINVAL, "invalid DNS resolver: use HOST or HOST:PORT");
    if (!is_valid_credentials_text(credentials))
        return err_say(why, -EINVAL,
                       "DNS credentials must be at most %d KiB of NAME=VALUE lines, with "
                       "upper-case names",
                       ACME_CREDENTIALS_MAX >> 10);
    if (dns->n_domains > ACME_DNS_DOMAINS_MAX)
        return err_say(why, -EINVAL, "at most %d domains can use the DNS challenge",
                       ACME_DNS_DOMAINS_MAX);
    int e = 0;
    for (size_t i = 0; !e && i < dns->n_domains; i++) e = route_check_host(dns->domains[i], why);
    return e;
}

int acme_settings_check(const Orlop__StoredRouting *m, struct err *why) {
    const Orlop__Routing *r = m->routing;
    if (!is_ascii_word(r->acme_server, ACME_URL_MAX) ||
        (*r->acme_server && !str_starts(r->acme_server, "https://")))
        return err_say(why, -EINVAL, "the ACME server's URL must begin with https://");
    if (!is_ascii_word(r->acme_email, ACME_EMAIL_MAX) ||
        (*r->acme_email && !strchr(r->acme_email, '@')))
        return err_say(why, -EINVAL, "invalid e-mail address \"%.80s\"", r->acme_email);
    if (strlen(r->acme_root) >= ACME_ROOT_MAX)
        return err_say(why, -EINVAL, "the ACME server's root certificate exceeds %d KiB",
                       ACME_ROOT_MAX >> 10);
    if (m->account_key.len >= ACME_KEY_MAX || strlen(m->thumbprint) >= ROUTE_CERT_THUMBPRINT_MAX)
        return err_say(why, -EINVAL, "invalid ACME account key");
    if (!str_empty(m->challenge_token) && !acme_is_token(m->challenge_token))
        return err_say(why, -EINVAL, "invalid ACME challenge token");
    if (!*r->acme_eab_id != !m->eab_key.len)
        return err_say(why, -EINVAL, "external account binding needs both a key ID and a key");
    if (!is_ascii_word(r->acme_eab_id, ACME_NAME_MAX) || m->eab_key.len > ACME_KEY_MAX)
        return err_say(why, -EINVAL, "invalid key ID or key for external account binding");
    return check_dns_settings(r->acme_dns, &m->dns_credentials, why);
}

bool acme_settings_use_dns(const Orlop__Routing *r, const char *host) {
    if (!r->acme_dns) return false;
    for (size_t i = 0; i < r->acme_dns->n_domains; i++) {
        const char *domain = r->acme_dns->domains[i];
        if (str_eq(host, domain) ||
            (str_ends(host, domain) && host[strlen(host) - strlen(domain) - 1] == '.'))
            return true;
    }
    return *host == '*';
}

bool acme_settings_can_order(const Orlop__Routing *r, const char *host) {
    return *r->acme_server && (*host != '*' || r->acme_dns);
}
