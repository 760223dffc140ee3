// SPDX-License-Identifier: Apache-2.0
/* The instructions that change the image's configuration. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "cli/core/duration.h"
#include "cli/images/ignore.h"
#include "dockerfile_lines.h"

enum { EXPOSED_PORTS_MAX = 2 << 16 };

/* Takes ownership of VALUE. */
static void set_setting(struct reader *r, const char *key, json_t *value) {
    ensure(json_object_set_new(r->stage->config, key, need(value)) == 0);
}

void dockerfile__set_config_map_entry(json_t *config, const char *map, const char *key,
                                      json_t *value) {
    json_auto_t *name = dockerfile__json_string(key);
    if (!json_is_object(json_object_get(config, map)))
        ensure(json_object_set_new(config, map, json_object()) == 0);
    ensure(json_object_set_new(json_object_get(config, map), json_string_value(name), value) == 0);
}

int dockerfile__label(struct reader *r, const struct instruction *in, struct err *err) {
    auto_pairs struct pairs pairs = {0};
    int e = dockerfile__read_pairs(r, in, &pairs, err);
    for (size_t i = 0; e == 0 && i < pairs.n; i++)
        dockerfile__set_config_map_entry(r->stage->config, "Labels", pairs.v[i].name,
                                         dockerfile__json_string(pairs.v[i].value));
    return e;
}

int dockerfile__maintainer(struct reader *r, const struct instruction *in, struct err *err) {
    (void) err;
    ensure(json_object_set_new(r->stage->image, "author", dockerfile__json_string(in->rest)) == 0);
    return 0;
}

/* [[ADDRESS:]HOST_PORT:]PORT[-PORT][/PROTOCOL] */
static int expose_ports(struct reader *r, const char *word, struct err *err) {
    const char *colon = strrchr(word, ':');
    auto_free char *copy = need(mem_strdup(colon ? colon + 1 : word));
    uint32_t port = 0, last = 0;
    for (char *c = copy; *c; c++) *c = (char) tolower((unsigned char) *c);
    char *suffix = copy, *to = strsep(&suffix, "/"), *from = strsep(&to, "-"), key[32];
    const char *protocol = str_empty(suffix) ? "tcp" : suffix;
    if (str_to_u32(from, UINT16_MAX, &port) < 0 ||
        str_to_u32(to ? to : from, UINT16_MAX, &last) < 0 || last < port ||
        !(str_eq(protocol, "tcp") || str_eq(protocol, "udp") || str_eq(protocol, "sctp")))
        return dockerfile__error(r, err, "invalid port '%.60s': write 80, 53/udp or 8000-8010",
                                 word);
    if ((r->n_ports += last - port + 1) > EXPOSED_PORTS_MAX)
        return dockerfile__error(r, err, "more than %d ports are exposed", EXPOSED_PORTS_MAX);
    for (; port <= last; port++) {
        snprintf(key, sizeof key, "%u/%.4s", port, protocol);
        dockerfile__set_config_map_entry(r->stage->config, "ExposedPorts", key, json_object());
    }
    return 0;
}

int dockerfile__expose(struct reader *r, const struct instruction *in, struct err *err) {
    auto_free char *words = NULL;
    int e = dockerfile__expand(r, in->rest, &words, err);
    for (char *rest = words, *word; e == 0 && (word = strsep(&rest, " \t")) != NULL;)
        if (*word) e = expose_ports(r, word, err);
    return e;
}

int dockerfile__volume(struct reader *r, const struct instruction *in, struct err *err) {
    auto_strv struct strv words = {0};
    dockerfile__split(in->rest, &words);
    for (size_t i = 0; i < words.n; i++) {
        auto_free char *path = NULL;
        int e = dockerfile__expand(r, words.v[i], &path, err);
        if (e < 0) return e;
        if (!*path) return dockerfile__error(r, err, "the path of a volume cannot be empty");
        dockerfile__set_config_map_entry(r->stage->config, "Volumes", path, json_object());
    }
    return 0;
}

int dockerfile__stopsignal(struct reader *r, const struct instruction *in, struct err *err) {
    auto_free char *name = NULL;
    int e = dockerfile__expand(r, in->rest, &name, err);
    if (e == 0) set_setting(r, "StopSignal", dockerfile__json_string(name));
    return e;
}

int dockerfile__onbuild(struct reader *r, const struct instruction *in, struct err *err) {
    if (dockerfile__has_keyword(in->rest, "ONBUILD") || dockerfile__has_keyword(in->rest, "FROM"))
        return dockerfile__error(r, err, "ONBUILD cannot be followed by ONBUILD or FROM");
    auto_free char *text = dockerfile__append_heredocs(in, in->rest);
    if (!json_object_get(r->stage->config, "OnBuild")) set_setting(r, "OnBuild", json_array());
    ensure(json_array_append_new(json_object_get(r->stage->config, "OnBuild"),
                                 dockerfile__json_string(text)) == 0);
    return 0;
}

/* ---- settings that Buildah needs for the later steps ---- */

static int set_config_and_put_instruction(struct reader *r, const char *keyword, const char *key,
                                          const char *value, struct err *err) {
    if (strpbrk(value, "\r\n"))
        return dockerfile__error(r, err, "the value of %s contains a line break", keyword);
    auto_free char *quoted = dockerfile__quote(value);
    dockerfile__put(r, "%s %s\n", keyword, quoted);
    set_setting(r, key, dockerfile__json_string(value));
    return 0;
}

int dockerfile__user(struct reader *r, const struct instruction *in, struct err *err) {
    auto_free char *user = NULL;
    int e = dockerfile__expand(r, in->rest, &user, err);
    return e < 0 ? e : set_config_and_put_instruction(r, "USER", "User", user, err);
}

char *dockerfile__absolute_path(const struct reader *r, const char *path) {
    const char *dir = json_string_value(json_object_get(r->stage->config, "WorkingDir"));
    auto_free char *joined = need(mem_printf("/%s/%s", dir && *path != '/' ? dir : "", path)),
                   *clean = ignore_normalize_path(joined);
    return need(mem_printf("/%s", clean));
}

int dockerfile__workdir(struct reader *r, const struct instruction *in, struct err *err) {
    const char *user = json_string_value(json_object_get(r->stage->config, "User"));
    auto_free char *given = NULL;
    int e = dockerfile__expand(r, in->rest, &given, err);
    if (e < 0) return e;
    auto_free char *path = dockerfile__absolute_path(r, given);
    const int repair = dockerfile__put_setgid_record_step(r, path, err);
    if (repair < 0) return repair;
    r->pending_workdir = path[1] && !repair ? r->first_line : 0;
    e = set_config_and_put_instruction(r, "WORKDIR", "WorkingDir", path, err);
    if (e < 0 || !repair) return e;
    dockerfile__put(r, DOCKERFILE_EMPTY_STEP "\n");
    return dockerfile__put_setgid_repair_step(r, str_empty(user), err);
}

/* ---- commands ---- */

json_t *dockerfile__shell_command(const struct reader *r, const char *script) {
    const json_t *shell = json_object_get(r->stage->config, "Shell");
    json_t *words =
        need(json_array_size(shell) ? json_deep_copy(shell) : json_pack("[ss]", "/bin/sh", "-c"));
    ensure(json_array_append_new(words, dockerfile__json_string(script)) == 0);
    return words;
}

json_t *dockerfile__command_argv(const struct reader *r, const char *text) {
    json_t *words = dockerfile__exec_form(text);
    return words ? words : *text ? dockerfile__shell_command(r, text) : need(json_array());
}

int dockerfile__shell(struct reader *r, const struct instruction *in, struct err *err) {
    json_auto_t *words = dockerfile__exec_form(in->rest);
    if (!json_array_size(words))
        return dockerfile__error(r, err, "SHELL needs a JSON array, such as [\"bash\", \"-c\"]");
    set_setting(r, "Shell", json_incref(words));
    return 0;
}

int dockerfile__cmd(struct reader *r, const struct instruction *in, struct err *err) {
    (void) err;
    set_setting(r, "Cmd", dockerfile__command_argv(r, in->rest));
    r->stage->has_cmd = true;
    return 0;
}

int dockerfile__entrypoint(struct reader *r, const struct instruction *in, struct err *err) {
    (void) err;
    set_setting(r, "Entrypoint", dockerfile__command_argv(r, in->rest));
    if (!r->stage->has_cmd) (void) json_object_del(r->stage->config, "Cmd");
    return 0;
}

static int read_health_option(const struct reader *r, const char *option, json_t *check,
                              struct err *err) {
    static const char *const keys[][2] = {{"--retries=", "Retries"},
                                          {"--interval=", "Interval"},
                                          {"--timeout=", "Timeout"},
                                          {"--start-period=", "StartPeriod"},
                                          {"--start-interval=", "StartInterval"}};
    for (size_t i = 0; i < array_len(keys); i++) {
        if (!str_starts(option, keys[i][0])) continue;
        auto_free char *text =
            dockerfile__try_expand(r, &r->stage->all, option + strlen(keys[i][0]));
        uint32_t count = 0;
        int64_t ns = 0;
        if (!text || (i ? duration_parse(text, &ns) : str_to_u32(text, INT32_MAX, &count)) < 0)
            return dockerfile__error(r, err, "invalid value in %.60s", option);
        if (ns + count)
            ensure(json_object_set_new(check, keys[i][1], json_integer(ns + count)) == 0);
        return 0;
    }
    return dockerfile__error(r, err, "HEALTHCHECK has no option %.60s", option);
}

static json_t *health_command(const char *text) {
    json_t *words = dockerfile__exec_form(text);
    if (!words) return need(json_pack("[so]", "CMD-SHELL", dockerfile__json_string(text)));
    ensure(json_array_insert_new(words, 0, json_string("CMD")) == 0);
    return words;
}

int dockerfile__healthcheck(struct reader *r, const struct instruction *in, struct err *err) {
    json_auto_t *check = need(json_object());
    const char *s = in->rest, *next;
    for (char *option; (next = dockerfile__next_option(r, s, &option)) != NULL; s = next) {
        int e = read_health_option(r, option, check, err);
        mem_free(option);
        if (e < 0) return e;
    }
    json_t *test = dockerfile__has_keyword(s, "CMD") ? health_command(s + 3 + strspn(s + 3, " \t"))
                   : strcasecmp(s, "NONE") == 0      ? need(json_pack("[s]", "NONE"))
                                                     : NULL;
    if (!test) return dockerfile__error(r, err, "HEALTHCHECK needs NONE, or CMD and a command");
    ensure(json_object_set_new(check, "Test", test) == 0);
    set_setting(r, "Healthcheck", json_incref(check));
    return 0;
}
