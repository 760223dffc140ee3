// SPDX-License-Identifier: Apache-2.0
#include "build.h"

#include <errno.h>

#include "cli/core/cli.h"
#include "create_parts.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"

enum { FILE_MAX = 8 << 20 };

static const struct schema login[] = {
    {"username password auth email serveraddress identitytoken", SCHEMA_TEXT, NULL}, {0}};
static const struct schema each_login = {"", SCHEMA_OBJECT, login};

/* `rm` and `forcerm` have no effect, since intermediate containers are always removed. The HTTP
 * worker handles `q`, `version` and `cachefrom`. */
const struct schema docker_build_schema[] = {
    {"t extrahosts cachefrom", SCHEMA_TEXTS, NULL},
    {"dockerfile target networkmode platform version", SCHEMA_TEXT, NULL},
    {"nocache pull q rm forcerm prune", SCHEMA_FLAG, NULL},
    {"shmsize", SCHEMA_COUNT, NULL},
    {"buildargs labels", SCHEMA_PAIRS, NULL},
    {"ulimits", SCHEMA_OBJECTS, create_ulimit_schema},
    {"logins", SCHEMA_MAP, &each_login},
    {"memory memswap cpushares cpusetcpus cpusetmems cpuperiod cpuquota cgroupparent "
     "isolation securityopt remote squash outputs",
     SCHEMA_REFUSED, NULL},
    {0}};

/* --- options ----------------------------------------------------------------------------------- */

static bool word_list_contains(const char *names, const char *name) {
    auto_free char *word = need(mem_printf(" %s ", name));
    return strstr(names, word) != NULL;
}

/* A null build argument is one that is unset in the client's environment. */
static void drop_nulls(json_t *object) {
    const char *key;
    json_t *v;
    void *next;
    json_object_foreach_safe(object, next, key, v) {
        if (json_is_null(v)) (void) json_object_del(object, key);
    }
}

/* Parameters that are neither strings nor flags are JSON, such as "0", "null" or "{}". */
static json_t *parse_parameter(const char *name, const char *text) {
    if (word_list_contains(" t extrahosts dockerfile target networkmode platform version ", name))
        return json_string(text);
    if (word_list_contains(" nocache pull q rm forcerm ", name))
        return json_boolean(*text && !str_eq(text, "0") && strcasecmp(text, "false") != 0);
    if (str_eq(name, "isolation") && str_eq(text, "default")) return json_null();
    json_t *v =
        strcasecmp(text, "false") == 0 ? json_false() : json_loads(text, JSON_DECODE_ANY, NULL);
    if (str_eq(name, "buildargs")) drop_nulls(v);
    return v ? v : json_string(text);
}

static int add_parameter(json_t *to, const char *name, const char *text, struct err *err) {
    if (!str_is_utf8(name, strlen(name)) || !str_is_utf8(text, strlen(text)))
        return err_say(err, -EINVAL, "a query parameter is not UTF-8");
    if (!strcasecmp(name, "prune") || !strcasecmp(name, "logins"))
        return err_say(err, -EINVAL, "%s is not supported by Orlop", name);
    json_t *list = word_list_contains(" t extrahosts ", name) ? json_object_get(to, name) : NULL;
    if (!json_object_get(to, name)) /* the first value counts, as in Docker */
        create_set(to, name, parse_parameter(name, text));
    else if (list && *text)
        create_push(list, json_string(text));
    return 0;
}

static int check_options(const json_t *options, struct err *err) {
    const char *version = schema_text(options, "version"),
               *file = schema_text(options, "dockerfile"),
               *platform = schema_text(options, "platform");
    auto_free char *parts = need(mem_printf("/%s/", file));
    if (*version && !str_eq(version, "1"))
        return err_say(err, -EINVAL,
                       "version: Orlop builds with Buildah, not BuildKit; set DOCKER_BUILDKIT=0");
    if (*platform && !str_starts(platform, "linux"))
        return err_say(err, -EINVAL, "invalid platform '%.64s': expected linux/ARCHITECTURE",
                       platform);
    if (*file == '/' || strstr(parts, "/../"))
        return err_say(err, -EINVAL, "dockerfile: the path must be within the context");
    return 0;
}

json_t *docker_build_parse_options(const struct strv *query, json_t *logins, const char *name,
                                   struct err *err) {
    json_auto_t *sent = need(json_pack("{s:[], s:[], s:O?}", "t", "extrahosts", "logins", logins));
    int r = 0;
    for (size_t i = 0; !r && i + 1 < query->n; i += 2)
        r = add_parameter(sent, query->v[i], query->v[i + 1], err);
    if (!json_array_size(json_object_get(sent, "t")))
        create_push(json_object_get(sent, "t"), json_string(name));
    schema_drop_unknown(sent, docker_build_schema, NULL);
    json_t *options = r ? NULL : schema_validate(sent, docker_build_schema, err);
    if (options && check_options(options, err) == 0) return options;
    json_decref(options);
    return NULL;
}

/* --- the files --------------------------------------------------------------------------------- */

static json_t *as_list(const json_t *text) {
    return json_pack("[O]", text);
}

static json_t *convert_network_mode(const json_t *mode) {
    return json_string(str_eq(json_string_value(mode), "bridge") ? "default"
                                                                 : json_string_value(mode));
}

char *docker_build_compose_file(const json_t *options, const char *context) {
    static const struct {
        const char *from, *to;
        json_t *(*turn)(const json_t *value); /* on NULL, the Compose loader reports the error */
    } keys[] = {{"dockerfile", "dockerfile", NULL},
                {"target", "target", NULL},
                {"networkmode", "network", convert_network_mode},
                {"platform", "platforms", as_list},
                {"nocache", "no_cache", NULL},
                {"pull", "pull", NULL},
                {"shmsize", "shm_size", NULL},
                {"buildargs", "args", create_key_value_list},
                {"labels", "labels", create_key_value_list},
                {"extrahosts", "extra_hosts", NULL},
                {"ulimits", "ulimits", create_convert_ulimits}};
    json_t *build = need(json_pack("{s:s}", "context", context)),
           *tags = json_deep_copy(json_object_get(options, "t"));
    json_auto_t *file = need(json_pack("{s:s, s:{s:{s:O?, s:o}}}", "name", "build", "services",
                                       "image", "image", json_array_get(tags, 0), "build", build));
    struct buf text;
    for (size_t i = 0; i < array_len(keys); i++) {
        const json_t *v = json_object_get(options, keys[i].from);
        if (create_is_empty_value(v)) continue;
        json_t *value = keys[i].turn ? keys[i].turn(v) : NULL;
        create_set(build, keys[i].to, value ? value : json_deep_copy(v));
    }
    if (json_array_remove(tags, 0) == 0) create_set(build, "tags", json_incref(tags));
    buf_init(&text, FILE_MAX);
    create_serialize_compose(file, &text);
    json_decref(tags);
    return need(buf_take(&text)); /* the options are far below FILE_MAX */
}

char *docker_build_auth_config(const json_t *options) {
    json_t *logins = json_object_get(options, "logins"),
           *doc = need(json_pack("{s:o}", "auths", logins ? json_incref(logins) : json_object()));
    char *text = need(json_dumps(doc, JSON_COMPACT));
    json_decref(doc);
    return text;
}
