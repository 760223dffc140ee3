// SPDX-License-Identifier: Apache-2.0
/* Reads encrypted env files. SOPS encrypts whatever follows the first '=' of a line, so decrypting gives back the lines of
 * the original, and the ordinary parser reads them. The literal reading takes that text as the value instead. */
#include <jansson.h>
#include <string.h>

#include "cf.h"
#include "proto/base/text.h"
#include "sops.h"

enum { NAMES_SHOWN = 10 };

/* --- the literal reading --------------------------------------------------------------------- */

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

static const char *variable_name(const char *key) {
    const char *name = text_skip_bom(key);
    return name + (str_starts(name, "export ") ? strlen("export ") : 0);
}

/* SOPS authenticates a byte order mark as part of the first name, so it gets the mark back. */
static const char *decrypt_env_file(struct compose_project *c, const struct cf_node *at,
                                    bool as_json, size_t *ret_len) {
    const struct cf_file *f = cf_file(c, at->file);
    const char *text = f->had_bom ? cf_printf(c, TEXT_BOM "%s", f->text) : f->text;
    *ret_len = strlen(text);
    return cf_decrypt(c, f->path, text, ret_len, as_json, at);
}

/* Values are taken as `sops exec-env` passes them: quotes, '#' and '$' are part of them. */
static bool read_literally(struct compose_project *c, const struct cf_node *at,
                           struct cf_node *vars) {
    size_t len;
    const char *json = decrypt_env_file(c, at, true, &len);
    if (!json) return false;
    char *pairs = cf_alloc(c, len + 64);
    int64_t n = flatten_json_to_env_pairs(json, pairs);
    if (n < 0)
        cf_issue(c, at, "encrypted", "an env file can only have texts, integers and booleans");
    for (char *key = pairs, *value; n > 0; n--, key = value + len + 1) {
        value = key + strlen(key) + 1;
        len = strlen(value);
        if (len && value[len - 1] == '\r') value[len - 1] = '\0'; /* encrypted with CRLF */
        const char *name = variable_name(key);
        if (strpbrk(name, " \t"))
            cf_issue(c, at, "encrypted", "the name '%.100s' has a space; write NAME=value", name);
        else if (!*name || strpbrk(name, "=\r\n"))
            cf_issue(c, at, "encrypted", "a variable's name is empty, or has '=' or a line break");
        else
            cf_put(c, vars, name, cf_new_str(c, value, at));
    }
    return n == 0;
}

/* --- comparing the readings ------------------------------------------------------------------ */

/* In a decrypted env file, SOPS writes a newline as "\n". */
static const char *literal_value(struct compose_project *c, const char *text, const char *end) {
    struct cf_text value = {0};
    if (end > text && end[-1] == '\r') end--;
    for (const char *p = text; p < end; p++) {
        const bool is_newline = p + 1 < end && p[0] == '\\' && p[1] == 'n';
        cf_text_putc(c, &value, (char) (is_newline ? '\n' : *p));
        p += is_newline;
    }
    return cf_text_str(c, &value);
}

/* The literal reading of PLAIN, without running sops again, which may ask the user for a key. */
static struct cf_node *literal_values(struct compose_project *c, const char *plain) {
    struct cf_node *vars = cf_new(c, CF_MAP, NULL);
    for (const char *line = plain; *line;) {
        const char *end = line + strcspn(line, "\n");
        const char *equals = memchr(line, '=', (size_t) (end - line));
        if (equals && *line != '#')
            cf_put(c, vars, variable_name(cf_strndup(c, line, (size_t) (equals - line))),
                   cf_new_str(c, literal_value(c, equals + 1, end), NULL));
        line = *end ? end + 1 : end;
    }
    return vars;
}

/* The names in PLAIN whose literal value is not that in PARSED, or NULL. */
static const char *names_that_differ(struct compose_project *c, const char *plain,
                                     const struct cf_node *parsed) {
    const struct cf_node *literal = literal_values(c, plain);
    const char *names = NULL;
    unsigned n = 0;
    for (uint32_t i = 0; i < literal->n; i++) {
        const char *name = literal->entries[i].key, *value = cf_get_str(parsed, name);
        if (value && str_eq(value, literal->entries[i].value->s)) continue;
        if (++n > NAMES_SHOWN) continue;
        names = cf_printf(c, "%s%s%.60s", names ? names : "", names ? ", " : "", name);
    }
    return n > NAMES_SHOWN ? cf_printf(c, "%s and %u more", names, n - NAMES_SHOWN) : names;
}

/* What the ordinary parser would make of PLAIN. Its issues are forgotten, because its result is not used. */
static struct cf_node *parse_for_comparison(struct compose_project *c, uint32_t file,
                                            const char *plain, const struct cf_env *env, bool raw,
                                            const struct cf_node *vars) {
    const size_t issues = c->n_issues, errors = c->n_errors, dropped = c->n_dropped;
    const bool lacked_variables = c->lacks_variables;
    struct cf_node *unset = c->unset, *parsed = cf_copy(c, vars);
    c->unset = NULL;
    (void) cf_dotenv_parse(c, file, plain, strlen(plain), env, raw, parsed);
    c->unset = unset;
    c->lacks_variables = lacked_variables;
    c->n_issues = issues;
    c->n_errors = errors;
    c->n_dropped = dropped;
    return parsed;
}

bool cf_dotenv_load_encrypted(struct compose_project *c, uint32_t file, const struct cf_env *env,
                              bool raw, struct cf_node *vars) {
    struct cf_file *f = c->files[file];
    const struct cf_node at = {.file = file, .line = 1, .column = 1};
    f->secret = true;

    /* YAML and JSON have quoting of their own. */
    if (!str_eq(sops_detect_format(f->path, f->text), "dotenv"))
        return read_literally(c, &at, vars);

    size_t len;
    const char *plain = decrypt_env_file(c, &at, false, &len);
    if (!plain) return false;

    if (c->sops_values == COMPOSE_SOPS_LITERAL) {
        const char *names =
            names_that_differ(c, plain, parse_for_comparison(c, file, plain, env, raw, vars));
        if (names)
            cf_warn(c, &at, "sops-values",
                    "taken literally, with quotes, '#' and '$', unlike in an unencrypted file: %s",
                    names);
        return read_literally(c, &at, vars);
    }

    const bool parsed = cf_dotenv_parse(c, file, plain, len, env, raw, vars);
    const char *names =
        c->sops_values == COMPOSE_SOPS_DEFAULT ? names_that_differ(c, plain, vars) : NULL;
    if (names)
        cf_warn(c, &at, "sops-values",
                "read as in an unencrypted file, although Orlop 0.5 took them literally: %s. Set "
                "ORLOP_SOPS_VALUES to compose or literal to choose",
                names);
    return parsed;
}
