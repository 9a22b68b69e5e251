/* files - the drop-in, the script that prints the account's keys, and the ports' lock files. */
#include "core/base/fd.h"
#include "core/os/account.h"
#include "core/os/atomic_file.h"
#include "core/os/dir_names.h"
#include "setup/command/account.h"
#include "setup/sshd/inner.h"
#include "ssh/proto/key.h"
#include "ssh/proto/revoked.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#define HEADER                                                                                     \
    FILE_MARKER "%s\n# `moat join --ssh` rewrites this file, and `moat leave` removes it.\n"

/* Each value is spelled as `sshd -T` prints it. The block needs no end, because sshd restores its
 * Match state after each included file (servconf.c, sInclude). In a Match block, sshd would take
 * "TrustedUserCAKeys none" for a file name. */
#define DROP_IN_TEXT                                                                               \
    HEADER                                                                                         \
    "Match User " ROUTE_ACCOUNT "\n"                                                               \
    "    AuthorizedKeysCommand /bin/sh " KEYS_SCRIPT "%s\n"                                        \
    "    AuthorizedKeysCommandUser %s\n"                                                           \
    "    AuthorizedKeysFile none\n"                                                                \
    "    TrustedUserCAKeys /dev/null\n"                                                            \
    "    PasswordAuthentication no\n"                                                              \
    "    KbdInteractiveAuthentication no\n"                                                        \
    "    HostbasedAuthentication no\n"                                                             \
    "    GSSAPIAuthentication no\n"                                                                \
    "    MaxSessions 0\n"                                                                          \
    "    AllowTcpForwarding local\n"                                                               \
    "    PermitOpen 127.0.0.1:%u 127.0.0.1:%u\n"                                                   \
    "    PermitListen none\n"                                                                      \
    "    AllowStreamLocalForwarding no\n"                                                          \
    "    AllowAgentForwarding no\n"                                                                \
    "    X11Forwarding no\n"                                                                       \
    "    PermitTunnel no\n"                                                                        \
    "    ClientAliveInterval 30\n"                                                                 \
    "    ClientAliveCountMax 4\n"

/* A line with port-forwarding but no permitopen would permit both ports. The directory's owner is
 * checked because another user could create a deleted directory again, for example in /tmp. */
#define SCRIPT_TEXT                                                                                \
    HEADER                                                                                         \
    "# Prints the authorized keys of " ROUTE_ACCOUNT                                               \
    ". A port is permitted only while the server\n"                                                \
    "# locks its file, which the server does while the port requires mutual TLS.\n"                \
    "PATH=/usr/bin:/bin\n"                                                                         \
    "cd %s && [ -O . ] || exit\n"                                                                  \
    "%s"                                                                                           \
    "permit() {\n"                                                                                 \
    "    flock -sn -E 99 0 <\"$1\"\n"                                                              \
    "    [ $? = 99 ] && printf ',permitopen=\"127.0.0.1:%%s\"' \"$2\"\n"                           \
    "}\n"                                                                                          \
    "client=$(permit " ROUTE_LOCK_FILE " %u)\n"                                                    \
    "member=$client$(permit " ROUTE_LOCK_FILE " %u)\n"                                             \
    "trust() {\n"                                                                                  \
    "    printf 'cert-authority,restrict,principals=\"%%s\"%%s %%s\\n' \\\n"                       \
    "        " ROUTE_MEMBER_PRINCIPAL " \"${member:+,port-forwarding$member}\" \"$1\" \\\n"        \
    "        " ROUTE_CLIENT_PRINCIPAL " \"${client:+,port-forwarding$client}\" \"$1\"\n"           \
    "}\n"                                                                                          \
    "if [ -r " ROUTE_CA_FILE " ]; then\n"                                                          \
    "    while read -r key || [ -n \"$key\" ]; do trust \"$key\"; done <" ROUTE_CA_FILE "\n"       \
    "fi\n"

/* The part of the script that searches the member's X.509 revocation lists. sshd's RevokedKeys is
 * not used, because it refuses every key if its file is missing or damaged.
 *
 * The argument is the offered key in base64: a certificate, or a query (ssh/proto/revoked.h). In a
 * certificate, the nonce follows the type's ".com" and a length, and a P-256 point follows the
 * first 96 bytes. `key` is the hash of core/crypto/key_serial.h. The lengths are checked because a
 * missing program would otherwise leave a pattern that matches every entry. */
static const char revocation_check[] =
    "# A revoked certificate gets no keys. A list that cannot be read revokes nothing.\n"
    "export LC_ALL=C\n"
    "hex() { od -An -v -tx1 | tr -d ' \\n'; }\n"
    "offered=$(printf %s \"$1\" | base64 -d 2>/dev/null | head -c 64 | hex)\n"
    "query=${offered#0000000b7373682d6564323535313900000020" SSH_REVOKED_TAG_HEX "}\n"
    "if [ \"$query\" != \"$offered\" ]; then\n"
    "    key=$(printf %.24s \"$query\")\n"
    "    nonce=${query#\"$key\"}\n"
    "else\n"
    "    query=\n"
    "    key=$({\n"
    "        printf '\\060\\131\\060\\023\\006\\007\\052\\206\\110\\316\\075\\002\\001'\n"
    "        printf '\\006\\010\\052\\206\\110\\316\\075\\003\\001\\007\\003\\102\\000'\n"
    "        printf %s \"$1\" | base64 -d 2>/dev/null | tail -c +97 | head -c 65\n"
    "    } | sha256sum | head -c 24)\n"
    "    nonce=$(printf %.24s \"${offered#*2e636f6d00000020}\")\n"
    "fi\n"
    "if [ ${#key} = 24 ] && [ ${#nonce} = 24 ] &&\n"
    "    grep -ahsxE -D skip '([A-Za-z0-9+/=]{4})+' published-*-crl.pem crl.pem members-crl.pem |\n"
    "    tr '=' A | base64 -d | hex |\n"
    "    grep -qiF -e " SSH_REVOKED_KEY_HEX "\"$key\" -e " SSH_REVOKED_SERIAL_HEX
    "\"$nonce\"; then\n"
    "    [ -z \"$query\" ] || echo \"restrict ssh-ed25519 $1\"\n"
    "    exit 0\n"
    "fi\n";

static enum rc fail(struct sshd_job *j, const char *verb, const char *path)
{
    return err_set(&j->s.err, rc_of_errno(errno), "cannot %s %s: %s", verb, path,
                   strerrordesc_np(errno));
}

const char *sshd_file_read(struct sshd_job *j, const char *path)
{
    AUTO(buf_fini) struct buf text = {0};
    return atomic_file_read(path, &text, NULL) == RC_OK
               ? arena_string(&j->s.arena, buf_slice(&text))
               : NULL;
}

enum rc sshd_file_set(struct sshd_job *j, const char *path, const char *text)
{
    /* No Include pattern matches a name that starts with a dot. */
    const char *name = strrchr(path, '/') + 1;
    const char *dir = setup_text(&j->s, "%.*s", (int)(name - path), path);
    const char *part = setup_text(&j->s, "%s.%s.part", dir, name);
    const char *old = sshd_file_read(j, path);
    unlink(part);
    if (!text)
        return unlink(path) == 0 || !old ? RC_OK : fail(j, "remove", path);
    if (old && strcmp(old, text) == 0)
        return RC_OK;
    (void)mkdir(dir, 0755);
    AUTO(fd_close_at) int fd = atomic_file_begin(AT_FDCWD, part);
    if (fd < 0 || fd_write_all(fd, slice_str(text)) != RC_OK || fchmod(fd, 0644) != 0 ||
        fsync(fd) != 0 || !atomic_file_commit(AT_FDCWD, part, path))
        return fail(j, "write", path);
    return RC_OK;
}

const char *sshd_file_member(struct sshd_job *j, const char *path)
{
    const char *text = sshd_file_read(j, path);
    if (!text || !slice_has_prefix(slice_str(text), SLICE_LIT(FILE_MARKER)))
        return NULL;
    return arena_string(&j->s.arena, slice_before(slice_str(text + strlen(FILE_MARKER)), '\n'));
}

enum rc sshd_drop_in_make(struct sshd_job *j)
{
    const char *argument = j->ignores_revocations ? "" : " %k";
    AUTO(os_account_fini) struct os_account owner = {0};
    if (strchr(j->pki, '\n'))
        return err_set(&j->s.err, RC_INVALID, "the path %s contains a line break", j->pki);
    enum rc rc = os_account_find_uid(j->opt->uid, &owner, &j->s.err);
    if (rc == RC_OK)
        j->drop_in = setup_text(&j->s, DROP_IN_TEXT, j->pki, argument, owner.name,
                                j->opt->client_port, j->opt->peer_port);
    return rc;
}

const char *sshd_script_text(struct sshd_job *j, const struct pki_key *trial_ca)
{
    AUTO(buf_fini) struct buf text = {0};
    AUTO(buf_fini) struct buf blob = {0};
    const struct sshd_setup *opt = j->opt;
    buf_printf(&text, SCRIPT_TEXT, j->pki, setup_word(&j->s, j->pki),
               j->ignores_revocations ? "" : revocation_check, opt->client_port, opt->client_port,
               opt->peer_port, opt->peer_port);
    if (trial_ca) {
        ssh_key_write(trial_ca, &blob);
        buf_append_str(&text, "trust '");
        ssh_line_write(buf_slice(&blob), "trial", &text);
        buf_append_str(&text, "'\n");
    }
    return arena_string(&j->s.arena, buf_slice(&text));
}

const char *sshd_lock_path(struct sshd_job *j, unsigned port)
{
    return setup_text(&j->s, "%s/" ROUTE_LOCK_FILE, j->pki, port);
}

/* Whoever can open a lock file can lock it, so only the owner may. */
enum rc sshd_locks_create(struct sshd_job *j)
{
    const struct account owner = {j->opt->uid, j->opt->gid};
    const unsigned ports[] = {j->opt->client_port, j->opt->peer_port};
    enum rc rc = RC_OK;
    account_enter(&owner);
    for (size_t i = 0; rc == RC_OK && i < ARRAY_LEN(ports); i++) {
        const char *path = sshd_lock_path(j, ports[i]);
        j->opt->changed |= access(path, F_OK) != 0;
        AUTO(fd_close_at)
        int fd = open(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
        if (fd < 0 || fchmod(fd, 0600) != 0 || fsync(fd) != 0)
            rc = fail(j, "create", path);
    }
    account_leave(&owner);
    return rc;
}

void sshd_locks_remove(struct sshd_job *j)
{
    const struct account owner = account_owning(j->pki);
    account_enter(&owner);
    AUTO(dir_names_fini) struct dir_names names = dir_names_read(j->pki);
    for (size_t i = 0; i < names.n; i++)
        if (fnmatch("port-*.lock", names.v[i], 0) == 0)
            unlink(setup_text(&j->s, "%s/%s", j->pki, names.v[i]));
    account_leave(&owner);
}
