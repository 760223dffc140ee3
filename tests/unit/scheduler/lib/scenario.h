// SPDX-License-Identifier: Apache-2.0
/* tests/unit/scheduler/lib/scenario.h - golden traces: a scenario file is the specification.
 *
 * Lines that start with "$ " are commands, the lines below each are what it causes, one change a
 * line. What is a tenant's is TENANT@NAME; %N stands for the id of the Nth task, counted round.
 *
 *   service|network|volume ...      parts of the next manifest (manifest_text.h)
 *   apply APP [force=SVC] [only=SVC] [from=NODE] [tenant=NAME] [start|create] [orphans] [in-place] [renew] [now] [until-ended] [rollback]
 *   foresee APP                     the tasks that an apply would end with; nothing changes
 *   scale APP SVC=N...    restart APP [SVC...]    remove APP [volumes|leave]
 *                                   leave: its networks that others are joined to stay
 *   create [TENANT]    delete NETWORK    by hand: the networks collected above it; one
 *   node NAME [memory=MIB] [microvms=kvm] [disk=limited|free] [arch=NAME] [standby=no]    down NODE    up NODE    wipe NODE (an agent with a new store)
 *   missing VOLUME NODE    returned VOLUME NODE     the node reports that its storage has gone, or is back
 *   found VOLUME NODE    give-up VOLUME     the node has shown that it has it; `volume rm` of one that is lost
 *   data-rm CONTAINER|TASK          `orlop data rm`
 *   admit NODE scheduler|node       it gets a certificate of that role, before `node`
 *   demote NODE                     that is one of a plain node from now on
 *   tenant NAME [tasks=N] [cpu=MILLIS] [memory=MIB] [volumes=N] [ports=N] [disk=MIB] [isolation=WORD] [host=NAME]
 *   mode NODE active|cordoned|draining
 *   away NODE [force]               it is removed
 *   rebalance [dry]
 *   placement [spread|pack] [cpu=PERCENT] [memory=PERCENT]
 *   view NODE [since]               how it reaches the others, and whom requests go to; since: what is new after
 *                                   the last `view`
 *   updates                         how many commands since the last `updates` sent each node a message, and its networks
 *   sync NODE TASK-NAME...          a full report with these tasks only
 *   plan                            one plan of every app, applied
 *   settle                          plans until there is nothing to do
 *   say TASK-NAME STATE [healthy|unhealthy|starting] [silent=PORT] [exit=N] [attempt=N] [failures=N] [restarts=N] [gone]
 *                                   [reason=WORD] [unmonitored] [anonymous|unchanged|no-anonymous]: the last holds for later reports too
 *   time +MS    acks on|off    why TASK-NAME    ps [APP]
 *   mean APP|- NAME                 which tasks the command line means by it, at APP or at none
 *   clock DATE TIME                 the leader's wall clock jumps there, in UTC
 *   tick [twice|lost]               what it does once a second; by two leaders; by one that dies before the log has it
 *   job APP SVC    history APP SVC  a run by hand; those that are kept
 *   canary APP promote|abort
 *   accepted APP                    the images and replica counts of its accepted release, and the images of its runs
 *   releases APP                    the manifest that it runs, its accepted release and the target of a rollback
 *   load APP SVC SECONDS [cpu=MILLIS] [silent=SLOT] [from=NODE]    each second its replicas are measured, and a tick
 *   figures APP SVC    leader       what `why` says of them; another one leads, and knows none
 *   snapshot[-memory] NAME APP [SUBJECT]    rollback NAME    undo APP    accept APP    snapshots
 *   copy SNAPSHOT NODE    save      one snapshot of unsaved tasks is taken, as also by `obey`
 *   clone SNAPSHOT NEW-APP [NODE]    move APP SVC NODE
 *   scheduler NODE                  it becomes one, and enforces leases
 *   standby APP SVC    standbys     a copy is made; the records
 *   policies APP                    its services that have a standby or need a lease
 *   failover APP SVC auto|manual|force SILENT-MS [AGE-MS [DISK FAULT-MS [STANDBY-DISK]]]
 *                                   a disk is filling, full, read-only or hung
 *   step APP [FAILURE]              nodes have done the phase of its swap, or have failed
 *   backup    restore               the state as it was at the last backup
 *   rules N                         the state version for the following entries. The planner knows only the newest
 *   stored NAME     upgrade         continues from stored/NAME.snapshot; raises its state version
 *   upgrade                         the leader raises the state version
 *   secret NAME DATA    secret-rm NAME    snapshot-rm NAME    tenant-rm NAME
 *   asks                            from here on the leader admits each request first
 *   late COMMAND                    its entries are on their way: they are applied just before the next ones
 *   follow                          a second scheduler loads the state and applies what follows; the last one has the same
 *   blockers APP                    its state in `app ls`, and what blocks each service
 *   look                            all services are described
 *   empty                           nodes answer, and everything is removed: nothing may be left
 *   volumes                         those that nodes are told to delete
 */
#ifndef ORLOP_TEST_SCENARIO_H
#define ORLOP_TEST_SCENARIO_H

#include "proto/base/buf.h"
#include "scheduler/state/state.h"

/* Run INPUT's commands; the whole trace, commands included, goes to OUT. */
void scenario_run(const char *input, struct buf *out);

#endif
