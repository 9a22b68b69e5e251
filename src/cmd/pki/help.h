/* help - the help texts and flags of `moat pki` and `moat invite`, for the command table. */
#ifndef MOAT_CMD_PKI_HELP_H
#define MOAT_CMD_PKI_HELP_H

#include "core/cli/command.h"

extern const char about_invite[];
extern const struct flag invite_flags[22];
extern const struct flag_group invite_groups[];
extern const char about_pki_attend[];
extern const struct flag pki_attend_flags[1];
extern const char about_pki_seal[];
extern const struct flag pki_seal_flags[3];
extern const char about_pki[];
extern const struct flag pki_flags[3];
extern const char about_pki_init[];
extern const struct flag pki_init_flags[8];
extern const char about_pki_issue[];
extern const char about_pki_names[];
extern const struct flag pki_names_flags[2];
extern const struct flag pki_issue_flags[3];
extern const struct flag pki_list_flags[1];
extern const char about_pki_renew[];
extern const struct flag pki_renew_flags[4];
extern const char about_pki_revoke[];
extern const struct flag pki_revoke_flags[3];
extern const char about_pki_rotate[];
extern const struct flag pki_rotate_flags[9];
extern const char about_pki_ssh[];
extern const char about_pki_ssh_init[];
extern const char about_pki_ssh_host[];
extern const struct flag pki_ssh_host_flags[4];
extern const char about_pki_ssh_user[];
extern const struct flag pki_ssh_user_flags[11];
extern const char about_pki_ssh_revoke[];
extern const char about_pki_verify[];
extern const struct flag pki_verify_flags[1];
extern const char about_pki_export[];
extern const struct flag pki_export_flags[2];

#endif
