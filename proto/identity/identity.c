// SPDX-License-Identifier: Apache-2.0
#include "identity.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "identity_internal.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"

enum { FILE_MAX = 64 << 10 };

static int parse_identity(struct identity *id, const char *cas, const char *cert, const char *key,
                          struct err *err) {
    id->cas = cert__parse_all(cas);
    if (!id->cas) return err_set(err, -ENOMEM, "cannot read the CAs");
    if (sk_X509_num(id->cas) == 0) return err_say(err, -EBADMSG, "no CA certificate found");
    if (!cert) return 0;
    id->certs = cert__parse_all(cert);
    id->key = cert__parse_key(key);
    if (!id->certs || sk_X509_num(id->certs) == 0 || !id->key)
        return err_say(err, -EBADMSG, "the certificate or its key is damaged");
    X509 *own = sk_X509_value(id->certs, 0);
    if (X509_check_private_key(own, id->key) != 1) {
        ERR_clear_error();
        return err_say(err, -EBADMSG, "the certificate does not belong to its key");
    }
    cert__inspect(own, &id->info);
    return 0;
}

int identity_new(const char *cas, const char *cert, const char *key, struct identity **ret,
                 struct err *err) {
    struct identity *id = mem_zalloc(sizeof *id);
    if (!id) return err_set(err, -ENOMEM, "cannot read the TLS certificate and key");
    int r = parse_identity(id, cas, cert, key, err);
    if (r < 0)
        identity_free(id);
    else
        *ret = id;
    return r;
}

int identity_new_pinned(const uint8_t pin[static CERT_PIN_LEN], struct identity **ret,
                        struct err *err) {
    struct identity *id = mem_zalloc(sizeof *id);
    if (!id) return err_set(err, -ENOMEM, "cannot create a TLS identity");
    memcpy(id->pin, pin, sizeof id->pin);
    id->pinned = true;
    *ret = id;
    return 0;
}

void identity_free(struct identity *id) {
    if (!id) return;
    sk_X509_pop_free(id->cas, X509_free);
    sk_X509_pop_free(id->certs, X509_free);
    EVP_PKEY_free(id->key);
    mem_free(id);
}

const struct cert_info *identity_info(const struct identity *id) {
    return &id->info;
}

int identity_export_key_pem(const struct identity *id, char **ret_key, struct err *err) {
    return cert__write_key(id->key, ret_key, err);
}

size_t identity_n_cas(const struct identity *id) {
    int n = id->cas ? sk_X509_num(id->cas) : 0;
    return n > 0 ? (size_t) n : 0;
}

/* --- files ----------------------------------------------------------------------------------- */

static int read_text(int dir, const char *name, char **ret, struct err *err) {
    int r = fd_read_file(dir, name, FILE_MAX, ret, NULL);
    return r < 0 ? err_set(err, r, "cannot read cluster/%s", name) : 0;
}

int identity_load(const char *path, struct identity **ret, struct err *err) {
    auto_fd int dir = open(path, OS_OPEN_HANDLE | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    auto_free char *cas = NULL;
    char *own = NULL;
    int r = read_text(dir, "node.pem", &own, err);
    if (!r) r = read_text(dir, "ca.pem", &cas, err);
    if (!r && (r = identity_new(cas, own, own, ret, err)) < 0) err_wrap(err, r, "%s", path);
    cert_wipe_and_free_key(own);
    return r;
}

int identity_save(const char *path, const char *cas, const char *cert, const char *key,
                  struct err *err) {
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    r = fd_replace_file(dir, "ca.pem", cas, strlen(cas), 0600);
    if (r < 0) return err_set(err, r, "cannot write %s/ca.pem", path);
    char *both = mem_printf("%s%s", cert, key);
    if (!both) return err_set(err, -ENOMEM, "cannot write %s/node.pem", path);
    r = fd_replace_file(dir, "node.pem", both, strlen(both), 0600);
    cert_wipe_and_free_key(both);
    return r < 0 ? err_set(err, r, "cannot write %s/node.pem", path) : 0;
}
