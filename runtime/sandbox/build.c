// SPDX-License-Identifier: Apache-2.0
/* The job that runs the steps of a template. USER, WORKDIR and ENV change ACCOUNT_DEFAULTS, which the later steps and the
 * template's sandboxes read. The scheduler has checked the number of each step's arguments. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "build_scripts.h"
#include "expand.h"
#include "handlers.h"
#include "job.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

#define ARCHIVES "/.orlop-build"

enum { VALUE_MAX = 128 << 10 };

struct step {
    struct job *job;
    const json_t *args;
    const char *files;
    struct account account; /* the default one at this step */
};

static const char *argument(const struct step *s, size_t i) {
    const char *text = json_string_value(json_array_get(s->args, i));
    return text ? text : "";
}

/* WORDS ends with NULL. */
static int run_as(struct job *j, const char *user, const char *const *words, struct err *err) {
    auto_account struct account a = {0};
    auto_strv struct strv argv = {0};
    int r = account_load(user, &a, err);
    for (; r == 0 && *words; words++) r = strv_add(&argv, *words);
    return r < 0 ? r : job_run_command(j, &(struct job_command){.as = &a, .argv = argv.v}, err);
}

#define RUN_SCRIPT(job, err, script, ...)                                                          \
    run_as(job, "root", (const char *[]){"/bin/sh", "-c", script, "sh", __VA_ARGS__, NULL}, err)

static int save_defaults(const struct step *s, struct err *err) {
    auto_free char *text = json_dumps(s->account.defaults, JSON_INDENT(2));
    int r = text ? fd_mkdirs(AT_FDCWD, ACCOUNT_DEFAULTS_DIRECTORY, 0755) : -ENOMEM;
    if (r == 0) r = fd_replace_file(AT_FDCWD, ACCOUNT_DEFAULTS, text, strlen(text), 0600);
    return r < 0 ? err_set(err, r, "cannot write " ACCOUNT_DEFAULTS) : 0;
}

/* The result is for mem_free. */
static char *expanded(const struct step *s, const char *text, struct err *err) {
    auto_strv struct strv env = {0};
    struct buf value;
    if (account_environment(&s->account, NULL, &env, err) < 0) return NULL;
    buf_init(&value, VALUE_MAX);
    expand_variables(text, &env, &value);
    char *copy = buf_error(&value) ? NULL : mem_strdup(buf_str(&value));
    buf_fini(&value);
    if (!copy) (void) err_say(err, -E2BIG, "a value can have at most %d KiB", VALUE_MAX >> 10);
    return copy;
}

/* A relative path is below the working directory. A final slash is kept. */
static int resolve_path(const struct step *s, const char *given, char ret[static PATH_MAX + 1],
                        struct err *err) {
    auto_free char *path = expanded(s, given, err);
    if (!path) return -EINVAL;
    const bool is_relative = *path != '/' && *path != '~';
    auto_free char *whole =
        mem_printf("%s%s%s", is_relative ? account_default_cwd(&s->account) : "",
                   is_relative ? "/" : "", path);
    const int r = whole ? account_resolve_path(&s->account, whole, ret, err) : -ENOMEM;
    if (r == 0 && str_ends(path, "/")) memcpy(ret + strlen(ret), "/", sizeof "/");
    return r;
}

/* --- the steps --- */

static int run_command(struct step *s, struct err *err) {
    const char *const words[] = {"bash", "-lc", argument(s, 0), NULL};
    const int r = run_as(s->job, argument(s, 1), words, err);
    return r < 0 ? err_wrap(err, r, "failed to run command '%.120s'", argument(s, 0)) : 0;
}

/* The client has put only the matches into the archive, so a pattern stands for the directory in which it begins. */
static void cut_before_pattern(char *source) {
    size_t len = strcspn(source, "*?[{");
    if (!source[len]) return;
    while (len && source[len] != '/') len--;
    source[len] = '\0';
}

static int copy_files(struct step *s, struct err *err) {
    char destination[PATH_MAX + 1];
    auto_free char *archive = mem_printf(ARCHIVES "/%s", s->files);
    auto_free char *source = mem_strdup(argument(s, 0));
    if (!archive || !source) return -ENOMEM;
    if (resolve_path(s, argument(s, 1), destination, err) < 0) return -EINVAL;

    cut_before_pattern(source);
    const char *owner = *argument(s, 2) ? argument(s, 2) : s->account.name;
    const int r = RUN_SCRIPT(s->job, err, SCRIPT_COPY, archive, argument(s, 0), destination, owner,
                             argument(s, 3), source);
    return r < 0 ? err_wrap(err, r, "cannot copy '%.120s'", argument(s, 0)) : 0;
}

/* As in a Dockerfile, all values see the variables from before the step. */
static int set_variables(struct step *s, struct err *err) {
    json_auto_t *all = json_object();
    const json_t *before = json_object_get(s->account.defaults, "env");
    for (size_t i = 0; i < json_array_size(s->args); i += 2) {
        const char *name = argument(s, i);
        auto_free char *value = expanded(s, argument(s, i + 1), err);
        if (!value) return -EINVAL;
        if (!*name || strchr(name, '=') ||
            json_object_set_new(all, name, json_string_sanitized(value)) < 0)
            return err_say(err, -EINVAL, "'%.64s' is not a valid name for a variable", name);
    }

    json_auto_t *earlier = before ? json_deep_copy(before) : json_object();
    if (json_object_update_missing(all, earlier) < 0 ||
        json_object_set(s->account.defaults, "env", all) < 0)
        return -ENOMEM;
    return save_defaults(s, err);
}

static int set_directory(struct step *s, struct err *err) {
    char path[PATH_MAX + 1];
    struct stat st;
    if (resolve_path(s, argument(s, 0), path, err) < 0) return -EINVAL;
    auto_free char *below = mem_printf("%s/.", path);
    if (!below || account_make_parents(&s->account, below, err) < 0) return -EINVAL;
    if (stat(below, &st) < 0) return err_set(err, -errno, "cannot use %.160s", path);
    if (json_object_set_new(s->account.defaults, "workdir", json_string_sanitized(path)) < 0)
        return -ENOMEM;
    return save_defaults(s, err);
}

/* A number or NAME:GROUP can only mean an existing user. */
static int set_user(struct step *s, struct err *err) {
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_.-0123456789";
    auto_account struct account check = {0};
    auto_free char *name = expanded(s, argument(s, 0), err);
    if (!name) return -EINVAL;

    const bool is_name = *name && !name[strspn(name, plain)] && !strchr(".-0123456789", *name);
    int r = is_name ? RUN_SCRIPT(s->job, err, SCRIPT_ADD_USER, name, argument(s, 1)) : 0;
    if (r < 0) return err_wrap(err, r, "cannot add the user %.64s", name);
    r = account_load(name, &check, err);
    if (r == 0 && json_object_set_new(s->account.defaults, "user", json_string(name)) < 0)
        r = -ENOMEM;
    return r < 0 ? r : save_defaults(s, err);
}

static int run_step(struct job *j, const json_t *given, struct err *err) {
    static const struct {
        const char *type;
        int (*run)(struct step *s, struct err *err);
    } kinds[] = {{"RUN", run_command},
                 {"COPY", copy_files},
                 {"ENV", set_variables},
                 {"WORKDIR", set_directory},
                 {"USER", set_user}};
    struct step s = {
        .job = j, .args = json_object_get(given, "args"), .files = json_text(given, "files")};
    const char *type = json_text(given, "type");
    job_printf(j, "[%s/%zu] %s %s", j->step, json_array_size(json_object_get(j->input, "steps")),
               type, argument(&s, 0));

    for (size_t i = 0; i < array_len(kinds); i++) {
        if (!str_eq(kinds[i].type, type)) continue;
        int r = account_load("", &s.account, err);
        if (r == 0) r = kinds[i].run(&s, err);
        account_fini(&s.account);
        return r;
    }
    return err_say(err, -EINVAL, "the type '%.32s' is not supported", type);
}

/* --- the job --- */

static int prepare_image(struct job *j, struct err *err) {
    job_printf(j, "[base] adding missing tools, and the user `user`");
    int r = RUN_SCRIPT(j, err, SCRIPT_INSTALL_TOOLS, "");
    if (r == 0) r = RUN_SCRIPT(j, err, SCRIPT_ADD_USER, "user", "true");
    return r < 0 ? err_wrap(err, r, "cannot prepare the image, which needs sh and bash") : 0;
}

static int finish_disk(const struct job *j, struct err *err) {
    const json_int_t wanted = json_integer_value(json_object_get(j->input, "free_bytes"));
    struct statvfs disk;
    const int r = fd_remove_tree(AT_FDCWD, ARCHIVES);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "cannot remove " ARCHIVES);
    sync();

    if (statvfs("/", &disk) < 0) return err_set(err, -errno, "cannot inspect the disk");
    const json_int_t left = (json_int_t) disk.f_bavail * (json_int_t) disk.f_frsize;
    if (left >= wanted) return 0;
    return err_say(err, -ENOSPC,
                   "the steps leave %lld MiB of free disk space, and %lld are required", left >> 20,
                   wanted >> 20);
}

static int run_build(struct job *j, struct err *err) {
    const json_t *steps = json_object_get(j->input, "steps");
    snprintf(j->step, sizeof j->step, "base");
    int r = prepare_image(j, err);
    for (size_t i = 0; r == 0 && i < json_array_size(steps); i++) {
        snprintf(j->step, sizeof j->step, "%u", (unsigned) i + 1);
        r = run_step(j, json_array_get(steps, i), err);
    }
    if (r < 0) return r;

    snprintf(j->step, sizeof j->step, "finalize");
    job_printf(j, "[finalize] saving the disk");
    return finish_disk(j, err);
}

static struct job build = JOB_INIT(run_build);

/* --- requests --- */

static int store_archive(struct request *q, struct err *err) {
    const char *hash = request_query(q, "path");
    auto_free char *path = mem_printf(ARCHIVES "/%s", hash);
    char *data;
    if (!path || !*hash || strpbrk(hash, "/.")) return err_say(err, -EINVAL, "invalid hash");
    int r = fd_mkdirs(AT_FDCWD, ARCHIVES, 0700);
    auto_fd int fd = r < 0 ? -1 : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 && r == 0) r = -errno;

    /* After an error the rest is still read, or the response could be lost. */
    for (ssize_t n; (n = request_read_body_chunk(q, &data, err)) != 0;) {
        if (n < 0) return (int) n;
        if (r == 0) r = fd_write_all(fd, data, (size_t) n);
    }
    return r < 0 ? err_set(err, r, "cannot store the files to copy in the sandbox") : 0;
}

int build_receive_archive(struct request *q, struct err *err) {
    err->code = store_archive(q, err);
    return job_respond_with_result(q, err, "base");
}

int build_begin(struct request *q, struct err *err) {
    err->code = job_begin(&build, q->message, err);
    return job_respond_with_result(q, err, "base");
}

int build_follow(struct request *q, struct err *err) {
    (void) err;
    return job_respond_with_status(&build, q);
}
