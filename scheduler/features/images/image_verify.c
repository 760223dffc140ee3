// SPDX-License-Identifier: Apache-2.0
/* No JSON parser is needed: a manifest is only scanned after its hash has been verified. */
#include "image_verify.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/hex.h"

enum { HASH_LEN = 32, DIGEST_MAX = sizeof "sha256:" + 2 * HASH_LEN };

static bool digest_of(const void *data, size_t n, char ret[static DIGEST_MAX]) {
    uint8_t hash[HASH_LEN];
    if (EVP_Digest(data, n, hash, NULL, EVP_sha256(), NULL) != 1) return false;
    hex_encode(hash, HASH_LEN, stpcpy(ret, "sha256:"));
    return true;
}

struct text {
    const uint8_t *p;
    size_t n;
};

static bool text_equals(struct text t, const char *word) {
    return t.n == strlen(word) && memcmp(t.p, word, t.n) == 0;
}

/* Whether .config.digest in JSON is literally DIGEST. Escapes are not decoded. */
static bool has_config_digest(struct text json, const char *digest) {
    struct text last = {0}, keys[2] = {0};
    size_t depth = 0;
    for (size_t i = 0; i < json.n; i++) {
        uint8_t c = json.p[i];
        if (c == '{' || c == '[') depth++;
        if (c == '}' || c == ']') depth--;
        if (c == ':' && (depth == 1 || depth == 2)) keys[depth - 1] = last;
        if (c == ',' && depth <= 2) keys[1].n = 0;
        if (c != '"') continue;
        size_t from = ++i;
        while (i < json.n && json.p[i] != '"') i += json.p[i] == '\\' ? 2 : 1;
        if (i >= json.n) return false;
        last = (struct text){json.p + from, i - from};
        if (depth == 2 && text_equals(keys[0], "config") && text_equals(keys[1], "digest"))
            return text_equals(last, digest);
    }
    return false;
}

bool image_verify_config(const Orlop__ImageInfo *m) {
    char digest[DIGEST_MAX];
    const struct text manifest = {m->manifest.data, m->manifest.len};
    return digest_of(manifest.p, manifest.n, digest) && strcmp(digest, m->digest) == 0 &&
           digest_of(m->config_json, strlen(m->config_json), digest) &&
           has_config_digest(manifest, digest);
}
