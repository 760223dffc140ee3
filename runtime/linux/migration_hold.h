// SPDX-License-Identifier: Apache-2.0
/* While `orlop migrate` has not copied all volumes of an app, it keeps a file for which the agent starts none of that app's
 * containers. */
#ifndef ORLOP_RUNTIME_LINUX_MIGRATION_HOLD_H
#define ORLOP_RUNTIME_LINUX_MIGRATION_HOLD_H

#define MIGRATIONS_DIR "migrations"           /* in the state directory */
#define MIGRATION_HOLD_FORMAT "%s.incomplete" /* in that directory, with the app's name */

#endif
