/* sshd_refusal - recognizes the connection errors that show that a member's machine is running, but
 * that its SSH port or its sshd refuses the connection. The errors may come from another process.
 */
#ifndef MOAT_DOCTOR_CLUSTER_SSHD_REFUSAL_H
#define MOAT_DOCTOR_CLUSTER_SSHD_REFUSAL_H

enum sshd_refusal {
    SSHD_NO_REFUSAL,
    SSHD_REFUSES_CONNECTION, /* a rate limit, a ban or a penalty, or sshd is stopped */
    SSHD_REFUSES_LOGIN,      /* fail2ban and sshd's penalties count this */
};

enum sshd_refusal sshd_refusal_of(const char *error);

#endif
