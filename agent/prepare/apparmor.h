// SPDX-License-Identifier: Apache-2.0
/* The default AppArmor profile. Without one, the host's profiles would attach by path to a container's programs.
 * Thread-safe. */
#ifndef ORLOP_AGENT_PREPARE_APPARMOR_H
#define ORLOP_AGENT_PREPARE_APPARMOR_H

#include "manifest.pb-c.h"
#include "proto/base/err.h"
#include "proto/base/paths.h"

/* Loads the profile if AppArmor is on and lacks it; blocks. After a failure, which `doctor` reports, containers
 * start without it. */
void apparmor_load_default(const struct paths *paths);
/* The profile for the processes of APP's service S; "": none. Borrowed from S, or static. */
const char *apparmor_profile_of(const char *app, const Orlop__Service *s);
/* Fails if a container that asks for the profile NAME would not start. */
must_use int apparmor_check_profile_loaded(const char *name, struct err *err);
/* Whether a container's program runs under the default profile. IS_INIT: PID is Orlop's init, which has none. */
bool apparmor_pid_has_default_profile(int pid, bool is_init);

#endif
