// SPDX-License-Identifier: Apache-2.0
/* writer NAME END: makes the secrets NAME-0, NAME-1, ... and removes each when the next is there, on one connection, as
 * fast as it is acknowledged, until the file END is there. Prints "UNIX-MS + SECRET" and "UNIX-MS - SECRET" of what was.
 * Exit code 1: nobody answers, so the last one may or may not have been done; 2: it was refused, as what is done twice
 * is. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "proto/base/clock.h"

static int write_one(struct client *c, uint32_t method, const ProtobufCMessage *request, char sign,
                     const char *name) {
    struct arena a;
    struct err err = {0};
    void *answer;
    arena_init(&a, 1 << 20);
    int r = client_try_untyped(c, method, request, &a, &answer, &err);
    arena_fini(&a);
    if (r == 0)
        printf("%lld %c %s\n", (long long) clock_unix_ms(), sign, name);
    else
        fprintf(stderr, "%c %s: %s\n", sign, name, err.text);
    return r;
}

static int create(struct client *c, char *name) {
    Orlop__ContentCreateRequest q = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    Orlop__StoredContent content = ORLOP__STORED_CONTENT__INIT;
    Orlop__RequestId id;
    client_request_id(c, &id);
    content.name = name;
    content.data = (ProtobufCBinaryData){1, (uint8_t[]){'x'}};
    q.request = &id;
    q.content = &content;
    return write_one(c, ORLOP__METHOD__CONTENT_CREATE, &q.base, '+', name);
}

static int drop(struct client *c, char *name) {
    Orlop__ContentRemoveRequest q = ORLOP__CONTENT_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    client_request_id(c, &id);
    q.name = name;
    q.request = &id;
    return write_one(c, ORLOP__METHOD__CONTENT_REMOVE, &q.base, '-', name);
}

int main(int argc, char **argv) {
    struct cli cli = {0};
    struct client *c = NULL;
    char name[64], last[64];
    int r = 0;
    if (argc != 3 || cli_paths(&cli) != 0 || client_open(&cli, &c) != 0) return 1;
    (void) setvbuf(stdout, NULL, _IOLBF, 0);
    for (int i = 0; r == 0 && access(argv[2], F_OK) < 0; i++) {
        snprintf(name, sizeof name, "%s-%d", argv[1], i);
        snprintf(last, sizeof last, "%s-%d", argv[1], i - 1);
        r = create(c, name);
        if (r == 0 && i > 0) r = drop(c, last);
    }
    client_close(c);
    return r == -EEXIST || r == -ENOENT || r == -EINVAL || r == -ENOSPC ? 2 : r < 0;
}
