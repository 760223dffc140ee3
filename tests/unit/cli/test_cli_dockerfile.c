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

#include "cli/build/dockerfile.h"
#include "cli/images/files.h"
#include "cli/images/ignore.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

/* ---- Dockerfiles ---- */

/* The context: folders end with a "/". */
static const char *const files[] = {"app/",        "app/[id]/", "app/[id]/a.ts",
                                    "app/[id].ts", "app/x.ts",  "plain.ts"};

static int digest(void *ctx, const char *from, const char *text, const char *source,
                  char ret[static FILES_HEX], struct err *err) {
    (void) ctx;
    if (str_eq(source, "missing")) return err_say(err, -ENOENT, "none");
    snprintf(ret, FILES_HEX, "%s%s:%s", from, text ? "*" : "", source);
    return 0;
}

/* One "*" in the last part is all that the tests ask for. */
static int find(void *ctx, const char *glob, struct strv *ret, struct err *err) {
    (void) ctx;
    (void) err;
    for (size_t i = 0; i < array_len(files); i++) {
        auto_free char *path = ignore_clean(files[i]);
        const char *slash = strrchr(path, '/'), *of_glob = strrchr(glob, '/');
        size_t n = slash ? (size_t) (slash - path) : 0, m = of_glob ? (size_t) (of_glob - glob) : 0;
        if (n == m && strncmp(path, glob, n) == 0 &&
            ignore_glob(of_glob ? of_glob + 1 : glob, slash ? slash + 1 : path))
            assert_int_equal(strv_add(ret, path), 0);
    }
    return 0;
}

static bool is_dir(void *ctx, const char *path) {
    (void) ctx;
    for (size_t i = 0; i < array_len(files); i++)
        if (strncmp(files[i], path, strlen(path)) == 0 && str_eq(files[i] + strlen(path), "/"))
            return true;
    return false;
}

/* "app:*,!x" */
static int show(void *ctx, const struct dockerfile_part *part, char **ret_name, struct err *err) {
    struct buf b;
    (void) ctx;
    (void) err;
    buf_init(&b, 4096);
    buf_printf(&b, "%s:", part->root);
    for (size_t i = 0; i < part->more.n; i++) buf_printf(&b, "%s%s", i ? "," : "", part->more.v[i]);
    *ret_name = buf_take(&b);
    return 0;
}

static int environment(void *ctx, const char *image, struct variables *ret) {
    static const char *const all[] = {"P=/p", "UP=../up", "TAR=tarball:/t", "MORE=/m,from=b",
                                      "BLANK=/m\xc2\xa0--network=host"};
    (void) ctx;
    assert_string_equal(image, "a");
    for (size_t i = 0; i < array_len(all); i++) assert_int_equal(strv_add(&ret->all, all[i]), 0);
    ret->whole = true;
    return 0;
}

static char *const contexts[] = {(char[]){"base=docker-image://busybox"}, (char[]){"more=/dir"},
                                 NULL};
static const struct dockerfile_ops asks = {.architecture = "amd64",
                                           .contexts = contexts,
                                           .digest = digest,
                                           .environment = environment,
                                           .find = find,
                                           .is_dir = is_dir,
                                           .show = show};

/* integration/build/build_arguments tests the effect of those lines. */
static const char *without_cache_keys(struct dockerfile *d) {
    for (char *line; (line = strstr(d->text.data, "ENV PATH=\"$PATH$ORLOP_ARGS_"));) {
        const char *next = line + strcspn(line, "\n") + 1;
        memmove(line, next, strlen(next) + 1);
    }
    return d->text.data;
}

static void test_dockerfile_is_translated(void **state) {
    static const struct {
        const char *name, *from, *to;
    } cases[] = {
        {"a volume goes to the end of its stage",
         "FROM a\nVOLUME /v\nRUN echo x >/v/x\nFROM b\nRUN y\n",
         "FROM a\nRUN echo x >/v/x\nVOLUME /v\nFROM b\nRUN y\n"},
        {"names of stages are small",
         "FROM a AS Build\nFROM Build\nCOPY --from=BUILD --chown=A:B /x /Y\n",
         "FROM a AS build\nFROM build\nCOPY --from=build --chown=A:B /x /Y\n"},
        {"--link goes, and the context is a view",
         "FROM a\nCOPY --link x \\\n  # why\n\n  y /z\nCOPY --chown=A x /\n",
         "FROM a\nCOPY --from=orlop-context --chown=0:0 x   y /z\n"
         "COPY --from=orlop-context --chown=A x /\n"},
        {"what is no pattern to Docker",
         "FROM a\nCOPY app/[[]id]/a.ts /v/\nCOPY app/* /w\nCOPY *.ts /y/\n",
         "FROM a\nCOPY --from=orlop-context --chown=0:0 app/[[]id]/a.ts /v/\n"
         "COPY --from=app/[id]: --chown=0:0 [\".\",\"/w/\"]\n"
         "COPY --from=app:*,!\\[id].ts,!x.ts --chown=0:0 [\".\",\"/w/\"]\n"
         "COPY --from=orlop-context --chown=0:0 *.ts /y/\n"},
        {"--exclude and --parents",
         "FROM a\nCOPY --exclude=*.md app /x\nCOPY --parents app/./*.ts /\nCOPY --exclude=x . /\n",
         "FROM a\nCOPY --from=app:*.md --chown=0:0 [\".\",\"/x/\"]\n"
         "COPY --from=app:*,!*.ts --chown=0:0 [\".\",\"/\"]\n"
         "COPY --from=:x --chown=0:0 [\".\",\"/\"]\n"},
        {"mounts",
         "FROM a AS B\nRUN --mount=type=cache,target=/c,sharing=locked "
         "--mount=type=bind,source=f,target=f "
         "--mount=from=b,target=/b --mount=type=secret,id=s,env=S,required \\\n x\n",
         "FROM a AS b\nRUN --mount=target=/.orlop/:f/t=f,source=f "
         "--mount=target=/.orlop/b*:/t=/b,from=b "
         "--mount=type=cache,target=/.orlop/0/t=/c,id=0660172a19c0c97a,sharing=locked "
         "--mount=type=secret,target=/.orlop/0/e=S,id=s,required=true x\n"},
        {"variables of a mount are written out",
         "ARG S=b\nFROM a AS b\nENV Q=$P/q\nFROM b\nARG R=$Q/r\n"
         "RUN --mount=type=cache,target=$R$NONE --mount=type=cache,id=$UP,target=/u x\n"
         "COPY --from=$S / /\n",
         "ARG S=b\nFROM a AS b\nENV Q=$P/q\nFROM b\nARG R=$Q/r\n"
         "RUN --mount=type=cache,target=/.orlop/0/t=/p/q/r,id=579b8f54585d93e6 "
         "--mount=type=cache,target=/.orlop/0/t=/u,id=7423822645863952 x\nCOPY --from=b / /\n"},
        {"no cache lies within another, and one of a stage is not taken for Buildah's own",
         "FROM a AS b\nRUN --mount=type=cache,target=/c/ --mount=type=cache,from=b,target=/c/d x\n",
         "FROM a AS b\nRUN --mount=type=cache,target=/.orlop/0/t=/c/,id=0660172a19c0c97a "
         "--mount=type=cache,target=/.orlop/1/t=/c/d,id=7800db792dbc13d2,from=b x\n"},
        {"a pattern may mean nothing", "FROM a\nCOPY .npmrc* app/*.md .en[v] ./\nCOPY none/* /\n",
         "FROM a\nCOPY --from=orlop-context --chown=0:0 none/* /\n"},
        {"a mount that is written to, and a step without a network",
         "FROM a\nRUN --network=none --mount=source=\"f\",target=/f,rw x\nRUN --network=default "
         "y\n",
         "FROM a\nRUN --mount=target=/.orlop/:f/t=/f,source=f,from=:,rw "
         "--mount=type=tmpfs,target=/.orlop/no-network x\nRUN y\n"},
        {"a volume is where it was said", "FROM a\nENV P=/a\nVOLUME [\"$P\"]\nENV P=/b\n",
         "FROM a\nENV P=/a\nENV P=/b\nVOLUME [\"/a\"]\n"},
        {"no heredoc within quotation marks", "FROM a\nRUN echo \"a <<b c\"\n",
         "FROM a\nRUN echo \"a <<b c\"\n"},
        {"this machine's platform",
         "FROM --platform=$BUILDPLATFORM a\nFROM --platform=x86_64  a as B\n",
         "FROM --platform=$BUILDPLATFORM a\nFROM --platform=x86_64 a AS b\n"},
        {"a stage by a variable, with its arguments",
         "FROM a AS b-amd64\nARG A=1 B C=\"c d\"\nARG D=$A\nFROM b-$TARGETARCH\nUSER ${D#x}\nFROM "
         "a\n",
         "FROM a AS b-amd64\nARG A=1 B C=\"c d\"\nARG D=$A\nFROM b-amd64\nARG A=1 B C=\"c d\" "
         "D=1\nUSER 1\nFROM a\n"},
        {"the interval of a health check's start",
         "FROM a\nHEALTHCHECK --start-interval=1s --retries=2 CMD x\nHEALTHCHECK CMD y\n",
         "FROM a\nHEALTHCHECK --retries=2 CMD x\nLABEL dev.orlop.start-interval=1000000000\n"
         "HEALTHCHECK CMD y\nLABEL dev.orlop.start-interval=0\n"},
        {"the folder of WORKDIR",
         "FROM a\nWORKDIR /x\nENV A=b\nWORKDIR /y\nRUN z\nWORKDIR /z\nUSER u\nWORKDIR /u\n",
         "FROM a\nWORKDIR /x\nENV A=b\nCOPY --from=orlop-workdir . /\nWORKDIR /y\nRUN z\n"
         "WORKDIR /z\nCOPY --from=orlop-workdir . /\nUSER u\nWORKDIR /u\n"
         "COPY --from=orlop-workdir . /\n"},
        {"the shell is that of SHELL",
         "FROM a AS x\nCMD a b\nSHELL [\"/bin/bash\", \"-c\"]\nCMD echo \"$X\" a\nENTRYPOINT "
         "[\"e\"]\n"
         "FROM x\nHEALTHCHECK --interval=1s CMD true\nFROM a\nCMD a b\n",
         "FROM a AS x\nCMD a b\nSHELL [\"/bin/bash\", \"-c\"]\n"
         "CMD [\"/bin/bash\",\"-c\",\"echo \\\"$X\\\" a\"]\nENTRYPOINT [\"e\"]\n"
         "FROM x\nHEALTHCHECK --interval=1s CMD [\"/bin/bash\",\"-c\",\"true\"]\nFROM a\nCMD a "
         "b\n"},
        {"contexts of the Compose file", "FROM base AS a\nFROM more\n",
         "FROM base AS a\nFROM scratch\nCOPY --from=more . /\n"},
        {"a heredoc is the shell's", "FROM a\nRUN <<EOF\nset -e\necho \"$X\"\nEOF\nRUN z\n",
         "FROM a\nRUN [\"/bin/sh\",\"-c\",\"set -e\\necho \\\"$X\\\"\\n\"]\nRUN z\n"},
        {"a heredoc in Latin-1", "FROM a\nRUN <<EOF\necho \xe4\nEOF\n",
         "FROM a\nRUN [\"/bin/sh\",\"-c\",\"echo \xe4\\n\"]\n"},
        {"a command with a heredoc",
         "FROM a\nSHELL [\"/bin/bash\", \"-c\"]\nRUN --mount=type=tmpfs,target=/t cat <<-'E' "
         ">/f\n\ta\n\tE\n",
         "FROM a\nSHELL [\"/bin/bash\", \"-c\"]\nRUN --mount=type=tmpfs,target=/.orlop/0/t=/t "
         "[\"/bin/bash\",\"-c\",\"cat <<-'E' >/f\\na\\nE\\n\"]\n"},
        {"a heredoc that is copied", "FROM a\nCOPY --chown=1 <<'F' /f\n$x\nF\n",
         "FROM a\nCOPY --from=orlop-inlined --chown=1 0/F /f\n"},
        {"what Buildah does not know of variables",
         "ARG V=1.2.3\nFROM a:${V%.*} AS x\nARG V\nENV W=v${V%%.*} L=$V\nLABEL a='${V#1}' "
         "b=\"${W/v/w}\" c=${X:-y}\n"
         "WORKDIR /${L//./-}\nFROM x\nUSER u${W#v}\n",
         "ARG V=1.2.3\nFROM a:1.2 AS x\nARG V\nENV W=v1 L=$V\nLABEL a='${V#1}' b=\"w1\" c=${X:-y}\n"
         "WORKDIR /1-2-3\nCOPY --from=orlop-workdir . /\nFROM "
         "x\nARG V\nUSER u1\n"},
        {"the rest stays",
         "# syntax=x\nARG V=1\nFROM a:$V\nRUN a && \\\n  b $((1 << 2))\nONBUILD RUN x",
         "# syntax=x\nARG V=1\nFROM a:$V\nRUN a && \\\n  b $((1 << 2))\nONBUILD RUN x\n"},
        {"another escape", "# escape=`\nFROM a\nVOLUME `\n /v\nRUN x\n",
         "# escape=`\nFROM a\nRUN x\nVOLUME /v\n"},
    };
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct dockerfile d;
        struct err err = {0};
        if (dockerfile_translate(cases[i].from, &asks, &d, &err) < 0)
            fail_msg("%s: %s", cases[i].name, err.text);
        if (!str_eq(without_cache_keys(&d), cases[i].to))
            fail_msg("%s:\n%s\nnot\n%s", cases[i].name, buf_str(&d.text), cases[i].to);
        dockerfile_fini(&d);
    }
}

static void test_a_heredoc_has_its_variables(void **state) {
    static const char text[] = "FROM a\nARG V\nENV A=\"b c\"\nCOPY <<E <<-'F' /d/\r\n"
                               "$V ${A^}\n";
    static const char good[] = "FROM a\r\nARG V\r\nENV A=\"b c\"\r\nCOPY <<E <<'F' /d/\r\n"
                               "\"$V\" ${A% *} \\$x ${V:+y}$\r\nE\r\n$V\r\nF\r\n";
    struct dockerfile d;
    char *const arguments[] = {(char[]){"V=7"}, NULL};
    struct dockerfile_ops with = asks;
    struct err err = {0};
    (void) state;
    with.arguments = arguments;
    with.heredocs = false;
    if (dockerfile_translate(good, &with, &d, &err) < 0) fail_msg("%s", err.text);
    assert_string_equal(d.contents.v[0], "\"7\" b $x y$\r\n");
    assert_string_equal(d.contents.v[1], "$V\r\n");
    dockerfile_fini(&d);
    assert_int_equal(dockerfile_translate(text, &with, &d, &err), -EINVAL);
}

static void test_dockerfile_names_its_bases(void **state) {
    struct dockerfile d;
    (void) state;
    assert_int_equal(
        dockerfile_translate(
            "FROM --platform=$P a:1 AS x\nFROM x\nFROM scratch\nFROM b:$V\nFROM a:1\nFROM base\n",
            &asks, &d, NULL),
        0);
    assert_int_equal(d.bases.n, 1);
    assert_string_equal(d.bases.v[0], "a:1");
    dockerfile_fini(&d);
}

static void test_stages_that_are_not_needed_are_empty(void **state) {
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
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        assert_int_equal(dockerfile_needed(text, cases[i][0], &asks, &needed, NULL), 0);
        if (!strstr(needed, cases[i][1])) fail_msg("%zu:\n%s", i, needed);
        mem_free(needed);
    }
    assert_int_equal(dockerfile_needed(text, "five", &asks, &needed, &err), -EINVAL);
    assert_string_equal(err.text, "target stage 'five' not found");
    assert_int_equal(dockerfile_needed("# nothing\n", NULL, &asks, &needed, &err), -EINVAL);
    assert_string_equal(err.text, "no FROM instruction");
}

static void test_platforms_as_docker_takes_them(void **state) {
    static const char *const ours[] = {"linux/amd64", "amd64", "linux/x86_64", "linux/amd64/v2",
                                       "linux"},
                             *const others[] = {"linux/386", "windows/amd64",
                                                "linux/amd64/v2,linux/arm64", "linux/amd6"};
    (void) state;
    for (size_t i = 0; i < array_len(ours); i++) assert_true(dockerfile_is_for(ours[i], "amd64"));
    for (size_t i = 0; i < array_len(others); i++)
        assert_false(dockerfile_is_for(others[i], "amd64"));
}

static void test_dockerfile_refuses_what_would_be_wrong(void **state) {
    static const char *const cases[][2] = {
        {"FROM a\nRUN <<EOF\nx\n", "Dockerfile:2:1: unterminated heredoc 'EOF'"},
        {"FROM a\nCOPY <<EOF \\\n /f\na\n x$x\nEOF\n",
         "Dockerfile:5:3: the Dockerfile does not define $x"},
        {"FROM a\nENV A=b \\\n# $x\n  C=${PATH%:*}\n",
         "Dockerfile:4:5: the Dockerfile does not define $PATH"},
        {"FROM a\nENV A='b c'\nUSER ${A#x}\n",
         "Dockerfile:3:6: substituting the value 'b c' requires"},
        {"FROM a\nENV A=b\nUSER ${A%x\n", "Dockerfile:3:6: missing '}' after a variable"},
        {"FROM a\nCOPY <<'E' file /d/\nx\nE\n", "separate COPY instructions"},
        {"FROM a\nCOPY app/[[]id].ts /x.ts\n",
         "Dockerfile:2:1: app/[id].ts can only be copied into a directory"},
        {"FROM a\nRUN --mount=type=cache,id=x true\n", "lacks a target"},
        {"FROM a\nRUN --mount=source=missing,target=m true\n",
         "Dockerfile:2:1: missing is not in the context"},
        {"FROM a\nCOPY --parents app/missing /\n",
         "Dockerfile:2:1: app/missing is not in the context"},
        {"FROM a\nRUN --network=host true\n", "a step can only use the build's network, or none"},
        {"ARG P=linux/arm64\nFROM --platform=$P a\n",
         "Dockerfile:2:1: cannot build a stage for linux/arm64"},
    };
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct dockerfile d;
        struct err err = {0};
        assert_int_equal(dockerfile_translate(cases[i][0], &asks, &d, &err), -EINVAL);
        if (!strstr(err.text, cases[i][1])) fail_msg("%s", err.text);
    }
}

static void test_what_is_said_for_buildah_is_not_shown(void **state) {
    char line[] = "STEP 2: RUN --mount=target=/.orlop/12/t=f,source=f "
                  "--mount=type=secret,target=/.orlop/0/e=S,id=s x; COPY --from=orlop-context "
                  "--chown=0:0 . /";
    (void) state;
    dockerfile_clean_output(line);
    assert_string_equal(
        line, "STEP 2: RUN --mount=target=f,source=f --mount=type=secret,env=S,id=s x; COPY . /");
}

/* ---- .dockerignore ---- */

static void test_ignore_matches_as_docker_does(void **state) {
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
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct strv p = {0};
        ignore_parse(cases[i].file, &p);
        if (ignore_matches(&p, cases[i].path) != cases[i].out)
            fail_msg("%s: %s", cases[i].file, cases[i].path);
        strv_fini(&p);
    }
}

static void test_lines_may_end_with_cr_alone(void **state) {
    auto_fd int fd = memfd_create("ignore", MFD_CLOEXEC);
    auto_free char *path = mem_printf("/proc/self/fd/%d", fd), *text = NULL;
    (void) state;
    assert_int_equal(fd_write_all(fd, ".env\rkeys\r", 10), 0);
    assert_int_equal(files_read_text(path, 100, &text), 0);
    assert_string_equal(text, ".env\nkeys\n");
}

static void test_ignored_folders_may_have_more(void **state) {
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
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct strv p = {0};
        ignore_parse(cases[i].file, &p);
        if (ignore_may_return(&p, cases[i].folder) != cases[i].more)
            fail_msg("%s: %s", cases[i].file, cases[i].folder);
        strv_fini(&p);
    }
}

/* ---- what an image may ask for ---- */

static void test_a_trigger_has_plain_options_alone(void **state) {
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
    (void) state;
    for (size_t i = 0; i < array_len(plain); i++)
        if (!dockerfile_is_safe_trigger(plain[i])) fail_msg("%s", plain[i]);
    for (size_t i = 0; i < array_len(others); i++)
        if (dockerfile_is_safe_trigger(others[i])) fail_msg("%s", others[i]);
}

static void test_an_image_adds_nothing_to_a_mount(void **state) {
    static const char *const all[] = {"RUN --mount=target=$MORE x", "RUN --mount=target=$BLANK x",
                                      "RUN --mount=from=$TAR,target=/m x", "RUN --mount=$P x",
                                      "COPY --from=$TAR / /"};
    (void) state;
    for (size_t i = 0; i < array_len(all); i++) {
        auto_free char *text = mem_printf("FROM a\n%s\n", all[i]);
        struct dockerfile d;
        struct err err = {0};
        assert_int_equal(dockerfile_translate(text, &asks, &d, &err), -EINVAL);
        assert_non_null(strstr(err.text, "does not expand to a known, simple value"));
    }
}

static void test_the_file_alone_chooses_a_repository(void **state) {
    static const struct {
        const char *from, *to; /* NULL: an image has a say */
    } cases[] = {{"ARG V=1\nADD --chown=1 https://h/x.git#$V b $D/",
                  "ARG V=1\nADD --chown=1 [\"https://h/x.git#1\",\"b\",\"$D/\"]"},
                 {"ADD https://h/x.git $D/", "ADD https://h/x.git $D/"},
                 {"ADD https://h/x.git#$V /", NULL},
                 {"ARG V='$W'\nADD [\"$V\", \"/\"]", NULL},
                 {"ARG V=1\nADD $V <<E /\nE", NULL},
                 {"ARG V=1\nONBUILD add $V /", NULL}};
    (void) state;
    for (size_t i = 0; i < array_len(cases); i++) {
        auto_free char *from = mem_printf("FROM a\n%s\n", cases[i].from),
                       *to = mem_printf("FROM a\n%s\n", cases[i].to ? cases[i].to : cases[i].from);
        struct dockerfile_ops with = asks;
        struct dockerfile d;
        bool open = false;
        with.heredocs = true;
        with.open_source = &open;
        assert_int_equal(dockerfile_translate(from, &with, &d, NULL), 0);
        assert_string_equal(without_cache_keys(&d), to);
        assert_int_equal(open, !cases[i].to);
        dockerfile_fini(&d);
    }
}

static void test_the_file_alone_names_images(void **state) {
    static const char text[] = "ARG V=1\nFROM one:$V AS s\nARG W=two\nCOPY --from=$W a b\n"
                               "RUN --mount=type=cache,from=three,target=/c x from=none\n"
                               "ONBUILD COPY --from=four a b\nFROM s\nCOPY --from=S a b\n";
    static const char *const expected[] = {"one:1", "two", "three", "four"};
    struct dockerfile_ops with = asks;
    struct strv named = {0};
    struct dockerfile d;
    (void) state;
    with.named = &named;
    assert_int_equal(dockerfile_translate(text, &with, &d, NULL), 0);
    assert_int_equal(named.n, array_len(expected));
    for (size_t i = 0; i < named.n; i++) assert_string_equal(named.v[i], expected[i]);
    strv_fini(&named);
    dockerfile_fini(&d);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_dockerfile_is_translated),
        cmocka_unit_test(test_a_heredoc_has_its_variables),
        cmocka_unit_test(test_dockerfile_names_its_bases),
        cmocka_unit_test(test_dockerfile_refuses_what_would_be_wrong),
        cmocka_unit_test(test_what_is_said_for_buildah_is_not_shown),
        cmocka_unit_test(test_ignore_matches_as_docker_does),
        cmocka_unit_test(test_stages_that_are_not_needed_are_empty),
        cmocka_unit_test(test_platforms_as_docker_takes_them),
        cmocka_unit_test(test_lines_may_end_with_cr_alone),
        cmocka_unit_test(test_ignored_folders_may_have_more),
        cmocka_unit_test(test_a_trigger_has_plain_options_alone),
        cmocka_unit_test(test_an_image_adds_nothing_to_a_mount),
        cmocka_unit_test(test_the_file_alone_chooses_a_repository),
        cmocka_unit_test(test_the_file_alone_names_images),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
