/* records - the invitations and enrolled keys of a hub (docs/internals/formats/enrolment.md).
 *
 * The records are the lines of one file, so a change to several of them is atomic, and the hub
 * follows them like any key file. They contain only public keys. */
#ifndef MOAT_SSH_ENROL_RECORDS_H
#define MOAT_SSH_ENROL_RECORDS_H

#include "core/base/err.h"
#include "core/text/address.h"
#include "core/text/fields.h"

#define ENROL_DIR         "enrolled"          /* in the hub's state directory */
#define ENROL_SYSTEM_HUB  "/var/lib/moat-hub" /* the state directory of root's default hub */
#define ENROL_HEADER      "moat hub enrolments 1"
#define ENROL_NAME_MAX    48u /* bytes of a name */
#define ENROL_REACH_MAX   32u /* addresses that one key may connect to */
#define ENROL_GUESTS_MAX  16u /* of one device */
#define ENROL_VALID_S_MAX (30 * 86400L)

struct enrol_record {  /* Times are seconds since 1970. No string is NULL. */
    const char *name;  /* a guest's name is INVITER/NAME */
    const char *token; /* the token's public key, as TYPE BASE64; "" if the inviter gave the key */
    int64_t expires_s; /* of the token */
    const char *key;   /* "" while the token is unused */
    int64_t used_s;
    const char *used_from;
    const char *host;      /* fingerprint of the host key in the token, which each request signs */
    const char *address;   /* from release 0.4: the hub's address in the token */
    int64_t address_order; /* from release 0.4: the highest marks the hub's default address */
    int64_t until_s;       /* when the access ends; 0 for never */
    int64_t listen;        /* the port of the key's tunnel endpoint; 0 for none */
    bool publishes;
    bool shares;                   /* the key may invite guests to its tunnel endpoint */
    int64_t counter;               /* of the key's requests about guests */
    struct texts reach;            /* names of other records, and HOST:PORT */
    const char *invitation, *user; /* the cluster's, from `moat invite --ssh` */
    const char *cluster;           /* the cluster whose members `reach` follows */
    unsigned line;                 /* this field and the next locate the record in the file */
    size_t offset;
};

#define ENROL_RECORD_INIT                                                                          \
    ((struct enrol_record){"", "", .key = "", .used_from = "", .host = "", .address = "",          \
                           .invitation = "", .user = "", .cluster = ""})

struct enrol_records {      /* {0} is empty */
    struct enrol_record *v; /* sorted by name */
    size_t n;
    unsigned damaged; /* the number of the first line that is not a valid record, or 0 */
    struct arena arena;
};

/* Parse a file, skipping damaged lines. Guests of a missing record, and rights to reach it, are
 * dropped, so deleting one line revokes a device completely. */
void enrol_records_parse(struct slice text, struct enrol_records *out);
void enrol_records_write(const struct enrol_records *all, struct buf *out);
void enrol_records_fini(struct enrol_records *all);

/* Both return NULL if there is no such record. Adding or removing a record moves the others. */
struct enrol_record *enrol_find(const struct enrol_records *all, const char *name);
struct enrol_record *enrol_find_key(const struct enrol_records *all, const char *key_or_token);
/* Add a record, or replace the one with its name. Its strings are borrowed. */
void enrol_put(struct enrol_records *all, struct enrol_record r);
void enrol_remove(struct enrol_records *all, struct enrol_record *r);

bool enrol_is_guest_of(const struct enrol_record *r, const char *inviter);
/* Return true if the access has ended, or the token has expired unused. */
bool enrol_has_expired(const struct enrol_record *r, int64_t now_s);
/* Return the address of an entry of `reach`. */
const char *enrol_target(const struct enrol_records *all, const char *entry, struct arena *arena);
/* Return the rights as a phrase, such as "listen 8001, reach db". */
const char *enrol_describe(const struct enrol_record *r, struct arena *arena);

/* What these accept is plain text in a path, a unit's name, authorized_keys and ssh_config. */
#define ENROL_NAME_RULE "use up to 48 letters, digits, - and _, with at least one letter"
bool enrol_name_is_valid(const char *name);
bool enrol_address_parse(const char *host_and_port, struct address *out);

/* Convert a key's blob to TYPE BASE64, and that to a fingerprint, or to "" if it is no key. */
const char *enrol_key_text(struct slice blob, struct arena *arena);
const char *enrol_fingerprint(const char *key, struct arena *arena);

#endif
