/* utf16 - advice for a file of keys or hosts that has text in UTF-16, as PowerShell writes it. */
#ifndef MOAT_SSH_CONFIG_UTF16_H
#define MOAT_SSH_CONFIG_UTF16_H

#include "core/base/slice.h"

#define SSHCONF_UTF16_LEFTOVER "the line begins with a NUL byte left over from UTF-16 text"

/* Is this a plain line that was appended to UTF-16? There a line feed is followed by a zero byte,
 * which then begins the next line, so OpenSSH sees an empty line. */
bool sshconf_follows_utf16(struct slice line);
/* A shell command that converts the file in place. To be freed. */
char *sshconf_utf16_command(const char *path);

#endif
