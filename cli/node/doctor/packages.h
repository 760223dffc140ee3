// SPDX-License-Identifier: Apache-2.0
/* Installation commands for the host's package manager. */
#ifndef ORLOP_CLI_NODE_DOCTOR_PACKAGES_H
#define ORLOP_CLI_NODE_DOCTOR_PACKAGES_H

#include <stdbool.h>

/* ROOT is "" for this host. Searches the service's PATH, not the caller's. */
bool doctor_has_program(const char *root, const char *name);
/* Runs Buildah for its version: since 1.35, the CNI plugins are no substitute for netavark. */
bool doctor_buildah_needs_netavark(const char *root);
/* Returns the command that installs the host's equivalent of a Debian package, or "" if none is known. The caller frees it. */
char *doctor_install_command(const char *root, const char *debian_package);

#define DOCTOR_KERNEL_PACKAGE "linux-image-$(dpkg --print-architecture)"

#endif
