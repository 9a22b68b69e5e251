/* findings - turns notes about OpenSSH's files into findings for `moat doctor`. */
#ifndef MOAT_SSH_CONFIG_FINDINGS_H
#define MOAT_SSH_CONFIG_FINDINGS_H

#include "core/diag/rule.h"
#include "ssh/config/diagnostics.h"

/* Add a finding for each warning and error. The advice at the end of a note becomes the fix. */
void sshconf_findings_add(const struct sshconf_notes *notes, struct rule_report *out);

#endif
