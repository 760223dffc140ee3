// SPDX-License-Identifier: Apache-2.0
/* The daemon's endpoints. Each runs in the thread of its connection. It responds, or returns a negative errno. */
#ifndef ORLOP_RUNTIME_SANDBOX_HANDLERS_H
#define ORLOP_RUNTIME_SANDBOX_HANDLERS_H

#include "account.h"
#include "request.h"

typedef int request_handler(struct request *q, struct err *err);

request_handler process_start, process_connect, process_list, process_send_input,
    process_close_stdin, process_send_signal, process_resize;
request_handler files_stat, files_list, files_make_dir, files_move, files_remove;
request_handler transfer_download, transfer_upload;
request_handler watch_stream, watch_create, watch_get_events, watch_remove;
request_handler metrics_list, events_list;
request_handler ready_follow, build_receive_archive, build_begin, build_follow;

void *metrics_sample_forever(void *unused);
void events_add(const char *message, pid_t pid, const char *detail);

#define START_FAILURE_FILE                                                                         \
    "/run/orlop/start.failure" /* how the start command has ended, if not with 0 */

#endif
