/* route_names - the names that sshd, the members and the clients share in a cluster over SSH
 * (docs/internals/formats/route.md). */
#ifndef MOAT_PKI_TRUST_ROUTE_NAMES_H
#define MOAT_PKI_TRUST_ROUTE_NAMES_H

#define ROUTE_ACCOUNT          "moat-forward"
#define ROUTE_URL              ROUTE_ACCOUNT "@%h"
#define ROUTE_CLIENT_PRINCIPAL "moat-client" /* may reach the client port */
#define ROUTE_MEMBER_PRINCIPAL "moat-member" /* may also reach the peer port */

/* The files in a client directory, or in a member's --pki directory. */
#define ROUTE_FILE       "route.pem"
#define ROUTE_HOSTS_FILE "member-hosts"      /* known_hosts format; only for an active route */
#define ROUTE_CERT_FILE  "key.pem-cert.pub"  /* where OpenSSH looks for key.pem's certificate */
#define ROUTE_CA_FILE    "forwarding-ca.pub" /* one public key on each line */
/* sshd forwards to a port only while the server holds an exclusive flock on this file. */
#define ROUTE_LOCK_FILE "port-%u.lock"

#endif
