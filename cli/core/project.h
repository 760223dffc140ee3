// SPDX-License-Identifier: Apache-2.0
/* Loads the Compose project, or only its name, from options such as -f and -p. */
#ifndef ORLOP_CLI_CORE_PROJECT_H
#define ORLOP_CLI_CORE_PROJECT_H

#include "cli.h"
#include "cli/compose/compose.h"

/* Prints all issues; returns 0 or EXIT_MANIFEST. The caller always frees *ret, which after a failure holds only
 * issues, or is NULL. */
must_use int project_load(struct cli *cli, const struct compose_options *extra,
                          struct compose_project **ret);

/* Prints nothing. Returns 0 or a negative errno. */
must_use int project_load_quietly(struct cli *cli, const struct compose_options *extra,
                                  struct compose_project **ret);

/* Freezes the files that containers can write (compose_freeze_writable_files). A command that redeploys automatically calls this
 * before its first load. */
void project_freeze(struct cli *cli, const struct compose_options *extra);

/* The app's name: -p, COMPOSE_PROJECT_NAME, or that of the Compose file. With ANY, no Compose file
 * means NULL: all apps. *ret_name is the caller's (mem_free). 0 or an exit code. */
must_use int project_app(struct cli *cli, bool any, char **ret_name);

/* The Compose files that gave an app's name. Stays zeroed if the user named the app. */
struct project_files {
    char *directory;
    struct strv services; /* also the inactive ones */
};

must_use int project_app_and_files(struct cli *cli, bool any, char **ret_name,
                                   struct project_files *ret_files);
void project_files_fini(struct project_files *f);

/* Fails unless APP, an operand, agrees with -p. args_parse calls it for an operand that is always an app. 0 or an exit code. */
must_use int project_check_operand(const struct cli *cli, const char *app);
/* Finds the app's name and the project directory, which is NULL if there is no Compose file. Free both with mem_free.
 * Errors in the files count only if they hide either. Decrypts nothing if the name is given. 0 or an exit code. */
must_use int project_locate(struct cli *cli, char **ret_name, char **ret_directory);

#endif
