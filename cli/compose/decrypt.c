// SPDX-License-Identifier: Apache-2.0
/* Decrypts env files and secrets (sops.h). Ciphertext never becomes a value. */
#include <errno.h>
#include <string.h>

#include "cf.h"
#include "proto/base/text.h"
#include "sops.h"

/* Git may have checked the file out with CRLF, which is never part of an encrypted value. */
static char *without_crlf(struct compose_project *c, const char *data, size_t len) {
    char *text = cf_alloc(c, len + 1), *to = text;
    for (size_t i = 0; i < len; i++)
        if (data[i] != '\r' || i + 1 == len || data[i + 1] != '\n') *to++ = data[i];
    return text;
}

char *cf_decrypt(struct compose_project *c, const char *name, const char *data, size_t *len,
                 bool as_json, const struct cf_node *at) {
    const char *whole = without_crlf(c, data, *len);
    const char *text = text_skip_bom(whole), *type = sops_detect_format(name, text);
    const char *output = as_json ? "json" : type;
    struct err err = {0};
    char *plain = NULL;
    if (c->sent)
        (void) err_say(&err, -ENOTSUP, "uploaded files cannot be decrypted; decrypt it first");
    else if (as_json && (str_eq(type, "binary") || str_eq(type, "ini")))
        (void) err_say(&err, -EINVAL, "encrypt it with `--input-type dotenv --output-type dotenv`");
    /* A byte-order mark from before the encryption is part of the first name, which SOPS authenticates. */
    else if (c->decrypt(text, strlen(text), type, output, &plain, len, &err) == 0 ||
             (text != whole &&
              c->decrypt(whole, strlen(whole), type, output, &plain, len, &err) == 0)) {
        mem_free(c->pending);
        c->pending = plain; /* freed with the project if cf_alloc fails and longjmps */
        c->pending_len = *len;
        char *copy = memcpy(cf_alloc(c, *len + 1), plain, *len);
        explicit_bzero(plain, *len);
        mem_free(steal_ptr(&c->pending));
        return copy;
    }
    if (err.code == SOPS_COUNTS_AS_MISSING && cf_file(c, at->file)->optional) return NULL;
    cf_issue(c, at, "encrypted", "%.300s is encrypted with SOPS: %s", name, err.text);
    return NULL;
}

void cf_refuse_ciphertext(struct compose_project *c, const struct cf_node *at, const char *name,
                          const char *value, size_t len) {
    if (sops_is_encrypted(value, len))
        cf_issue(
            c, at, "encrypted",
            "%.100s is SOPS ciphertext; only whole files in .env, `env_file` and `secrets` are "
            "decrypted. Use `configs` for a file that the service decrypts itself",
            name);
}
