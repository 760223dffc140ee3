// SPDX-License-Identifier: Apache-2.0
#include "sops.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os.h"
#include "proto/platform/program.h"

enum { OUTPUT_MAX = 16 << 20 };

bool sops_is_encrypted(const char *data, size_t len) {
    static const char marker[] = "ENC[AES256_GCM,data:";
    return len && memmem(data, len, marker, sizeof marker - 1);
}

/* Users name files freely, such as secrets.enc, so the metadata decides. SOPS stores other files as JSON. */
const char *sops_detect_format(const char *name, const char *data) {
    const char *first = data + strspn(data, " \t\r\n");
    if (strstr(data, "\nsops_mac=") || str_starts(data, "sops_mac=")) return "dotenv";
    if (strstr(data, "\n[sops]")) return "ini";
    if (*first != '{') return "yaml";
    first += 1 + strspn(first + 1, " \t\r\n");
    return str_starts(first, "\"data\"") && !str_ends(name, ".json") ? "binary" : "json";
}

static int read_all(int fd, struct buf *to) {
    char chunk[4096];
    for (ssize_t n; (n = fd_read_full(fd, chunk, sizeof chunk)) != 0;)
        if (n < 0 || buf_add(to, chunk, (size_t) n) < 0) return n < 0 ? (int) n : buf_error(to);
    return 0;
}

/* The plaintext comes through a pipe, so it reaches no disk. */
static int run_sops(const char *program, const char *const argv[], int in, struct buf *to) {
    int ends[2];
    pid_t pid;
    if (pipe2(ends, O_CLOEXEC) < 0) return -errno;
    auto_fd int reader = ends[0], writer = ends[1];
    const struct program_fd fds[] = {{in, STDIN_FILENO}, {writer, STDOUT_FILENO}};
    int r = program_spawn(program, argv, fds, array_len(fds), false, &pid);
    if (r < 0) return r;
    fd_close(&writer);
    r = read_all(reader, to);
    fd_close(&reader);
    const int status = program_wait(pid);
    return r < 0 ? r : status;
}

int sops_decrypt(const char *data, size_t len, const char *input_type, const char *output_type,
                 char **ret, size_t *ret_len, struct err *err) {
    const char *const argv[] = SOPS_ARGUMENTS(input_type, output_type);
    const char *tmp = getenv("TMPDIR");
    char program[PROGRAM_PATH_MAX];
    struct buf out;
    if (program_in_path("sops", program) < 0) return err_say(err, -ENOENT, "sops is not installed");
    auto_fd int in = os_open_temporary(str_empty(tmp) ? "/tmp" : tmp);
    int r = in < 0 ? in : fd_pwrite_all(in, data, len, 0);
    if (r < 0) return err_set(err, r, "cannot write a temporary file");
    buf_init(&out, OUTPUT_MAX);
    r = run_sops(program, argv, in, &out);
    *ret_len = out.len;
    if (r == 0 && !(*ret = buf_take(&out))) r = -ENOMEM;
    buf_fini(&out);
    return r > 0   ? err_say(err, -EACCES, "sops has failed, with the message above")
           : r < 0 ? err_set(err, r, "cannot run sops")
                   : 0;
}
