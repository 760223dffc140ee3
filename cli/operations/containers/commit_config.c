// SPDX-License-Identifier: Apache-2.0
#include "commit_config.h"

#include <string.h>
#include <time.h>

#include "proto/base/mem.h"
#include "proto/base/timestamp.h"

static void set_json_member(json_t *o, const char *key, json_t *value) {
    ensure(json_object_set_new(o, key, need(value)) == 0);
}

static json_t *strings_to_json_array(const char *const *v, size_t n) {
    json_t *list = need(json_array());
    for (size_t i = 0; i < n; i++)
        ensure(json_array_append_new(list, need(json_string(v[i]))) == 0);
    return list;
}

/* Returns CONFIG's array or object KEY, replacing it if it is missing or has the wrong type. */
static json_t *get_or_create(json_t *config, const char *key, json_t *(*make)(void) ) {
    json_t *have = json_object_get(config, key), *empty = need(make());
    if (!have || json_typeof(have) != json_typeof(empty))
        set_json_member(config, key, json_incref(empty));
    json_decref(empty);
    return json_object_get(config, key);
}

static void set_env(json_t *config, const char *name, size_t len, const char *value) {
    json_t *env = get_or_create(config, "Env", json_array), *old;
    size_t i;
    auto_free char *text = need(mem_printf("%.*s=%s", (int) len, name, value));
    json_array_foreach(env, i, old) {
        const char *s = json_string_value(old);
        if (s && strncmp(s, text, len + 1) == 0) break;
    }
    json_t *entry = need(json_string(text));
    ensure((i < json_array_size(env) ? json_array_set_new(env, i, entry)
                                     : json_array_append_new(env, entry)) == 0);
}

/* --- lines of a Dockerfile ------------------------------------------------------------------ */

/* Parses the exec form (["a", "b"]) or the shell form. */
static json_t *parse_exec_or_shell_form(const char *rest) {
    json_t *list = *rest == '[' ? json_loads(rest, 0, NULL) : NULL;
    return json_is_array(list) ? list : json_pack("[s, s, s]", "/bin/sh", "-c", rest);
}

static void set_env_or_label(json_t *config, bool env, const char *name, const char *value) {
    if (env)
        set_env(config, name, strlen(name), value);
    else
        set_json_member(get_or_create(config, "Labels", json_object), name, json_string(value));
}

/* Reads and unquotes a word up to STOP or a space, and advances *AT. */
static char *read_unquoted_word(const char **at, char stop) {
    const char *s = *at;
    char *word = need(mem_zalloc(strlen(s) + 1)), *to = word, quote = 0;
    for (; *s && (quote || (*s != stop && *s != ' ')); s++) {
        if (*s == quote)
            quote = 0;
        else if (!quote && (*s == '"' || *s == '\''))
            quote = *s;
        else
            *to++ = *s == '\\' && quote != '\'' && s[1] ? *++s : *s;
    }
    *at = s;
    return word;
}

/* NAME=VALUE ..., or one NAME and the rest of the line. */
static bool parse_env_or_label_pairs(json_t *config, const char *rest, bool env) {
    const char *at = rest;
    auto_free char *first = read_unquoted_word(&at, '=');
    if (*first && *at == ' ') {
        set_env_or_label(config, env, first, at + strspn(at, " "));
        return true;
    }
    for (at = rest; *at; at += strspn(at, " ")) {
        auto_free char *name = read_unquoted_word(&at, '=');
        if (!*name || *at != '=') return false;
        at++;
        auto_free char *value = read_unquoted_word(&at, ' ');
        set_env_or_label(config, env, name, value);
    }
    return true;
}

static bool add_port_or_volume_keys(json_t *to, const char *rest, const char *more) {
    for (const char *at = rest; *at; at += strspn(at, " ")) {
        size_t len = strcspn(at, " ");
        bool whole = memchr(at, '/', len) || !*more;
        auto_free char *name = need(mem_printf("%.*s%s", (int) len, at, whole ? "" : more));
        set_json_member(to, name, json_object());
        at += len;
    }
    return true;
}

bool commit_apply_instruction(json_t *config, const char *line) {
    static const struct {
        const char *word, *key;
    } texts[] = {{"USER", "User"}, {"WORKDIR", "WorkingDir"}, {"STOPSIGNAL", "StopSignal"}};
    if (!str_is_utf8(line, strlen(line))) return false;
    size_t len = strcspn(line, " ");
    const char *rest = line + len + strspn(line + len, " ");
    auto_free char *word = need(mem_printf("%.*s", (int) len, line));
    for (char *p = word; *p; p++)
        if (*p >= 'a' && *p <= 'z') *p = (char) (*p - 'a' + 'A');
    if (!*rest) return false;
    for (size_t i = 0; i < array_len(texts); i++) {
        if (!str_eq(word, texts[i].word)) continue;
        set_json_member(config, texts[i].key, json_string(rest));
        return true;
    }
    if (str_eq(word, "ENV")) return parse_env_or_label_pairs(config, rest, true);
    if (str_eq(word, "LABEL")) return parse_env_or_label_pairs(config, rest, false);
    if (str_eq(word, "EXPOSE"))
        return add_port_or_volume_keys(get_or_create(config, "ExposedPorts", json_object), rest,
                                       "/tcp");
    if (str_eq(word, "VOLUME"))
        return add_port_or_volume_keys(get_or_create(config, "Volumes", json_object), rest, "");
    if (!str_eq(word, "CMD") && !str_eq(word, "ENTRYPOINT")) return false;
    set_json_member(config, *word == 'C' ? "Cmd" : "Entrypoint", parse_exec_or_shell_form(rest));
    return true;
}

/* --- the configuration ------------------------------------------------------------------------ */

static void apply_service_overrides(json_t *config, const Orlop__Service *s) {
    if (s->has_entrypoint)
        set_json_member(config, "Entrypoint",
                        strings_to_json_array(s->entrypoint, s->n_entrypoint));
    if (s->has_entrypoint && !s->has_command) (void) json_object_del(config, "Cmd");
    if (s->has_command)
        set_json_member(config, "Cmd", strings_to_json_array(s->command, s->n_command));
    if (!str_empty(s->user)) set_json_member(config, "User", json_string(s->user));
    if (!str_empty(s->working_dir))
        set_json_member(config, "WorkingDir", json_string(s->working_dir));
    for (size_t i = 0; i < s->n_environment; i++)
        set_env(config, s->environment[i]->key, strlen(s->environment[i]->key),
                s->environment[i]->value);
}

json_t *commit_build_image_config(const Orlop__ImageInfo *image, const Orlop__Service *spec,
                                  const struct strv *changes, const char *author,
                                  const char *message, const char **ret_wrong) {
    json_t *old = json_loads(image->config_json, 0, NULL), *all = need(json_object());
    json_t *config = json_object_get(old, "config");
    char created[TIMESTAMP_MAX];
    timestamp_utc(time(NULL), TIMESTAMP_RFC3339, created);
    set_json_member(all, "architecture", json_string(image->arch));
    set_json_member(all, "os", json_string(image->os));
    set_json_member(all, "created", json_string(created));
    if (author) set_json_member(all, "author", json_string(author));
    set_json_member(all, "history",
                    json_pack("[{s:s, s:s, s:s}]", "created", created, "created_by", "orlop commit",
                              "comment", message ? message : ""));
    set_json_member(all, "config", json_is_object(config) ? json_deep_copy(config) : json_object());
    json_decref(old);
    config = json_object_get(all, "config");
    apply_service_overrides(config, spec);
    for (size_t i = 0; i < changes->n; i++) {
        if (commit_apply_instruction(config, changes->v[i])) continue;
        *ret_wrong = changes->v[i];
        json_decref(all);
        return NULL;
    }
    return all;
}

int commit_config(struct client *c, const Orlop__TaskInspectAnswer *from,
                  const struct strv *changes, const char *author, const char *message,
                  struct arena *a, json_t **ret) {
    Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
    q.name = from->info->image_digest;
    Orlop__ImageInfo *answer;
    int r = client_call(c, ORLOP__METHOD__IMAGE_INSPECT, &q, a, &answer);
    if (r) return r;
    const char *wrong = "";
    *ret = commit_build_image_config(answer, from->spec, changes, author, message, &wrong);
    return *ret ? 0
                : cli_fail(EXIT_USAGE, "--change: invalid or unsupported instruction '%s'", wrong);
}
