/* crl_offer - the HTTP request with which a CA's attendant hands its revocation lists to one
 * member, without writing to the cluster's keys (docs/internals/formats/invitations.md). */
#ifndef MOAT_WIRE_CRL_OFFER_H
#define MOAT_WIRE_CRL_OFFER_H

#define CRL_OFFER_PATH "/moat/revocations"
#define CRL_OFFER_USER "moat-ca" /* the common name in the attendant's certificate */

/* The request is a JSON object with these fields, which hold PEM. */
#define CRL_OFFER_CLIENTS "clients"
#define CRL_OFFER_MEMBERS "members"

/* The response is one of these lines. After the first two, the attendant repeats the request. */
#define CRL_OFFER_VERIFYING "verifying\n"
#define CRL_OFFER_STORING   "storing\n"  /* the lists are in use */
#define CRL_OFFER_UNSTORED  "unstored\n" /* the lists are in use, but a restart would lose them */
#define CRL_OFFER_STORED    "stored\n"
#define CRL_OFFER_REFUSED   "refused: " /* followed by the reason */

#endif
