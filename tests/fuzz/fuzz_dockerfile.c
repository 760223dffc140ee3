// SPDX-License-Identifier: Apache-2.0
/* Dockerfiles, as they are written for Buildah, and .dockerignore. The first byte chooses. */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/images/ignore.h"
#include "cli/node/build/dockerfile.h"
#include "cli/node/build/progress.h"
#include "proto/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static int digest(void *, const char *from, const char *text, const char *source,
                  char ret[static FILES_HEX], struct err *err) {
    (void) err;
    ensure(from && source && (!text || *text));
    snprintf(ret, FILES_HEX, "%zu", strlen(source));
    return 0;
}

/* A name that is a pattern, and one that is none. */
static int find(void *, const char *glob, struct strv *ret, struct err *err) {
    static const char *const files[] = {"[a]", "b"};
    (void) err;
    for (size_t i = 0; i < array_len(files); i++)
        if (ignore_glob_matches(glob, files[i])) ensure(strv_add(ret, files[i]) == 0);
    return 0;
}

static bool is_dir(void *, const char *path) {
    return str_eq(path, "[a]");
}

static int show(void *, const struct dockerfile_part *part, char **ret_name, struct err *err) {
    (void) err;
    ensure(part->root);
    *ret_name = need(mem_strdup("part"));
    return 0;
}

static int image(void *, const char *, json_t **ret) {
    *ret = json_pack("{s:{s:[si], s:[s], s:i}}", "config", "Env", "E=a\n'b", 1, "OnBuild", "ARG V",
                     "Labels", 1);
    return 0;
}

static int put_file(void *, const char *path, const char *content, struct err *err) {
    (void) err;
    ensure(content && !strstr(path, "../"));
    return 0;
}

static void dockerfile(const char *text, bool recent) {
    const char *const contexts[] = {"a=/dir", "b=docker-image://c", NULL};
    const char *const arguments[] = {"V=1.2.3", NULL};
    json_auto_t *origins = need(json_array());
    const struct dockerfile_ops asks = {.origins = origins,
                                        .buildah = recent ? 139 : 128,
                                        .target = recent ? "a" : NULL,
                                        .image = image,
                                        .put_file = put_file,
                                        .may_be_archive = is_dir,
                                        .arguments = arguments,
                                        .architecture = "amd64",
                                        .contexts = contexts,
                                        .digest = digest,
                                        .find = find,
                                        .is_dir = is_dir,
                                        .show = show};
    struct dockerfile d;
    struct err err = {0};
    auto_free char *needed = NULL;
    bool pruned = dockerfile_blank_unused_stages(text, &asks, &needed, &err) == 0;
    int r = dockerfile_translate(pruned ? needed : text, &asks, &d, &err);
    ensure(r < 0 ? *err.text != 0 : d.image != NULL);
    if (r < 0) return;
    struct build_progress progress = {.origins = origins};
    mem_free(build_progress_rewrite_line(&progress, "STEP 2/2: "));
    mem_free(build_progress_rewrite_line(&progress, text));
    mem_free(build_progress_locate_error(&progress, text));
    dockerfile_fini(&d);
}

/* The first line is a path, the others are the file. What is left out as a folder is left out below it, unless
 * ignore_may_reinclude_below says otherwise. */
static void ignore(char *text) {
    struct strv patterns = {0};
    char *rest = strchr(text, '\n');
    if (!rest) return;
    *rest++ = 0;
    auto_free char *path = ignore_normalize_path(text), *below = need(mem_printf("%s/x", path));
    ignore_parse(rest, &patterns);
    if (*path && ignore_matches(&patterns, path) && !ignore_may_reinclude_below(&patterns, path))
        ensure(ignore_matches(&patterns, below));
    strv_fini(&patterns);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size < 1 || size > 2048) return 0;
    auto_free char *text = need(mem_strndup((const char *) data + 1, size - 1));
    if (data[0] % 3 == 2)
        ignore(text);
    else
        dockerfile(text, data[0] % 3);
    return 0;
}
