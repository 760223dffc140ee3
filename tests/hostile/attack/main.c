// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <string.h>

#include "attack.h"

static const struct {
    const char *name;
    int (*run)(int argc, char **argv);
} attacks[] = {
    {"cgroup", attack_cgroup},     {"descriptors", attack_descriptors},
    {"devices", attack_devices},   {"executables", attack_executables},
    {"forge", attack_forge},       {"frame", attack_frame},
    {"hear", attack_hear},         {"knock", attack_knock},
    {"pipes", attack_pipes},       {"memory", attack_memory},
    {"move-dev", attack_move_dev}, {"reach", attack_reach},
    {"read", attack_read},         {"say", attack_say},
    {"scan", attack_scan},         {"syscalls", attack_syscalls},
    {"terminal", attack_terminal}, {"trace", attack_trace},
    {"write", attack_write},       {"docker", attack_docker},
};

int main(int argc, char **argv) {
    for (size_t i = 0; argc > 1 && i < sizeof attacks / sizeof *attacks; i++)
        if (strcmp(argv[1], attacks[i].name) == 0) return attacks[i].run(argc - 1, argv + 1);
    fprintf(stderr, "attack: which one?\n");
    return 2;
}
