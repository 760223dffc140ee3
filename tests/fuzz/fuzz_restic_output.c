// SPDX-License-Identifier: Apache-2.0
/* restic's error messages, and its list of snapshots, whose tags any node can write. The newest backup never expires. */
#include <string.h>

#include "agent/backup/tags.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"
#include "runtime/backup/restic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void expire(const struct backup_index *index) {
    static const char marker[] = "newest"; /* the input may repeat an ID */
    const Orlop__BackupRetention policy = backup_retention_default();
    Orlop__BackupInfo *newest = index->catalogs[index->n_catalogs - 1];
    auto_strv struct strv expired = {0};
    newest->restic_id = marker;
    for (size_t i = 0; i < index->n_data; i++) {
        Orlop__BackupDataSnapshot *data = index->data[i];
        if (data->backup == newest->number) data->restic_id = marker;
        for (size_t k = 0; k < newest->n_uses; k++)
            if (data->backup == newest->uses[k]) data->restic_id = marker;
    }
    if (backup_index_expired(index, &policy, newest->number, &expired, &expired, NULL) < 0) return;
    /* The IDs become arguments of `restic forget`. */
    for (size_t i = 0; i < expired.n; i++)
        ensure(strspn(expired.v[i], "0123456789abcdef") == 64 && !expired.v[i][64]);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    auto_free char *text = mem_strndup((const char *) data, size);
    struct backup_index index;
    struct err err = {0};
    SCOPED_ARENA(a, 16 << 20);
    ensure(text && restic_output_to_error(text, &err) < 0 && *err.text &&
           !strpbrk(err.text, "\033\r\n"));
    if (backup_index_parse(&a, text, &index, NULL) < 0 || !index.n_catalogs) return 0;
    for (size_t i = 1; i < index.n_catalogs; i++)
        ensure(index.catalogs[i - 1]->number <= index.catalogs[i]->number);
    expire(&index);
    return 0;
}
