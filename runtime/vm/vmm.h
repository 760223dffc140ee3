// SPDX-License-Identifier: Apache-2.0
/* The interface to a virtual machine monitor such as QEMU: its command line and control protocol. Single-threaded. */
#ifndef ORLOP_VM_VMM_H
#define ORLOP_VM_VMM_H

#include "guest.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/str.h"

/* The VM's changes to its memory are private, so the file does not have them. */
static inline bool vm_maps_shared_memory(const Orlop__VmOrder *o) {
    return o->saved && o->saved->is_shared;
}

/* The monitor's ends of three socket pairs. */
struct vmm_ends {
    int control;    /* becomes the port by which orlop-guest speaks with us */
    int monitor;    /* commands and events */
    int console;    /* what the guest's kernel prints */
    int memory;     /* the guest's, in a file; -1: the monitor's own */
    const int *nbd; /* per disk: the socket of its server (nbd.h), or -1; NULL: there are none */
};

enum vmm_end {
    VMM_END_UNSET,
    VMM_END_OFF,   /* the guest has switched itself off */
    VMM_END_RESET, /* reboot after a kernel panic */
};

enum { VMM_LINE_MAX = 64 << 10 }; /* longest line accepted from the monitor */

struct vmm_monitor {
    int fd;
    struct buf in;
    bool greeted;     /* it takes commands */
    char version[24]; /* determines whether saved state is compatible */
    enum vmm_end end;
    bool stop_requested; /* until the VM resumes; any other stop is a failure */
    bool disk_full;      /* a write to a disk failed with ENOSPC */
    /* Of the last command: 0 until there is an answer, 1, or a negative errno with the reason in TEXT.
     * TEXT is also the state that was asked for. */
    int answer;
    char text[ERR_TEXT_MAX];
};

enum { VMM_STATE_MAX = 64 << 20 }; /* of a machine without its memory */

struct vmm_save {
    int out;
    uint64_t max_bytes;
    int cancel;            /* the save is cancelled when this becomes readable; -1: never */
    int memory_out;        /* an empty file for the memory, if it is mapped privately */
    uint64_t memory_bytes; /* 0: it is not */
};

struct vmm_ops {
    const char *program; /* in the jail */
    int boot_ms;         /* for the guest's hello; four times as long when emulated */
    /* The words of the command line, the program's name first. */
    int (*arguments)(const Orlop__VmOrder *order, const struct vmm_ends *ends, struct strv *ret);
    /* MONITOR's descriptor is readable. Takes in what is there; -EPIPE: it has hung up; -EPROTO: ERR says
     * what is wrong with the monitor. */
    int (*hear)(struct vmm_monitor *monitor, struct err *err);
    /* The remaining operations block. This one waits until the monitor accepts commands. */
    int (*await)(struct vmm_monitor *monitor, struct err *err);
    /* Stop the machine, and write all of it but memory that lies in a file. It stays stopped, also after a failure. */
    int (*save)(struct vmm_monitor *monitor, const struct vmm_save *how, struct err *err);
    /* Loads the state IN into a VM started with order.template or order.saved. It stays paused. */
    int (*load)(struct vmm_monitor *monitor, int in, struct err *err);
    int (*go_on)(struct vmm_monitor *monitor, struct err *err); /* resumes a paused VM */
};

extern const struct vmm_ops vmm_qemu;

#endif
