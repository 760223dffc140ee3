// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "process.h"

enum { ADMIN = 1 << CAP_SYS_ADMIN };

static int add_group(struct process *p, gid_t group, struct err *err) {
    for (size_t i = 0; i < p->who.n_groups; i++)
        if (p->who.groups[i] == group) return 0;
    if (p->who.n_groups == USER_GROUPS_MAX)
        return err_say(err, -E2BIG, "the container user has more than %d groups", USER_GROUPS_MAX);
    p->who.groups[p->who.n_groups++] = group;
    return 0;
}

static int check_mapped(const struct user_identity *who, struct err *err) {
    uint32_t highest = who->uid > who->gid ? who->uid : who->gid;
    for (size_t i = 0; i < who->n_groups; i++)
        if (who->groups[i] > highest) highest = who->groups[i];
    if (highest < USERNS_IDS) return 0;
    return err_say(err, -EINVAL, "user or group ID %u: a user namespace has only IDs 0 to %d",
                   highest, USERNS_IDS - 1);
}

int identity__lookup(struct process *p, int root, struct err *err) {
    int r = user_lookup(root, p->user ? p->user : "", &p->who, err);
    /* As at a login. Otherwise a setgid program would drop the group, and evade a file mode that denies it. */
    if (r == 0) r = add_group(p, p->who.gid, err);
    for (size_t i = 0; r == 0 && i < p->n_extra_groups; i++)
        r = add_group(p, p->extra_groups[i], err);
    for (size_t i = 0; r == 0 && i < p->n_group_names; i++) {
        char name[USER_NAME_MAX + 3];
        struct user_identity member;
        int n = snprintf(name, sizeof name, "0:%s", p->group_names[i]);
        r = n < (int) sizeof name ? user_lookup(root, name, &member, err)
                                  : err_say(err, -EINVAL, "the name of a group is too long");
        if (r == 0) r = add_group(p, member.gid, err);
    }
    return r == 0 && p->first_id ? check_mapped(&p->who, err) : r;
}

static int drop_bounding(uint64_t keep, struct err *err) {
    for (unsigned long cap = 0; cap < 64; cap++) {
        if (keep >> cap & 1 || prctl(PR_CAPBSET_DROP, cap, 0, 0, 0) == 0) continue;
        if (errno == EINVAL) break; /* above what this kernel knows */
        return err_set(err, -errno, "cannot drop capability %lu", cap);
    }
    if (prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0) < 0)
        return err_set(err, -errno, "cannot clear the ambient capabilities");
    return 0;
}

/* SPARE ones have no effect yet. */
static int set_capabilities(uint64_t caps, uint32_t spare, struct err *err) {
    struct __user_cap_header_struct head = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct data[2] = {
        {.effective = (uint32_t) caps, .permitted = (uint32_t) caps | spare},
        {.effective = (uint32_t) (caps >> 32), .permitted = (uint32_t) (caps >> 32)},
    };
    if (syscall(SYS_capset, &head, data) < 0)
        return err_set(err, -errno,
                       "cannot set the capabilities %#llx (does Orlop itself have them?)",
                       (unsigned long long) caps);
    return 0;
}

/* Without no_new_privs the kernel wants CAP_SYS_ADMIN for a filter. With it, too, once its room for the filters of all
 * others is used up (net.core.bpf_jit_limit), which one container can do. But it must be given up behind the filter, and
 * before an exec comes into the sandbox. */
static bool filters_as_admin(const struct process *p) {
    return p->n_filter &&
           (!p->no_new_privs || (confine__lets(p, SYS_capset) && confine__lets_fork(p)));
}

int identity__filter(struct process *p, struct err *err) {
    if (!filters_as_admin(p)) return confine__filter(p, err);
    int r = set_capabilities(p->capabilities | ADMIN, 0, err);
    if (r == 0) r = confine__filter(p, err);
    return r < 0 ? r : set_capabilities(p->capabilities, 0, err);
}

/* Entering refills the bounding set and resets the dumpable flag. */
static int enter_userns(const struct process *p, struct err *err) {
    if (setns(p->userns, CLONE_NEWUSER) == 0 && prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0) return 0;
    return err_set(err, -errno, "cannot enter the user namespace");
}

int identity__switch(struct process *p, struct err *err) {
    if (!confine__lets_user(p, p->who.uid))
        return err_say(err, -EINVAL, "user %u: IDs %d to %d are reserved for micro-VMs", p->who.uid,
                       USER_JAILS_FIRST, USER_JAILS_FIRST + USER_JAILS - 1);
    int r = p->first_id ? enter_userns(p, err) : 0;
    if (r == 0) r = drop_bounding(p->capabilities, err);
    if (r < 0) return r;
    /* Not by libc, which would change the ids of all threads that it knows: the keeper's. */
    if (syscall(SYS_setgroups, p->who.n_groups, p->who.groups) < 0)
        return err_set(err, -errno, "cannot set %zu supplementary groups", p->who.n_groups);
    if (syscall(SYS_setresgid, p->who.gid, p->who.gid, p->who.gid) < 0)
        return err_set(err, -errno, "cannot become group %u", p->who.gid);
    /* The kernel clears the permitted set on the way from root unless told; capset comes after. */
    if (prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) < 0)
        return err_set(err, -errno, "cannot keep capabilities");
    if (syscall(SYS_setresuid, p->who.uid, p->who.uid, p->who.uid) < 0)
        return err_set(err, -errno, "cannot become user %u", p->who.uid);
    if (prctl(PR_SET_KEEPCAPS, 0, 0, 0, 0) < 0)
        return err_set(err, -errno, "cannot keep capabilities");
    /* A change of ids may have made it dumpable again. Before the filter, which may kill: a core
     * would hold what we share with the keeper. */
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) < 0)
        return err_set(err, -errno, "cannot mark the container process as not dumpable");
    if ((r = set_capabilities(p->capabilities, filters_as_admin(p) ? ADMIN : 0, err)) < 0) return r;
    if (!p->no_new_privs) return identity__filter(p, err);
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
        return err_set(err, -errno, "cannot set no_new_privs");
    return 0;
}
