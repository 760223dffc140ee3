// SPDX-License-Identifier: Apache-2.0
/* System setup inside a micro-VM: modules, devices and power. Single-threaded.
 * Loads /modules/NN-NAME.ko in order. Disk and network drivers are loaded only with the workload, so that a VM
 * cloned from a template finds its own devices. */
#ifndef ORLOP_GUEST_MACHINE_H
#define ORLOP_GUEST_MACHINE_H

#include <net/if.h>

#include "proto/base/err.h"

enum { MACHINE_DISK_MAX = 32 };

/* /proc, /sys, /dev, cgroups; a root that pivot_root(2) can leave; the modules of the channel. */
must_use int machine_boot(struct err *err);

/* Waits for orlop-vm to connect, and returns the non-blocking control channel. */
must_use int machine_open_control_port(struct err *err);
/* Waits a few seconds for a host to connect to PORT, as one does after a clone or restore. */
bool machine_wait_for_host_connect(int port);

/* Disks and networks: drivers look for them only now (runtime/vm/boot/modules.c). */
must_use int machine_probe_virtio_devices(struct err *err);

/* Finds the device of disk INDEX in the VM spec, such as "/dev/vda". */
must_use int machine_find_disk(unsigned index, char ret[static MACHINE_DISK_MAX], struct err *err);
/* Finds the interface of tap INDEX in the VM spec, such as "eth0". */
must_use int machine_find_network_device(unsigned index, char ret[static IF_NAMESIZE],
                                         struct err *err);

/* Waits for the host to read the pending output on PORT and stop the VM. */
void machine_wait_for_host_hangup(int port);
[[noreturn]] void machine_off(void);

#endif
