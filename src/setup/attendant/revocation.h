/* revocation - revokes machines of a cluster, with their users and their open invitations. */
#ifndef MOAT_SETUP_ATTENDANT_REVOCATION_H
#define MOAT_SETUP_ATTENDANT_REVOCATION_H

#include "pki/ca/machines.h"
#include "setup/attendant/attendant.h"

struct revocation {
    /* Exactly one of these three is not NULL. A member's name stands for its whole machine. */
    const char *name;
    const char *machine;
    const char *serial;
    bool force; /* accept a current member, or an unknown serial number */
    /* The result. */
    struct arena *arena;
    const char *member;      /* the member that was meant, or NULL */
    size_t revoked;          /* certificates */
    size_t cancelled;        /* invitations */
    struct machines invited; /* by the revoked machines, and still valid; without certificates */
    struct texts with_ssh;   /* each hub_key that the caller must revoke */
    struct err incomplete;   /* why the revocation is stored, but must be repeated */
};

/* Update the CA directory from the cluster, and revoke. The caller then publishes. */
MUST_USE enum rc revocation_run(const struct attendant_options *opt, struct revocation *d,
                                struct err *err);

#endif
