// SPDX-License-Identifier: Apache-2.0
/* The table deploy/programs, which explains the columns, and checks of a host against it. Thread-safe. The checks block. */
#ifndef ORLOP_PROTO_PLATFORM_HOST_PROGRAMS_H
#define ORLOP_PROTO_PLATFORM_HOST_PROGRAMS_H

#include "program.h"

#define PROGRAMS_FOR_CONTAINERS "containers"
#define PROGRAMS_FOR_BUILDS "builds"
#define PROGRAMS_FOR_ROUTES "routes"
#define PROGRAMS_FOR_BACKUPS "backups"
#define PROGRAMS_FOR_MICROVMS "micro-VMs"
#define PROGRAMS_FOR_DNS "DNS challenges"
#define PROGRAMS_FOR_GIT "Git sources and URLs"
#define PROGRAMS_FOR_SOPS "encrypted files in Git"

enum { HOST_PROGRAMS_MAX = 32, HOST_PROGRAM_VERSION_MAX = 24, HOST_PROGRAM_TEXT_MAX = 160 };
enum package_manager { MANAGER_APT, MANAGER_DNF, MANAGER_ZYPPER, MANAGER_PACMAN, MANAGER_UNKNOWN };

struct host_program {
    const char *name, *feature, *group, *minimum, *version_argument;
    const char *packages[MANAGER_UNKNOWN];
    const char *only_with, *files;
};

extern const struct host_program host_programs[];                /* ends with a NULL name */
const struct host_program *host_program_named(const char *name); /* NULL: unknown */
/* Whether P is for a feature that the installer does not set up by default. */
bool host_program_is_optional(const struct host_program *p);

struct program_search {
    const char *root; /* "" for this host; tests pass a directory with mock files */
    bool uses_path;   /* search $PATH before the directories that a systemd service has */
};

bool host_program_find(const struct program_search *s, const struct host_program *p,
                       char ret[static PROGRAM_PATH_MAX]);
/* Runs PATH. RET is "" if it prints no version number, as Debian's lego does. */
void host_program_version(const struct host_program *p, const char *path,
                          char ret[static HOST_PROGRAM_VERSION_MAX]);
/* Whether the host needs P, and has none, a broken one or too old a version. RET_VERSION is for host_program_install_advice. */
bool host_program_is_missing(const struct program_search *s, const struct host_program *p,
                             char ret_version[static HOST_PROGRAM_VERSION_MAX]);

struct program_advice {
    char problem[HOST_PROGRAM_TEXT_MAX];
    char remedy[HOST_PROGRAM_TEXT_MAX]; /* "": none is known */
};
/* VERSION is from host_program_is_missing, and may be untrusted. */
struct program_advice host_program_install_advice(const struct host_program *p, const char *version,
                                                  enum package_manager m);

enum package_manager package_manager_find(const char *root);
enum package_manager package_manager_named(const char *name);
const char *package_manager_name(enum package_manager m);            /* "apt-get"; "" if unknown */
const char *package_manager_install_command(enum package_manager m); /* "apt-get install" */

/* Compares up to three numbers with dots between them. */
bool version_is_older(const char *version, const char *than);

#endif
