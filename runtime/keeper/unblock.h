// SPDX-License-Identifier: Apache-2.0
/* Makes threads that sleep in splice(2) or sendfile(2) release the lock of a container's FIFO.
 *
 *   orlop-keeper unblock FIFO-DIRECTORY CGROUP-PARENT CGROUP [--wide]
 *
 * Stops such threads briefly with ptrace. The program gets no signal, and the kernel restarts its call. (On a socket
 * with a timeout the call returns EINTR, as after `orlop pause`.)
 * A thread is stopped if its call names a FIFO in the directory and it is in CGROUP ("": anywhere). With --wide either
 * is enough: a descriptor can be passed to another container, or closed during the call.
 * A process of its own: its exit releases every thread, whether that has stopped yet or not.
 */
#ifndef ORLOP_KEEPER_UNBLOCK_H
#define ORLOP_KEEPER_UNBLOCK_H

#define UNBLOCK_ROLE "unblock"
#define UNBLOCK_WIDE "--wide"

/* ARGV: the arguments after the role. Returns the exit code. */
int unblock_main(int argc, char **argv);

#endif
