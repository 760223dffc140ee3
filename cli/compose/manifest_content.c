// SPDX-License-Identifier: Apache-2.0
/* Reads the contents of secrets and configs. The scheduler supplies external ones. */
#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "load.h"
#include "manifest.h"
#include "proto/base/hex.h"
#include "proto/model/template.h"

enum { CONTENT_MAX = 500 << 10 };

static void digest(struct cf_manifest *m, Orlop__Content *o) {
    unsigned char sum[32];
    unsigned len = sizeof sum;
    char *text = cf_m_alloc(m, sizeof "sha256:" + sizeof sum * 2);
    if (EVP_Digest(o->data.data, o->data.len, sum, &len, EVP_sha256(), NULL) != 1)
        cf_no_memory(m->c);
    memcpy(text, "sha256:", 7);
    hex_encode(sum, sizeof sum, text + 7);
    o->digest = text;
}

static void set_data(struct cf_manifest *m, Orlop__Content *o, const void *data, size_t len) {
    o->data.data = cf_m_alloc(m, len);
    o->data.len = len;
    if (len) memcpy(o->data.data, data, len);
}

static void read_file(struct cf_manifest *m, Orlop__Content *o, const struct cf_node *n) {
    struct compose_project *c = m->c;
    if (!*n->s) {
        cf_issue(c, n, "io", "the path is empty");
        return;
    }
    const char *full = cf_path_expand(c, n->s);
    int r = full ? cf_file_bytes(c, full, CONTENT_MAX, &c->pending, &c->pending_len) : -ENOENT;
    if (r == -EFBIG) {
        cf_issue(c, n, "size", "%.300s is larger than %d KiB", n->s, CONTENT_MAX >> 10);
    } else if (r < 0) {
        cf_issue(c, n, "io", "cannot read %.300s: %s", n->s, err_text(r));
    } else {
        set_data(m, o, c->pending,
                 c->pending_len); /* c->pending is freed with the project when this jumps */
        explicit_bzero(c->pending, c->pending_len);
        mem_free(c->pending);
        c->pending = NULL;
    }
}

static void read_content(struct cf_manifest *m, Orlop__Content *o, const struct cf_node *n,
                         bool is_secret) {
    const struct cf_node *file = cf_get(n, "file"), *env = cf_get(n, "environment");
    const struct cf_node *content = cf_get(n, "content");
    const struct cf_stored_file *stored =
        file && is_secret ? cf_stored_find_file(m->c, file->s) : NULL;
    if (stored)
        set_data(m, o, stored->data, stored->len);
    else if (file && !(is_secret && cf_survey_lacks_file(m->c, file->s)))
        read_file(m, o, file);
    if (content) set_data(m, o, content->s, strlen(content->s));
    const char *value = env ? cf_variable(m->c, cf_file(m->c, env->file)->env, env->s, env) : NULL;
    if (value)
        set_data(m, o, value, strlen(value));
    else if (env && m->c->survey)
        cf_note_missing_variable(m->c, env->s);
    else if (env)
        cf_issue(m->c, env, "environment", "environment variable \"%.100s\" is not set", env->s);
}

/* An external one is looked at where it is filled in. */
static void look_at_template(struct cf_manifest *m, const Orlop__Content *o,
                             const struct cf_node *n) {
    static const char *const from[] = {"file", "content", "environment"};
    struct err err = {0};
    if (template_check((const char *) o->data.data, o->data.len, &err) == 0) return;
    for (size_t i = 0; i < array_len(from); i++) {
        const struct cf_node *at = cf_get(n, from[i]);
        if (at) cf_issue(m->c, at, "value", "%s", err.text);
    }
}

static void decrypt_secret(struct cf_manifest *m, Orlop__Content *o, const struct cf_node *n) {
    const struct cf_node *file = cf_get(n, "file");
    const char *data = (const char *) o->data.data;
    size_t len = o->data.len;
    if (!file) cf_refuse_ciphertext(m->c, n, o->name, data, len);
    if (!file || !sops_is_encrypted(data, len)) return;
    data = cf_decrypt(m->c, file->s, data, &len, false, file);
    if (data) set_data(m, o, data, len);
}

static void refuse_encrypted_variables(struct cf_manifest *m) {
    const struct cf_node *services = cf_get(m->model, "services");
    for (uint32_t i = 0; services && i < services->n; i++) {
        const struct cf_node *env = cf_get(services->entries[i].value, "environment");
        for (uint32_t k = 0; env && k < env->n; k++) {
            const char *value = cf_scalar_text(m->c, env->entries[k].value);
            if (value)
                cf_refuse_ciphertext(m->c, env->entries[k].value, env->entries[k].key, value,
                                     strlen(value));
        }
    }
}

static Orlop__Content *make(struct cf_manifest *m, const char *name, const struct cf_node *n,
                            bool is_secret) {
    Orlop__Content *o = cf_m_alloc(m, sizeof *o);
    orlop__content__init(o);
    o->name = cf_m_text(m, name);
    o->is_template = cf_get(n, "template_driver") != NULL;
    const struct cf_node *own = cf_get(n, "name");
    if (cf_get_bool(n, "external")) {
        o->external = cf_m_text(m, own->s);
        return o;
    }
    if (own && own->line)
        cf_warn(m->c, own, "ignored",
                "`name` has no effect without `external`: an app's own secrets and configs are "
                "identified by content");
    read_content(m, o, n, is_secret);
    if (is_secret) decrypt_secret(m, o, n);
    if (o->is_template) look_at_template(m, o, n);
    digest(m, o);
    return o;
}

bool cf_m_config_is_executable(struct cf_manifest *m, const char *name) {
    const char *file = cf_get_str(cf_get(cf_get(m->model, "configs"), name), "file");
    const char *path = str_empty(file) ? NULL : cf_path_expand(m->c, file);
    return path && cf_file_is_executable(m->c, path);
}

void cf_m_contents(struct cf_manifest *m) {
    static const char *const sections[] = {"secrets", "configs"};
    refuse_encrypted_variables(m);
    for (size_t s = 0; s < array_len(sections); s++) {
        const struct cf_node *map = cf_get(m->model, sections[s]);
        for (uint32_t i = 0; map && i < map->n; i++) {
            if (!cf_is_used(m->model, sections[s], map->entries[i].key)) continue;
            Orlop__Content *o = make(m, map->entries[i].key, map->entries[i].value, s == 0);
            if (s == 0)
                CF_M_ADD(m, m->app->secrets, m->app->n_secrets, o);
            else
                CF_M_ADD(m, m->app->configs, m->app->n_configs, o);
        }
    }
}
