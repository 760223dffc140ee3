// SPDX-License-Identifier: Apache-2.0
/* Rules of cluster backups that clients, schedulers and agents share. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_BACKUP_H
#define ORLOP_PROTO_MODEL_BACKUP_H

#include "backup.pb-c.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"

#define BACKUP_DIR "backup" /* in RUN for catalogs, and in STATE for restic's files */

enum { BACKUP_VERIFY_SHARES = 30 }; /* each backup reads back one share of the data */
enum { BACKUP_URL_MAX = 1024, BACKUP_CATALOG_MAX = 768 << 20 };

/* Parses a credentials file (credentials_file.h) into A and RET->credentials. -EINVAL, -ENOMEM. */
must_use int backup_parse_credentials(struct arena *a, const char *text,
                                      Orlop__BackupRepository *ret, struct err *err);
/* Check what a user supplies. Messages never quote a secret. -EINVAL. */
must_use int check_backup_passphrase(const char *passphrase, struct err *err);
must_use int check_backup_repository(const Orlop__BackupRepository *r, struct err *err);

/* Whether ID can be a BackupRecord.cluster_id: it goes into restic's tags and into messages. */
bool backup_is_cluster_id(const char *id);

/* Replaces the user name and password of a rest: URL. */
const char *backup_redact_url(const char *url, char buf[static BACKUP_URL_MAX]);

Orlop__BackupRetention backup_retention_default(void);
/* Sets KEEP for each of the N BACKUPS, which are in order of their numbers. POLICY applies once to
 * all of them and once to the complete ones, so an incomplete backup never displaces a complete one.
 * No clock is involved, so downtime expires nothing. */
void backup_retention_apply(const Orlop__BackupRetention *policy, Orlop__BackupInfo *const *backups,
                            size_t n, bool *keep);

#endif
