// SPDX-License-Identifier: Apache-2.0
/* Files beside the memory directory:
 * memory.given: "BOOT ATTEMPT" of the attempt that uses the saved memory, written before that attempt starts
 * memory.told: "+" if the attempt resumed from the saved memory, or "-" and the reason */
#include "agent/prepare/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/prepare/dirs.h"
#include "agent/prepare/microvm_task.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/microvm.h"

#define CLAIM_FILE PREPARE_MEMORY ".given"
#define RESULT_FILE PREPARE_MEMORY ".told"

enum { ATTEMPT_MAX = 40 };

static int open_task_dir(const struct paths *p, const char *task) {
    char path[PREPARE_PATH_MAX];
    int fd = open(prepare_task_dir(p, task, path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static const char *format_attempt(uint64_t boot, uint32_t attempt, char buf[static ATTEMPT_MAX]) {
    snprintf(buf, ATTEMPT_MAX, "%llu %u", (unsigned long long) boot, attempt);
    return buf;
}

/* Returns 1 if this attempt claimed the memory, 0 if another did, and -ENOENT if none has. */
static int is_memory_claimed_by_attempt(int dir, uint64_t boot, uint32_t attempt) {
    char own[ATTEMPT_MAX];
    auto_free char *text = NULL;
    int r = fd_read_file(dir, CLAIM_FILE, ATTEMPT_MAX, &text, NULL);
    return r < 0 ? r : str_eq(text, format_attempt(boot, attempt, own));
}

/* Best effort: if the write fails, the result is reported as unknown. */
void prepare_memory_save_resume_result(const struct paths *p, const char *task,
                                       const char *why_not) {
    char result[ERR_TEXT_MAX];
    auto_fd int dir = open_task_dir(p, task);
    auto_fd int fd =
        dir < 0 ? -1 : openat(dir, RESULT_FILE, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    snprintf(result, sizeof result, "%s%s", str_empty(why_not) ? "+" : "-", why_not ? why_not : "");
    if (fd >= 0) (void) fd_write_all(fd, result, strlen(result));
}

static int claim_saved_memory(int dir, const struct prepare_input *in, struct err *why) {
    char own[ATTEMPT_MAX];
    int r = faccessat(dir, RESULT_FILE, F_OK, 0) == 0
                ? 0
                : is_memory_claimed_by_attempt(dir, in->boot, in->attempt);
    if (r == 0) return err_say(why, -ESTALE, "an earlier start has already used the saved memory");
    format_attempt(in->boot, in->attempt, own);
    if (r == -ENOENT) r = fd_replace_file(dir, CLAIM_FILE, own, strlen(own), 0600);
    if (r < 0) return err_set(why, r, "cannot mark the saved memory as used");
    r = openat(dir, PREPARE_MEMORY, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return r < 0 ? err_set(why, -errno, "cannot open the saved memory") : r;
}

int prepare_memory_claim_snapshot(const struct prepare_input *in, int *ret, struct err *err) {
    struct err why = {0};
    auto_fd int dir = open_task_dir(in->paths, in->task->task);
    *ret = -1;
    if (dir < 0)
        return dir == -ENOENT ? 0 : err_set(err, dir, "cannot open the container's directory");
    if (faccessat(dir, PREPARE_MEMORY, F_OK, AT_SYMLINK_NOFOLLOW) < 0 && errno == ENOENT) return 0;
    int r = claim_saved_memory(dir, in, &why);
    if (r >= 0) {
        *ret = r;
        return 0;
    }
    prepare_memory_save_resume_result(in->paths, in->task->task, why.text);
    r = fd_remove_tree(dir, PREPARE_MEMORY);
    return r < 0 ? err_set(err, r, "cannot remove the memory of a snapshot") : 0;
}

/* Saves the result, because the next attempt overwrites the VM's report file. */
static void save_vm_resume_result(const struct paths *p, const char *task) {
    struct microvm_state s;
    microvm_read_state(p, task, &s);
    if (s.resumed || *s.booted_because)
        prepare_memory_save_resume_result(p, task, s.booted_because);
}

enum prepare_memory prepare_memory_read_resume_result(const struct paths *p, const struct task *t,
                                                      char why_not[static ERR_TEXT_MAX]) {
    auto_free char *result = NULL;
    auto_fd int dir = t->st && t->st->orders.swap ? open_task_dir(p, t->id) : -1;
    *why_not = 0;
    if (dir < 0) return PREPARE_MEMORY_UNKNOWN;
    bool is_claimant = is_memory_claimed_by_attempt(dir, t->boot, t->attempt) == 1;
    if (is_claimant && microvm_wanted(t->st->spec->spec)) save_vm_resume_result(p, t->id);
    if (fd_read_file(dir, RESULT_FILE, ERR_TEXT_MAX, &result, NULL) < 0 || !*result)
        return PREPARE_MEMORY_UNKNOWN;
    if (*result == '+' && is_claimant) return PREPARE_MEMORY_RESUMED;
    snprintf(why_not, ERR_TEXT_MAX, "%s",
             *result == '+' ? "it resumed from the saved memory, but has exited since"
                            : result + 1);
    str_make_printable(why_not, "");
    return PREPARE_MEMORY_COLD;
}
