// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/cipher.h"

#include <errno.h>
#include <limits.h>
#include <openssl/evp.h>

static int apply_keystream(const struct snapstore_cipher *c, uint8_t *to, const uint8_t *from,
                           size_t n, struct err *err) {
    int done;
    bool ok = n <= INT_MAX && EVP_EncryptUpdate(c->ctx, to, &done, from, (int) n) == 1;
    return ok ? 0 : err_set(err, -EIO, "cannot encrypt the snapshot");
}

static int read_decrypted(void *ctx, void *data, size_t n, struct err *err) {
    const struct snapstore_cipher *c = ctx;
    int r = c->below.read(c->below.ctx, data, n, err);
    return r < 0 ? r : apply_keystream(c, data, data, n, err);
}

static int write_encrypted(void *ctx, const void *data, size_t n, struct err *err) {
    const struct snapstore_cipher *c = ctx;
    uint8_t encrypted[4096];
    int r = 0;
    for (size_t at = 0; r == 0 && at < n; at += sizeof encrypted) {
        size_t len = n - at < sizeof encrypted ? n - at : sizeof encrypted;
        r = apply_keystream(c, encrypted, (const uint8_t *) data + at, len, err);
        if (r == 0) r = c->below.write(c->below.ctx, encrypted, len, err);
    }
    return r;
}

int snapstore_cipher_init(struct snapstore_cipher *c, const uint8_t key[static SNAPSTORE_KEY_BYTES],
                          struct snapstore_pipe *pipe, struct err *err) {
    static const uint8_t counter[16];
    *c = (struct snapstore_cipher){.below = *pipe, .ctx = EVP_CIPHER_CTX_new()};
    if (!c->ctx || EVP_EncryptInit_ex(c->ctx, EVP_aes_256_ctr(), NULL, key, counter) != 1)
        return err_set(err, -ENOMEM, "cannot encrypt the snapshot");
    *pipe = (struct snapstore_pipe){.read = read_decrypted, .write = write_encrypted, .ctx = c};
    return 0;
}

void snapstore_cipher_fini(struct snapstore_cipher *c) {
    EVP_CIPHER_CTX_free(c->ctx);
    c->ctx = NULL;
}
