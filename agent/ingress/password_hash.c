// SPDX-License-Identifier: Apache-2.0
#include "agent/ingress/password_hash.h"

#include <dlfcn.h>
#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include "proto/base/buf.h"
#include "proto/base/str.h"
#include "proto/codec/base64.h"
#include "proto/validate/route_options.h"

#define APR1 "$apr1$"
#define SHA1_PREFIX "{SHA}"

enum { MD5_BYTES = 16, SHA1_BYTES = 20, APR1_ROUNDS = 1000, INPUT_MAX = 4096 };

static char *(*system_crypt)(const char *password, const char *setting);

int password_hash_init(struct err *err) {
    void *library = dlopen("libcrypt.so.1", RTLD_NOW);
    if (!library) library = dlopen("libcrypt.so.2", RTLD_NOW);
    void *symbol = library ? dlsym(library, "crypt") : NULL;
    if (!symbol) return err_say(err, -ENOENT, "cannot load libcrypt");
    memcpy(&system_crypt, &symbol, sizeof system_crypt);
    return 0;
}

static bool equal_in_constant_time(const char *a, const char *b) {
    return strlen(a) == strlen(b) && CRYPTO_memcmp(a, b, strlen(a)) == 0;
}

static bool md5_and_reset(struct buf *input, uint8_t ret[static MD5_BYTES]) {
    bool ok =
        !buf_error(input) && EVP_Digest(buf_str(input), input->len, ret, NULL, EVP_md5(), NULL);
    buf_reset(input);
    return ok;
}

/* The default of htpasswd is md5crypt with another prefix. libcrypt does not implement it. */
static bool apr1_digest(const char *password, const char *salt, uint8_t sum[static MD5_BYTES]) {
    size_t len = strlen(password), salt_len = strcspn(salt, "$");
    struct buf in;
    buf_init(&in, INPUT_MAX);
    buf_printf(&in, "%s%.*s%s", password, (int) salt_len, salt, password);
    bool ok = md5_and_reset(&in, sum);
    buf_printf(&in, "%s" APR1 "%.*s", password, (int) salt_len, salt);
    for (size_t i = 0; i < len; i++) buf_add(&in, &sum[i % MD5_BYTES], 1);
    for (size_t bits = len; bits; bits >>= 1) buf_add(&in, bits & 1 ? "" : password, 1);
    ok = ok && md5_and_reset(&in, sum);
    const void *ends[] = {sum, password};
    const size_t end_lens[] = {MD5_BYTES, len};
    for (unsigned i = 0; ok && i < APR1_ROUNDS; i++) {
        buf_add(&in, ends[i % 2], end_lens[i % 2]);
        if (i % 3) buf_add(&in, salt, salt_len);
        if (i % 7) buf_add(&in, password, len);
        buf_add(&in, ends[1 - i % 2], end_lens[1 - i % 2]);
        ok = md5_and_reset(&in, sum);
    }
    buf_fini(&in);
    return ok;
}

static bool apr1_matches(const char *hash, const char *password) {
    static const char digits[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    static const uint8_t order[MD5_BYTES] = {12, 6, 0, 13, 7, 1, 14, 8, 2, 15, 9, 3, 5, 10, 4, 11};
    uint8_t sum[MD5_BYTES] = {0};
    char text[32] = "", *to = text;
    unsigned pending = 0, bits = 0;
    if (!apr1_digest(password, hash + strlen(APR1), sum)) return false;
    for (size_t i = 0; i < MD5_BYTES; i++) {
        pending |= (unsigned) sum[order[i]] << bits;
        for (bits += 8; bits >= 6; bits -= 6, pending >>= 6) *to++ = digits[pending % 64];
    }
    *to = digits[pending];
    return equal_in_constant_time(text, strrchr(hash, '$') + 1);
}

static bool sha1_matches(const char *hash, const char *password) {
    uint8_t sum[SHA1_BYTES];
    char text[BASE64_SIZE(SHA1_BYTES)];
    if (!EVP_Digest(password, strlen(password), sum, NULL, EVP_sha1(), NULL)) return false;
    return equal_in_constant_time(base64_encode(sum, sizeof sum, 0, text),
                                  hash + strlen(SHA1_PREFIX));
}

bool password_hash_matches(const char *hash, const char *password) {
    if (route_check_password_hash(hash, NULL) < 0) return false;
    if (str_starts(hash, APR1)) return apr1_matches(hash, password);
    if (str_starts(hash, SHA1_PREFIX)) return sha1_matches(hash, password);
    const char *computed = system_crypt(password, hash);
    return computed && equal_in_constant_time(computed, hash);
}
