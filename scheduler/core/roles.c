// SPDX-License-Identifier: Apache-2.0
#include "roles.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#include "bus.pb-c.h"
#include "group.h"
#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "sandbox.pb-c.h"
#include "scheduler/state/identity/members.h"

/* Root, the scheduler's user, or a member of the group orlop. The socket's mode enforces the same,
 * but an administrator could change it. */
static bool is_authorized_local_user(const struct bus_peer *p) {
    return p->uid == 0 || p->uid == geteuid() ||
           (p->uid != (uid_t) -1 && group_orlop_has_uid(p->uid));
}

static bool role_has_permission(enum role role, enum roles_need need) {
    enum { ALL = 1 << NEED_READ | 1 << NEED_WRITE | 1 << NEED_TENANT };
    static const unsigned has[ROLE__COUNT] = {
        [ROLE_NODE] = 1 << NEED_NODE,
        [ROLE_SCHEDULER] = ALL | 1 << NEED_NODE | 1 << NEED_PEER,
        [ROLE_VIEWER] = 1 << NEED_READ,
        [ROLE_ADMIN] = ALL,
        [ROLE_TENANT] = ALL, /* limited to its tenant by api/scope.c */
        [ROLE_TENANT_VIEWER] = 1 << NEED_READ,
        [ROLE_DEPLOYER] = 1 << NEED_READ | 1 << NEED_WRITE,  /* limited by api/deployer.c */
        [ROLE_DEVELOPER] = 1 << NEED_READ | 1 << NEED_WRITE, /* limited by api/developer.c */
        [ROLE_SANDBOXES] = ALL,                              /* limited by roles_check_method */
    };
    return need == NEED_NOTHING || (has[role] & 1u << need);
}

/* Whether P is a scheduler that rejoined under the name of the earlier member ROW. P must not be rejected as removed:
 * the entries that admit it may have to come from P, or need its vote to be committed. */
static bool is_rejoined_scheduler(const struct sched *s, const struct bus_peer *p,
                                  const Orlop__StoredPrincipal *row) {
    return row && row->id != p->id && p->role == ROLE_SCHEDULER && !s->ready && s->joined_later &&
           s->joined_later(s, p->name);
}

int roles_find_valid_principal(const struct sched *s, const struct bus_peer *p,
                               const Orlop__StoredPrincipal **ret, struct err *why) {
    const Orlop__StoredPrincipal *row = identities_find_including_removed(&s->state, p->name);
    if ((!row && !s->ready) || is_rejoined_scheduler(s, p, row))
        return err_say(why, -EAGAIN, "%s is not known to this scheduler yet", p->name);
    if (row && identities_sign_in_has_ended(row, MAX(clock_unix_ms(), s->state.now_ms)))
        return err_say(why, -EKEYREVOKED, "the sign-in of %s has ended; sign in again", p->name);
    if (!row || row->removed_unix_ms || row->id != p->id)
        return err_say(why, -EKEYREVOKED,
                       "%s was removed from this cluster; rejoin with a new token",
                       *p->name ? p->name : "a client without a certificate");
    if (identities_has_recorded_keys(row) && !identities_has_key(row, p->key))
        return s->ready ? err_say(why, -EKEYREVOKED,
                                  "the certificate of %s was not issued by this cluster; rejoin "
                                  "with a new token",
                                  p->name)
                        : err_say(why, -EAGAIN, "the key of %s is not known to this scheduler yet",
                                  p->name);
    *ret = row;
    return 0;
}

bool roles_is_member(const struct sched *s, const struct bus_peer *p) {
    const Orlop__StoredPrincipal *row;
    if (p->expired) return false;
    return !identities_ca(&s->state) ||
           roles_find_valid_principal(s, p, &row, NULL) != -EKEYREVOKED;
}

/* The peer cannot be checked against the state: the log is still empty, or this follower has not
 * applied the peer's join yet. Removals are unknown too, so only schedulers, which supply the log,
 * are admitted. RAFT and MEMBER_HELLO also check them against the member list. */
static int check_unverifiable_peer(const struct sched *s, const struct bus_peer *p,
                                   enum roles_need need, struct err *why) {
    if (p->role == ROLE_SCHEDULER && (need == NEED_PEER || state_member_on(&s->state, p->name)))
        return 0;
    return err_say(why, -EAGAIN,
                   "this scheduler has not synchronised the cluster's membership yet; retry, or "
                   "use another scheduler");
}

/* Sets *ROLE from the stored principal. Fails if the peer was removed, or has rejoined with a new
 * identity. */
static int check_stored_principal(const struct sched *s, const struct bus_peer *p,
                                  enum roles_need need, enum role *role, struct err *why) {
    const Orlop__StoredPrincipal *row = identities_find_including_removed(&s->state, p->name);
    if (!identities_ca(&s->state) || (!row && !s->ready && p->role == ROLE_SCHEDULER))
        return check_unverifiable_peer(s, p, need, why);
    if (need == NEED_PEER && is_rejoined_scheduler(s, p, row)) return 0;
    int r = roles_find_valid_principal(s, p, &row, why);
    if (r == 0) *role = role_of_name(row->role);
    return r;
}

static const char *required_role_name(enum roles_need need) {
    return need == NEED_READ     ? "viewer or admin"
           : need == NEED_WRITE  ? "admin"
           : need == NEED_TENANT ? "tenant"
           : need == NEED_NODE   ? "node"
                                 : "scheduler";
}

int roles_check(const struct sched *s, const struct bus_peer *p, enum roles_need need,
                struct err *why) {
    if (need == NEED_NOTHING || (need != NEED_PEER && is_authorized_local_user(p))) return 0;
    if (p->expired) return err_say(why, -EKEYEXPIRED, "the certificate of %s has expired", p->name);
    if (p->role == ROLE_NONE)
        return err_say(
            why, -EPERM,
            "access requires a cluster certificate, root, or membership of the group orlop");
    enum role role = p->role;
    int r = p->bears ? 0
                     : check_stored_principal(s, p, need, &role,
                                              why); /* a bearer token was just looked up */
    if (r < 0 || role_has_permission(role, need)) return r;
    if (need == NEED_PEER && p->role == ROLE_SCHEDULER)
        return err_say(why, -EKEYREVOKED, "%s is no longer a scheduler", p->name);
    return err_say(why, -EPERM, "%s has the role %s; this needs %s", p->name, role_name(role),
                   required_role_name(need));
}

/* A build of a template also has to find or pull its image. */
int roles_check_method(enum role role, uint32_t method, struct err *why) {
    if (role != ROLE_SANDBOXES || method == ORLOP__METHOD__IMAGE_RESOLVE ||
        method == ORLOP__METHOD__IMAGE_PULL ||
        protobuf_c_enum_descriptor_get_value(&orlop__sandbox_method__descriptor, (int) method))
        return 0;
    return err_say(why, -EPERM, "this token can use only sandboxes and their templates");
}

bool roles_may_act_as_node(const struct bus_peer *p, const char *node) {
    return is_authorized_local_user(p) || str_eq(p->name, node);
}
