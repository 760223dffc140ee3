// SPDX-License-Identifier: Apache-2.0
#include "complete.h"

#include <ctype.h>
#include <string.h>

#include "cli/core/args.h"
#include "proto/base/mem.h"

struct walk {
    struct cli *cli;
    struct cli_reader reader;
    const char **words;
    int n; /* number of complete words; words[n] is being typed */
    int at;
    struct completions *found;
};

static void add_candidate(struct walk *w, const char *word, const char *about) {
    if (!str_starts(word, w->words[w->n])) return;
    /* The description is the first line of ABOUT. */
    int len = about ? (int) strcspn(about, "\n") : 0;
    ensure(strv_take(&w->found->list, need(mem_printf(len ? "%s\t%.*s" : "%s", word, len,
                                                      about ? about : ""))) == 0);
}

/* --- options ---------------------------------------------------------------------------------- */

static const struct opt *find_option(const struct opt *opts, int n, const char *word) {
    const char *name = word + 2;
    size_t len = strcspn(name, "=");
    for (int i = 0; i < n; i++) {
        const struct opt *o = &opts[i];
        if (word[1] != '-' ? o->letter && o->letter == word[strlen(word) - 1]
                           : o->name && strlen(o->name) == len && memcmp(o->name, name, len) == 0)
            return o;
    }
    return NULL;
}

/* Applies the options that select the app or cluster, because the candidates depend on them. */
static void apply_app_or_cluster_option(struct cli *cli, const struct opt *o, const char *value) {
    if (o->to == &cli->project.files)
        ensure(strv_add(&cli->project.files, value) == 0);
    else if (o->to == &cli->project.name || o->to == &cli->project.directory ||
             o->to == &cli->context || o->to == &cli->run_dir || o->to == &cli->state_dir)
        *(const char **) o->to = value;
}

/* Consumes options and operands, and returns the number of operands. *RET_OPEN is the option whose
 * value is being typed, if any. */
static int consume_words(struct walk *w, const struct usage *u, const struct opt *opts, int n,
                         const struct opt **ret_open) {
    int operands = 0;
    *ret_open = NULL;
    while (w->at < w->n) {
        const char *word = w->words[w->at++];
        if (word[0] != '-' || !word[1]) {
            operands++;
            if (u->stop_at_operand) break;
            continue;
        }
        const struct opt *o = find_option(opts, n, word);
        const char *eq = strchr(word, '=');
        if (!o || !args_takes_value(o)) continue;
        if (eq)
            apply_app_or_cluster_option(w->cli, o, eq + 1);
        else if (w->at == w->n)
            *ret_open = o;
        else
            apply_app_or_cluster_option(w->cli, o, w->words[w->at++]);
    }
    return operands;
}

static void add_options(struct walk *w, const struct opt *opts, int n) {
    for (int i = 0; i < n; i++) {
        if (!args_is_shown(&opts[i]) || !opts[i].name) continue;
        auto_free char *word = need(mem_printf("--%s", opts[i].name));
        add_candidate(w, word, opts[i].help);
    }
}

/* Names may come from an untrusted node, and bash inserts them without quoting. */
static bool is_shell_safe(const char *name) {
    for (const char *c = name; *c; c++)
        if (!isalnum((unsigned char) *c) && !strchr("_.-:/@+", *c)) return false;
    return true;
}

static void add_object_name_candidates(struct walk *w, const char *what) {
    struct completions names = {0};
    complete_names(w->cli, what, &names);
    for (size_t i = 0; i < names.list.n; i++)
        if (is_shell_safe(names.list.v[i])) add_candidate(w, names.list.v[i], NULL);
    w->found->files |= names.files;
    strv_fini(&names.list);
}

/* Identifies these options by their destination, because their placeholders are generic. */
static void add_option_value_candidates(struct walk *w, const struct opt *o) {
    const struct cli *cli = w->cli;
    add_object_name_candidates(w, o->to == &cli->project.name       ? "APP"
                                  : o->to == &cli->project.profiles ? "PROFILE"
                                  : o->to == &cli->context          ? "CONTEXT"
                                                                    : o->value);
}

/* --- verbs ------------------------------------------------------------------------------------ */

/* Returns operand number PLACE of a usage line, such as "exec [OPTIONS] SERVICE COMMAND
 * [ARG...]". */
static char *operand_placeholder(const char *line, int place) {
    char *last = NULL;
    bool options = false;
    for (const char *p = line; *p && *p != '\n'; p += strspn(p, " ")) {
        size_t len = strcspn(p, " \n");
        const char *word = p;
        p += len;
        while (len && *word == '[') word++, len--;
        while (len && strchr("].", word[len - 1])) len--;
        bool literal = len && *word >= 'a' && *word <= 'z' && !memchr(word, '|', len);
        if (!len || literal || *word == '-') { /* the command name or a required option */
            options = *word == '-';
            continue;
        }
        bool value = options;
        options = false;
        if (value || (len == 7 && memcmp(word, "OPTIONS", len) == 0)) continue;
        mem_free(last);
        last = need(mem_strndup(word, len));
        if (place-- == 0) break;
    }
    return last; /* the last operand repeats */
}

static void complete_command_arguments(void *ctx, const struct usage *u, const struct opt *opts,
                                       int n) {
    struct walk *w = ctx;
    const struct opt *open;
    int operands = consume_words(w, u, opts, n, &open);
    bool passed = u->stop_at_operand && operands && w->at <= w->n;
    if (open) {
        add_option_value_candidates(w, open);
    } else if (w->words[w->n][0] == '-' && !passed) {
        add_options(w, opts, n);
    } else if (passed) { /* a command of the container */
        w->found->files = true;
    } else if (u->max != 0 && (u->max < 0 || operands < u->max)) {
        auto_free char *what = operand_placeholder(u->line, operands);
        if (what) add_object_name_candidates(w, what);
    }
}

static void complete_subcommand(void *ctx, const struct cli_command *verbs) {
    struct walk *w = ctx;
    const char *name = w->at < w->n ? w->words[w->at++] : NULL;
    for (const struct cli_command *v = verbs; v->name; v++) {
        if (!name) add_candidate(w, v->name, v->summary);
        if (!name || !str_eq(v->name, name)) continue;
        const char *argv[] = {w->words[w->at - 1], NULL};
        (void) v->run(w->cli, 1,
                      str_argv(argv)); /* with a reader set, it only describes its options */
        return;
    }
}

/* Completes the global options and the command name. */
static void complete_global_arguments(void *ctx, const struct usage *u, const struct opt *opts,
                                      int n) {
    struct walk *w = ctx;
    const struct opt *open;
    int operands = consume_words(w, u, opts, n, &open);
    if (open) {
        add_option_value_candidates(w, open);
    } else if (!operands && w->words[w->n][0] == '-') {
        add_options(w, opts, n);
    } else {
        if (operands) w->at--;
        w->reader.verb = complete_command_arguments;
        complete_subcommand(w, cli_commands);
    }
}

void complete(struct cli *cli, int n, const char **words, struct completions *ret) {
    struct args none;
    struct walk w = {.cli = cli, .words = words, .n = n - 1, .found = ret};
    const char *argv[] = {words[0], NULL};
    w.reader = (struct cli_reader){complete_global_arguments, complete_subcommand, &w};
    if (n < 1) return;
    cli->reader = &w.reader;
    (void) args_parse_global(cli, 1, str_argv(argv), &none);
    cli->reader = NULL;
    strv_sort(&ret->list);
}
