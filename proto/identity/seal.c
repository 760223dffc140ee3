// SPDX-License-Identifier: Apache-2.0
/* Format: 0x00, version, 4-byte key ID, nonce, tag, ciphertext. Nonces are random: even after 2^32 entries with one
 * key, the probability of a collision is 2^-33. */
#include "seal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/platform/os.h"

enum { VERSION = 1, NONCE_LEN = 12, TAG_LEN = 16, KEYS_FILE_MAX = 1 << 30 };

struct head {
    uint8_t zero, version;
    uint8_t name[SEAL_NAME_LEN], nonce[NONCE_LEN], tag[TAG_LEN];
};

struct seal {
    char dir[PATHS_FULL_MAX];
    size_t n;
    uint8_t (*keys)[SEAL_KEY_LEN]; /* the first one encrypts */
    EVP_CIPHER_CTX *ctx;
};

/* --- the key --------------------------------------------------------------------------------- */

void seal_key_id(const uint8_t key[static SEAL_KEY_LEN], uint8_t ret[static SEAL_NAME_LEN]) {
    uint8_t hash[EVP_MAX_MD_SIZE];
    ensure(EVP_Digest(key, SEAL_KEY_LEN, hash, NULL, EVP_sha256(), NULL) == 1);
    memcpy(ret, hash, SEAL_NAME_LEN);
}

/* Returns S->n if no key has that name. */
static size_t find_key_index(const struct seal *s, const uint8_t *name) {
    uint8_t key_name[SEAL_NAME_LEN];
    size_t i = 0;
    for (; i < s->n; i++) {
        seal_key_id(s->keys[i], key_name);
        if (memcmp(key_name, name, sizeof key_name) == 0) break;
    }
    return i;
}

static bool has_key(const struct seal *s, const uint8_t *key) {
    for (size_t i = 0; i < s->n; i++)
        if (memcmp(s->keys[i], key, SEAL_KEY_LEN) == 0) return true;
    return false;
}

/* Grows the array by MORE keys. Avoids realloc(), so that the old copy can be wiped. */
static int reserve_keys(struct seal *s, size_t more, struct err *err) {
    void *keys = mem_array(s->n + more, SEAL_KEY_LEN);
    if (!keys) return err_set(err, -ENOMEM, "cannot store the Raft log keys");
    if (s->n) memcpy(keys, s->keys, s->n * SEAL_KEY_LEN);
    if (s->n) OPENSSL_cleanse(s->keys, s->n * SEAL_KEY_LEN);
    mem_free(s->keys);
    s->keys = keys;
    return 0;
}

static int load_other_keys(struct seal *s, struct err *err) {
    char path[PATHS_FULL_MAX + 8], *data;
    size_t n;
    snprintf(path, sizeof path, "%s/keys", s->dir);
    int r = fd_read_file(AT_FDCWD, path, KEYS_FILE_MAX, &data, &n);
    if (r == -ENOENT) return 0;
    if (r < 0) return err_set(err, r, "cannot read %s", path);
    r = reserve_keys(s, n / SEAL_KEY_LEN, err);
    for (size_t i = 0; !r && i + SEAL_KEY_LEN <= n; i += SEAL_KEY_LEN)
        if (memcmp(s->keys[0], data + i, SEAL_KEY_LEN) != 0)
            memcpy(s->keys[s->n++], data + i, SEAL_KEY_LEN);
    OPENSSL_cleanse(data, n);
    mem_free(data);
    return r;
}

static int load_key(struct seal *s, struct err *err) {
    char path[PATHS_FULL_MAX + 8];
    char *data;
    size_t n;
    snprintf(path, sizeof path, "%s/key", s->dir);
    int r = fd_read_file(AT_FDCWD, path, SEAL_KEY_LEN, &data, &n);
    if (r == -ENOENT) return 0;
    if (r < 0 && r != -EFBIG) return err_set(err, r, "cannot read %s", path);
    if (r < 0 || n != SEAL_KEY_LEN) {
        if (r == 0) mem_free(data);
        return err_say(err, -EBADMSG, "%s is damaged: a key has %d bytes", path, SEAL_KEY_LEN);
    }
    memcpy(s->keys[s->n++], data, SEAL_KEY_LEN);
    OPENSSL_cleanse(data, n);
    mem_free(data);
    return load_other_keys(s, err);
}

static int save_file(const char *path, const char *name, const uint8_t *data, size_t len,
                     struct err *err) {
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    r = fd_replace_file(dir, name, data, len, 0600);
    return r < 0 ? err_set(err, r, "cannot write %s/%s", path, name) : 0;
}

int seal_save_key(const char *path, const uint8_t key[static SEAL_KEY_LEN], struct err *err) {
    return save_file(path, "key", key, SEAL_KEY_LEN, err);
}

int seal_save_other_keys(const char *path, const uint8_t *keys, size_t len, struct err *err) {
    return save_file(path, "keys", keys, len, err);
}

static int ensure_key(struct seal *s, struct err *err) {
    uint8_t key[SEAL_KEY_LEN];
    if (s->n) return 0;
    if (os_random(key, sizeof key) < 0) return err_set(err, -EIO, "cannot generate a key");
    int r = seal_save_key(s->dir, key, err);
    if (r == 0) memcpy(s->keys[s->n++], key, sizeof key);
    OPENSSL_cleanse(key, sizeof key);
    return r;
}

int seal_new(const char *dir, struct seal **ret, struct err *err) {
    struct seal *s = mem_zalloc(sizeof *s);
    if (!s) return err_set(err, -ENOMEM, "cannot read the Raft log key");
    snprintf(s->dir, sizeof s->dir, "%s", dir);
    s->ctx = EVP_CIPHER_CTX_new();
    int r =
        s->ctx ? reserve_keys(s, 1, err) : err_set(err, -ENOMEM, "cannot read the Raft log key");
    if (!r) r = load_key(s, err);
    if (r < 0)
        seal_free(s);
    else
        *ret = s;
    return r;
}

void seal_free(struct seal *s) {
    if (!s) return;
    EVP_CIPHER_CTX_free(s->ctx);
    if (s->n) OPENSSL_cleanse(s->keys, s->n * SEAL_KEY_LEN);
    mem_free(s->keys);
    mem_free(s);
}

int seal_get_or_create_key(struct seal *s, uint8_t ret[static SEAL_KEY_LEN], struct err *err) {
    int r = ensure_key(s, err);
    if (r == 0) memcpy(ret, s->keys[0], SEAL_KEY_LEN);
    return r;
}

/* --- several keys ---------------------------------------------------------------------------- */

const uint8_t *seal_other_keys(const struct seal *s, size_t *ret_len) {
    *ret_len = s->n > 1 ? (s->n - 1) * SEAL_KEY_LEN : 0;
    return (const uint8_t *) (s->keys + 1);
}

int seal_add_key(struct seal *s, const uint8_t key[static SEAL_KEY_LEN], struct err *err) {
    size_t len;
    int r = ensure_key(s, err);
    if (r < 0 || has_key(s, key)) return r;
    if ((r = reserve_keys(s, 1, err)) < 0) return r;
    memcpy(s->keys[s->n++], key, SEAL_KEY_LEN);
    const uint8_t *others = seal_other_keys(s, &len);
    r = seal_save_other_keys(s->dir, others, len, err);
    if (r < 0) OPENSSL_cleanse(s->keys[--s->n], SEAL_KEY_LEN);
    return r;
}

/* Writes all keys to `keys` before replacing `key`, so that a crash at any point loses none. */
int seal_activate_key(struct seal *s, const uint8_t name[static SEAL_NAME_LEN], struct err *err) {
    uint8_t key[SEAL_KEY_LEN];
    size_t i = find_key_index(s, name);
    if (i == s->n) return err_say(err, -ENOKEY, "this node does not have the new Raft log key");
    if (i == 0) return 0;
    memcpy(key, s->keys[i], sizeof key);
    int r = seal_save_other_keys(s->dir, (const uint8_t *) s->keys, s->n * SEAL_KEY_LEN, err);
    if (!r) r = seal_save_key(s->dir, key, err);
    if (!r) {
        memmove(s->keys + 1, s->keys, i * SEAL_KEY_LEN);
        memcpy(s->keys[0], key, sizeof key);
    }
    OPENSSL_cleanse(key, sizeof key);
    return r;
}

/* --- encryption ------------------------------------------------------------------------------ */

/* Encrypts in place; AES-GCM has no padding. Cannot fail, because the init call has allocated
 * everything. */
static bool encrypt(struct seal *s, struct head *h, uint8_t *p, int n) {
    int done;
    return EVP_EncryptUpdate(s->ctx, p, &done, p, n) == 1 &&
           EVP_EncryptFinal_ex(s->ctx, p + n, &done) == 1 &&
           EVP_CIPHER_CTX_ctrl(s->ctx, EVP_CTRL_AEAD_GET_TAG, TAG_LEN, h->tag) == 1;
}

int seal_encrypt(struct seal *s, uint8_t **data, size_t *len, struct err *err) {
    struct head h = {.version = VERSION};
    int r = ensure_key(s, err);
    if (r < 0) return r;
    if (*len > INT_MAX - sizeof h) return err_say(err, -EFBIG, "the data is too large to encrypt");
    if (os_random(h.nonce, sizeof h.nonce) < 0)
        return err_set(err, -EIO, "cannot encrypt %zu bytes", *len);
    bool ready = EVP_EncryptInit_ex(s->ctx, EVP_aes_256_gcm(), NULL, s->keys[0], h.nonce) == 1;
    uint8_t *p = ready ? mem_resize(*data, *len + sizeof h, 1) : NULL;
    if (!p) return err_set(err, -ENOMEM, "cannot encrypt %zu bytes", *len);
    *data = p;
    seal_key_id(s->keys[0], h.name);
    memmove(p + sizeof h, p, *len);
    ensure(encrypt(s, &h, p + sizeof h, (int) *len));
    memcpy(p, &h, sizeof h);
    *len += sizeof h;
    return 0;
}

static bool decrypt(struct seal *s, const uint8_t *key, struct head *h, const uint8_t *in,
                    uint8_t *out, int n) {
    int done;
    return EVP_DecryptInit_ex(s->ctx, EVP_aes_256_gcm(), NULL, key, h->nonce) == 1 &&
           EVP_CIPHER_CTX_ctrl(s->ctx, EVP_CTRL_AEAD_SET_TAG, TAG_LEN, h->tag) == 1 &&
           EVP_DecryptUpdate(s->ctx, out, &done, in, n) == 1 &&
           EVP_DecryptFinal_ex(s->ctx, out + n, &done) == 1;
}

static int key_error(const struct seal *s, struct err *err) {
    return err_say(err, -ENOKEY,
                   "cannot decrypt: %s/key %s; restore it from a backup or from another scheduler",
                   s->dir, s->n ? "is the wrong key" : "is missing");
}

int seal_check_key_exists(const struct seal *s, struct err *err) {
    return s->n ? 0 : key_error(s, err);
}

static int find_key(const struct seal *s, const struct head *h, const uint8_t **ret,
                    struct err *err) {
    if (h->version != VERSION)
        return err_say(err, -ENOTSUP, "the data was encrypted by a newer version of Orlop");
    size_t i = find_key_index(s, h->name);
    if (i == s->n) return key_error(s, err);
    *ret = s->keys[i];
    return 0;
}

int seal_decrypt(struct seal *s, const uint8_t *data, size_t len, uint8_t **ret, size_t *ret_len,
                 struct err *err) {
    struct head h;
    *ret = NULL;
    if (len == 0 || data[0] != 0) return 0;
    if (len < sizeof h || len > INT_MAX)
        return err_say(err, -EBADMSG, "the encrypted data is truncated");
    memcpy(&h, data, sizeof h);
    const uint8_t *key = NULL;
    int r = find_key(s, &h, &key, err);
    if (r < 0) return r;
    size_t n = len - sizeof h;
    uint8_t *p = mem_alloc(n + 1);
    if (!p) return err_set(err, -ENOMEM, "cannot decrypt %zu bytes", n);
    if (!decrypt(s, key, &h, data + sizeof h, p, (int) n)) {
        mem_free(p);
        return err_say(err, -EBADMSG, "the encrypted data is damaged or was modified");
    }
    *ret = p;
    *ret_len = n;
    return 0;
}

int seal_decrypt_with(struct seal *s, const uint8_t *keys, size_t keys_len, const uint8_t *data,
                      size_t len, uint8_t **ret, size_t *ret_len) {
    struct seal other = {
        .n = keys_len / SEAL_KEY_LEN, .keys = (void *) (uintptr_t) keys, .ctx = s->ctx};
    return seal_decrypt(&other, data, len, ret, ret_len, NULL);
}
