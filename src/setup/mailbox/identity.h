/* identity - a client's certificate, key and trusted CAs, kept in memory instead of in files. */
#ifndef MOAT_SETUP_MAILBOX_IDENTITY_H
#define MOAT_SETUP_MAILBOX_IDENTITY_H

#include "core/base/cc.h"
#include "core/base/slice.h"
#include "net/tls/tls.h"
#include "ssh/client/url.h"

enum identity_part { IDENTITY_CERT, IDENTITY_KEY, IDENTITY_TRUSTED, IDENTITY_PARTS };

struct identity { /* {0} is closed */
    size_t n;     /* open descriptors */
    int fds[IDENTITY_PARTS];
    char paths[IDENTITY_PARTS][32];
};

/* Copy the PEM texts into anonymous files. Call identity_close afterwards, even on failure. */
MUST_USE enum rc identity_open(struct identity *id, const struct slice pem[IDENTITY_PARTS],
                               struct err *err);
void identity_close(struct identity *id);

/* Return TLS options that can be used until identity_close. */
struct tls_options identity_options(const struct identity *id);

/* The same for SSH, with a certificate's blob and a list of hosts (ssh/client/host_list.h) as the
 * trusted part. If id is open, its paths stay the same. Otherwise it must be {0}. */
MUST_USE enum rc identity_set_ssh(struct identity *id, struct slice cert, struct slice key,
                                  const char *hosts, struct err *err);
struct tunnel_url identity_ssh_url(const struct identity *id);
/* The same for a login as a member's server makes it, without ssh_config. */
struct tunnel_url identity_member_url(const struct identity *id);

#endif
