// SPDX-License-Identifier: Apache-2.0
/* Converts individual Docker API values to Compose values. */
#include "create_parts.h"

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

void create_set(json_t *to, const char *key, json_t *value) {
    ensure(json_object_set_new(to, key, need(value)) == 0);
}

void create_push(json_t *list, json_t *value) {
    ensure(json_array_append_new(list, need(value)) == 0);
}

json_t *create_take_object(json_t *from, const char *key) {
    json_t *v = json_object_get(from, key);
    json_t *ret = json_is_object(v) ? json_incref(v) : need(json_object());
    (void) json_object_del(from, key);
    return ret;
}

bool create_is_empty_value(const json_t *v) {
    return !v || json_is_null(v) || json_is_false(v) ||
           (json_is_integer(v) && !json_integer_value(v)) ||
           (json_is_string(v) && !*json_string_value(v)) ||
           (json_is_array(v) && !json_array_size(v)) || (json_is_object(v) && !json_object_size(v));
}

/* A string becomes a list of one. [""] clears the image's entrypoint. */
json_t *create_convert_command(const json_t *v) {
    const char *first = json_string_value(json_array_get(v, 0));
    if (json_is_string(v)) return need(json_pack("[O]", v));
    if (json_array_size(v) == 1 && first && !*first) return need(json_array());
    return json_is_array(v) ? json_deep_copy(v) : NULL;
}

/* Uses the "KEY=VALUE" list form, so that "$" is unescaped in keys as it is in values. */
json_t *create_key_value_list(const json_t *v) {
    json_t *list = need(json_array()), *each;
    const char *key;
    bool good = json_is_object(v);
    json_object_foreach((json_t *) (uintptr_t) v, key, each) {
        good &= json_is_string(each) && *key;
        if (good) create_push(list, json_sprintf("%s=%s", key, json_string_value(each)));
    }
    if (good) return list;
    json_decref(list);
    return NULL;
}

/* -1 means no timeout, which is approximated by one day. */
json_t *create_convert_stop_timeout(const json_t *v) {
    if (json_integer_value(v) == -1) return json_string("24h");
    return json_is_integer(v) && json_integer_value(v) >= 0
               ? json_sprintf("%llds", (long long) json_integer_value(v))
               : NULL;
}

json_t *create_convert_nano_cpus(const json_t *v) {
    return json_is_integer(v) ? json_real((double) json_integer_value(v) / 1e9) : NULL;
}

json_t *create_convert_healthcheck(const json_t *v) {
    static const char *const times[][2] = {{"Interval", "interval"},
                                           {"Timeout", "timeout"},
                                           {"StartPeriod", "start_period"},
                                           {"StartInterval", "start_interval"}};
    if (!json_is_object(v)) return NULL;
    json_t *out = need(json_object()), *test = json_object_get(v, "Test"),
           *retries = json_object_get(v, "Retries");
    if (!create_is_empty_value(test)) create_set(out, "test", json_deep_copy(test));
    if (!create_is_empty_value(retries)) create_set(out, "retries", json_deep_copy(retries));
    for (size_t i = 0; i < array_len(times); i++) {
        json_int_t ns = json_integer_value(json_object_get(v, times[i][0]));
        if (ns) create_set(out, times[i][1], json_sprintf("%lldus", (long long) ns / 1000));
    }
    return out;
}

json_t *create_convert_ulimits(const json_t *v) {
    json_t *out = need(json_object()), *each;
    size_t i;
    json_array_foreach(v, i, each) {
        json_t *soft = json_object_get(each, "Soft"), *hard = json_object_get(each, "Hard");
        if (!json_is_integer(soft) || !json_is_integer(hard)) {
            json_decref(out);
            return NULL;
        }
        create_set(out, schema_text(each, "Name"),
                   json_pack("{s:O, s:O}", "soft", soft, "hard", hard));
    }
    return out;
}

json_t *create_convert_devices(const json_t *v) {
    json_t *out = need(json_array()), *each;
    size_t i;
    json_array_foreach(v, i, each) {
        const char *access = schema_text(each, "CgroupPermissions");
        create_push(out,
                    json_sprintf("%s:%s:%s", schema_text(each, "PathOnHost"),
                                 schema_text(each, "PathInContainer"), *access ? access : "rwm"));
    }
    return out;
}

/* Docker takes alternative capability lists. Compose has only one, so the first is used. */
json_t *create_convert_device_requests(const json_t *v) {
    json_t *out = need(json_array()), *each;
    size_t i;
    json_array_foreach(v, i, each) {
        json_t *one = need(json_object()), *ids = json_object_get(each, "DeviceIDs"),
               *options = json_object_get(each, "Options"),
               *first = json_array_get(json_object_get(each, "Capabilities"), 0);
        json_int_t count = json_integer_value(json_object_get(each, "Count"));
        if (*schema_text(each, "Driver"))
            create_set(one, "driver", json_string(schema_text(each, "Driver")));
        if (count) create_set(one, "count", count < 0 ? json_string("all") : json_integer(count));
        if (!create_is_empty_value(ids)) create_set(one, "device_ids", json_deep_copy(ids));
        if (!create_is_empty_value(options)) create_set(one, "options", json_deep_copy(options));
        if (!create_is_empty_value(first)) create_set(one, "capabilities", json_deep_copy(first));
        create_push(out, one);
    }
    return out;
}

json_t *create_convert_restart_policy(const json_t *v) {
    json_int_t max_retries = json_integer_value(json_object_get(v, "MaximumRetryCount"));
    const char *name = schema_text(v, "Name");
    if (!json_is_object(v)) return NULL;
    return max_retries ? json_sprintf("%s:%lld", name, (long long) max_retries)
                       : json_string(*name ? name : "no");
}

json_t *create_convert_log_config(const json_t *v) {
    json_t *options = json_object_get(v, "Config"), *out = need(json_object());
    if (*schema_text(v, "Type")) create_set(out, "driver", json_string(schema_text(v, "Type")));
    if (create_is_empty_value(options)) return out;
    json_t *rest = need(json_deep_copy(options));
    (void) json_object_del(rest, "labels"); /* applied when logs are read: log_details.h */
    (void) json_object_del(rest, "env");
    create_set(out, "options", rest);
    return out;
}
