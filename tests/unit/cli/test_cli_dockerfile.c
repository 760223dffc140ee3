// SPDX-License-Identifier: Apache-2.0
/* What is changed for Buildah, and what is refused: Dockerfiles and .dockerignore. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/xattr.h>

#include "cli/images/files.h"
#include "cli/images/ignore.h"
#include "cli/node/build/dockerfile.h"
#include "cli/node/build/progress.h"
#include "cli/node/build/staged_files.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

/* ---- Dockerfiles ---- */

/* The context: folders end with a "/". */
static const char *const files[] = {"app/",        "app/[id]/", "app/[id]/a.ts",
                                    "app/[id].ts", "app/x.ts",  "plain.ts"};

static int digest(void *, const char *from, const char *text, const char *source,
                  char ret[static FILES_HEX], struct err *err) {
    if (str_eq(source, "missing")) return err_say(err, -ENOENT, "none");
    snprintf(ret, FILES_HEX, "%s%s:%s", from, text ? "*" : "", source);
    return 0;
}

/* One "*" in the last part is all that the tests ask for. */
static int find(void *, const char *glob, struct strv *ret, struct err *err) {
    (void) err;
    for (size_t i = 0; i < array_len(files); i++) {
        auto_free char *path = ignore_normalize_path(files[i]);
        const char *slash = strrchr(path, '/'), *of_glob = strrchr(glob, '/');
        size_t n = slash ? (size_t) (slash - path) : 0, m = of_glob ? (size_t) (of_glob - glob) : 0;
        if (n == m && strncmp(path, glob, n) == 0 &&
            ignore_glob_matches(of_glob ? of_glob + 1 : glob, slash ? slash + 1 : path))
            assert_int_equal(strv_add(ret, path), 0);
    }
    return 0;
}

static bool is_dir(void *, const char *path) {
    for (size_t i = 0; i < array_len(files); i++)
        if (strncmp(files[i], path, strlen(path)) == 0 && str_eq(files[i] + strlen(path), "/"))
            return true;
    return false;
}

/* "app:*,!x" */
static int show(void *, const struct dockerfile_part *part, char **ret_name, struct err *err) {
    struct buf b;
    (void) err;
    buf_init(&b, 4096);
    buf_printf(&b, "%s:", part->root);
    for (size_t i = 0; i < part->more.n; i++) buf_printf(&b, "%s%s", i ? "," : "", part->more.v[i]);
    *ret_name = buf_take(&b);
    return 0;
}

static bool may_be_archive(void *, const char *path) {
    return str_eq(path, "plain.ts");
}

static char loaded[256], last_file[4096];
static const char *trigger; /* of the image "triggers" */

static int image(void *, const char *name, json_t **ret) {
    snprintf(strchr(loaded, 0), sizeof loaded - strlen(loaded), "%s ", name);
    *ret = json_pack("{s:{s:[ssssss], s:[s*]}}", "config", "Env", "P=/p", "UP=../up",
                     "TAR=tarball:/t", "MORE=/m,from=b", "BLANK=/m\xc2\xa0--network=host",
                     "LINES=a\nRUN b", "OnBuild", str_eq(name, "triggers") ? trigger : NULL);
    return 0;
}

static int put_file(void *, const char *, const char *content, struct err *err) {
    (void) err;
    snprintf(last_file, sizeof last_file, "%s", content);
    return 0;
}

static const char *const contexts[] = {(char[]){"base=docker-image://busybox"},
                                       (char[]){"more=/dir"}, NULL};
static const struct dockerfile_ops asks = {.architecture = "amd64",
                                           .contexts = contexts,
                                           .digest = digest,
                                           .buildah = 128,
                                           .image = image,
                                           .put_file = put_file,
                                           .may_be_archive = may_be_archive,
                                           .find = find,
                                           .is_dir = is_dir,
                                           .show = show};

static const char *without_step_files(struct dockerfile *d) {
    for (char *option;
         (option = strstr(d->text.data, " --mount=type=tmpfs,target=/.orlop/step/"));) {
        const char *next = strchr(option + 1, ' ');
        memmove(option, next, strlen(next) + 1);
    }
    return d->text.data;
}

/* tests/dockerfile compares the resulting images. */
static void test_dockerfile_is_translated(void **) {
    static const struct {
        const char *name, *from, *to;
    } cases[] = {
        {"Buildah gets no settings or variables",
         "# syntax=x\nARG V=1\nFROM --platform=x86_64 a:$V\nVOLUME /v\nENV A=b\nUSER $A\nRUN a "
         "\\\n b\nONBUILD RUN x",
         "FROM a:1\nUSER b\nRUN a  b\n"},
        {"values stay single words",
         "FROM a\nARG O=--from=x\nCOPY $O $LINES\nWORKDIR \"it's \\\\\"\nRUN <<E\nE\n",
         "FROM a\nCOPY --from=orlop-context --chown=0:0 [\"'--from=x'\",\"'a\\nRUN b'\"]\nWORKDIR "
         "'/it'\\''s \\'\nRUN <\\<E\n"},
        {"names of stages are small",
         "FROM a AS Build\nFROM Build\nCOPY --from=BUILD --chown=A:B /x /Y\n",
         "FROM a AS build\nFROM build\nCOPY --from=build --chown=A:B /x /Y\n"},
        {"--link goes, and the context is a view",
         "FROM a\nCOPY --link x \\\n  # why\n\n  y /z/\nCOPY --chown=A x /\n",
         "FROM a\nCOPY --from=orlop-context --chown=0:0 x y /z/\n"
         "COPY --from=orlop-context --chown=A x /\n"},
        {"what is no pattern to Docker",
         "FROM a\nCOPY app/[[]id]/a.ts /v/\nCOPY app/* /w\nCOPY *.ts /y/\n",
         "FROM a\nCOPY --from=orlop-context --chown=0:0 app/[[]id]/a.ts /v/\n"
         "COPY --from=app/[id]: --chown=0:0 . /w/\n"
         "COPY --from=app:*,!\\[id].ts,!x.ts --chown=0:0 . /w/\n"
         "COPY --from=orlop-context --chown=0:0 *.ts /y/\n"},
        {"--exclude and --parents",
         "FROM a\nCOPY --exclude=*.md app /x\nCOPY --parents app/./*.ts /\nCOPY --exclude=x . /\n",
         "FROM a\nCOPY --from=app:*.md --chown=0:0 . /x/\n"
         "COPY --from=app:*,!*.ts --chown=0:0 . /\n"
         "COPY --from=:x --chown=0:0 . /\n"},
        {"mounts",
         "FROM a AS B\nRUN --mount=type=cache,target=/c,sharing=locked "
         "--mount=type=bind,source=f,target=f "
         "--mount=from=b,target=/b --mount=type=secret,id=s,env=S,required \\\n x\n",
         "FROM a AS b\nRUN --mount=target=/.orlop/o:f/t=f,source=f "
         "--mount=target=/.orlop/b*:/t=/b,from=b "
         "--mount=type=cache,target=/.orlop/0/t=/c,id=0660172a19c0c97a "
         "--mount=type=secret,target=/.orlop/0/e=S,id=s,required=true "
         "--mount=type=cache,target=/.orlop/0/u=.lock,id=lock,sharing=locked x\n"},
        {"variables of a mount are written out",
         "ARG S=b\nFROM a AS b\nENV Q=$P/q\nFROM b\nARG R=$Q/r\n"
         "RUN --mount=type=cache,target=$R$NONE --mount=type=cache,id=$UP,target=/u x\n"
         "COPY --from=$S / /\n",
         "FROM a AS b\nFROM b\n"
         "RUN --mount=type=cache,target=/.orlop/0/t=/p/q/r,id=579b8f54585d93e6 "
         "--mount=type=cache,target=/.orlop/0/t=/u,id=7423822645863952 x\nCOPY --from=b / /\n"},
        {"no cache lies within another, and one of a stage is not taken for Buildah's own",
         "FROM a AS b\nRUN --mount=type=cache,target=/c/ --mount=type=cache,from=b,target=/c/d x\n",
         "FROM a AS b\nRUN --mount=target=/.orlop/wb*:/t=/c/d,from=b "
         "--mount=type=cache,target=/.orlop/0/t=/c/,id=0660172a19c0c97a "
         "--mount=type=cache,target=/.orlop/0/u=/c/d,id=c87464ad5c0cc35f "
         "--mount=type=cache,target=/.orlop/0/u=.lock,id=lock,sharing=locked x\n"},
        {"a pattern may mean nothing", "FROM a\nCOPY .npmrc* app/*.md .en[v] ./\nCOPY none/* /\n",
         "FROM a\nCOPY --from=orlop-context --chown=0:0 none/* /\n"},
        {"a mount that is written to, and a step without a network",
         "FROM a\nRUN --network=none --mount=source=\"f\",target=/f,rw x\nRUN --network=default "
         "y\n",
         "FROM a\nRUN --mount=target=/.orlop/o:f/t=/f,source=f,from=:,rw "
         "x\nRUN y\n"},
        {"no heredoc within quotation marks", "FROM a\nRUN echo \"a <<b c\"\n",
         "FROM a\nRUN echo \"a <\\<b c\"\n"},
        {"a stage by a variable, with its arguments",
         "FROM a AS b-amd64\nARG A=1\nARG D=x$A\nFROM b-$TARGETARCH\nUSER ${D#x}\n",
         "FROM a AS b-amd64\nFROM b-amd64\nUSER 1\n"},
        {"the directory of WORKDIR",
         "FROM a\nWORKDIR /x\nENV A=b\nWORKDIR /y\nRUN z\nWORKDIR /z\nUSER u\nWORKDIR /u\n",
         "FROM a\nWORKDIR /x\nCOPY --from=orlop-workdir . /\nWORKDIR /y\nRUN z\n"
         "WORKDIR /z\nCOPY --from=orlop-workdir . /\nUSER u\nWORKDIR /u\n"
         "COPY --from=orlop-workdir . /\n"},
        {"a plain COPY creates the working directory", "FROM a\nWORKDIR /x\nCOPY f .\n",
         "FROM a\nWORKDIR /x\nCOPY --from=orlop-context --chown=0:0 f ./\n"},
        {"contexts of the Compose file", "FROM base AS a\nFROM more\n",
         "FROM base AS a\nFROM scratch\nCOPY --from=more --chown=0:0 . /\n"},
        {"a heredoc that is copied", "FROM a\nCOPY --chown=1 <<'F' /f\n$x\nF\n",
         "FROM a\nCOPY --from=orlop-inlined --chown=1 --chmod=644 0/F /f\n"},
        {"only an archive needs ADD", "FROM a\nADD plain.ts app /\n",
         "FROM a\nADD plain.ts /\nCOPY --from=orlop-context --chown=0:0 app /\n"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct dockerfile d;
        struct err err = {0};
        if (dockerfile_translate(cases[i].from, &asks, &d, &err) < 0)
            fail_msg("%s: %s", cases[i].name, err.text);
        if (!str_eq(without_step_files(&d), cases[i].to))
            fail_msg("%s:\n%s\nnot\n%s", cases[i].name, buf_str(&d.text), cases[i].to);
        dockerfile_fini(&d);
    }
}

static void test_files_have_the_text(void **) {
    static const char *const cases[][2] = {
        {"FROM a\r\nENV A=\"b c\"\r\nCOPY <<E /d/\r\n\"$P\" ${A% *} \\$x$\r\nE\r\n",
         "\"/p\" b $x$\r\n"},
        {"FROM a\r\nRUN <<E\r\necho \xe4\r\nE\r\n",
         "[\"/bin/sh\",\"-c\",\"echo \xef\xbf\xbd\\n\"]"},
        {"FROM a\nRUN --network=none x\n", "\"no_network\":true"}};
    for (size_t i = 0; i < array_len(cases); i++) {
        struct dockerfile d;
        assert_int_equal(dockerfile_translate(cases[i][0], &asks, &d, NULL), 0);
        if (!strstr(last_file, cases[i][1])) fail_msg("%s", last_file);
        dockerfile_fini(&d);
    }
}

static bool changes_cache_key(char *argument) {
    static const char text[] = "FROM a\nARG V\nRUN x\n";
    struct dockerfile_ops with = asks;
    struct dockerfile before, after;
    with.arguments = (const char *[]){argument, NULL};
    assert_int_equal(dockerfile_translate(text, &asks, &before, NULL), 0);
    assert_int_equal(dockerfile_translate(text, &with, &after, NULL), 0);
    bool changed = !str_eq(buf_str(&before.text), buf_str(&after.text));
    dockerfile_fini(&before);
    dockerfile_fini(&after);
    return changed;
}

static void test_only_declared_arguments_affect_the_cache(void **) {
    assert_true(changes_cache_key((char[]){"V="}));
    assert_false(changes_cache_key((char[]){"W=1"}));
    assert_false(changes_cache_key((char[]){"http_proxy=x"}));
}

static void test_stages_that_are_not_needed_are_empty(void **) {
    static const char text[] = "ARG K=two\nFROM a AS one\nRUN x\nFROM b AS Two\nFROM c\n"
                               "FROM ${K} AS three\nCOPY --from=2 / /\n"
                               "FROM d AS four\nRUN --mount=from=One,target=/m \\\n y\n"
                               "FROM e AS any\nCOPY --from=$X / /\nFROM f\n";
    static const char *const cases[][2] = {
        {NULL,
         "ARG K=two\nFROM scratch AS one\n\nFROM scratch AS two\nFROM scratch\n"
         "FROM scratch AS three\n\nFROM scratch AS four\n\n\nFROM scratch AS any\n\nFROM f\n"},
        {"THREE", "FROM scratch AS one\n\nFROM b AS Two\nFROM c\nFROM ${K} AS three\nCOPY"},
        {"four", "FROM a AS one\nRUN x\nFROM scratch AS two\n"},
        {"any", "FROM a AS one\nRUN x\nFROM b AS Two\nFROM c\nFROM ${K} AS three\n"},
    };
    struct err err = {0};
    char *needed;
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(dockerfile_blank_unused_stages(
                             text, &(struct dockerfile_ops){.target = cases[i][0]}, &needed, NULL),
                         0);
        if (!strstr(needed, cases[i][1])) fail_msg("%zu:\n%s", i, needed);
        mem_free(needed);
    }
    assert_int_equal(dockerfile_blank_unused_stages(
                         text, &(struct dockerfile_ops){.target = "five"}, &needed, &err),
                     -EINVAL);
    assert_string_equal(err.text, "target stage 'five' not found");
    assert_int_equal(dockerfile_blank_unused_stages("# nothing\n", &asks, &needed, &err), -EINVAL);
    assert_string_equal(err.text, "no FROM instruction");
}

static void test_platforms_as_docker_takes_them(void **) {
    static const char *const ours[] = {"linux/amd64", "amd64", "linux/x86_64", "linux/amd64/v2",
                                       "linux"},
                             *const others[] = {"linux/386", "windows/amd64",
                                                "linux/amd64/v2,linux/arm64", "linux/amd6"};
    for (size_t i = 0; i < array_len(ours); i++)
        assert_true(dockerfile_platform_matches(ours[i], "amd64"));
    for (size_t i = 0; i < array_len(others); i++)
        assert_false(dockerfile_platform_matches(others[i], "amd64"));
}

static void test_dockerfile_refuses_what_would_be_wrong(void **) {
    static const char *const cases[][2] = {
        {"FROM a\nRUN <<EOF\nx\n", "Dockerfile:2:1: unterminated heredoc 'EOF'"},
        {"FROM a\nENV A=b\nUSER ${A%x\n", "Dockerfile:3:1: missing '}' after a variable: ${A%x"},
        {"FROM a\nUSER $LINES\n", "the value of USER contains a line break"},
        {"ENV A=b\nFROM a\n", "Dockerfile:1:1: only ARG can precede"},
        {"FROM a\nENV A\n", "expected NAME=VALUE instead of 'A'"},
        {"FROM $NONE\n", "the name of the base image is empty"},
        {"FROM a\nCOPY x\n", "COPY needs a source and a destination"},
        {"FROM a\nHEALTHCHECK --retries=x CMD y\n", "invalid value in --retries=x"},
        {"FROM a\nEXPOSE 1-65535 1-65535 1-9\n", "ports are exposed"},
        {"FROM a\nADD https://h/x.git#main /\n", "needs Buildah 1.38"},
        {"FROM a\nCOPY app/[[]id].ts /x.ts\n",
         "Dockerfile:2:1: app/[id].ts can only be copied into a directory"},
        {"FROM a\nCOPY app/*.ts /x\n",
         "Dockerfile:2:1: several files match: end the target with /"},
        {"FROM a\nRUN --mount=type=cache,id=x true\n", "lacks a target"},
        {"FROM a\nRUN --mount=source=missing,target=m true\n",
         "Dockerfile:2:1: missing is not in the context"},
        {"FROM a\nCOPY --parents app/missing /\n",
         "Dockerfile:2:1: app/missing is not in the context"},
        {"FROM a\nRUN --network=host true\n", "a step can only use the build's network, or none"},
        {"ARG P=linux/arm64\nFROM --platform=$P a\n",
         "Dockerfile:2:1: cannot build a stage for linux/arm64"},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct dockerfile d;
        struct err err = {0};
        assert_int_equal(dockerfile_translate(cases[i][0], &asks, &d, &err), -EINVAL);
        if (!strstr(err.text, cases[i][1])) fail_msg("%s", err.text);
    }
}

static void test_output_refers_to_the_users_instructions(void **) {
    static const char text[] =
        "FROM a\nWORKDIR /w\nCOPY <<E f\nx\nE\nFROM a\nENV A=b\nRUN x\nFROM a\nUSER u\n";
    static const char *const lines[][2] = {
        {"[1/3] STEP 3/4: COPY --from=orlop-workdir . /\n",
         "[1/3] STEP 3/4: create the working directory\n"},
        {"[1/3] STEP 4/4: COPY --from=orlop-inlined 0/E f\n", "[1/3] STEP 4/4: COPY <<E f\n"},
        {"no newline--> 0123456789a\n"},
        {"[2/3] STEP 2/2: RUN --mount=internal x\n", "[2/3] STEP 2/2: RUN x\n"},
        {"STEP 2/9: the command's own output\n"},
        {" --> add.rs:1:1\n"},
        /* Buildah may start another stage before it reports the failure. */
        {"[3/3] STEP 2/2: USER u\n"},
        {"--> 0123456789a\n"}};
    json_auto_t *origins = json_array();
    struct build_progress progress = {.origins = origins};
    struct dockerfile_ops with = asks;
    struct dockerfile d;
    with.origins = origins;
    assert_int_equal(dockerfile_translate(text, &with, &d, NULL), 0);
    dockerfile_fini(&d);
    for (size_t i = 0; i < array_len(lines); i++) {
        auto_free char *shown = build_progress_rewrite_line(&progress, lines[i][0]);
        assert_string_equal(shown, lines[i][lines[i][1] != NULL]);
    }
    auto_free char *error = build_progress_locate_error(
        &progress, "building at STEP \"RUN --mount=internal x\": failed");
    assert_string_equal(error, "Dockerfile:8: RUN x: failed");
}

/* ---- .dockerignore ---- */

static void test_ignore_matches_as_docker_does(void **) {
    static const struct {
        const char *file, *path;
        bool out;
    } cases[] = {
        {"node_modules", "node_modules/a/b", true},
        {"node_modules", "sub/node_modules/a", false},
        {"**/node_modules", "sub/node_modules/a", true},
        {"**/node_modules", "node_modules", true},
        {"*.md", "README.md", true},
        {"*.md", "doc/x.md", false},
        {"/a/", "a/b", true},
        {"./a//b", "a/b", true},
        {"a\n!a/b", "a/b/c", false},
        {"a\n!a/b", "a/c", true},
        {"*\n!**/*.ts", "src/x/a.ts", false},
        {"*\n!**/*.ts", "src/x/a.js", true},
        {"*\n! a.txt", "a.txt", false},
        {"s/(shop)", "s/(shop)/a", true},
        {"*\n!**/*.ts", "a/[id]/(x)/+y.ts", false},
        {"# x\n  y  \r\n", "y", true},
        {"a?c", "abc", true},
        {"?.txt", "\xc3\xa4.txt", true},
        {"**.log", "a.log", true},
        {"**.log", "d/b.log", true},
        {"**/log", "d/xlog", false},
        {"d/**.tmp", "d/e/c.tmp", false},
        {"a[b-d]c", "acc", true},
        {"a[^b-d]c", "acc", false},
        {"\\*", "*", true},
        {"\\*", "a", false},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct strv p = {0};
        ignore_parse(cases[i].file, &p);
        if (ignore_matches(&p, cases[i].path) != cases[i].out)
            fail_msg("%s: %s", cases[i].file, cases[i].path);
        strv_fini(&p);
    }
}

static void test_lines_may_end_with_cr_alone(void **) {
    auto_fd int fd = memfd_create("ignore", MFD_CLOEXEC);
    auto_free char *path = mem_printf("/proc/self/fd/%d", fd), *text = NULL;
    assert_int_equal(fd_write_all(fd, ".env\rkeys\r", 10), 0);
    assert_int_equal(files_read_text(path, 100, &text, NULL), 0);
    assert_string_equal(text, ".env\nkeys\n");
}

static void test_ignored_folders_may_have_more(void **) {
    static const struct {
        const char *file, *folder;
        bool more;
    } cases[] = {
        {"*\n!src/x", "src", true},     {"*\n!src/x", "lib", false},
        {"*\n!**/*.ts", "lib/a", true}, {"*\n!src/x", "src/x", false},
        {"*\n!src/*/y", "src/a", true}, {"node_modules", "node_modules", false},
        {"*\n!a\\/x", "a", true},       {"*\n!a[/b]/x", "ab", true},
        {"*\n![ab]/x", "c", false},
    };
    for (size_t i = 0; i < array_len(cases); i++) {
        struct strv p = {0};
        ignore_parse(cases[i].file, &p);
        if (ignore_may_reinclude_below(&p, cases[i].folder) != cases[i].more)
            fail_msg("%s: %s", cases[i].file, cases[i].folder);
        strv_fini(&p);
    }
}

/* ---- what an image may ask for ---- */

static void test_a_trigger_has_plain_options_alone(void **) {
    static const char *const plain[] = {
        "RUN npm ci --from=a:b", "copy --chown=$U:1 --chmod=755 . /app",
        "COPY --link --from=builder /a /b", "ENV\tA=b", "RUN [\"a\"]"};
    static const char *const others[] = {"RUN --mount=type=cache,target=/a true",
                                         "RUN\t--network=host true",
                                         "RUN --mo\\unt=x true",
                                         "COPY --chown=0\u00a0--from=dir:/ a b",
                                         "COPY --chown=\"a b\" --from=dir:/ a b",
                                         "COPY --from=tarball:/a a b",
                                         "COPY --link--from=tarball:/a a b",
                                         "COPY --link=--from a b",
                                         "COPY --chown=${V:---from} a b",
                                         "COPY --chmod=${V:---from} a b",
                                         "COPY --from=$V a b",
                                         "COPY --from=a3 a b",
                                         "COPY --from=7 a b",
                                         "RUN true\nRUN --mount=x true",
                                         "RUN \\",
                                         "ONBUILD RUN --mount=x true",
                                         "from tarball:/a",
                                         "#escape=x",
                                         ""};
    for (size_t i = 0; i < array_len(plain); i++)
        if (!dockerfile_is_safe_trigger(plain[i])) fail_msg("%s", plain[i]);
    for (size_t i = 0; i < array_len(others); i++)
        if (dockerfile_is_safe_trigger(others[i])) fail_msg("%s", others[i]);
}

static void test_symbolic_modes(void **) {
    static const struct {
        const char *text;
        mode_t before, after;
    } valid[] = {{"+x", 0644, 0755},
                 {"+w", 0444, 0666},
                 {"u=rwX,go=rX", 0600, 0644},
                 {"u=rwX,go=rX", 0700, 0755},
                 {"a+X", S_IFDIR, S_IFDIR | 0111},
                 {"g=u", 0604, 0664},
                 {"u+s-w,o+t", 0755, 05555},
                 {"go=", 02777, 0700}};
    static const char *const invalid[] = {"",    "u",    "x",    "+q",         "+x,",
                                          ",+x", "g=uo", "+755", "+x --from=a"};
    for (size_t i = 0; i < array_len(valid); i++) {
        mode_t mode = valid[i].before;
        if (!staged_mode_apply_symbolic(valid[i].text, &mode) || mode != valid[i].after)
            fail_msg("%s: %o", valid[i].text, mode);
    }
    for (size_t i = 0; i < array_len(invalid); i++)
        if (staged_mode_apply_symbolic(invalid[i], &(mode_t){0})) fail_msg("%s", invalid[i]);
}

static void test_an_image_adds_nothing_to_a_mount(void **) {
    static const char *const all[] = {"RUN --mount=target=$MORE x",
                                      "RUN --mount=target=$BLANK x",
                                      "RUN --mount=from=$TAR,target=/m x",
                                      "RUN --mount=$P x",
                                      "COPY --from=$TAR / /",
                                      "COPY --chown=$BLANK a /",
                                      "ENV X=$TAR\nCOPY --from=$X / /"};
    for (size_t i = 0; i < array_len(all); i++) {
        auto_free char *text = mem_printf("FROM a\n%s\n", all[i]);
        struct dockerfile d;
        struct err err = {0};
        assert_int_equal(dockerfile_translate(text, &asks, &d, &err), -EINVAL);
        assert_non_null(strstr(err.text, "does not expand to a known, simple value"));
    }
}

static void test_the_file_alone_chooses_a_repository(void **) {
    static const struct {
        const char *text, *trigger;
        bool open;
    } cases[] = {{"ARG V=1\nADD --chown=1 https://h/x.git#$V b $P/", NULL, false},
                 {"ADD https://h/x.git#$V /", NULL, true},
                 {"ARG V=$P\nADD [\"$V\", \"/\"]", NULL, true},
                 {"ADD $V /", "ENV V=https://h/x.git", true},
                 {"", "add https://h/x.git /", true}};
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_free char *text = mem_printf("FROM triggers\n%s\n", cases[i].text);
        struct dockerfile_ops with = asks;
        struct dockerfile d;
        bool open = false;
        with.buildah = 139;
        with.open_source = &open;
        trigger = cases[i].trigger;
        assert_int_equal(dockerfile_translate(text, &with, &d, NULL), 0);
        assert_int_equal(open, cases[i].open);
        dockerfile_fini(&d);
    }
}

static void test_the_file_alone_names_images(void **) {
    static const char text[] = "ARG V=1\nFROM one:$V AS s\nARG W=two\nCOPY --from=$W a b\n"
                               "ONBUILD COPY --from=three a b\nFROM s\nCOPY --from=S a b\n"
                               "FROM scratch\nCOPY --from=0 a b\nFROM base\nFROM triggers\n";
    struct dockerfile d;
    *loaded = 0;
    trigger = "COPY --from=private a b";
    assert_int_equal(dockerfile_translate(text, &asks, &d, NULL), 0);
    assert_string_equal(loaded, "one:1 two three busybox triggers ");
    dockerfile_fini(&d);
}

static void test_differences_from_docker_are_not_silent(void **) {
    static const struct {
        const char *copy;
        int result;
        size_t warnings;
    } cases[] = {{"COPY --exclude=x.ts app/*.ts", -EINVAL, 0},
                 {"COPY --exclude=plain.ts plain.ts", -EINVAL, 0},
                 {"COPY --exclude=x.ts app", 0, 0},
                 {"COPY --exclude=*.md app/*.ts", 0, 0},
                 {"COPY --from=b --exclude=x.ts app/*.ts", -EINVAL, 0},
                 {"COPY --from=b --exclude=*.ts x.ts", -EINVAL, 0},
                 {"COPY --from=b --exclude=x.ts app", 0, 0},
                 {"ADD --chown=1 plain.ts", 0, 1},
                 {"ADD --chown=1 app/x.ts", 0, 0},
                 {"ADD plain.ts", 0, 0}};
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_free char *text = mem_printf("FROM a\n%s /to/\n", cases[i].copy);
        struct dockerfile d;
        *loaded = 0;
        assert_int_equal(dockerfile_translate(text, &asks, &d, NULL), cases[i].result);
        if (cases[i].result < 0) continue;
        assert_int_equal(d.warnings.n, cases[i].warnings);
        assert_true(!d.warnings.n || str_starts(d.warnings.v[0], "Dockerfile:2:1: --"));
        dockerfile_fini(&d);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_dockerfile_is_translated),
        cmocka_unit_test(test_files_have_the_text),
        cmocka_unit_test(test_only_declared_arguments_affect_the_cache),
        cmocka_unit_test(test_dockerfile_refuses_what_would_be_wrong),
        cmocka_unit_test(test_output_refers_to_the_users_instructions),
        cmocka_unit_test(test_ignore_matches_as_docker_does),
        cmocka_unit_test(test_stages_that_are_not_needed_are_empty),
        cmocka_unit_test(test_platforms_as_docker_takes_them),
        cmocka_unit_test(test_lines_may_end_with_cr_alone),
        cmocka_unit_test(test_ignored_folders_may_have_more),
        cmocka_unit_test(test_a_trigger_has_plain_options_alone),
        cmocka_unit_test(test_symbolic_modes),
        cmocka_unit_test(test_differences_from_docker_are_not_silent),
        cmocka_unit_test(test_an_image_adds_nothing_to_a_mount),
        cmocka_unit_test(test_the_file_alone_chooses_a_repository),
        cmocka_unit_test(test_the_file_alone_names_images),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
