// SPDX-License-Identifier: Apache-2.0
#include "journal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "inventory.h"
#include "proto/base/fd.h"
#include "runtime/linux/migration_hold.h"

#define SUFFIX ".json"
enum { JOURNAL_MAX = 16 << 20 };

static const char *const phase_words[] = {
    [PHASE_NONE] = "",           [PHASE_STOPPING] = "stopping",
    [PHASE_COPYING] = "copying", [PHASE_STARTING] = "starting",
    [PHASE_MOVED] = "moved",     [PHASE_CONFIRMING] = "confirming",
    [PHASE_UNDOING] = "undoing"};

const char *journal_phase_name(enum phase phase) {
    return phase_words[phase];
}

/* Returns 0, also if the file does not exist, or a negative errno. */
static int read_journal(struct journal *j, const char *file) {
    auto_free char *text = NULL;
    size_t n;
    int r = fd_read_file(j->folder, file, JOURNAL_MAX, &text, &n);
    if (r < 0) return r == -ENOENT ? 0 : r;
    j->steps = json_loadb(text, n, 0, NULL);
    for (size_t i = 1; i < array_len(phase_words); i++)
        if (str_eq(schema_text(j->steps, "Phase"), phase_words[i])) j->phase = (enum phase) i;
    return j->phase ? 0 : -EBADMSG;
}

static int lock_journal(struct journal *j, const char *name) {
    auto_free char *file = need(mem_printf("%s.lock", name));
    j->lock = openat(j->folder, file, O_RDWR | O_CREAT, 0600); /* no O_CLOEXEC: journal.h */
    if (j->lock < 0) return -errno;
    if (flock(j->lock, LOCK_EX | LOCK_NB) == 0) return 0;
    fprintf(stderr, "%s: waiting for another 'orlop migrate' or its child processes\n", name);
    return flock(j->lock, LOCK_EX) < 0 ? -errno : 0;
}

int journal_open(struct journal *j, const struct paths *p, const char *name) {
    char path[PATHS_FULL_MAX];
    *j = (struct journal){.folder = -1,
                          .lock = -1,
                          .file = need(mem_printf("%s" SUFFIX, name)),
                          .hold_file = need(mem_printf(MIGRATION_HOLD_FORMAT, name))};
    int r = fd_mkdirs(AT_FDCWD, paths_state(p, MIGRATIONS_DIR, path), 0700);
    if (r == 0 && (j->folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0) r = -errno;
    if (r == 0) r = lock_journal(j, name);
    if (r == 0) r = read_journal(j, j->file);
    return r < 0 ? cli_fail(EXIT_FAILED, "%s/%s: %s", path, j->file, err_text(r)) : 0;
}

void journal_close(struct journal *j) {
    fd_close(&j->folder);
    fd_close(&j->lock);
    mem_free(steal_ptr(&j->file));
    mem_free(steal_ptr(&j->hold_file));
    json_decref(steal_ptr(&j->steps));
}

static int write_phase(struct journal *j, enum phase phase) {
    if (phase == PHASE_NONE)
        return unlinkat(j->folder, j->file, 0) < 0 || fsync(j->folder) < 0 ? -errno : 0;

    create_set(j->steps, "Phase", json_string(phase_words[phase]));
    if (phase == PHASE_STARTING) create_set(j->steps, "Started", json_true());
    auto_free char *text = need(json_dumps(j->steps, JSON_INDENT(1)));
    return fd_replace_file(j->folder, j->file, text, strlen(text), 0600);
}

/* The order leaves no hold without a journal, which no command would remove. */
int journal_save_phase(struct journal *j, enum phase phase) {
    const bool ends_hold = phase == PHASE_STARTING || phase == PHASE_NONE;
    int r = ends_hold && unlinkat(j->folder, j->hold_file, 0) < 0 && errno != ENOENT ? -errno : 0;
    if (r == 0) r = write_phase(j, phase);
    if (r == 0 && phase == PHASE_STOPPING)
        r = fd_replace_file(j->folder, j->hold_file, "", 0, 0600);
    if (r < 0) return cli_fail(EXIT_FAILED, "write the journal %s: %s", j->file, err_text(r));
    j->phase = phase;
    return 0;
}

json_t *journal_list_app_phases(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    json_t *all = need(json_object());
    DIR *d = opendir(paths_state(p, MIGRATIONS_DIR, path));
    for (const struct dirent *e; d && (e = readdir(d));) {
        struct journal one = {.folder = dirfd(d)};
        if (str_ends(e->d_name, SUFFIX) && read_journal(&one, e->d_name) == 0 && one.phase)
            create_set(all, schema_text(one.steps, "Name"), json_string(phase_words[one.phase]));
        json_decref(one.steps);
    }
    if (d) closedir(d);
    return all;
}
