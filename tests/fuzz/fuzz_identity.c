// SPDX-License-Identifier: Apache-2.0
/* What somebody without a certificate sends to get one, and what lies in STATE/cluster and STATE/raft:
 * requests, certificates, tokens, sealed bytes; and encrypted backups. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/identity/age.h"
#include "proto/identity/identity.h"
#include "proto/identity/route_cert.h"
#include "proto/identity/seal.h"
#include "proto/identity/token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_token(const char *text) {
    struct token t;
    char again[TOKEN_TEXT_MAX];
    if (token_parse(text, &t, NULL) < 0) return;
    token_format(&t, again);
    const char *printed = again;
    if (strncmp(text, "\xef\xbb\xbf", 3) == 0) text += 3;
    for (; *text; text++) /* blanks and line breaks mean nothing */
        if (!strchr(" \t\r\n", *text)) ensure(*text == *printed++);
    ensure(!*printed);
}

static void read_pem(const char *text) {
    struct cert_info info;
    struct identity *id;
    uint8_t key[CERT_KEY_LEN], pin[CERT_PIN_LEN];
    (void) cert_csr_key_hash(text, key, NULL);
    (void) cert_pem_fingerprint(text, pin, NULL);
    struct site_times times;
    struct buf clean;
    buf_init(&clean, 1 << 20);
    if (route_cert_validate_and_normalize(text, strlen(text), "shop.test", &times, &clean, NULL) ==
        0)
        ensure(!strstr(clean.data, "\n\n") && !strchr(clean.data, ';'));
    buf_fini(&clean);
    char renewal_id[ROUTE_CERT_ID_MAX];
    route_cert_acme_renewal_id(text, strlen(text), renewal_id);
    ensure(!strpbrk(renewal_id, "/?#% \r\n")); /* it becomes part of a URL */
    struct err why = {0};
    ensure(route_cert_check_chain(text, strlen(text), 1800000000, true, &why) >= 0 || *why.text);
    if (cert_inspect(text, &info, NULL) == 0) ensure(strlen(info.name) <= CERT_NAME_MAX);
    if (identity_new(text, text, text, &id, NULL) == 0) identity_free(id);
}

/* Nobody has the key: it opens never, and plain bytes are passed over. */
static void open_sealed(const uint8_t *data, size_t size) {
    static struct seal *s;
    static char dir[] = "/tmp/fuzz-identity-XXXXXX";
    uint8_t key[SEAL_KEY_LEN], *plain;
    size_t n;
    if (!s) {
        ensure(mkdtemp(dir) && seal_new(dir, &s, NULL) == 0 &&
               seal_get_or_create_key(s, key, NULL) == 0);
        ensure(fd_remove_tree(AT_FDCWD, dir) == 0); /* it has read it */
    }
    int r = seal_decrypt(s, data, size, &plain, &n, NULL);
    ensure(!plain && (r < 0) == (size > 0 && data[0] == 0));
}

/* An encrypted backup. The passphrase's own key would cost a second for each input. */
static void open_backup(const uint8_t *data, size_t size) {
    static struct age_keys who;
    uint8_t *plain;
    size_t n;
    if (!who.n_keys)
        ensure(
            age_add_private_key(&who,
                                "AGE-SECRET-KEY-1WGPKPQ9DJA68HGFDEK0S6R0L2LSNNZ44JQ080WRNCG2W392LZ"
                                "LTS70YRA9",
                                NULL) == 0);
    if (age_decrypt(data, size, &who, &plain, &n, NULL) < 0) return;
    ensure(n < size && age_detect_encryption(data, size) != AGE_OPEN);
    mem_free(plain);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    char *text = mem_strndup((const char *) data, size);
    read_token(text);
    read_pem(text);
    open_sealed(data, size);
    open_backup(data, size);
    mem_free(text);
    return 0;
}
