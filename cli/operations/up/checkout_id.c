// SPDX-License-Identifier: Apache-2.0
#include "checkout_id.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/images/files.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { ID_DIGITS = 32, TEXT_MAX = 256 };

/* Copies of a disk image share their machine ID, and some systems have none, so the host name counts too. */
char *checkout_id(const char *directory, struct arena *a) {
    char host[TEXT_MAX] = "", hex[FILES_HEX];
    auto_free char *machine = NULL;
    size_t len;
    (void) gethostname(host, sizeof host - 1); /* stays empty on failure */
    const int r = fd_read_file(AT_FDCWD, "/etc/machine-id", TEXT_MAX, &machine, &len);

    auto_free char *all = need(mem_printf("%s\n%s\n%s", host, r < 0 ? "" : machine, directory));
    files_sha256(all, strlen(all), hex);
    hex[ID_DIGITS] = '\0';
    return need(arena_strdup(a, hex));
}
