// SPDX-License-Identifier: Apache-2.0
/* Runs the steps of host.sh on a machine through ssh. Each function prints its errors and returns an exit code. */
#ifndef ORLOP_CLI_OPERATIONS_HOSTS_HOST_H
#define ORLOP_CLI_OPERATIONS_HOSTS_HOST_H

#include "cli/client/ssh.h"
#include "proto/identity/cert.h"
#include "release_files.h"
#include "release_signature.h"

struct host {
    char url[3 * SSH_PART_MAX];
    /* From host_probe: */
    const char *arch;
    char glibc[FILES_HEX]; /* its version; "": unknown */
    bool packaged;         /* Orlop is in /usr, where the installer does not manage it */
    bool has_systemd;
    bool microvm; /* the installation includes the guest kernel; set it to add the kernel */
    char
        installed[FILES_HEX]; /* checksum of the archive; "": none, or an unfinished installation */
    char kernel[FILES_HEX];   /* checksum of the guest kernel's archive, or "" */
    char signing_keys[RELEASE_KEYS_BYTES]; /* those with which it was installed, one per line */
    bool is_member;                        /* of some cluster, as IDENTITY */
    struct cert_info identity;
};

/* ADDRESS is a URL, with or without ssh://. */
must_use int host_init(struct host *h, const char *address);
static inline const char *host_label(const struct host *h) {
    return h->url + sizeof SSH_SCHEME - 1;
}
/* Prints a line of progress. */
void host_print_progress(const struct host *h, const char *fmt, ...) printf_like(2, 3);

must_use int host_probe(struct host *h);
/* Refuses a release that needs a newer glibc than the host has. Unless SOURCE names a key, the host's keys apply. */
must_use int host_load_release(const struct host *h, const struct release_source *source,
                               struct release_files *ret);
/* Installs the release, and starts or restarts Orlop. */
must_use int host_install(const struct host *h, const struct release_files *r);
/* WORDS are the step's name and arguments, and end with NULL. They appear on no command line. */
must_use int host_run_script_step(const struct host *h, const char *const *words);

#endif
