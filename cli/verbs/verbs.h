// SPDX-License-Identifier: Apache-2.0
/* cli/verbs/verbs.h - verbs that are alike: `ls`, and those that take names one by one (`inspect`, `rm`).
 *
 * Role     options, the connection, the exit code.
 * Thread   one caller.
 */
#ifndef ORLOP_CLI_VERBS_H
#define ORLOP_CLI_VERBS_H

#include <protobuf-c/protobuf-c.h>

#include "cli/args.h"
#include "cli/cli.h"
#include "cli/link/client.h"
#include "cli/screen/rows.h"

struct list_verb {
    const struct usage *usage;
    uint32_t method;
    const ProtobufCMessage *request;
    const ProtobufCMessageDescriptor *answer; /* its first field is the list */
    const struct field *fields;               /* rows.h; a row is an item as JSON */
    const char *key;                          /* the field that -q prints; NULL: Name */
    bool sorted;                              /* by the items' `name`; else as they come */
    bool of_nodes;                            /* each node lists its own: verb_say_down */
    bool (*several)(const void *answer);      /* rows.several; NULL: never */
    json_t *(*spread)(
        json_t *list); /* what is a row to people when it is not an item; takes LIST */
    void (*after)(const void *answer); /* behind the table */
    /* --filter in words of its own; NULL: "name=EXPRESSION". TEXTS are checked with ANSWER NULL, before anything is
     * asked for; then they leave in it what they mean. 0 or an exit code. */
    int (*filter)(const struct usage *u, const struct strv *texts, void *answer);
    const char *filter_words;
    const char *all; /* -a changes nothing: why; NULL: there is no -a */
};

/* One call without arguments, its answer as --format and -q say. Returns the exit code. */
int list_run(struct cli *cli, const struct list_verb *verb, int argc, char **argv);

/* For a list that the nodes make: says which are down, and so not in it. Tenants are not told of nodes. */
void verb_say_down(struct client *c, struct arena *a);

/* Of all items of ANSWER, a message as above. */
void list_names(const void *answer, struct strv *ret);

/* ONE for each operand, also behind one that fails. Returns the last failure's exit code, or 0.
 * OPTS: NULL = none; CTX may be what they fill. */
int each_run(struct cli *cli, const struct usage *usage, const struct opt *opts,
             int (*one)(void *ctx, struct client *c, char *name, struct arena *a), void *ctx,
             int argc, char **argv);

/* The same for `inspect`, with --format: CTX is a `const char **` with it, for inspect_print. */
int inspect_run(struct cli *cli, const struct usage *usage,
                int (*one)(void *ctx, struct client *c, char *name, struct arena *a), int argc,
                char **argv);

/* "KEY=VALUE", or a key alone, as messages in A. */
Orlop__KeyValue **verb_pairs(const struct strv *texts, struct arena *a);

/* Ask whether WHAT may be removed; the answer is a line of the standard input, and none is "no". */
bool verb_confirm(const char *what);

#endif
