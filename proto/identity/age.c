// SPDX-License-Identifier: Apache-2.0
/* File format:
 * age-encryption.org/v1
 * per recipient: "-> scrypt SALT LOG" or "-> X25519 SHARE", then the wrapped file key
 * --- HMAC of the lines above
 * a nonce, then 64 KiB chunks; the last may be shorter, and is flagged in its nonce */
#include "age.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <string.h>

#include "age_int.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/base64.h"

enum {
    CHUNK = 64 << 10,
    HEADER_MAX = 16 << 10,
    SCRYPT_LOG_MAX = 20, /* 1 GiB; bounds the cost of an untrusted file */
};

static const char intro[] = "age-encryption.org/v1\n";

/* --- writing --------------------------------------------------------------------------------- */

struct age {
    int (*out)(void *ctx, const uint8_t *data, size_t len);
    void *ctx;
    EVP_CIPHER_CTX *cipher;
    uint8_t key[AGE_KEY_LEN], nonce[AGE_NONCE];
    size_t n;
    uint8_t part[CHUNK + AGE_TAG];
};

static void next_nonce(uint8_t nonce[static AGE_NONCE]) {
    for (size_t i = AGE_NONCE - 2; ++nonce[i] == 0 && i > 0;) i--;
}

static bool write_scrypt_stanza(struct buf *head, const char *passphrase, const uint8_t *file_key) {
    uint8_t salt[AGE_SALT], key[AGE_KEY_LEN], sealed[AGE_SEALED_KEY];
    bool ok = RAND_bytes(salt, sizeof salt) == 1 &&
              age__scrypt_derive_key(passphrase, salt, AGE_SCRYPT_LOG, key) &&
              age__wrap(key, file_key, sealed);
    OPENSSL_cleanse(key, sizeof key);
    if (!ok) return false;
    buf_puts(head, "-> scrypt ");
    base64_append(head, salt, sizeof salt, BASE64_UNPADDED);
    buf_printf(head, " %d\n", AGE_SCRYPT_LOG);
    base64_append(head, sealed, sizeof sealed, BASE64_UNPADDED);
    return buf_putc(head, '\n') == 0;
}

static bool write_x25519_stanza(struct buf *head, const uint8_t *recipient,
                                const uint8_t *file_key) {
    uint8_t own[AGE_KEY_LEN], share[AGE_KEY_LEN], key[AGE_KEY_LEN], sealed[AGE_SEALED_KEY];
    bool ok = RAND_bytes(own, sizeof own) == 1 && age__public_of(own, share) &&
              age__x25519_derive_wrap_key(own, recipient, share, recipient, key) &&
              age__wrap(key, file_key, sealed);
    OPENSSL_cleanse(own, sizeof own);
    OPENSSL_cleanse(key, sizeof key);
    if (!ok) return false;
    buf_puts(head, "-> X25519 ");
    base64_append(head, share, sizeof share, BASE64_UNPADDED);
    buf_putc(head, '\n');
    base64_append(head, sealed, sizeof sealed, BASE64_UNPADDED);
    return buf_putc(head, '\n') == 0;
}

static bool put_header(struct buf *head, const struct age_keys *w, const uint8_t *file_key) {
    uint8_t mac[AGE_MAC];
    buf_puts(head, intro);
    if (w->passphrase && !write_scrypt_stanza(head, w->passphrase, file_key)) return false;
    for (size_t i = 0; !w->passphrase && i < w->n_keys; i++)
        if (!write_x25519_stanza(head, w->keys[i], file_key)) return false;
    if (buf_puts(head, "---") < 0 || !age__header_mac(file_key, head->data, head->len, mac))
        return false;
    buf_putc(head, ' ');
    base64_append(head, mac, sizeof mac, BASE64_UNPADDED);
    return buf_putc(head, '\n') == 0;
}

int age_encrypt_begin(const struct age_keys *w,
                      int (*out)(void *ctx, const uint8_t *data, size_t len), void *ctx,
                      struct age **ret, struct err *err) {
    uint8_t file_key[AGE_FILE_KEY], nonce[AGE_SALT];
    struct buf head;
    struct age *a = mem_zalloc(sizeof *a);
    if (!a) return err_set(err, -ENOMEM, "encrypt");
    a->out = out;
    a->ctx = ctx;
    a->cipher = EVP_CIPHER_CTX_new();
    buf_init(&head, HEADER_MAX);
    bool ok = a->cipher && RAND_bytes(file_key, sizeof file_key) == 1 &&
              RAND_bytes(nonce, sizeof nonce) == 1 && put_header(&head, w, file_key) &&
              age__hkdf(file_key, sizeof file_key, nonce, sizeof nonce, "payload", a->key) &&
              buf_add(&head, nonce, sizeof nonce) == 0;
    OPENSSL_cleanse(file_key, sizeof file_key);
    int r = ok ? out(ctx, (const uint8_t *) head.data, head.len)
               : err_say(err, -ENOMEM, "cannot encrypt: out of memory, or invalid key");
    buf_fini(&head);
    if (r < 0)
        age_free(a);
    else
        *ret = a;
    return r;
}

static int flush_chunk(struct age *a, bool last) {
    a->nonce[AGE_NONCE - 1] = last;
    if (!age__seal(a->cipher, a->key, a->nonce, a->part, a->n, a->part)) return -ENOMEM;
    int r = a->out(a->ctx, a->part, a->n + AGE_TAG);
    next_nonce(a->nonce);
    a->n = 0;
    return r;
}

int age_encrypt_update(struct age *a, const uint8_t *data, size_t len) {
    while (len) {
        int r = a->n == CHUNK ? flush_chunk(a, false) : 0;
        if (r < 0) return r;
        size_t n = len < CHUNK - a->n ? len : CHUNK - a->n;
        memcpy(a->part + a->n, data, n);
        a->n += n;
        data += n;
        len -= n;
    }
    return 0;
}

int age_encrypt_finish(struct age *a) {
    return flush_chunk(a, true);
}

void age_free(struct age *a) {
    if (!a) return;
    EVP_CIPHER_CTX_free(a->cipher);
    OPENSSL_cleanse(a, sizeof *a);
    mem_free(a);
}

/* --- reading --------------------------------------------------------------------------------- */

struct lines {
    const char *at, *end;
};

/* Returns the next line without its newline, or false if it is missing or too long. */
static bool next_line(struct lines *l, const char **ret, size_t *len) {
    size_t left = (size_t) (l->end - l->at);
    const char *end = memchr(l->at, '\n', left < HEADER_MAX ? left : HEADER_MAX);
    if (!end) return false;
    *ret = l->at;
    *len = (size_t) (end - l->at);
    l->at = end + 1;
    return true;
}

static bool has_prefix(const char *line, size_t len, const char *with) {
    size_t n = strlen(with);
    return len >= n && memcmp(line, with, n) == 0;
}

static bool skip_version_line(const uint8_t *data, size_t len, struct lines *ret) {
    ret->at = (const char *) data;
    ret->end = ret->at + len;
    if (!has_prefix(ret->at, len, intro)) return false;
    ret->at += sizeof intro - 1;
    return true;
}

enum age_lock age_detect_encryption(const uint8_t *data, size_t len) {
    struct lines l;
    if (!skip_version_line(data, len, &l)) return AGE_OPEN;
    return has_prefix(l.at, (size_t) (l.end - l.at), "-> scrypt ") ? AGE_PASSPHRASE : AGE_KEY;
}

/* ARGS is "SALT LOG". */
static bool try_passphrase(const char *args, size_t len, const uint8_t *sealed, const char *pass,
                           uint8_t *file_key) {
    uint8_t salt[AGE_SALT], key[AGE_KEY_LEN];
    char number[4] = "";
    uint32_t log;
    enum { SALT_TEXT = (AGE_SALT * 4 + 2) / 3 };
    if (len < SALT_TEXT + 2 || len > SALT_TEXT + 3 || args[SALT_TEXT] != ' ') return false;
    memcpy(number, args + SALT_TEXT + 1, len - SALT_TEXT - 1);
    bool ok = age__get_base64(args, SALT_TEXT, salt, sizeof salt) &&
              str_to_u32(number, SCRYPT_LOG_MAX, &log) == 0 && log > 0 &&
              age__scrypt_derive_key(pass, salt, log, key) && age__unwrap(key, sealed, file_key);
    OPENSSL_cleanse(key, sizeof key);
    return ok;
}

static bool try_keys(const char *args, size_t len, const uint8_t *sealed, const struct age_keys *w,
                     uint8_t *file_key) {
    uint8_t share[AGE_KEY_LEN], own[AGE_KEY_LEN], key[AGE_KEY_LEN];
    bool ok = false;
    if (!age__get_base64(args, len, share, sizeof share)) return false;
    for (size_t i = 0; i < w->n_keys && !ok; i++)
        ok = age__public_of(w->keys[i], own) &&
             age__x25519_derive_wrap_key(w->keys[i], share, share, own, key) &&
             age__unwrap(key, sealed, file_key);
    OPENSSL_cleanse(key, sizeof key);
    return ok;
}

/* Reads the body of the recipient stanza that starts with LINE, and tries to unwrap the file key.
 * Returns false if the stanza is malformed. */
static bool read_stanza(struct lines *l, const char *line, size_t len, const struct age_keys *w,
                        uint8_t *file_key, bool *ret_opened) {
    static const char scrypt[] = "-> scrypt ", key[] = "-> X25519 ";
    enum { FULL = 64 };
    const char *body, *more;
    size_t n, n_more;
    uint8_t sealed[AGE_SEALED_KEY];
    if (!has_prefix(line, len, "-> ") || !next_line(l, &body, &n) || n > FULL) return false;
    for (n_more = n; n_more == FULL;)
        if (!next_line(l, &more, &n_more) || n_more > FULL) return false;
    if (*ret_opened || !age__get_base64(body, n, sealed, sizeof sealed))
        return true; /* already unwrapped, or an unknown stanza type */
    if (w->passphrase && has_prefix(line, len, scrypt))
        *ret_opened = try_passphrase(line + sizeof scrypt - 1, len - sizeof scrypt + 1, sealed,
                                     w->passphrase, file_key);
    else if (!w->passphrase && has_prefix(line, len, key))
        *ret_opened = try_keys(line + sizeof key - 1, len - sizeof key + 1, sealed, w, file_key);
    return true;
}

static int damaged_file_error(struct err *err) {
    return err_say(err, -EBADMSG, "the file is damaged, truncated or modified");
}

/* Unwraps the file key, verifies the header's MAC, and leaves L at the payload. */
static int read_header(struct lines *l, const char *begin, const struct age_keys *w,
                       uint8_t *file_key, struct err *err) {
    const char *line;
    size_t len;
    bool opened = false, has_scrypt = false;
    uint8_t want[AGE_MAC], mac[AGE_MAC];
    for (bool first = true;; first = false) {
        if (!next_line(l, &line, &len) || l->at - begin > HEADER_MAX)
            return damaged_file_error(err);
        if (has_prefix(line, len, "---")) break;
        /* The format requires scrypt to be the only stanza. Each attempt can take seconds. */
        has_scrypt |= has_prefix(line, len, "-> scrypt ");
        if (has_scrypt && !first) return damaged_file_error(err);
        if (!read_stanza(l, line, len, w, file_key, &opened)) return damaged_file_error(err);
    }
    if (!opened)
        return err_say(err, -EACCES,
                       w->passphrase ? "the passphrase is wrong"
                                     : "the file is encrypted for another key");
    if (len < 4 || line[3] != ' ' || !age__get_base64(line + 4, len - 4, want, sizeof want) ||
        !age__header_mac(file_key, begin, (size_t) (line + 3 - begin), mac) ||
        CRYPTO_memcmp(mac, want, sizeof mac) != 0)
        return damaged_file_error(err);
    return 0;
}

static bool decrypt_chunks(const uint8_t *in, size_t len, const uint8_t *key, uint8_t *out,
                           size_t *ret_len) {
    EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
    uint8_t nonce[AGE_NONCE] = {0};
    bool ok = c != NULL, last = false;
    *ret_len = 0;
    while (ok && !last) {
        last = len <= CHUNK + AGE_TAG;
        size_t n = last ? len : CHUNK + AGE_TAG;
        nonce[AGE_NONCE - 1] = last;
        ok = n >= AGE_TAG && (n > AGE_TAG || *ret_len == 0) &&
             age__unseal(c, key, nonce, in, n - AGE_TAG, out + *ret_len);
        if (ok) *ret_len += n - AGE_TAG;
        in += n;
        len -= n;
        next_nonce(nonce);
    }
    EVP_CIPHER_CTX_free(c);
    return ok;
}

static int decrypt_payload(struct lines l, const uint8_t *file_key, uint8_t **ret, size_t *ret_len,
                           struct err *err) {
    uint8_t key[AGE_KEY_LEN];
    size_t left = (size_t) (l.end - l.at);
    const uint8_t *body = (const uint8_t *) l.at;
    if (left < AGE_SALT + AGE_TAG) return damaged_file_error(err);
    uint8_t *out = mem_alloc(left);
    if (!out) return err_set(err, -ENOMEM, "decrypt");
    bool ok = age__hkdf(file_key, AGE_FILE_KEY, body, AGE_SALT, "payload", key) &&
              decrypt_chunks(body + AGE_SALT, left - AGE_SALT, key, out, ret_len);
    OPENSSL_cleanse(key, sizeof key);
    if (!ok) {
        OPENSSL_cleanse(out, left);
        mem_free(out);
        return damaged_file_error(err);
    }
    *ret = out;
    return 0;
}

int age_decrypt(const uint8_t *data, size_t len, const struct age_keys *w, uint8_t **ret,
                size_t *ret_len, struct err *err) {
    struct lines l;
    uint8_t file_key[AGE_FILE_KEY];
    if (!skip_version_line(data, len, &l)) return damaged_file_error(err);
    int r = read_header(&l, (const char *) data, w, file_key, err);
    if (r == 0) r = decrypt_payload(l, file_key, ret, ret_len, err);
    OPENSSL_cleanse(file_key, sizeof file_key);
    return r;
}
