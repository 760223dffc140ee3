// SPDX-License-Identifier: Apache-2.0
/* orlop-mount: performs one mount for the agent, which may block indefinitely (see mount.h), or creates the
 * namespaces for id-mapped mounts (namespaces.h). */
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/helper.h"
#include "runtime/mount/mount.h"
#include "runtime/mount/namespaces.h"

int main(int argc, char *argv[]) {
    static struct mount_request q;
    struct mount_response a = {0};
    struct mount_how how;
    int root = -1;
    if (argc == 2 && str_eq(argv[1], "namespaces")) return namespaces_serve(HELPER_CONTROL);
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 ||
        helper_recv(HELPER_CONTROL, &q, sizeof q, &root) <= 0) {
        (void) fputs("orlop-mount is started by `orlop agent`\n", stderr);
        return 2;
    }
    (void) umask(022);
    mount_unpack(&q, &how);
    int fd = mount_create_detached(&how, root, &a.file, &a.err);
    a.err.code = fd < 0 ? fd : 0;
    return helper_send(HELPER_CONTROL, &a, sizeof a, fd) < 0;
}
