// SPDX-License-Identifier: Apache-2.0
/* The OCI runtime that Buildah calls: a wrapper around crun that makes RUN behave as in Docker.
 * It resolves STEP_MOUNT targets (from dockerfile.h) relative to WORKDIR or into variables, and removes only the
 * mount points that they created; Buildah would also remove existing ones. It sets the user's HOME, rejects mounts
 * of host files (mount_source.h) and filters system calls (step_seccomp.h). An unprivileged step can open only the devices that
 * containers can. */
#ifndef ORLOP_CLI_BUILD_STEP_H
#define ORLOP_CLI_BUILD_STEP_H

/* STEP_MOUNT DIGEST "/t=" TARGET is a mount; STEP_MOUNT DIGEST "/e=" NAME sets variable NAME to the content. The
 * digest only serves as a key for Buildah's cache. */
#define STEP_MOUNT "/.orlop/"
#define STEP_FROM_NOTHING "0" /* as DIGEST: the source is no image or context */
#define STEP_MODE "m"         /* plus octal digits, as DIGEST: a cache's mode */
#define STEP_CHOWN "o"        /* before a DIGEST: root owns the files (step_source.h) */
#define STEP_OVERLAY "w"      /* likewise: writes go to an overlay */
#define STEP_OVERLAY_RO "r"   /* or the overlay is read-only */
/* As a target, plus the TARGET of an overlay: the cache that keeps its writes. Without one, they are discarded. */
#define STEP_UPPER STEP_MOUNT STEP_FROM_NOTHING "/u="
/* As a target, plus a name: the file in $BUILD_STEPS_DIR with the step's "args", "env" and "no_network". */
#define STEP_FILE STEP_MOUNT "step/"
/* In that file: an object with one action of setgid.h or staged_files.h. The wrapper performs it and starts no container. */
#define STEP_INTERNAL "internal"
#define STEP_RECORD_SETGID "record_setgid" /* the path */
#define STEP_REPAIR_SETGID "repair_setgid" /* whether the group is inherited */
#define STEP_EDIT_FILES "edit_files"       /* {"name", "exclude", "mode"} */
#define STEP_FLAG "--as-runtime"

/* Entry point of the wrapper. Returns an exit code. */
int step_main(int argc, char **argv);

#endif
