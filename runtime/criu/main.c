// SPDX-License-Identifier: Apache-2.0
/* orlop-criu: checkpoints and restores containers (see runtime/container/criu.h). */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/str.h"
#include "runtime/container/criu.h"
#include "runtime/criu/commands.h"

int main(int argc, char **argv) {
    bool saves = argc == 8 && str_eq(argv[1], "save");
    bool ok = saves || (argc == 3 && str_eq(argv[1], "resume"));
    for (int fd = CRIU_RESPONSE; ok && fd <= (saves ? CRIU_LOCK : CRIU_SUBJECT); fd++)
        ok = fcntl(fd, F_SETFD, fd == CRIU_DIR ? 0 : FD_CLOEXEC) == 0;
    if (!ok) {
        (void) fputs("orlop-criu is started by `orlop agent`\n", stderr);
        return 2;
    }
    struct criu_response a = {0};
    (void) umask(022);
    a.err.code =
        saves ? criu_save(&(struct criu_save){argv[2], argv[3], argv[4], argv[5], argv[6], argv[7]},
                          &a.err)
              : criu_resume(argv[2], &a.pid, &a.err);
    /* Unlock before responding. Closing would not release the lock while another process has a copy
     * of the descriptor. */
    if (saves) (void) fcntl(CRIU_LOCK, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
    return write(CRIU_RESPONSE, &a, sizeof a) != sizeof a;
}
