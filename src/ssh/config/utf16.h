/* utf16 - detects key and known_hosts files that contain UTF-16, as written by PowerShell, and
 * suggests a fix. */
#ifndef MOAT_SSH_CONFIG_UTF16_H
#define MOAT_SSH_CONFIG_UTF16_H

#include "core/base/slice.h"

#define SSHCONF_UTF16_LEFTOVER "the line begins with a NUL byte left over from UTF-16 text"

/* Return true if this is an ASCII line that was appended to UTF-16 text. In UTF-16 a newline is
 * followed by a NUL byte, which then starts the next line, so OpenSSH treats that line as empty. */
bool sshconf_follows_utf16(struct slice line);
/* Return a shell command that converts the file from UTF-16 in place. The caller frees it. */
char *sshconf_utf16_command(const char *path);

#endif
