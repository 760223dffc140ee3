// SPDX-License-Identifier: Apache-2.0
/* The Dockerfile parser, and the state that the translator's files share. */
#ifndef ORLOP_CLI_BUILD_DOCKERFILE_LINES_H
#define ORLOP_CLI_BUILD_DOCKERFILE_LINES_H

#include <jansson.h>

#include "cli/core/cli.h"
#include "dockerfile.h"
#include "proto/base/mem.h"
#include "variables.h"

enum { HEREDOCS_MAX = 16, LONGEST = DOCKERFILE_MAX };

#define NO_PLAIN_VALUE "does not expand to a known, simple value: set it with ARG or ENV"

struct heredoc {
    char *name, *body;
    bool quoted, tabs; /* <<'X': no expansion; <<-X: strip leading tabs */
};

/* State inherited by stages that are based on this one. */
struct kept {
    struct variables variables, seen;
    struct strv arguments;
};

struct reader {
    const char *at;
    unsigned line;
    char escape;
    const struct dockerfile_ops *asks; /* options and callbacks */
    struct dockerfile *out;
    struct strv stages, shells; /* of the file so far; their SHELL as JSON, "" = the default */
    struct strv unseen;         /* stages that mounts or ONBUILD read (dockerfile__indirect_uses) */
    struct strv volumes;        /* of the current stage */
    char *shell;                /* JSON; NULL: the default */
    bool no_folder;             /* WORKDIR has not been created yet */
    unsigned n_files;
    unsigned first_line, first_column; /* of the current instruction */
    struct variables global, own;      /* before the first FROM; in the current stage */
    struct variables seen;             /* OWN plus the base image's ENV */
    bool asks_images;                  /* base images' ENV must be fetched for SEEN */
    struct kept *kept;                 /* variables of each earlier stage */
    size_t n_kept, kept_cap;
    struct strv arguments; /* the current stage's ARGs: "NAME" or "NAME=DEFAULT" */
    bool start_interval;   /* a HEALTHCHECK set it, so later ones must override it */
};

/* One instruction: JOINED is one line without continuations and comments. */
struct instruction {
    const char *raw;
    size_t raw_len;
    char *joined, *keyword; /* in capitals */
    const char *rest;       /* points into JOINED, after the keyword */
    struct heredoc docs[HEREDOCS_MAX];
    size_t n_docs;
    unsigned n_lines; /* without heredocs */
    bool filled;      /* REST was expanded and differs from RAW */
};

/* Returns -EINVAL, with the current instruction's position in ERR. */
int dockerfile__error(const struct reader *r, struct err *err, const char *fmt, ...)
    printf_like(3, 4);

/* With OUT NULL, nothing is written. Clean up with dockerfile__end_variables. */
void dockerfile__begin(struct reader *r, const char *text, const struct dockerfile_ops *asks,
                       struct dockerfile *out);
/* Returns 1 with the next instruction (dockerfile__free), or 0 at the end. Leading directives are copied unchanged. */
must_use int dockerfile__next(struct reader *r, struct instruction *ret, struct err *err);
void dockerfile__free(struct instruction *in);
bool dockerfile__is_comment(const char *s, size_t n);
/* The length of the first word of S, including quoted spaces. */
size_t dockerfile__word(const struct reader *r, const char *s);

/* FROM [--platform=P] IMAGE [AS NAME] */
struct from {
    size_t n_options;   /* bytes before IMAGE, without trailing spaces */
    char *platform;     /* unexpanded; NULL if absent */
    char *image, *name; /* NAME is lower case; "" if absent */
};
void dockerfile__read_from(const char *rest, struct from *ret);
void dockerfile__free_from(struct from *f);

void dockerfile__put(struct reader *r, const char *fmt, ...) printf_like(2, 3);
/* Writes WORDS (may be NULL) and LAST in exec form, ["a","b"]. LAST need not be UTF-8. */
void dockerfile__put_exec(struct reader *r, const json_t *words, const char *last);
/* Writes IN's heredocs, for a Buildah that supports them. */
void dockerfile__put_docs(struct reader *r, const struct instruction *in);

/* If S starts with an option ("--x=y"), copies it to *RET (mem_free) and returns the rest; otherwise NULL. */
const char *dockerfile__option(const char *s, char **ret);
/* If S names a stage, ignoring case, returns the lower-case name (mem_free); otherwise NULL. */
char *dockerfile__stage(const struct reader *r, const char *s);
/* Records that the Dockerfile reads from NAME (NULL: unknown), which may be an image. */
void dockerfile__note_named(const struct reader *r, const char *name);
/* The value of the additional context NAME, or NULL. */
const char *dockerfile__context(const struct reader *r, const char *name);

/* Adds one string per stage to RET: "" unless a later stage's mount or ONBUILD may read that stage. */
void dockerfile__indirect_uses(const char *text, const struct dockerfile_ops *asks,
                               struct strv *ret);

/* Writes "RUN" and the options at the start of S. *RET points after them. */
must_use int dockerfile__run_options(struct reader *r, const char *s, const char **ret,
                                     struct err *err);

/* Expand the variable forms in IN that Buildah lacks; or all variables in heredoc I, into *RET (mem_free; NULL if it
 * has none). */
must_use int dockerfile__expand(struct reader *r, struct instruction *in, struct err *err);
must_use int dockerfile__expand_heredoc(struct reader *r, const struct instruction *in, size_t i,
                                        char **ret, struct err *err);
/* Expands the word TEXT with V (mem_free). NULL: the value is unknown. */
char *dockerfile__value(const struct reader *r, const struct variables *v, const char *text);
/* The same for an option value, which must not inject options. SEEN: also use the image's ENV. */
char *dockerfile__option_value(const struct reader *r, const char *text, bool seen);
/* Writes a step that makes the cache miss if an argument that IN uses has another value. */
void dockerfile__put_cache_key(struct reader *r, const struct instruction *in);
void dockerfile__learn(struct reader *r, const struct instruction *in); /* records ARG and ENV */
void dockerfile__begin_variables(struct reader *r);
void dockerfile__keep_variables(struct reader *r); /* at the end of a stage */
void dockerfile__take_variables(struct reader *r, const char *image,
                                const char *stage); /* at its start */
void dockerfile__end_variables(struct reader *r);

static inline void dockerfile__note_open_source(const struct reader *r) {
    if (r->asks->open_source) *r->asks->open_source = true;
}

must_use int dockerfile__copy(struct reader *r, const struct instruction *in, struct err *err);

#endif
