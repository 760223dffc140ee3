// SPDX-License-Identifier: Apache-2.0
#include "subcommand.h"

#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"

/* The answer's repeated messages, whatever their type. */
static size_t items_of(const ProtobufCMessage *answer, ProtobufCMessage ***ret) {
    const ProtobufCFieldDescriptor *list = &answer->descriptor->fields[0];
    const char *at = (const char *) answer;
    size_t n;
    ensure(list->label == PROTOBUF_C_LABEL_REPEATED && list->type == PROTOBUF_C_TYPE_MESSAGE);
    memcpy(&n, at + list->quantifier_offset, sizeof n);
    memcpy(ret, at + list->offset, sizeof *ret);
    return n;
}

static const char *name_of(const ProtobufCMessage *item) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(item->descriptor, "name");
    const char *name;
    ensure(f && f->type == PROTOBUF_C_TYPE_STRING);
    memcpy(&name, (const char *) item + f->offset, sizeof name);
    return name;
}

void list_names(const void *answer, struct strv *ret) {
    ProtobufCMessage **items;
    size_t n = items_of(answer, &items);
    for (size_t i = 0; i < n; i++) ensure(strv_add(ret, name_of(items[i])) == 0);
}

/* --- which names ----------------------------------------------------------------------------- */

enum { FILTERS_MAX = 16 };

struct filters {
    regex_t names[FILTERS_MAX];
    size_t n;
};

/* "name=EXPRESSION", as `docker ... ls` has it: it may match a part. */
static int add_filter(const struct usage *u, struct filters *f, const char *text) {
    if (!str_starts(text, "name="))
        return args_error(u, "--filter '%s': only name=EXPRESSION is supported", text);
    if (f->n == FILTERS_MAX) return args_error(u, "too many filters (limit %d)", FILTERS_MAX);
    if (regcomp(&f->names[f->n], text + 5, REG_EXTENDED | REG_NOSUB) != 0)
        return args_error(u, "--filter: invalid regular expression '%s'", text + 5);
    f->n++;
    return 0;
}

static void filters_fini(struct filters *f) {
    while (f->n) regfree(&f->names[--f->n]);
}

static bool is_wanted(const struct filters *f, const char *name) {
    bool any = f->n == 0;
    for (size_t i = 0; i < f->n && !any; i++) any = regexec(&f->names[i], name, 0, NULL, 0) == 0;
    return any;
}

/* --- ls -------------------------------------------------------------------------------------- */

struct list_options {
    const char *format;
    struct strv filter_texts;
    struct filters filters;
    bool quiet, all_tenants;
};

static int parse_list(struct cli *cli, const struct list_command *verb, int argc, char **argv,
                      struct list_options *o) {
    auto_args struct args args = {0};
    bool all = false;
    struct opt opts[7] = {ROWS_FORMAT(&o->format),
                          {'q', "quiet", NULL, OPT_FLAG, &o->quiet, "print only names or IDs"},
                          {'f', "filter", verb->filter ? verb->filter_words : "name=EXPRESSION",
                           OPT_LIST, &o->filter_texts, "filter the list"}};
    size_t n = 3;
    if (verb->all) opts[n++] = (struct opt){'a', "all", NULL, OPT_FLAG, &all, verb->all};
    if (verb->of_tenants)
        opts[n++] = (struct opt){0,        "all-tenants",   NULL,
                                 OPT_FLAG, &o->all_tenants, "include those of all tenants"};
    if (verb->app) opts[n] = (struct opt) APP_OPTION(cli);
    int r = args_parse(cli, verb->usage, opts, false, argc, argv, &args);
    if (r) return r;
    if (o->all_tenants && (o->quiet || cli->tenant || cli->project.name))
        return args_error(verb->usage, "--all-tenants conflicts with -q, -p and --tenant");
    if (verb->app && cli->project.name) *verb->app = cli->project.name;
    if (verb->filter) r = verb->filter(verb->usage, &o->filter_texts, NULL);
    for (size_t i = 0; i < o->filter_texts.n && !r && !verb->filter; i++)
        r = add_filter(verb->usage, &o->filters, o->filter_texts.v[i]);
    return r ? r : rows_check_format(verb->usage, o->format);
}

/* Those whose name, as people see it, is wanted. */
static json_t *filter(const struct rows *rows, const char *key, const struct filters *f,
                      json_t *list) {
    json_t *kept = need(json_array()), *row;
    size_t i;
    json_array_foreach(list, i, row) {
        json_t *shown = rows_format_fields(rows, row), *name = json_object_get(shown, "Name");
        if (is_wanted(f, json_string_value(name ? name : json_object_get(shown, key))))
            ensure(json_array_append(kept, row) == 0);
        json_decref(shown);
    }
    json_decref(list);
    return kept;
}

static int by_name(const void *a, const void *b) {
    return strcmp(name_of(*(ProtobufCMessage *const *) a), name_of(*(ProtobufCMessage *const *) b));
}

static json_t *rows_of(const struct list_command *verb, const struct list_options *o,
                       const ProtobufCMessage *answer) {
    ProtobufCMessage **items;
    size_t n = items_of(answer, &items);
    if (verb->sorted && n) qsort(items, n, sizeof *items, by_name);
    json_t *list = render_json_list(n, items);
    return verb->spread && (o->quiet || !rows_is_json(o->format)) ? verb->spread(list) : list;
}

/* Takes LIST. */
static int print_list(const struct list_command *verb, const struct list_options *o,
                      const ProtobufCMessage *answer, json_t *list, struct arena *a) {
    const char *key = verb->key ? verb->key : "Name";
    size_t n = 0;
    while (verb->fields[n].name) n++;
    struct field *fields = need(arena_alloc(a, (n + 2) * sizeof *fields));
    fields[0] = (struct field){"Tenant", "tenant", NULL, COLUMN, NULL};
    memcpy(fields + 1, verb->fields, n * sizeof *fields);
    const struct rows rows = {.usage = verb->usage,
                              .fields = fields + !o->all_tenants,
                              .format = o->format,
                              .only = o->quiet ? key : NULL,
                              .several = verb->several && verb->several(answer)};
    if (o->filters.n) list = filter(&rows, key, &o->filters, list);
    int r = rows_print(&rows, list);
    if (!r && verb->after && !o->format && !o->quiet) verb->after(answer);
    return r;
}

static const Orlop__TenantListAnswer *list_tenants(struct client *c, struct arena *a,
                                                   struct err *err) {
    const Orlop__TenantListRequest q = ORLOP__TENANT_LIST_REQUEST__INIT;
    Orlop__TenantListAnswer *response;
    return client_try(c, ORLOP__METHOD__TENANT_LIST, &q, a, &response, err) < 0 ? NULL : response;
}

void subcommand_mention_tenants(struct client *c, const char *how) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    size_t n = 0;
    if (!isatty(STDOUT_FILENO) || client_acts_for_tenant(c)) return;
    const Orlop__TenantListAnswer *m = list_tenants(c, &a, &(struct err){0});
    for (size_t i = 0; m && !m->own && i < m->n_tenants; i++) n += m->tenants[i]->n_apps > 0;
    fflush(stdout);
    if (n) render_message("Not shown: %zu tenant%s with apps; see %s.", n, n == 1 ? "" : "s", how);
}

/* The field `omitted` of a list response; 0 if it has none. */
static uint32_t count_omitted(const ProtobufCMessage *response) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(response->descriptor, "omitted");
    uint32_t n = 0;
    if (f && f->type == PROTOBUF_C_TYPE_UINT32)
        memcpy(&n, (const char *) response + f->offset, sizeof n);
    return n;
}

static int request_list(struct client *c, const struct list_command *verb,
                        const struct list_options *o, struct arena *a, void **ret) {
    const int r = verb->fetch ? verb->fetch(c, a, ret)
                              : client_call_untyped(c, verb->method, verb->request, a, ret);
    return !r && verb->filter ? verb->filter(verb->usage, &o->filter_texts, *ret) : r;
}

static void set_tenant(json_t *rows, const char *tenant) {
    json_t *row;
    size_t i;
    json_array_foreach(rows, i, row)
        ensure(json_object_set_new(row, "tenant", json_string(tenant)) == 0);
}

static int add_rows_of_tenants(struct client *c, const struct list_command *verb,
                               const struct list_options *o, struct arena *a, json_t *to,
                               size_t *omitted) {
    struct err err = {0};
    const Orlop__TenantListAnswer *m = list_tenants(c, a, &err);
    if (!m) return cli_fail(cli_exit_of(err.code), "%s", err.text);
    if (m->own)
        return cli_fail(EXIT_NOT_PERMITTED, "--all-tenants is for the cluster's administrators");
    set_tenant(to, "");
    for (size_t i = 0; i < m->n_tenants; i++) {
        void *answer;
        if (!m->tenants[i]->wanted) continue;
        client_act_for(c, m->tenants[i]->wanted->name);
        const int r = request_list(c, verb, o, a, &answer);
        client_act_for(c, "");
        if (r) return r;
        *omitted += count_omitted(answer);
        json_auto_t *rows = rows_of(verb, o, answer);
        set_tenant(rows, m->tenants[i]->wanted->name);
        ensure(json_array_extend(to, rows) == 0);
    }
    return 0;
}

static int list_items(struct cli *cli, const struct list_command *verb,
                      const struct list_options *o) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    void *answer;
    int r = client_open(cli, &c);
    if (!r && o->all_tenants) client_act_for(c, "");
    if (!r) r = request_list(c, verb, o, &a, &answer);
    if (r) return r;
    json_auto_t *list = rows_of(verb, o, answer);
    size_t omitted = count_omitted(answer);
    if (o->all_tenants) r = add_rows_of_tenants(c, verb, o, &a, list, &omitted);
    if (!r) r = print_list(verb, o, answer, json_incref(list), &a);
    if (!r && verb->of_tenants && !o->all_tenants && !o->format && !o->quiet)
        subcommand_mention_tenants(c, "--all-tenants");
    if (r || !omitted) return r;
    fflush(stdout);
    return cli_fail(EXIT_FAILED, "%zu more are not shown, because the list is too large%s", omitted,
                    verb->app ? "; select an app" : "");
}

int list_run(struct cli *cli, const struct list_command *verb, int argc, char **argv) {
    struct list_options o = {0};
    int r = parse_list(cli, verb, argc, argv, &o);
    if (!r) r = list_items(cli, verb, &o);
    filters_fini(&o.filters);
    strv_fini(&o.filter_texts);
    return args_exit(r);
}

typedef int (*each_cb)(void *ctx, struct client *c, const char *name, struct arena *a);

static int each(struct cli *cli, const struct args *args, each_cb one, void *ctx) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = client_open(cli, &c);
    for (int i = 0; c && i < args->n && r != EXIT_INTERRUPTED; i++) {
        int e = one(ctx, c, args->operands[i], &a);
        if (e) r = e;
    }
    return r;
}

int each_run(struct cli *cli, const struct usage *usage, const struct opt *opts, each_cb one,
             void *ctx, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    return each(cli, &args, one, ctx);
}

static int remove_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    const struct remove_command *rm = ctx;
    (void) a;
    *rm->name = name;
    int r = client_write_untyped(c, rm->method, rm->request);
    if (!r) puts(name);
    return r;
}

int remove_run(struct cli *cli, const struct usage *usage, struct remove_command *rm, int argc,
               char **argv) {
    return each_run(cli, usage, NULL, remove_one, rm, argc, argv);
}

int inspect_run(struct cli *cli, const struct usage *usage, each_cb one, int argc, char **argv) {
    const char *format = NULL;
    const struct opt opts[] = {INSPECT_FORMAT(&format), {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = inspect_check_format(usage, format);
    if (!r) r = each(cli, &args, one, &format);
    return r;
}

Orlop__KeyValue **subcommand_pairs(const struct strv *texts, struct arena *a) {
    Orlop__KeyValue **list = need(arena_alloc(a, (texts->n + 1) * sizeof *list));
    for (size_t i = 0; i < texts->n; i++) {
        list[i] = need(arena_alloc(a, sizeof *list[i]));
        orlop__key_value__init(list[i]);
        list[i]->key = need(arena_strdup(a, texts->v[i]));
        char *eq = strchr(list[i]->key, '=');
        if (eq) *eq++ = 0;
        if (eq) list[i]->value = eq;
    }
    return list;
}

bool subcommand_confirm(const char *what) {
    char line[8] = "";
    fprintf(stderr, "This removes %s.\nContinue? [y/N] ", what);
    fflush(stderr);
    return fgets(line, sizeof line, stdin) && (*line == 'y' || *line == 'Y');
}
