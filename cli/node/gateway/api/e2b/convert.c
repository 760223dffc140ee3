// SPDX-License-Identifier: Apache-2.0
#include "convert.h"

#include <errno.h>

#include "cli/core/cli.h"
#include "cli/node/gateway/api/http_auth.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timestamp.h"
#include "proto/model/sandbox.h"

#define ALL_ADDRESSES "0.0.0.0/0"
#define MEMORY_LOST_KEY "orlop.memory_lost"
#define FILES_LOST_KEY "orlop.files_lost_since"

/* --- members --- */

static bool is_unset(const json_t *value) {
    return !value || json_is_null(value) || json_is_false(value) ||
           (json_is_object(value) && !json_object_size(value)) ||
           (json_is_array(value) && !json_array_size(value));
}

int e2b_reject_unknown_members(json_t *body, const char *known, struct err *err) {
    const char *name;
    json_t *value;
    json_object_foreach(body, name, value) {
        if (!is_unset(value) && !http_auth_list_contains(known, name))
            return err_say(err, -EINVAL, "Orlop does not support the option `%.64s`", name);
    }
    return 0;
}

/* Sets *RET to NULL if the member is absent or null. */
static int read_member(const json_t *body, const char *name, json_type type, json_t **ret,
                       struct err *err) {
    static const char *const kinds[] = {[JSON_OBJECT] = "an object",
                                        [JSON_ARRAY] = "an array",
                                        [JSON_STRING] = "a string",
                                        [JSON_INTEGER] = "a whole number",
                                        [JSON_TRUE] = "true or false"};
    json_t *value = json_object_get(body, name);
    *ret = json_is_null(value) ? NULL : value;
    if (!*ret || json_typeof(value) == type || (type == JSON_TRUE && json_is_false(value)))
        return 0;
    return err_say(err, -EINVAL, "`%s` must be %s", name, kinds[type]);
}

int e2b_read_flag(const json_t *body, const char *name, bool *ret, struct err *err) {
    json_t *value;
    int r = read_member(body, name, JSON_TRUE, &value, err);
    if (r == 0 && value) *ret = json_is_true(value);
    return r;
}

int e2b_read_number(const json_t *body, const char *name, uint64_t max, uint64_t *ret,
                    struct err *err) {
    json_t *value;
    int r = read_member(body, name, JSON_INTEGER, &value, err);
    if (r < 0 || !value) return r;
    if (json_integer_value(value) < 0 || (uint64_t) json_integer_value(value) > max)
        return err_say(err, -EINVAL, "`%s` must be between 0 and %ju", name, (uintmax_t) max);
    *ret = (uint64_t) json_integer_value(value);
    return 0;
}

int e2b_read_text(struct arena *a, const json_t *body, const char *name, const char **ret,
                  struct err *err) {
    json_t *value;
    int r = read_member(body, name, JSON_STRING, &value, err);
    if (r == 0 && value) *ret = need(arena_strdup(a, json_string_value(value)));
    return r;
}

int e2b_read_texts(struct arena *a, const json_t *body, const char *name, const char ***ret,
                   size_t *ret_n, struct err *err) {
    json_t *list;
    if (read_member(body, name, JSON_ARRAY, &list, err) < 0) return -EINVAL;
    *ret_n = json_array_size(list);
    *ret = need(arena_alloc(a, (*ret_n + 1) * sizeof **ret));
    for (size_t i = 0; i < *ret_n; i++) {
        const char *text = json_string_value(json_array_get(list, i));
        if (!text) return err_say(err, -EINVAL, "`%s` must be a list of strings", name);
        (*ret)[i] = need(arena_strdup(a, text));
    }
    return 0;
}

int e2b_read_timeout(const json_t *body, uint64_t *ret_ms, struct err *err) {
    uint64_t seconds = 0;
    int r = e2b_read_number(body, "timeout", INT32_MAX, &seconds, err);
    *ret_ms = seconds * 1000;
    return r;
}

static void *new_message(struct arena *a, const ProtobufCMessageDescriptor *type) {
    void *m = need(arena_alloc(a, type->sizeof_message));
    protobuf_c_message_init(type, m);
    return m;
}

static int read_pairs(struct arena *a, const json_t *body, const char *name, Orlop__KeyValue ***ret,
                      size_t *ret_n, struct err *err) {
    const char *key;
    json_t *object, *value;
    if (read_member(body, name, JSON_OBJECT, &object, err) < 0) return -EINVAL;
    *ret = need(arena_alloc(a, (json_object_size(object) + 1) * sizeof **ret));
    json_object_foreach(object, key, value) {
        if (!json_is_string(value))
            return err_say(err, -EINVAL, "`%s.%.64s` must be a string", name, key);
        Orlop__KeyValue *pair = (*ret)[(*ret_n)++] = new_message(a, &orlop__key_value__descriptor);
        pair->key = need(arena_strdup(a, key));
        pair->value = need(arena_strdup(a, json_string_value(value)));
    }
    return 0;
}

/* --- requests --- */

/* OUTER has `allow_internet_access`, and RULES (may be NULL) the lists. */
static int read_network(struct arena *a, const json_t *outer, const json_t *rules,
                        Orlop__SandboxNetwork **ret, struct err *err) {
    Orlop__SandboxNetwork *n = *ret = new_message(a, &orlop__sandbox_network__descriptor);
    bool internet = true;
    if (e2b_read_flag(outer, "allow_internet_access", &internet, err) < 0 ||
        e2b_read_texts(a, rules, "allowOut", &n->allow, &n->n_allow, err) < 0 ||
        e2b_read_texts(a, rules, "denyOut", &n->deny, &n->n_deny, err) < 0)
        return -EINVAL;
    for (size_t i = 0; i < n->n_allow; i++)
        if (!*n->allow[i]) return err_say(err, -EINVAL, "`allowOut` must list addresses and names");

    n->deny_others = !internet;
    for (size_t i = 0; i < n->n_deny; i++) n->deny_others |= str_eq(n->deny[i], ALL_ADDRESSES);
    if (n->deny_others) n->n_deny = 0;
    return 0;
}

int e2b_read_network_update(struct arena *a, json_t *body, Orlop__SandboxNetwork **ret,
                            struct err *err) {
    int r = e2b_reject_unknown_members(body, "allowOut denyOut allow_internet_access", err);
    return r < 0 ? r : read_network(a, body, body, ret, err);
}

static int read_lifecycle(const json_t *body, Orlop__SandboxSettings *s, struct err *err) {
    bool pause = false, with_memory = true, resume = false;
    json_t *auto_resume;
    if (e2b_read_flag(body, "autoPause", &pause, err) < 0 ||
        e2b_read_flag(body, "autoPauseMemory", &with_memory, err) < 0 ||
        read_member(body, "autoResume", JSON_OBJECT, &auto_resume, err) < 0 ||
        e2b_reject_unknown_members(auto_resume, "enabled", err) < 0 ||
        e2b_read_flag(auto_resume, "enabled", &resume, err) < 0)
        return -EINVAL;
    s->pause_on_timeout = pause;
    s->pause_without_memory = !with_memory;
    s->auto_resume = resume;
    return 0;
}

/* `secure` is accepted with either value: the SDK sends an access token whenever it gets one. */
int e2b_parse_create_request(struct arena *a, json_t *body, Orlop__SandboxCreateRequest *ret,
                             struct err *err) {
    Orlop__SandboxSettings *s = ret->settings =
        new_message(a, &orlop__sandbox_settings__descriptor);
    bool public_ports = true;
    json_t *network;
    if (e2b_reject_unknown_members(
            body,
            "templateID timeout metadata envVars secure allow_internet_access "
            "network autoPause autoPauseMemory autoResume",
            err) < 0 ||
        e2b_read_text(a, body, "templateID", &ret->template_, err) < 0 ||
        e2b_read_timeout(body, &ret->timeout_ms, err) < 0 ||
        read_pairs(a, body, "metadata", &s->metadata, &s->n_metadata, err) < 0 ||
        read_pairs(a, body, "envVars", &s->environment, &s->n_environment, err) < 0 ||
        read_member(body, "network", JSON_OBJECT, &network, err) < 0 ||
        e2b_reject_unknown_members(network, "allowOut denyOut allowPublicTraffic maskRequestHost",
                                   err) < 0 ||
        e2b_read_text(a, network, "maskRequestHost", &s->request_host, err) < 0 ||
        e2b_read_flag(network, "allowPublicTraffic", &public_ports, err) < 0 ||
        read_network(a, body, network, &s->network, err) < 0)
        return -EINVAL;
    s->private_ports = !public_ports;
    return read_lifecycle(body, s, err);
}

int e2b_read_recipe(struct arena *a, const json_t *body, Orlop__SandboxRecipe **ret,
                    struct err *err) {
    Orlop__SandboxRecipe *r = *ret = new_message(a, &orlop__sandbox_recipe__descriptor);
    json_t *steps;
    if (read_member(body, "steps", JSON_ARRAY, &steps, err) < 0) return -EINVAL;
    r->steps = need(arena_alloc(a, (json_array_size(steps) + 1) * sizeof *r->steps));
    while (r->n_steps < json_array_size(steps)) {
        const json_t *given = json_array_get(steps, r->n_steps);
        Orlop__SandboxStep *step = new_message(a, &orlop__sandbox_step__descriptor);
        r->steps[r->n_steps++] = step;
        if (e2b_read_text(a, given, "type", &step->type, err) < 0 ||
            e2b_read_texts(a, given, "args", &step->args, &step->n_args, err) < 0 ||
            e2b_read_text(a, given, "filesHash", &step->files_hash, err) < 0)
            return err_wrap(err, -EINVAL, "step %zu", r->n_steps);
    }
    return 0;
}

/* --- responses --- */

json_t *e2b_texts_json(const char *const *texts, size_t n) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < n; i++) (void) json_array_append_new(list, json_string(texts[i]));
    return list;
}

json_t *e2b_time_json(int64_t unix_ms) {
    char text[TIMESTAMP_MAX];
    return json_string(timestamp_of_ms(unix_ms, text));
}

const char *e2b_state(const Orlop__SandboxInfo *m) {
    return *m->app || str_eq(m->state, "starting") ? "running" : "paused";
}

/* The protocol has no field for a resume that has lost the memory, or for lost files. */
static json_t *metadata_json(const Orlop__SandboxInfo *m) {
    json_t *all = need(json_object());
    for (size_t i = 0; i < m->settings->n_metadata; i++) {
        const Orlop__KeyValue *pair = m->settings->metadata[i];
        (void) json_object_set_new(all, pair->key, json_string(pair->value));
    }
    if (*m->memory_lost)
        (void) json_object_set_new(all, MEMORY_LOST_KEY, json_string(m->memory_lost));
    if (m->files_lost_since_unix_ms)
        (void) json_object_set_new(all, FILES_LOST_KEY, e2b_time_json(m->files_lost_since_unix_ms));
    return all;
}

static json_t *network_json(const Orlop__SandboxSettings *s) {
    const Orlop__SandboxNetwork *n = s->network;
    json_t *allowed = n && n->n_allow ? e2b_texts_json(n->allow, n->n_allow) : NULL;
    json_t *denied = n && n->deny_others ? json_pack("[s]", ALL_ADDRESSES)
                     : n && n->n_deny    ? e2b_texts_json(n->deny, n->n_deny)
                                         : NULL;
    return json_pack("{s:o*, s:o*, s:b, s:s*}", "allowOut", allowed, "denyOut", denied,
                     "allowPublicTraffic", !s->private_ports, "maskRequestHost",
                     *s->request_host ? s->request_host : NULL);
}

json_t *e2b_sandbox_json(const Orlop__SandboxInfo *m, const char *domain) {
    const Orlop__SandboxSettings *s = m->settings;
    if (!s) return need(json_object());
    return need(json_pack(
        "{s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:s, s:I, s:I, s:I, s:o, s:b, s:o, s:{s:s, s:b}, "
        "s:[], s:s*, s:s*}",
        "sandboxID", m->id, "templateID", m->template_, "alias", m->template_, "clientID", "orlop",
        "envdVersion", E2B_DAEMON_VERSION, "domain", *m->domain ? m->domain : domain, "startedAt",
        e2b_time_json(m->created_unix_ms), "endAt", e2b_time_json(m->deadline_unix_ms), "state",
        e2b_state(m), "cpuCount", (json_int_t) ((m->cpu_millis + 999) / 1000), "memoryMB",
        (json_int_t) (m->memory_bytes >> 20), "diskSizeMB", (json_int_t) (m->disk_bytes >> 20),
        "metadata", metadata_json(m), "allowInternetAccess",
        !s->network || !s->network->deny_others, "network", network_json(s), "lifecycle",
        "onTimeout", s->pause_on_timeout ? "pause" : "kill", "autoResume", s->auto_resume,
        "volumeMounts", "envdAccessToken", *m->access_token ? m->access_token : NULL,
        "trafficAccessToken", s->private_ports && *m->traffic_token ? m->traffic_token : NULL));
}

json_t *e2b_snapshot_json(const Orlop__SandboxTemplateInfo *m) {
    const char *name = *m->name ? m->name : NULL;
    bool is_default = !m->n_tags;
    for (size_t i = 0; i < m->n_tags; i++) is_default |= str_eq(m->tags[i], SANDBOX_DEFAULT_TAG);
    auto_free char *tagged = is_default ? NULL : need(mem_printf("%s:%s", m->name, m->tags[0]));
    if (tagged) name = tagged;
    return need(json_pack("{s:s, s:[s*]}", "snapshotID", name ? name : m->id, "names", name));
}
