/* input - what the commands of `moat access` share: reading the file, and running its tests. */
#ifndef MOAT_CMD_ACCESS_INPUT_H
#define MOAT_CMD_ACCESS_INPUT_H

#include "access/file/file.h"
#include "access/rights/proof.h"
#include "access/ssh/rights.h"
#include "cmd/common/cmd.h"

/* A row for a command's table of flags. */
/* clang-format off */
#define ACCESS_FORMAT_FLAG {"write-out", FLAG_STRING, "simple", "output format: json, simple", 'w'}
/* clang-format on */

/* {0} is valid for access_input_close. The struct must not be moved while it is open. */
struct access_input {
    struct access_file file;
    struct access_ssh_rights *ssh; /* on the hub, which decides the tests */
    struct access_claims claims;   /* the file's model and tests */
    struct access_proof proof;     /* set by access_input_prove */
};

/* Read a file, or standard input for "-", with its SSH key files, and print its warnings. Returns
 * false after printing an error; the exit status is then 2. */
MUST_USE bool access_input_open(struct access_input *in, const char *path);
/* Like access_input_open, but also load the SSH rights on sshd, and print the warnings about sshd
 * instead of those about the hub. The caller frees *sshd. */
MUST_USE bool access_input_open_for_sshd(struct access_input *in, const char *path,
                                         struct access_ssh_rights **sshd);
void access_input_close(struct access_input *in);

/* Decide the file's tests. Returns the exit status: 0 if all pass, 1 if one fails, and 2, after
 * printing an error, if one cannot be decided. */
MUST_USE int access_input_prove(struct access_input *in);
/* Print one line for each failure, as PATH:LINE: TEXT. */
void access_input_print_failures(const struct access_input *in, FILE *to);

#endif
