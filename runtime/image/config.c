// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/base/timestamp.h"
#include "runtime/image/digest.h"
#include "runtime/image/json.h"
#include "runtime/image/limits.h"
#include "runtime/image/manifest.h"

enum { NS_PER_MS = 1000000 };

void image_config_fini(struct image_config *c) {
    strv_fini(&c->entrypoint);
    strv_fini(&c->cmd);
    strv_fini(&c->env);
    strv_fini(&c->exposed);
    strv_fini(&c->volumes);
    strv_fini(&c->health_test);
    mem_free(c->user);
    mem_free(c->working_dir);
    mem_free(c->stop_signal);
    *c = (struct image_config){0};
}

void image__config_doc_fini(struct image_config_doc *d) {
    image_config_fini(&d->config);
    strv_fini(&d->diff_ids);
    strv_fini(&d->labels);
    *d = (struct image_config_doc){0};
}

static int copy_string(const json_t *obj, const char *key, char **ret, struct err *err) {
    const char *s = NULL;
    int r = image__json_string(obj, key, &s, err);
    if (r < 0) return r;
    *ret = mem_strdup(s ? s : "");
    return *ret ? 0 : err_set(err, -ENOMEM, "\"%s\"", key);
}

/* Tools that build without a base leave it empty, and mean the machine that runs it. */
static int copy_short(const json_t *obj, const char *key, const char *usual, char *ret, size_t size,
                      struct err *err) {
    const char *s = NULL;
    int r = image__json_string(obj, key, &s, err);
    if (r < 0) return r;
    if (str_empty(s)) s = usual;
    if (strlen(s) >= size) return err_set(err, -EINVAL, "\"%s\" is too long", key);
    memcpy(ret, s, strlen(s) + 1);
    return 0;
}

/* As in Docker, the image's SHELL runs a CMD-SHELL test. */
static int apply_shell(const json_t *obj, struct strv *test, struct err *err) {
    auto_strv struct strv shell = {0};
    if (test->n < 2 || !str_eq(test->v[0], "CMD-SHELL")) return 0;
    int r = image__json_strv(obj, "Shell", &shell, err);
    if (r < 0 || !shell.n) return r;
    auto_strv struct strv old = *test;
    *test = (struct strv){0};
    r = strv_add(test, "CMD");
    for (size_t i = 0; r == 0 && i < shell.n; i++) r = strv_add(test, shell.v[i]);
    for (size_t i = 1; r == 0 && i < old.n; i++) r = strv_add(test, old.v[i]);
    return r < 0 ? err_set(err, r, "cannot read the healthcheck") : 0;
}

static int parse_health(const json_t *obj, struct image_config *c, struct err *err) {
    json_t *h = NULL;
    uint64_t retries = 0;
    int r = image__json_object(obj, "Healthcheck", &h, err);
    if (r < 0 || !h) return r;
    r = image__json_strv(h, "Test", &c->health_test, err);
    if (r == 0) r = image__json_u64(h, "Interval", &c->health_interval_ms, err);
    if (r == 0) r = image__json_u64(h, "Timeout", &c->health_timeout_ms, err);
    if (r == 0) r = image__json_u64(h, "StartPeriod", &c->health_start_period_ms, err);
    if (r == 0) r = image__json_u64(h, "StartInterval", &c->health_start_interval_ms, err);
    if (r == 0) r = image__json_u64(h, "Retries", &retries, err);
    if (r < 0) return r;
    if (retries > UINT32_MAX) return err_set(err, -EINVAL, "\"Retries\" is too large");
    c->health_retries = (uint32_t) retries;
    c->health_interval_ms /= NS_PER_MS; /* nanoseconds in the document */
    c->health_timeout_ms /= NS_PER_MS;
    c->health_start_period_ms /= NS_PER_MS;
    c->health_start_interval_ms /= NS_PER_MS;
    if (c->health_test.n && str_eq(c->health_test.v[0], "NONE")) strv_fini(&c->health_test);
    return apply_shell(obj, &c->health_test, err);
}

static int parse_run(const json_t *doc, struct image_config *c, struct err *err) {
    json_t *o = NULL;
    int r = image__json_object(doc, "config", &o, err);
    if (r == 0) r = image__json_strv(o, "Entrypoint", &c->entrypoint, err);
    if (r == 0) r = image__json_strv(o, "Cmd", &c->cmd, err);
    if (r == 0) r = image__json_strv(o, "Env", &c->env, err);
    if (r == 0) r = image__json_keys(o, "ExposedPorts", &c->exposed, err);
    if (r == 0) r = image__json_keys(o, "Volumes", &c->volumes, err);
    if (r == 0) r = copy_string(o, "User", &c->user, err);
    if (r == 0) r = copy_string(o, "WorkingDir", &c->working_dir, err);
    if (r == 0) r = copy_string(o, "StopSignal", &c->stop_signal, err);
    if (r == 0) r = parse_health(o, c, err);
    c->has_entrypoint = c->entrypoint.n > 0;
    c->has_cmd = c->cmd.n > 0;
    return r;
}

static int parse_rootfs(const json_t *doc, struct strv *diff_ids, struct err *err) {
    json_t *o = NULL;
    const char *type = NULL;
    char hex[IMAGE_HEX_MAX];
    int r = image__json_object(doc, "rootfs", &o, err);
    if (r == 0) r = image__json_string(o, "type", &type, err);
    if (r == 0) r = image__json_strv(o, "diff_ids", diff_ids, err);
    if (r < 0) return r;
    if (!type || !str_eq(type, "layers"))
        return err_set(err, -EINVAL, "\"rootfs\" must be of type \"layers\"");
    if (diff_ids->n > IMAGE_LAYERS_MAX)
        return err_set(err, -EINVAL, "the image has more than %d layers", IMAGE_LAYERS_MAX);
    for (size_t i = 0; i < diff_ids->n; i++) {
        r = image_digest_parse(diff_ids->v[i], hex, err);
        if (r < 0) return r;
    }
    return 0;
}

/* Nothing depends on them, so what is no label does no harm. */
static int parse_labels(const json_t *doc, struct strv *ret, struct err *err) {
    json_t *labels = json_object_get(json_object_get(doc, "config"), "Labels"), *value;
    const char *key;
    json_object_foreach(labels, key, value) {
        if (!json_is_string(value)) continue;
        auto_free char *text = mem_printf("%s=%s", key, json_string_value(value));
        if (!text || strv_add(ret, text) < 0) return err_set(err, -ENOMEM, "\"Labels\"");
    }
    return 0;
}

static int config_from(const json_t *doc, struct image_config_doc *d, struct err *err) {
    const char *created = NULL;
    if (!json_is_object(doc)) return err_set(err, -EINVAL, "must be an object");
    int r = copy_short(doc, "architecture", image__arch(), d->arch, sizeof d->arch, err);
    if (r == 0) r = copy_short(doc, "os", "linux", d->os, sizeof d->os, err);
    if (r == 0) r = image__json_string(doc, "created", &created, err);
    if (r < 0) return r;
    if (created && *created && timestamp_parse_ms(created, &d->created_unix_ms) < 0)
        return err_set(err, -EINVAL, "invalid \"created\" time \"%.40s\"", created);
    r = parse_rootfs(doc, &d->diff_ids, err);
    if (r == 0) r = parse_labels(doc, &d->labels, err);
    return r < 0 ? r : parse_run(doc, &d->config, err);
}

int image__config_parse(const char *data, size_t n, const char *what, struct image_config_doc *ret,
                        struct err *err) {
    auto_json json_t *doc = NULL;
    struct image_config_doc d = {0};
    int r = image__json_load(data, n, what, &doc, err);
    if (r < 0) return r;
    r = config_from(doc, &d, err);
    if (r < 0) {
        image__config_doc_fini(&d);
        return err_wrap(err, r, "%s", what);
    }
    *ret = d;
    return 0;
}

int image__config_make(const char *diff_hex, const char *cmd, int64_t created_unix_s, char **ret) {
    const int64_t end_of_year_9999 = 253402300799;
    const bool is_valid = created_unix_s > 0 && created_unix_s <= end_of_year_9999;
    char created[TIMESTAMP_MAX], diff_id[IMAGE_HEX_MAX + 8];
    timestamp_utc(is_valid ? created_unix_s : 0, TIMESTAMP_RFC3339, created);
    (void) snprintf(diff_id, sizeof diff_id, "sha256:%s", diff_hex);
    auto_json json_t *run = json_pack(
        "{s:[s]}", "Env", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
    if (*cmd && json_object_set_new(run, "Cmd", json_pack("[s]", cmd)) < 0) return -ENOMEM;
    auto_json json_t *doc = json_pack("{s:s, s:s, s:s, s:O, s:{s:s, s:[s]}}", "created", created,
                                      "architecture", image__arch(), "os", "linux", "config", run,
                                      "rootfs", "type", "layers", "diff_ids", diff_id);
    if (!doc) return -ENOMEM;
    *ret = image__json_text(doc);
    return *ret ? 0 : -ENOMEM;
}
