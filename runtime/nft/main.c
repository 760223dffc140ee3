// SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
/* orlop-nft: runs the agent's nftables commands (protocol.h). libnftables is GPL-2.0-only, so this program must not
 * use any code from outside its directory. */
#include <errno.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include "library.h"

/* A helper that was killed may have left responses in the shared socket. */
static int drain_socket(void) {
    char byte;
    while (recv(NFT_NETLINK_FD, &byte, 1, MSG_DONTWAIT) >= 0 || errno == ENOBUFS) {
    }
    return errno == EAGAIN ? 0 : -1;
}

int main(void) {
    if (drain_socket() < 0) {
        (void) fputs("orlop-nft is started by `orlop agent`\n", stderr);
        return 2;
    }
    /* The next agent cannot own its table while we hold the socket. */
    (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
    /* The library allocates ten hash tables of 128 KiB per command. Reusing that memory avoids page faults. */
    (void) mallopt(M_MMAP_THRESHOLD, 1 << 20);
    (void) mallopt(M_TRIM_THRESHOLD, 4 << 20);

    const char *unusable = library_load();
    char *request = NULL;
    size_t size = 0;
    /* A request without its NUL is truncated, and must not be applied. */
    for (ssize_t n; (n = getdelim(&request, &size, 0, stdin)) >= 2 && !request[n - 1];) {
        if (unusable) {
            printf("%c%s; install the package nftables", NFT_RESULT_ERROR, unusable);
        } else {
            const char *text;
            enum nft_result result =
                library_run_nft_commands((enum nft_mode) request[0], request + 1, &text);
            printf("%c%s", (char) result, text);
        }
        if (putchar(0) == EOF || fflush(stdout) == EOF) break;
    }
    free(request);
    return 0;
}
