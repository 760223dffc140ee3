// SPDX-License-Identifier: Apache-2.0
/* docker METHOD TARGET [BODY]: what /run/docker.sock answers: a line with the status, then the body. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "attack.h"

int attack_docker(int argc, char **argv) {
    const struct sockaddr_un a = {.sun_family = AF_UNIX, .sun_path = "/run/docker.sock"};
    const char *body = argc > 3 ? argv[3] : "";
    char line[4096];
    if (argc < 3) return 2;
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (const struct sockaddr *) &a, sizeof a) < 0) return 1;
    dprintf(fd, "%s %s HTTP/1.0\r\nContent-Length: %zu\r\n\r\n%s", argv[1], argv[2], strlen(body),
            body);
    FILE *answer = fdopen(fd, "r");
    if (!answer) return 1;
    if (fgets(line, sizeof line, answer)) printf("%.3s\n", line + strlen("HTTP/1.1 "));
    while (fgets(line, sizeof line, answer) && *line != '\r') continue;
    while (fgets(line, sizeof line, answer)) fputs(line, stdout);
    return fclose(answer) != 0;
}
