/* mailbox - the keys through which a CA's attendant, members and clients exchange data.
 *
 * They are ordinary keys, so a user with rights on all keys can write anything to them. Every
 * reader must verify what it finds. */
#ifndef MOAT_WIRE_MAILBOX_H
#define MOAT_WIRE_MAILBOX_H

#define MAILBOX_PREFIX "/_moat/"
/* followed by an invitation's ID and "/" */
#define MAILBOX_INVITE_PREFIX MAILBOX_PREFIX "invite/"
/* followed by a user name; holds PEM */
#define MAILBOX_CERT_PREFIX MAILBOX_PREFIX "cert/"
#define MAILBOX_CRL_PREFIX  MAILBOX_PREFIX "crl/"
#define MAILBOX_CRL_CLIENTS MAILBOX_CRL_PREFIX "clients" /* the CA directory's crl.pem */
#define MAILBOX_CRL_MEMBERS MAILBOX_CRL_PREFIX "members" /* its members-crl.pem */
/* the members' server certificates (core/x509/server_cert.h), as PEM */
#define MAILBOX_SERVER_CERTS MAILBOX_PREFIX "certs-for-servers"
/* the members' SSH hosts (pki/trust/route.h) */
#define MAILBOX_ROUTE MAILBOX_PREFIX "cluster-route"

/* The copy of the CA (docs/internals/formats/authority.md). */
#define MAILBOX_AUTHORITY_PREFIX MAILBOX_PREFIX "authority/"
#define MAILBOX_TRUST            MAILBOX_AUTHORITY_PREFIX "trust"
#define MAILBOX_SEALED           MAILBOX_AUTHORITY_PREFIX "sealed"
#define MAILBOX_RECORD_PREFIX    MAILBOX_AUTHORITY_PREFIX "record/" /* followed by a number from 0 */
#define MAILBOX_ALIVE            MAILBOX_AUTHORITY_PREFIX "alive"
/* followed by a nonce and "/"; what machines without the CA ask of the attendant */
#define MAILBOX_REQUEST_PREFIX MAILBOX_PREFIX "request/"
/* followed by a machine's ID; a client reports there that it has followed a rotation */
#define MAILBOX_RENEWED_PREFIX MAILBOX_PREFIX "renewed/"

#endif
