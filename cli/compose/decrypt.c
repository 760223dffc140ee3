// SPDX-License-Identifier: Apache-2.0
/* Decrypts env files and secrets (sops.h). Ciphertext never becomes a value. */
#include <errno.h>
#include <jansson.h>
#include <string.h>

#include "cf.h"
#include "sops.h"

#define BOM "\xEF\xBB\xBF"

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
    const char *text = whole + (str_starts(whole, BOM) ? strlen(BOM) : 0),
               *type = sops_detect_format(name, text);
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
    cf_issue(c, at, "encrypted", "%.300s is encrypted with SOPS: %s", name, err.text);
    return NULL;
}

/* Writes the pairs to TO as "KEY\0VALUE\0". Never longjmps, which would leak the JSON. Returns their number, or -1. */
static int64_t flatten_json_to_env_pairs(const char *json, char *to) {
    json_auto_t *all = json_loads(json, 0, NULL);
    const char *key;
    json_t *value;
    if (!json_is_object(all)) return -1;
    json_object_foreach(all, key, value) {
        if (json_is_object(value) || json_is_array(value) || json_is_real(value)) return -1;
        to = stpcpy(to, key) + 1;
        if (json_is_string(value))
            to = stpcpy(to, json_string_value(value));
        else if (!json_is_null(value))
            to += json_dumpb(value, to, 32, JSON_ENCODE_ANY);
        to++;
    }
    return (int64_t) json_object_size(all);
}

/* Values are taken as `sops exec-env` passes them: quotes, '#' and '$' are part of them. */
bool cf_dotenv_load_encrypted(struct compose_project *c, uint32_t file, struct cf_node *vars) {
    const struct cf_file *f = cf_file(c, file);
    const struct cf_node at = {.file = file, .line = 1, .column = 1};
    size_t len = f->len;
    const char *json = cf_decrypt(c, f->path, f->text, &len, true, &at);
    if (!json) return false;
    char *pairs = cf_alloc(c, len + 64);
    int64_t n = flatten_json_to_env_pairs(json, pairs);
    if (n < 0)
        cf_issue(c, &at, "encrypted", "an env file can only have texts, integers and booleans");
    for (char *key = pairs, *value; n > 0; n--, key = value + len + 1) {
        value = key + strlen(key) + 1;
        size_t end = len = strlen(value);
        if (end && value[end - 1] == '\r') value[--end] = '\0'; /* encrypted with CRLF */
        if (end > 1 && strchr("\"'", *value) && value[end - 1] == *value)
            cf_warn(c, &at, "encrypted",
                    "the quotes around %.100s are part of its value, as in SOPS", key);
        const char *name = key + (str_starts(key, BOM) ? strlen(BOM) : 0);
        if (str_starts(name, "export ")) name += strlen("export ");
        if (strpbrk(name, " \t"))
            cf_issue(c, &at, "encrypted", "the name '%.100s' has a space; write NAME=value", name);
        else if (!*name || strpbrk(name, "=\r\n"))
            cf_issue(c, &at, "encrypted", "a variable's name is empty, or has '=' or a line break");
        else
            cf_put(c, vars, name, cf_new_str(c, value, &at));
    }
    return n == 0;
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
