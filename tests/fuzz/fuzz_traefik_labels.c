// SPDX-License-Identifier: Apache-2.0
/* Traefik labels of one service, one on each line and without "traefik.http.". They give either a message, or routes that
 * the scheduler accepts. */
#include <stdio.h>

#include "cli/compose/schema.h"
#include "proto/validate/check.h"
#include "scratch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_compose_file(const char *path, const uint8_t *labels, size_t size) {
    static const char next_label[] = "'\n      - 'traefik.http.";
    FILE *f = fopen(path, "we");
    ensure(f);
    fputs("services:\n  auth: {image: auth}\n  web:\n    image: web\n    expose: [80]\n"
          "    labels:\n      - 'traefik.enable=true",
          f);
    fputs(next_label, f);
    for (size_t i = 0; i < size; i++) {
        if (labels[i] == '\'' || labels[i] == '$') fputc(labels[i], f);
        if (labels[i] == '\n')
            fputs(next_label, f);
        else
            fputc(labels[i], f);
    }
    fputs("'\n", f);
    ensure(fclose(f) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    auto_free char *path = scratch_path("compose.yaml");
    const struct compose_options options = {.files = {(const char *[]){path}, 1, 1},
                                            .project_name = "fuzz",
                                            .project_directory = "/nonexistent",
                                            .environ = (char *const[]){NULL}};
    const struct compose_issue *issues;
    struct compose_project *project;
    struct err err = {0};
    Orlop__App *app;
    SCOPED_ARENA(a, 64 << 20);
    write_compose_file(path, data, size);
    if (compose_load(&options, &project) < 0 || compose_to_manifest(project, &a, &app) < 0)
        ensure(compose_issues(project, &issues) > 0);
    else if (check_app(app, &err) < 0)
        fprintf(stderr, "%s\n", err.text);
    ensure(!err.code);
    compose_project_free(project);
    return 0;
}
