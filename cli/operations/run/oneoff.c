// SPDX-License-Identifier: Apache-2.0
#include "oneoff.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"

enum { YAML_MAX = 8 << 20, ID_BYTES = 6 };

/* --- options as YAML ------------------------------------------------------------------------ */

/* Each option gets its own line, so that an error's line number identifies the option. */
struct writer {
    struct buf b;
    struct strv *options; /* the original option for each line; "": none */
    const char *wrong;    /* a value that is not UTF-8 */
};

static void begin_option_line(struct writer *w, const char *option, const char *value) {
    buf_printf(&w->b, "\n ");
    ensure(strv_take(w->options, need(mem_printf("%s%s%s", option, *option ? " " : "", value))) ==
           0);
}

/* A JSON string is valid YAML. "$" is doubled to prevent interpolation. */
static void put_string(struct writer *w, const char *s) {
    json_t *text = json_string(s);
    if (!text) {
        w->wrong = s;
        return;
    }
    auto_free char *quoted = json_dumps(text, JSON_ENCODE_ANY);
    for (const char *at = need(quoted); *at; at++) buf_printf(&w->b, *at == '$' ? "$$" : "%c", *at);
    json_decref(text);
}

static void put_string_field(struct writer *w, const char *key, const char *option,
                             const char *value) {
    if (!value) return;
    begin_option_line(w, option, value);
    buf_printf(&w->b, ", %s: ", key);
    put_string(w, value);
}

/* TAG is "!override " to replace the Compose file's list instead of merging. */
static void put_list(struct writer *w, const char *key, const char *tag, const char *option,
                     const char *const *v, size_t n) {
    begin_option_line(w, "", "");
    buf_printf(&w->b, ", %s: %s[", key, tag);
    for (size_t i = 0; i < n; i++) {
        begin_option_line(w, option, v[i]);
        if (i) buf_printf(&w->b, ", ");
        put_string(w, v[i]);
    }
    buf_printf(&w->b, "]");
}

static void put_merged_list(struct writer *w, const char *key, const char *option,
                            const struct strv *v) {
    if (v->n) put_list(w, key, "", option, v->v, v->n);
}

/* Relative sources are resolved against the working directory, not the project directory. */
static void put_volumes(struct writer *w, const struct strv *v) {
    auto_free char *here = need(getcwd(NULL, 0));
    if (!v->n) return;
    begin_option_line(w, "", "");
    buf_printf(&w->b, ", volumes: [");
    for (size_t i = 0; i < v->n; i++) {
        bool relative =
            str_starts(v->v[i], "./") || str_starts(v->v[i], "../") || str_starts(v->v[i], ".:");
        auto_free char *whole =
            need(mem_printf("%s%s%s", relative ? here : "", relative ? "/" : "", v->v[i]));
        begin_option_line(w, "-v", v->v[i]);
        if (i) buf_printf(&w->b, ", ");
        put_string(w, whole);
    }
    buf_printf(&w->b, "]");
}

char *oneoff_parse_volume_name(const char *text) {
    size_t len = strcspn(text, ":");
    if (!len || !text[len] || strchr("/.~", *text)) return NULL;
    return need(mem_printf("%.*s", (int) len, text));
}

/* Declares the volumes that the Compose files lack, without the project prefix. */
static void put_new_volumes(struct writer *w, const struct strv *names) {
    if (!names->n) return;
    buf_printf(&w->b, "\nvolumes: {");
    ensure(strv_add(w->options, "") == 0);
    for (size_t i = 0; i < names->n; i++) {
        begin_option_line(w, "-v", names->v[i]);
        if (i) buf_printf(&w->b, ", ");
        put_string(w, names->v[i]);
        buf_printf(&w->b, ": {name: ");
        put_string(w, names->v[i]);
        buf_printf(&w->b, "}");
    }
    buf_printf(&w->b, "}");
}

char *oneoff_options_to_yaml(const struct oneoff *o, struct strv *ret_options) {
    size_t n = 0;
    struct writer w = {.options = ret_options};
    buf_init(&w.b, YAML_MAX);
    ensure(strv_add(w.options, "") == 0);
    buf_printf(&w.b, "services: {");
    put_string(&w, o->service);
    buf_printf(&w.b, ": {tty: %s, stdin_open: false, container_name: !reset null, restart: \"no\"",
               o->tty ? "true" : "false");
    if (o->standalone) buf_printf(&w.b, ", image: placeholder");
    while (o->command && o->command[n]) n++;
    put_string_field(&w, "entrypoint", "--entrypoint", o->entrypoint);
    if (n || o->entrypoint) put_list(&w, "command", "!override ", "the command:", o->command, n);
    put_string_field(&w, "user", "-u", o->user);
    put_string_field(&w, "working_dir", "-w", o->workdir);
    put_merged_list(&w, "environment", "-e", &o->env);
    put_merged_list(&w, "labels", "-l", &o->labels);
    put_merged_list(&w, "cap_add", "--cap-add", &o->cap_add);
    put_merged_list(&w, "cap_drop", "--cap-drop", &o->cap_drop);
    put_volumes(&w, &o->volumes);
    if (!o->service_ports)
        put_list(&w, "ports", "!override ", "-p", o->publish.v, o->publish.n);
    else
        put_merged_list(&w, "ports", "-p", &o->publish);
    buf_printf(&w.b, "}}");
    put_new_volumes(&w, &o->new_volumes);
    buf_printf(&w.b, "\n");
    ensure(buf_error(&w.b) != -ENOMEM);
    if (buf_error(&w.b) < 0) (void) cli_fail(EXIT_USAGE, "the options are too long");
    if (w.wrong) (void) cli_fail(EXIT_USAGE, "'%s' is not UTF-8", w.wrong);
    char *text = buf_error(&w.b) < 0 || w.wrong ? NULL : need(mem_strdup(buf_str(&w.b)));
    buf_fini(&w.b);
    return text;
}

/* --- the one-off ---------------------------------------------------------------------------- */

static char *new_id(struct arena *a) {
    unsigned char bytes[ID_BYTES];
    char text[2 * ID_BYTES + 1];
    ensure(os_random(bytes, sizeof bytes) == 0);
    hex_encode(bytes, sizeof bytes, text);
    return need(arena_strdup(a, text));
}

static char *text(struct arena *a, const char *prefix, const char *middle, const char *rest) {
    auto_free char *all = need(mem_printf("%s%s%s", prefix, middle, rest));
    return need(arena_strdup(a, all));
}

/* The container's DNS alias is its own name, plus the service's names with --use-aliases. */
static void set_aliases(Orlop__ServiceNetwork *n, const struct oneoff *o, const char *own,
                        struct arena *a) {
    const char **all = need(arena_alloc(a, (n->n_aliases + 2) * sizeof *all));
    size_t count = 0;
    all[count++] = own;
    if (o->use_aliases) all[count++] = need(arena_strdup(a, o->service));
    for (size_t i = 0; o->use_aliases && i < n->n_aliases; i++) all[count++] = n->aliases[i];
    n->aliases = all;
    n->n_aliases = count;
    n->no_service_name = true;
    n->ipv4_address = n->ipv6_address = n->mac_address = ""; /* reserved for the service */
}

static bool shares_namespace_with(const Orlop__Service *s, const char *other) {
    return str_eq(s->network_of, other) || str_eq(s->pid_of, other) || str_eq(s->ipc_of, other);
}

/* Keeps only the dependencies whose namespaces S shares. */
static void drop_dependencies(Orlop__Service *s) {
    size_t n = 0;
    for (size_t i = 0; i < s->n_depends_on; i++)
        if (shares_namespace_with(s, s->depends_on[i]->service))
            s->depends_on[n++] = s->depends_on[i];
    s->n_depends_on = n;
}

Orlop__Service *oneoff_find_service(const struct oneoff *o, const Orlop__App *app) {
    for (size_t i = 0; i < app->n_services; i++)
        if (str_eq(app->services[i]->name, o->service)) return app->services[i];
    return NULL;
}

const char *oneoff_convert_service(const struct oneoff *o, Orlop__App *app, struct arena *a,
                                   const char **ret_container) {
    Orlop__Service *s = oneoff_find_service(o, app);
    ensure(s);
    Orlop__OneOff *of = need(pb_new(a, one_off));
    of->service = s->name;
    of->remove = o->remove;
    of->attached = o->attached;
    of->input = o->input;
    const char *id = new_id(a);
    auto_free char *prefix = need(mem_printf("%s-%s-run-", app->name, s->name));
    s->name = text(a, "run-", id, "");
    s->container_name = o->name ? need(arena_strdup(a, o->name)) : text(a, prefix, id, "");
    s->oneoff = of;
    s->replicas = 1;
    s->mode = ORLOP__SERVICE__MODE__REPLICATED;
    s->restart = NULL;
    s->update = s->rollback = NULL;
    s->schedule = NULL;
    s->autoscale = NULL;
    s->n_routes = 0;
    s->unread_labels = text(a, "", "", "");
    for (size_t i = 0; i < s->n_networks; i++) set_aliases(s->networks[i], o, s->container_name, a);
    if (o->no_deps) drop_dependencies(s);
    *ret_container = s->container_name;
    return s->name;
}
