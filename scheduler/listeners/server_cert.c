// SPDX-License-Identifier: Apache-2.0
#include "server_cert.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/identity.h"
#include "scheduler/cluster/sign.h"

enum { NAMES_MAX = 4096, DAY_S = 86400 };

/* False: HOST is neither a name nor an address. */
static bool add_subject_alt_name(struct buf *b, const char *host) {
    struct in6_addr parsed;
    bool ip = inet_pton(AF_INET, host, &parsed) == 1 || inet_pton(AF_INET6, host, &parsed) == 1;
    const char *name = host + (str_starts(host, "*.") ? strlen("*.") : 0);
    size_t n = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-");
    if (!ip && (!n || name[n])) return false;
    buf_printf(b, ",%s:%s", ip ? "IP" : "DNS", host);
    return true;
}

int server_cert_init(struct server_cert *f, const char *setting, const char *names,
                     struct err *err) {
    struct buf b;
    char host[HOST_MAX];
    bool good = true;
    buf_init(&b, NAMES_MAX / 2);
    buf_puts(&b, "DNS:localhost");
    for (const char *at = names; good && *at; at += 1 + strcspn(at + 1, ",")) {
        snprintf(host, sizeof host, "%.*s", (int) strcspn(at + 1, ","), at + 1);
        good = add_subject_alt_name(&b, host);
    }
    *f = (struct server_cert){.more = buf_take(&b)};
    if (!good) return err_say(err, -EINVAL, "%s: invalid host name '%.64s'", setting, host);
    return f->more ? 0 : err_say(err, -E2BIG, "%s has too many names", setting);
}

/* A dual-stack socket reports IPv4 addresses as ::ffff:a.b.c.d, so that prefix is removed. */
static void add_own_address(struct buf *b, int fd) {
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    char text[INET6_ADDRSTRLEN] = "";
    if (getsockname(fd, (struct sockaddr *) &a, &len) == 0)
        (void) uv_ip_name((const struct sockaddr *) &a, text, sizeof text); /* "" on failure */
    (void) add_subject_alt_name(b, str_starts(text, "::ffff:") ? text + strlen("::ffff:") : text);
}

static char *build_subject_alt_names(const struct server_cert *f, const struct state *s, int fd) {
    struct buf b;
    char host[HOST_MAX] = "";
    buf_init(&b, NAMES_MAX);
    buf_puts(&b, f->more);
    add_own_address(&b, fd);
    if (gethostname(host, sizeof host - 1) == 0) (void) add_subject_alt_name(&b, host);
    for (size_t i = 0; i < s->n_members; i++)
        (void) add_subject_alt_name(&b, host_of(s->members[i].address, host, NULL));
    return buf_take(&b);
}

static int issue_certificate(const Orlop__StoredCa *ca, const char *trusted, const char *names,
                             bool public, struct tls_contexts *ret, struct err *err) {
    auto_free char *cert = NULL, *chain = NULL;
    struct identity *id = NULL;
    char *key = NULL;
    int r = cert_new_key(&key, err);
    if (r == 0)
        r = cert_issue_server(ca->cert, ca->key, key, names, clock_unix_ms() / 1000, &cert, err);
    if (r == 0 && !(chain = mem_printf("%s%s", cert, ca->joined)))
        r = err_set(err, -ENOMEM, "cannot sign a certificate");
    if (r == 0 && !public) r = identity_new(trusted, chain, key, &id, err);
    if (r == 0)
        r = public ? tls_contexts_init_from_pem(ret, chain, key, err)
                   : tls_contexts_init(ret, id, err);
    identity_free(id);
    cert_wipe_and_free_key(key);
    return r;
}

int server_cert_update(struct server_cert *f, const struct state *s, int fd, struct err *err) {
    const Orlop__StoredCa *ca = identities_ca(s);
    struct tls_contexts next;
    if (!ca) return err_say(err, -ENOKEY, "the cluster has no CA; run 'orlop init' first");
    auto_free char *trusted = sign_trusted_ca_bundle(s), *names = build_subject_alt_names(f, s, fd);
    if (!trusted || !names) return err_set(err, -ENOMEM, "cannot sign a certificate");
    const uint64_t parts[] = {str_hash(trusted, strlen(trusted)), str_hash(names, strlen(names)),
                              (uint64_t) (clock_unix_ms() / 1000 / DAY_S)};
    uint64_t mark = str_hash(parts, sizeof parts);
    if (f->tls.listen && mark == f->mark) return 0;
    int r = issue_certificate(ca, trusted, names, f->public, &next, err);
    if (r < 0) return r;
    tls_contexts_fini(&f->tls);
    f->tls = next;
    f->mark = mark;
    return 0;
}

void server_cert_fini(struct server_cert *f) {
    tls_contexts_fini(&f->tls);
    mem_free(f->more);
}
