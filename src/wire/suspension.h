/* suspension - how clients recognize a member that is suspended during a switch from etcd. */
#ifndef MOAT_WIRE_SUSPENSION_H
#define MOAT_WIRE_SUSPENSION_H

/* Precedes the reason in the member's gRPC errors, in Status.errors and in /health. */
#define SUSPENSION_PREFIX "this member is suspended and serves no clients: "

#endif
