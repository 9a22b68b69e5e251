/* invitation - what an invitation grants and how far it has come, stored in the CA directory as
 * invitations/ID (docs/internals/formats/invitations.md). */
#ifndef MOAT_SETUP_ATTENDANT_INVITATION_H
#define MOAT_SETUP_ATTENDANT_INVITATION_H

#include "setup/authority/accounts.h"
#include "setup/mailbox/message.h"

#define INVITATION_VALID_S_MAX (30 * 86400L)

struct invitation_terms { /* unused strings are NULL or "" */
    unsigned kind;        /* enum token_kind */
    int64_t valid_s;
    const char *user;
    struct accounts_rights rights;
    const char *host;    /* the only host that the member may use */
    const char *replace; /* the lost member that is removed first */
    bool standby;        /* the member stays a learner */
    bool voter;          /* the member votes, even if it replaces a standby; not stored */
    /* The number of members that `moat init` was asked for; 0 for `moat invite`. Until the cluster
     * has that many, a learner is promoted only if the number of voters then becomes odd. */
    int64_t members;
    const char *inviter; /* the ID of the machine that has asked for the invitation */
};

enum invitation_state {
    INVITATION_OPEN,    /* waits for a request */
    INVITATION_ADDING,  /* a request is accepted, and is being carried out */
    INVITATION_JOINING, /* the certificates are issued; a member has not caught up yet */
    INVITATION_UNDOING, /* the newcomer is being removed; the invitation is then open again */
    INVITATION_HELD,    /* the member has caught up, and waits for another to be promoted with */
    INVITATION_USED,
    INVITATION_EXPIRED,
    INVITATION_CANCELLED,
    INVITATION_STATES
};
extern const char *const invitation_states[INVITATION_STATES + 1];

struct invitation { /* no string of a loaded invitation is NULL */
    const char *id;
    struct invitation_terms terms;
    unsigned state; /* enum invitation_state */
    int64_t created_s;
    int64_t expires_s;
    const char *token; /* "" once the token is worthless and its mailbox is deleted */
    bool prepared;     /* the token's user exists, and a member to replace is removed */
    bool cancelled;
    bool received; /* the newcomer has sent its receipt */
    /* The accepted request, and when it came. */
    const char *request_text; /* as it was in the mailbox */
    struct message_request request;
    int64_t used_s;
    uint64_t member_id;
    int64_t silent_since_s; /* since when the new member has been unreachable; 0 if it is not */
    const char *refused;    /* the ID of the last request that was refused or undone */
    const char *refusal;    /* the reason */
    bool name_taken, address_taken;
    const char *waits_for;   /* why the cluster cannot add the member yet */
    struct texts history;    /* sentences for the operator, oldest first */
    int64_t history_dropped; /* number of earlier sentences that are no longer stored */
    const char *hub_key;     /* as in struct machine, until the SSH key is revoked */
    struct texts addresses;  /* only from attendant_invite: the members' HOST:PORT, voters first */
};

struct invitations {      /* {0} is empty */
    struct invitation *v; /* oldest first */
    size_t n;
    struct arena arena;
};

/* Read all invitations of a CA directory. Call invitations_fini afterwards, even on failure. */
MUST_USE enum rc invitations_load(const char *dir, struct invitations *out, struct err *err);
void invitations_fini(struct invitations *list);
struct invitation *invitations_find(const struct invitations *list, const char *id);

/* Write or delete an invitation's file. The caller holds the attendants' lock. */
MUST_USE enum rc invitation_save(const char *dir, const struct invitation *i, struct err *err);
void invitation_delete(const char *dir, const struct invitation *i);

/* Copy an invitation, with its strings in the arena. */
void invitation_copy(const struct invitation *i, struct arena *arena, struct invitation *out);

/* Return whether the invitation needs no attendant any more. */
bool invitation_is_finished(const struct invitation *i);

#endif
