// SPDX-License-Identifier: Apache-2.0
/* Protocol between the scheduler and its `orlop-fetch job` helper. The scheduler sends one byte on descriptor 3, with a
 * memory file that has a FetchJob (fetch_job.proto). The helper replaces the file's content with a FetchJobResult, and exits
 * with 0. */
#ifndef ORLOP_PROTO_IPC_FETCH_JOB_PROTOCOL_H
#define ORLOP_PROTO_IPC_FETCH_JOB_PROTOCOL_H

enum {
    FETCH_JOB_BYTES_MAX = 1 << 20, /* of a job or a result */
    FETCH_JOB_REQUEST_MS = 15000,  /* for each HTTP request */
    FETCH_JOB_MS = 120000,
};

#endif
