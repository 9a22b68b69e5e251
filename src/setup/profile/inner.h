/* inner - declarations that the files of the client directory's module share. */
#ifndef MOAT_SETUP_PROFILE_INNER_H
#define MOAT_SETUP_PROFILE_INNER_H

#include "core/base/buf.h"
#include "core/x509/cert.h"
#include "setup/profile/profile.h"
#include "wire/etcd.h"

#include <sys/types.h>

struct new_file {
    const char *name;
    struct slice bytes;
    mode_t mode; /* for a file that does not exist yet */
};

/* Replace files in dir, and follow no symbolic link in it. The caller holds the directory's lock.
 */
MUST_USE enum rc profile_replace_files(const char *dir, const struct new_file *files, size_t n,
                                       struct err *err);

/* Append the text of client.yaml. */
void profile_format(const struct profile_settings *s, struct buf *out);

/* Read dir/client.yaml. Returns RC_NOT_FOUND if it does not exist. */
MUST_USE enum rc profile_read_settings(const char *dir, struct arena *arena,
                                       struct profile_settings *out, struct err *err);

/* Return how to enrol the directory again. The caller frees the text. */
char *profile_enrolment_advice(const struct profile *p);

/* Append the contents of dir/name, which must be a regular file. */
MUST_USE enum rc profile_read_file(const char *dir, const char *name, struct buf *out,
                                   struct err *err);

/* Return the endpoints that a directory should have, given the member list that the endpoint
 * `answered` has sent: one for each voting member, with the known ones first. If no member
 * advertises any of the directory's endpoints, they lead through a proxy or NAT, and are kept. */
struct url_list endpoints_update(const struct profile_settings *s, struct slice answered,
                                 const struct pb_member_list_response *r, struct arena *arena);

/* Return one client URL of each learner in the member list that `answered` has sent. */
struct url_list endpoints_of_learners(struct slice answered,
                                      const struct pb_member_list_response *r, struct arena *arena);

/* Like profile_set_endpoints, and also replace the learners unless `learners` is NULL. */
MUST_USE enum rc profile_set_members(const struct profile *p, const struct slice *v, size_t n,
                                     const struct url_list *learners, struct err *err);

/* How far a directory with this certificate has followed a rotation, according to its pin. During a
 * rotation, *new_ca is set to the new CA for clients, which the caller frees. */
enum renewal_stage { STAGE_NO_ROTATION, STAGE_OLD_CERT, STAGE_NEW_CERT };
enum renewal_stage renewal_find_stage(const char *dir, struct slice cert, struct pki_cert **new_ca);

struct renewal_input { /* the texts are PEM */
    struct slice cert;
    struct slice servers;
    struct slice offered; /* untrusted; may hold the certificates of several keys */
    int64_t now_s;
    const struct pki_cert *new_ca; /* NULL without a rotation */
};

/* Append the new contents of cert.pem to out. Returns RC_NOT_FOUND if no later certificate is
 * offered for this key, and RC_INVALID, with the reason in err, if the offer is not valid. */
MUST_USE enum rc renewal_choose(const struct renewal_input *in, struct buf *out, struct err *err);

/* Rotate the list until it begins with url, which it must contain. */
void endpoints_rotate(struct url_list *list, struct slice url);

/* Return the time that a renewal of p may take. An SSH login needs many round trips. */
uint64_t renew_timeout_ms(const struct profile *p);

/* Report whether dir is a worker's copy (copy.h). */
bool profile_is_copy(const char *dir);
/* If dir is a worker's copy, wait until the original has this certificate too. */
MUST_USE enum rc profile_copy_await(const char *dir, struct slice cert, struct err *err);

/* Set p->ssh and p->routed from the settings and the directory's files. */
void profile_choose_route(struct profile *p);

#endif
