// SPDX-License-Identifier: Apache-2.0
/* The Dockerfile parser, and the state that the translator's files share. */
#ifndef ORLOP_CLI_BUILD_DOCKERFILE_LINES_H
#define ORLOP_CLI_BUILD_DOCKERFILE_LINES_H

#include <jansson.h>

#include "cli/core/cli.h"
#include "dockerfile.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "variables.h"

enum { HEREDOCS_MAX = 16, LONGEST = DOCKERFILE_MAX, STAGES_MAX = 1000 };
/* The first versions of Buildah that do so. */
enum {
    BUILDAH_SEES_MOUNTS = 129,
    BUILDAH_RELEASES_LOCKS = 129,
    BUILDAH_CHECKSUMS = 133,
    BUILDAH_CLONES = 138,
    BUILDAH_DISCARDS_WRITES = 139,
    BUILDAH_PARENTS = 140
};

#define NO_PLAIN_VALUE "does not expand to a known, simple value: set it with ARG or ENV"

struct heredoc {
    char *name, *body;
    bool quoted, tabs; /* <<'X': no expansion; <<-X: strip leading tabs */
};

struct stage {
    json_t *image;            /* as in struct dockerfile, without "Env" */
    json_t *config;           /* borrowed from it */
    struct variables env;     /* the image's */
    struct variables all;     /* those and the arguments */
    struct variables trusted; /* the values among them that no base image can influence */
    bool has_cmd;             /* its own, which ENTRYPOINT does not reset */
    size_t start;  /* the offset of its FROM in the output, while it is the current one */
    size_t number; /* in the output, which has extra stages (staged_files.h) */
};

struct reader {
    const char *at;
    unsigned line;
    char escape;
    const struct dockerfile_ops *asks; /* options and callbacks */
    struct dockerfile *out;
    struct strv stages;   /* their names, up to the current one */
    struct stage *states; /* parallel to them */
    size_t states_cap;
    struct stage *stage; /* the current one; NULL while only the global arguments apply */
    struct variables global;
    struct strv unseen; /* stages that mounts read (dockerfile__find_mounted_stages) */
    bool past_directives;
    bool in_trigger, untrusted; /* the instruction comes from ONBUILD; from that of a base image */
    unsigned pending_workdir;   /* the line of a WORKDIR that has not been created yet, or 0 */
    size_t recorded;            /* the length of the output that the history covers */
    unsigned n_files, n_ports, n_extra_stages;
    unsigned first_line, first_column; /* of the current instruction */
};

/* One instruction: JOINED is one line without continuations and comments. */
struct instruction {
    const char *raw;
    char *joined, *keyword; /* in capitals */
    const char *rest;       /* points into JOINED, after the keyword */
    struct heredoc docs[HEREDOCS_MAX];
    size_t n_docs;
};

/* Returns -EINVAL, with the current instruction's position in ERR. */
int dockerfile__error(const struct reader *r, struct err *err, const char *fmt, ...)
    printf_like(3, 4);

/* With OUT NULL, nothing is written. Clean up with dockerfile__reader_fini. */
void dockerfile__reader_init(struct reader *r, const char *text, const struct dockerfile_ops *asks,
                             struct dockerfile *out);
void dockerfile__reader_fini(struct reader *r);
/* Returns 1 with the next instruction (dockerfile__free_instruction), or 0 at the end. */
must_use int dockerfile__next(struct reader *r, struct instruction *ret, struct err *err);
void dockerfile__free_instruction(struct instruction *in);
/* Whether S is KEYWORD, in any case, and its arguments. */
bool dockerfile__has_keyword(const char *s, const char *keyword);
/* The length of the first word of S, including quoted spaces. */
size_t dockerfile__word_length(const struct reader *r, const char *s);

/* FROM [--platform=P] IMAGE [AS NAME] */
struct from {
    bool malformed;
    char *platform;     /* unexpanded; NULL if absent */
    char *image, *name; /* NAME is lower case; "" if absent */
};
void dockerfile__read_from(const struct reader *r, const char *rest, struct from *ret);
void dockerfile__free_from(struct from *f);

void dockerfile__put(struct reader *r, const char *fmt, ...) printf_like(2, 3);
/* Writes a step that creates the pending WORKDIR, if there is one. */
void dockerfile__create_workdir(struct reader *r);
/* The absolute path of PATH in the working directory (mem_free). */
char *dockerfile__absolute_path(const struct reader *r, const char *path);
/* Write the steps of setgid.h around an instruction that may create PATH. The first returns 1 if the second must follow. */
must_use int dockerfile__put_setgid_record_step(struct reader *r, const char *path,
                                                struct err *err);
must_use int dockerfile__put_setgid_repair_step(struct reader *r, bool inherit_group,
                                                struct err *err);
/* Writes the step of staged_files.h. */
must_use int dockerfile__put_exclude_chmod_step(struct reader *r, const char *name,
                                                const struct strv *patterns, const char *mode,
                                                struct err *err);
/* Moves the output from offset START on, which is an extra stage, before the current stage. */
void dockerfile__hoist_extra_stage(struct reader *r, const struct instruction *in, size_t start);
/* VALUE as a word that Buildah takes literally (mem_free). */
char *dockerfile__quote(const char *value);
/* TEXT, followed by IN's heredocs (mem_free). */
char *dockerfile__append_heredocs(const struct instruction *in, const char *text);
/* A new JSON string. As in Docker, invalid UTF-8 becomes U+FFFD. */
json_t *dockerfile__json_string(const char *text);
json_t *dockerfile__json_strings(const struct strv *list);
/* TEXT as a new array of strings; NULL if it is not one. */
json_t *dockerfile__exec_form(const char *text);
/* Adds the elements of such an array, or else the words between blanks. */
void dockerfile__split(const char *text, struct strv *ret);

/* If S starts with an option ("--x=y"), copies it to *RET (mem_free) and returns the rest; otherwise NULL. */
const char *dockerfile__next_option(const struct reader *r, const char *s, char **ret);
/* If S names a stage, ignoring case, returns the lower-case name (mem_free); otherwise NULL. */
char *dockerfile__find_stage_name(const struct reader *r, const char *s);
/* Makes NAME available for `from=`, if it is an image. */
must_use int dockerfile__load_source_image(const struct reader *r, const char *name);
/* Adds to `sources` of struct dockerfile_ops. */
void dockerfile__record_source(const struct reader *r, const char *from, const char *glob);
/* The value of the additional context NAME, or NULL. */
const char *dockerfile__additional_context(const struct reader *r, const char *name);

/* Adds one string per stage to RET: "" unless a later stage's mount may read that stage. */
void dockerfile__find_mounted_stages(const char *text, const struct dockerfile_ops *asks,
                                     struct strv *ret);

/* Expand the variables in WORD or D into *RET (mem_free). */
must_use int dockerfile__expand(const struct reader *r, const char *word, char **ret,
                                struct err *err);
must_use int dockerfile__expand_heredoc(const struct reader *r, const struct heredoc *d, char **ret,
                                        struct err *err);
/* Expands the word TEXT with V (mem_free). NULL: the value is unknown. */
char *dockerfile__try_expand(const struct reader *r, const struct variables *v, const char *text);
/* The same for an option value, which must not inject options. FROM_IMAGE: the base image may influence it. */
char *dockerfile__expand_safe_option(const struct reader *r, const char *text, bool from_image);
void dockerfile__set_platform_args(struct reader *r);
/* The value of `--build-arg NAME`; "" if there is none. */
const char *dockerfile__build_arg_value(const struct reader *r, const char *name);

struct pairs {
    struct pair {
        char *name, *value; /* expanded; an ARG may have no value */
        bool trusted;
    } * v;
    size_t n, cap;
};
must_use int dockerfile__read_pairs(const struct reader *r, const struct instruction *in,
                                    struct pairs *ret, struct err *err);
void dockerfile__free_pairs(struct pairs *p);
#define auto_pairs __attribute__((cleanup(dockerfile__free_pairs)))

/* Sets CONFIG[MAP][KEY], and takes VALUE. */
void dockerfile__set_config_map_entry(json_t *config, const char *map, const char *key,
                                      json_t *value);
/* New arrays: the stage's shell with SCRIPT; the same, unless TEXT has the exec form. */
json_t *dockerfile__shell_command(const struct reader *r, const char *script);
json_t *dockerfile__command_argv(const struct reader *r, const char *text);

typedef int dockerfile__handler(struct reader *r, const struct instruction *in, struct err *err);
dockerfile__handler dockerfile__arg, dockerfile__cmd, dockerfile__copy, dockerfile__entrypoint,
    dockerfile__env, dockerfile__expose, dockerfile__global_arg, dockerfile__healthcheck,
    dockerfile__label, dockerfile__maintainer, dockerfile__onbuild, dockerfile__run,
    dockerfile__shell, dockerfile__stopsignal, dockerfile__user, dockerfile__volume,
    dockerfile__workdir;

#endif
