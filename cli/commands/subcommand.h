// SPDX-License-Identifier: Apache-2.0
/* Shared implementation of the `ls`, `inspect` and `rm` subcommands: option parsing, connecting and exit codes. */
#ifndef ORLOP_CLI_COMMANDS_SUBCOMMAND_H
#define ORLOP_CLI_COMMANDS_SUBCOMMAND_H

#include <protobuf-c/protobuf-c.h>

#include "cli/client/client.h"
#include "cli/core/args.h"
#include "cli/core/cli.h"
#include "cli/output/rows.h"

struct list_command {
    const struct usage *usage;
    uint32_t method; /* the first field of its response is the list */
    const ProtobufCMessage *request;
    int (*fetch)(struct client *c, struct arena *a,
                 void **ret);            /* instead of those two; may be NULL */
    const struct field *fields;          /* rows.h; a row is an item as JSON */
    const char *key;                     /* the field that -q prints; NULL: Name */
    const char **app;                    /* the field of REQUEST that -p sets; NULL: no -p option */
    bool sorted;                         /* by `name`; otherwise in response order */
    bool of_tenants;                     /* tenants have such items too; adds --all-tenants */
    bool (*several)(const void *answer); /* true to show COLUMN_OF_SEVERAL columns; may be NULL */
    json_t *(*spread)(json_t *list);   /* expands items into table rows; takes ownership of LIST */
    void (*after)(const void *answer); /* called after the table is printed */
    /* Custom --filter syntax; NULL for "name=EXPRESSION". Called before the request with ANSWER NULL to validate
     * TEXTS, then again to filter the response in place. Returns 0 or an exit code. */
    int (*filter)(const struct usage *u, const struct strv *texts, void *answer);
    const char *filter_words; /* placeholder for the --filter value in --help */
    const char *all;          /* help text of -a, which is ignored; NULL: no -a option */
};

/* Sends the request and prints the response according to --format and -q. Returns the exit code. */
int list_run(struct cli *cli, const struct list_command *verb, int argc, char **argv);

/* On a terminal, tells an administrator that a list omits the tenants. HOW says how to see them. */
void subcommand_mention_tenants(struct client *c, const char *how);

/* Collects the names of all items in the list response ANSWER. */
void list_names(const void *answer, struct strv *ret);

/* Calls ONE for each operand, continuing after failures. Returns the last failure's exit code, or 0. OPTS may be
 * NULL, and may point into CTX. */
int each_run(struct cli *cli, const struct usage *usage, const struct opt *opts,
             int (*one)(void *ctx, struct client *c, const char *name, struct arena *a), void *ctx,
             int argc, char **argv);

struct remove_command {
    uint32_t method;
    ProtobufCMessage *request; /* for client_write */
    const char **name;         /* the field of REQUEST that receives the operand */
};

/* Sends the request once per operand, like each_run, and prints the operands that were removed. */
int remove_run(struct cli *cli, const struct usage *usage, struct remove_command *rm, int argc,
               char **argv);

/* Like each_run, with --format: CTX is a `const char **` to its value, for inspect_print. */
int inspect_run(struct cli *cli, const struct usage *usage,
                int (*one)(void *ctx, struct client *c, const char *name, struct arena *a),
                int argc, char **argv);

/* Parses "KEY=VALUE" or "KEY" strings into messages allocated in A. */
Orlop__KeyValue **subcommand_pairs(const struct strv *texts, struct arena *a);

/* Prompts for confirmation to remove WHAT, and reads a line from stdin. The default is no. */
bool subcommand_confirm(const char *what);

#endif
