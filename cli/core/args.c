// SPDX-License-Identifier: Apache-2.0
#include "args.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "consent.h"
#include "duration.h"
#include "mode.h"
#include "output_style.h"
#include "project.h"
#include "proto/base/mem.h"
#include "proto/base/nearest.h"

enum { OPTS_MAX = 48, HELP_COLUMN = 32 };

struct parser {
    const struct usage *usage;
    struct opt opts[OPTS_MAX];
    int n;
    bool help, unknown;
    char **argv; /* the rest */
};

int args_error(const struct usage *u, const char *fmt, ...) {
    va_list ap;
    va_start(ap, fmt);
    fputs("orlop: ", stderr);
    vfprintf(stderr, fmt, ap);
    va_end(ap);
    fprintf(stderr, "\nusage: orlop %s\n", u->line);
    return EXIT_USAGE;
}

int args_format(const struct usage *u, const char *format, bool *ret_json) {
    *ret_json = format && str_eq(format, "json");
    if (*ret_json || !format || str_eq(format, "table")) return 0;
    return args_error(u, "--format: '%s' is neither 'table' nor 'json'", format);
}

static void add(struct parser *p, struct opt o) {
    for (int i = 0; i < p->n; i++) /* a verb's own letter wins: logs -f */
        if (o.letter && p->opts[i].letter == o.letter) o.letter = 0;
    ensure(p->n < OPTS_MAX);
    p->opts[p->n++] = o;
}

static void add_common(struct parser *p, struct cli *cli, bool project, bool dry_run) {
    struct project_flags *f = &cli->project;
    if (project) {
        add(p, (struct opt){'f', "file", "FILE", OPT_LIST, &f->files, "Compose file (repeatable)"});
        add(p, (struct opt){'p', "project-name", "NAME", OPT_TEXT, &f->name, "name of the app"});
        add(p, (struct opt){0, "project-directory", "DIR", OPT_TEXT, &f->directory,
                            "base directory for relative paths"});
        add(p, (struct opt){0, "profile", "NAME", OPT_LIST, &f->profiles,
                            "enable a profile (repeatable)"});
        add(p, (struct opt){0, "env-file", "FILE", OPT_LIST, &f->env_files,
                            "read variables from this file instead of .env"});
    }
    if (dry_run)
        add(p, (struct opt){0, "dry-run", NULL, OPT_FLAG, &cli->dry_run,
                            "show the planned changes without applying them"});
    else
        add(p, (struct opt){0, "dry-run", NULL, OPT_REFUSED, NULL, "this command has no dry run"});
    add(p, (struct opt){0, "context", "NAME", OPT_TEXT, &cli->context,
                        "remote cluster to use (ORLOP_CONTEXT; 'orlop context')"});
    add(p, (struct opt){0, "tenant", "NAME", OPT_TEXT, &cli->tenant,
                        "act for a tenant (ORLOP_TENANT; 'orlop tenant')"});
    add(p, (struct opt){0, "run-dir", "DIR", OPT_TEXT, &cli->run_dir,
                        "sockets (ORLOP_RUN_DIR; default /run/orlop)"});
    add(p, (struct opt){0, "state-dir", "DIR", OPT_TEXT, &cli->state_dir,
                        "state (ORLOP_STATE_DIR; default /var/lib/orlop)"});
    add(p, (struct opt){'h', "help", NULL, OPT_FLAG, &p->help, "show this help"});
}

static void print_opt(FILE *out, const struct opt *o) {
    char left[96];
    char letter[5] = {'-', o->letter, o->name ? ',' : ' ', ' ', 0};
    int n = snprintf(left, sizeof left, "  %s%s%s%s%s", o->letter ? letter : "    ",
                     o->name ? "--" : "", o->name ? o->name : "", o->value ? " " : "",
                     o->value ? o->value : "");
    fprintf(out, n < HELP_COLUMN ? "%-*s%s\n" : "%-*s\n                                %s\n",
            HELP_COLUMN, left, o->help);
}

void args_print_options(FILE *out, const struct opt *opts, int n) {
    fputs("\noptions:\n", out);
    for (int i = 0; i < n; i++)
        if (args_is_shown(&opts[i])) print_opt(out, &opts[i]);
}

void args_print_examples(FILE *out, const char *examples) {
    if (examples) fputs("\nexamples:\n", out);
    for (const char *line = examples; !str_empty(line); line += *line == '\n') {
        int len = (int) strcspn(line, "\n");
        fprintf(out, "  %.*s\n", len, line);
        line += len;
    }
}

static void print_help(const struct parser *p) {
    printf("usage: orlop %s\n\n%s\n", p->usage->line, p->usage->summary);
    args_print_options(stdout, p->opts, p->n);
    args_print_examples(stdout, p->usage->examples);
}

static const struct opt *by_name(const struct parser *p, const char *name, size_t len) {
    for (int i = 0; i < p->n; i++) {
        const char *have = p->opts[i].name;
        if (have && strlen(have) == len && memcmp(have, name, len) == 0) return &p->opts[i];
    }
    return NULL;
}

static const struct opt *by_letter(const struct parser *p, char letter) {
    for (int i = 0; i < p->n; i++)
        if (p->opts[i].letter == letter) return &p->opts[i];
    return NULL;
}

static int set(const struct parser *p, const struct opt *o, const char *shown, const char *value) {
    switch (o->kind) {
    case OPT_FLAG:
        *(bool *) o->to = true;
        return 0;
    case OPT_CLEAR:
        *(bool *) o->to = false;
        return 0;
    case OPT_TEXT:
        *(const char **) o->to = value;
        return 0;
    case OPT_LIST:
        ensure(strv_add(o->to, value) == 0);
        return 0;
    case OPT_NUMBER:
        if (str_to_u32(value, UINT32_MAX, o->to) == 0) return 0;
        return args_error(p->usage, "%s: '%s' is not a number", shown, value);
    case OPT_SECONDS:
        if (duration_parse_seconds(value, UINT32_MAX, o->to) == 0) return 0;
        return args_error(p->usage, "%s: '%s' is not a number of seconds, or a time such as 5m",
                          shown, value);
    case OPT_REFUSED:
        return args_error(p->usage, "option '%s' is not supported: %s", shown, o->help);
    }
    return EXIT_USAGE;
}

static int unknown_long(struct parser *p, const char *name, size_t len) {
    const char *names[OPTS_MAX];
    size_t n = 0;
    char typed[64];
    (void) snprintf(typed, sizeof typed, "%.*s", (int) len, name);
    for (int i = 0; i < p->n; i++)
        if (p->opts[i].name && args_is_shown(&p->opts[i])) names[n++] = p->opts[i].name;
    const char *near = nearest_name(typed, names, n);
    p->unknown = true;
    return args_error(p->usage, "unknown option '--%.*s'%s%s%s", (int) len, name,
                      near ? "; did you mean '--" : "", near ? near : "", near ? "'?" : "");
}

/* "--name", "--name=value", "--name value". */
static int parse_long(struct parser *p, const char *arg) {
    const char *name = arg + 2, *eq = strchr(name, '=');
    size_t len = eq ? (size_t) (eq - name) : strlen(name);
    const struct opt *o = by_name(p, name, len);
    if (!o) return unknown_long(p, name, len);
    if (o->kind == OPT_REFUSED) return set(p, o, arg, NULL);
    if (!args_takes_value(o)) {
        bool off = eq && str_eq(eq, "=false");
        if (eq && !off && !str_eq(eq, "=true"))
            return args_error(p->usage, "option '--%s' must be true or false", o->name);
        if (off) *(bool *) o->to = o->kind == OPT_CLEAR;
        return off ? 0 : set(p, o, arg, NULL);
    }
    const char *value = eq ? eq + 1 : *p->argv ? *p->argv++ : NULL;
    p->unknown |= !value; /* to Docker it is as bad */
    if (!value) return args_error(p->usage, "option '--%s' needs a value", o->name);
    return set(p, o, arg, value);
}

/* "-it", "-pNAME", "-p NAME". */
static int parse_letters(struct parser *p, const char *arg) {
    for (const char *at = arg + 1; *at; at++) {
        const struct opt *o = by_letter(p, *at);
        if (!o) {
            p->unknown = true;
            return args_error(p->usage, "unknown option '-%c'", *at);
        }
        if (!args_takes_value(o)) {
            int r = set(p, o, arg, NULL);
            if (r) return r;
            continue;
        }
        const char *value = at[1] ? at + 1 : *p->argv ? *p->argv++ : NULL;
        p->unknown |= !value;
        if (!value) return args_error(p->usage, "option '-%c' needs a value", *at);
        return set(p, o, arg, value);
    }
    return 0;
}

static int parse(struct parser *p, int argc, char **argv, struct args *ret) {
    ret->operands = need(mem_array((size_t) argc + 1, sizeof *ret->operands));
    ret->n = 0;
    p->argv = argv + 1;
    while (*p->argv) {
        char *arg = *p->argv++;
        int r = 0;
        if (str_eq(arg, "--")) break;
        if (arg[0] != '-' || !arg[1]) {
            ret->operands[ret->n++] = arg;
            if (p->usage->stop_at_operand) break;
        } else if (arg[1] == '-') {
            r = parse_long(p, arg);
        } else {
            r = parse_letters(p, arg);
        }
        if (r) return r;
    }
    while (*p->argv) ret->operands[ret->n++] = *p->argv++;
    return 0;
}

static int check_operands(const struct parser *p, const struct args *a) {
    const struct usage *u = p->usage;
    if (a->n < u->min) return args_error(u, "an argument is missing");
    if (u->max >= 0 && a->n > u->max)
        return args_error(u, "unexpected argument '%s'", a->operands[u->max]);
    return 0;
}

void args_fini(struct args *a) {
    mem_free(a->operands);
    *a = (struct args){0};
}

/* After a failure the caller has nothing to free. */
static int end(struct args *ret, int r) {
    if (r) args_fini(ret);
    return r;
}

static bool stores_to(const struct parser *p, const void *field) {
    for (int i = 0; i < p->n; i++)
        if (p->opts[i].to == field) return true;
    return false;
}

/* Scripts often put the same options before every command, so only a terminal gets the warning. */
static void warn_of_unused_options(const struct parser *p, const struct project_flags *f) {
    const struct {
        const char *name;
        const void *field;
        bool given;
    } options[] = {{"--file", &f->files, f->files.n > 0},
                   {"--project-name", &f->name, f->name != NULL},
                   {"--project-directory", &f->directory, f->directory != NULL},
                   {"--profile", &f->profiles, f->profiles.n > 0},
                   {"--env-file", &f->env_files, f->env_files.n > 0}};
    for (size_t i = 0; i < array_len(options); i++)
        if (options[i].given && !stores_to(p, options[i].field) && isatty(STDERR_FILENO))
            fprintf(stderr, "orlop: warning: %s has no effect on this command\n", options[i].name);
}

/* The usage line says which operands are apps. Before SERVICE or among alternatives, the command must find out. */
static int check_app_operands(const struct cli *cli, const struct usage *u,
                              const struct args *args) {
    const char *options = strstr(u->line, "[OPTIONS]");
    const char *first =
        strpbrk(options ? options + strlen("[OPTIONS]") : u->line, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (!first || !str_starts(first, "APP") || first[3] == '|' || str_starts(first, "APP] ["))
        return 0;

    const int n = str_starts(first, "APP...") || !args->n ? args->n : 1;
    int r = 0;
    for (int i = 0; !r && i < n; i++) r = project_check_operand(cli, args->operands[i]);
    return r;
}

static int give_consent(const struct cli *cli, const struct usage *u) {
    struct err why = {0};
    for (size_t i = 0; i < cli->allow.n; i++) {
        if (consent_check_allow(cli->allow.v[i], &why) < 0) return args_error(u, "%s", why.text);
        consent_allow(cli->allow.v[i]);
    }
    for (enum consequence_kind kind = 0;
         mode_of(cli)->allows_harm && kind < CONSEQUENCE_HARMFUL_KINDS; kind++)
        consent_allow_kind(kind);
    return 0;
}

int args_parse(struct cli *cli, const struct usage *u, const struct opt *opts, bool project,
               int argc, char **argv, struct args *ret) {
    struct parser p = {.usage = u};
    for (const struct opt *o = opts; o && o->kind; o++) add(&p, *o);
    for (const struct opt *o = u->others; o && o->kind; o++) add(&p, *o);
    if (u->may_harm)
        add(&p, (struct opt){0, "allow", "KIND:OBJECT", OPT_LIST, &cli->allow,
                             "accept a harmful consequence that would be refused"});
    add_common(&p, cli, project, u->dry_run);
    if (cli->reader) {
        cli->reader->verb(cli->reader->ctx, u, p.opts, p.n);
        return ARGS_HELP;
    }
    int r = parse(&p, argc, argv, ret);
    cli->unknown_option = p.unknown;
    if (!r && p.help) {
        print_help(&p);
        r = ARGS_HELP;
    }
    if (!r) r = check_operands(&p, ret);
    if (!r && cli->dry_run && !u->dry_run)
        r = args_error(u, "'%s' does not support --dry-run: nothing was done", argv[0]);
    if (!r) r = check_app_operands(cli, u, ret);
    if (!r && u->may_harm) r = give_consent(cli, u);
    if (!r && cli->called == CALLED_ORLOP) warn_of_unused_options(&p, &cli->project);
    return end(ret, r);
}

int args_parse_global(struct cli *cli, int argc, char **argv, struct args *ret) {
    static const struct usage u = {
        .line = "[OPTIONS] COMMAND ...", .max = -1, .stop_at_operand = true};
    struct parser p = {.usage = &u};
    bool version = false;
    add(&p, (struct opt){'v', "version", NULL, OPT_FLAG, &version, "show the version"});
    add_common(&p, cli, true, true);
    const char *ansi = NULL, *progress = NULL, *parallel = NULL;
    bool old_names = false;
    add(&p, (struct opt){0, "ansi", "WHEN", OPT_TEXT, &ansi, "colours: auto, never, always"});
    add(&p, (struct opt){0, "progress", "HOW", OPT_TEXT, &progress, "auto, tty, plain, quiet"});
    add(&p, (struct opt){0, "parallel", "NUM", OPT_TEXT, &parallel,
                         "ignored: images are pulled one at a time"});
    add(&p, (struct opt){0, "compatibility", NULL, OPT_FLAG, &old_names,
                         "ignored: container names always use dashes"});
    add(&p, (struct opt){0, "all-resources", NULL, OPT_REFUSED, NULL,
                         "unused resources are not created; use 'orlop volume create'"});
    if (cli->reader) {
        cli->reader->verb(cli->reader->ctx, &u, p.opts, p.n);
        return ARGS_HELP;
    }
    int r = parse(&p, argc, argv, ret);
    struct err err = {0};
    if (!r && style_set(ansi, progress, &err) < 0) r = args_error(&u, "%s", err.text);
    if (!r && old_names)
        fputs("orlop: --compatibility has no effect: names of containers have dashes\n", stderr);
    cli->unknown_option = p.unknown;
    static char verb[] = "version";
    if (!r && version) { /* there is room: argc + 1 */
        ret->operands[0] = verb;
        ret->operands[1] = NULL;
        ret->n = 1;
    }
    return end(ret, !r && p.help ? ARGS_HELP : r);
}
