// SPDX-License-Identifier: Apache-2.0
#include "progress.h"

#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "step.h"

enum {
    SHORT_ID_LEN = 11,
    REUSED_STEPS_MAX = 4096, /* a step can print lines that look like Buildah's */
};

static const char *field(const json_t *origin, const char *key) {
    return json_string_value(json_object_get(origin, key));
}

/* "--> ID" follows the step's own output, which need not end with a newline. */
static bool ends_step(const char *line) {
    const char *id = strrchr(line, '>');
    return id && id - line >= 2 && str_starts(id - 2, "--> ") &&
           strspn(id + 2, "0123456789abcdef") >= SHORT_ID_LEN;
}

static void record_cache_hit(struct strv *reused, const char *line) {
    static const char hit[] = "--> Using cache ";
    if (!str_starts(line, hit) || reused->n >= REUSED_STEPS_MAX) return;

    auto_free char *id = need(mem_printf("%.*s", IMAGE_HEX_LEN, line + strlen(hit)));
    const bool is_id = strlen(id) == IMAGE_HEX_LEN && image_is_hex(id, IMAGE_HEX_LEN);
    if (is_id && !strv_has(reused, id)) ensure(strv_add(reused, id) == 0);
}

/* A step starts with "[STAGE/STAGES] STEP NUMBER/STEPS: ". A single stage has no brackets. */
char *build_progress_rewrite_line(struct build_progress *p, const char *line) {
    size_t stage_number = 1, number = 0, steps = 0;
    int brackets = 0, heading = 0;
    (void) sscanf(line, "[%9zu/%*9u] %n", &stage_number, &brackets);
    (void) sscanf(line + brackets, "STEP %9zu/%9zu: %n", &number, &steps, &heading);
    const json_t *stage = json_array_get(p->origins, stage_number - 1),
                 *step = json_array_get(stage, number - 1);
    if (!heading || !step || steps != json_array_size(stage)) {
        if (p->reused_steps) record_cache_hit(p->reused_steps, line);
        p->killed |= str_eq(line, "container exited on killed\n");
        if (!p->failed && ends_step(line)) p->step = NULL;
        return need(mem_strdup(line));
    }
    p->failed |= p->step && stage != p->stage;
    if (!p->failed) {
        p->stage = stage;
        p->step = number > 1 ? step : NULL; /* nothing marks the end of FROM */
    }
    return need(mem_printf("%.*s%s\n", brackets + heading, line, field(step, "text")));
}

/* Buildah quotes the translated step without escaping it, and a command can contain anything. */
static const char *reason_of(const char *error) {
    static const char end[] = "\": ";
    if (!str_starts(error, "building at STEP \"")) return error;
    const char *at = strstr(error, "\": while running runtime");
    if (!at) at = strstr(error, end);
    return at ? at + strlen(end) : error;
}

/* Buildah may reformat a RUN command, so this compares the step file's name, which is a digest of the command. */
static bool error_names_step(const char *error, const json_t *origin) {
    const char *step = field(origin, "step"), *file = strstr(step, STEP_FILE);
    const size_t n = file ? (size_t) (file - step) + strcspn(file, " ") : strlen(step);
    auto_free char *quoted =
        need(mem_printf("building at STEP \"%.*s%s", (int) n, step, file ? " " : "\""));
    return str_starts(error, quoted);
}

/* Buildah 1.28 does not mark the end of a step, so every stage seems to end with an unfinished one. */
static const json_t *failed_step(const struct build_progress *p, const char *error) {
    if (!p->failed || error_names_step(error, p->step)) return p->step;
    for (size_t i = 0; i < json_array_size(p->origins); i++) {
        const json_t *stage = json_array_get(p->origins, i);
        for (size_t k = 0; k < json_array_size(stage); k++)
            if (error_names_step(error, json_array_get(stage, k))) return json_array_get(stage, k);
    }
    return p->step;
}

char *build_progress_locate_error(const struct build_progress *p, const char *error) {
    const json_t *step = p->step ? failed_step(p, error) : NULL;
    if (!step) return need(mem_strdup(error));
    const bool killed = p->killed || str_ends(error, "exit status 137");
    return need(mem_printf(
        "%s: %.200s: %s%s", field(step, "position"), field(step, "text"), reason_of(error),
        killed ? "; it was killed, perhaps at the limit of ORLOP_BUILD_MEMORY" : ""));
}
