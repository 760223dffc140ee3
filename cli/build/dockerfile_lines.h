// SPDX-License-Identifier: Apache-2.0
/* cli/build/dockerfile_lines.h - a Dockerfile as instructions, and what those that write it again share.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_BUILD_DOCKERFILE_LINES_H
#define ORLOP_CLI_BUILD_DOCKERFILE_LINES_H

#include <jansson.h>

#include "cli/cli.h"
#include "dockerfile.h"
#include "runtime/base/mem.h"
#include "variables.h"

enum { HEREDOCS_MAX = 16, LONGEST = DOCKERFILE_MAX };

#define NO_PLAIN_VALUE "does not expand to a known, simple value: set it with ARG or ENV"

struct heredoc {
    char *name, *body;
    bool quoted, tabs; /* <<'X': without variables; <<-X: leading tabs go */
};

/* What a stage hands on to one that begins with it. */
struct kept {
    struct variables variables, seen;
    struct strv arguments;
};

struct reader {
    const char *at;
    unsigned line;
    char escape;
    const struct dockerfile_asks *asks;
    struct dockerfile *out;
    struct strv stages, shells; /* of the file so far; their SHELL as JSON, "" = the default */
    struct strv unseen;         /* dockerfile__taken_unseen */
    struct strv volumes;        /* of the stage at hand */
    char *shell;                /* JSON; NULL: the default */
    bool no_folder;             /* that of WORKDIR is not made yet */
    unsigned n_files;
    unsigned first_line, first_column; /* of the instruction at hand */
    struct variables global, own;      /* before the first FROM; of the stage at hand */
    struct variables seen;             /* OWN, and what its image says */
    bool asks_images;                  /* SEEN is needed */
    struct kept *kept;                 /* of the stages so far */
    size_t n_kept;
    struct strv arguments; /* what ARG has given the stage at hand: "NAME", or "NAME=DEFAULT" */
    bool start_interval;   /* a HEALTHCHECK has had one: each later one has to say its own */
};

/* One instruction: JOINED is one line without continuations and comments. */
struct instruction {
    const char *raw;
    size_t raw_len;
    char *joined, *keyword; /* in capitals */
    const char *rest;       /* of JOINED, behind the keyword */
    struct heredoc docs[HEREDOCS_MAX];
    size_t n_docs;
    unsigned n_lines; /* without heredocs */
    bool filled;      /* REST is not what RAW says */
};

/* -EINVAL, and ERR says it with the place of the instruction at hand. */
int dockerfile__wrong(const struct reader *r, struct err *err, const char *fmt, ...)
    printf_like(3, 4);

/* OUT NULL: nothing is written. It ends with dockerfile__end_variables. */
void dockerfile__begin(struct reader *r, const char *text, const struct dockerfile_asks *asks,
                       struct dockerfile *out);
/* 1: *ret is the next one (dockerfile__free); 0: there is none. Directives before the first are written as they are. */
must_use int dockerfile__next(struct reader *r, struct instruction *ret, struct err *err);
void dockerfile__free(struct instruction *in);
bool dockerfile__is_comment(const char *s, size_t n);
/* The length of the word that S begins with: blanks within quotation marks belong to it. */
size_t dockerfile__word(const struct reader *r, const char *s);

/* FROM [--platform=P] IMAGE [AS NAME] */
struct from {
    size_t n_options;   /* letters before IMAGE, without the last blanks */
    char *platform;     /* as it is written; NULL: not said */
    char *image, *name; /* NAME is small; "": it has none */
};
void dockerfile__read_from(const char *rest, struct from *ret);
void dockerfile__free_from(struct from *f);

void dockerfile__put(struct reader *r, const char *fmt, ...) printf_like(2, 3);
/* ["a","b"] of the texts in WORDS (NULL: none) and then of LAST, which may have letters that are not UTF-8. */
void dockerfile__put_exec(struct reader *r, const json_t *words, const char *last);
/* With its heredocs behind it, for a Buildah that knows them. */
void dockerfile__put_docs(struct reader *r, const struct instruction *in);

/* S begins with an option ("--x=y"): *ret is a copy of it (mem_free), the result what follows. NULL: it does not. */
const char *dockerfile__option(const char *s, char **ret);
/* The name of a stage that S is, in any case: small, mem_free. NULL: none. */
char *dockerfile__stage(const struct reader *r, const char *s);
/* The file takes from NAME (NULL: it is not known), which may be an image. */
void dockerfile__note_named(const struct reader *r, const char *name);
/* What a context of the Compose file by this name says; NULL: there is none. */
const char *dockerfile__context(const struct reader *r, const char *name);

/* RET gets a word for each stage of TEXT: "" unless a mount or an ONBUILD of a later one may take from it. */
void dockerfile__taken_unseen(const char *text, const struct dockerfile_asks *asks,
                              struct strv *ret);

/* "RUN" and its options, which S begins with, are written; *ret: what follows them. */
must_use int dockerfile__run_options(struct reader *r, const char *s, const char **ret,
                                     struct err *err);

/* dockerfile_variables.c: variables that Buildah does not know are written out in IN; in *ret (mem_free), heredoc I of IN
 * with all of them, or NULL where it has none. */
must_use int dockerfile__fill(struct reader *r, struct instruction *in, struct err *err);
must_use int dockerfile__fill_heredoc(struct reader *r, const struct instruction *in, size_t i,
                                      char **ret, struct err *err);
/* What the word TEXT is by V: mem_free. NULL: not known. */
char *dockerfile__value(const struct reader *r, const struct variables *v, const char *text);
/* The same as a value of an option, which Buildah takes for nothing more. SEEN: the image may have a say. */
char *dockerfile__option_value(const struct reader *r, const char *text, bool seen);
void dockerfile__learn(struct reader *r, const struct instruction *in); /* what ARG and ENV say */
void dockerfile__begin_variables(struct reader *r);
void dockerfile__keep_variables(struct reader *r); /* a stage ends; */
void dockerfile__take_variables(struct reader *r, const char *image,
                                const char *stage); /* begins */
void dockerfile__end_variables(struct reader *r);

static inline void dockerfile__note_open_source(const struct reader *r) {
    if (r->asks->open_source) *r->asks->open_source = true;
}

must_use int dockerfile__copy(struct reader *r, const struct instruction *in, struct err *err);

#endif
