#include "peer/identity.h"

#include "conf/url.h"
#include "peer/inner.h"
#include "state/members.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define ID_BYTES   17u                                       /* "MEMBER " */
#define LINE_BYTES (ID_BYTES + 2u * TLS_KEY_HASH_BYTES + 1u) /* "MEMBER KEY\n" in hex */

/* ---- Strangers ---- */

bool identity_is_stranger(const struct peers *p, uint64_t member)
{
    return !quorum_knows(member_quorum(p->opt.member), member) &&
           !members_find(state_members(member_state(p->opt.member)), member);
}

/* A leader that we know will tell us of every new member. Without one, the stranger may lead. */
static enum rc judge_stranger(const struct peers *p, uint64_t member, struct err *why)
{
    uint64_t leader = quorum_leader(member_quorum(p->opt.member));
    if (leader == 0 || identity_is_stranger(p, leader))
        return RC_OK;
    return err_set(why, RC_FOREIGN,
                   "%" PRIx64 " is not known here as a member: if it has just been added, this "
                   "passes when the entry arrives (--peer-identity)",
                   member);
}

/* ---- By host ---- */

static enum rc judge_hosts(const struct peers *p, uint64_t member, struct x509_st *certificate,
                           struct err *why)
{
    const struct pb_member *m = members_find(state_members(member_state(p->opt.member)), member);
    if (!m) /* it is judged again when its URLs are known */
        return RC_OK;
    for (size_t i = 0; i < m->peer_urls_n; i++) {
        struct conf_url url;
        struct err unused = {0};
        if (conf_url_parse(m->peer_urls[i], &url, &unused) != RC_OK)
            continue;
        bool is = conf_url_is_socket(&url) || tls_certificate_is_for(certificate, url.host);
        conf_url_fini(&url);
        if (is)
            return RC_OK;
    }
    return err_set(why, RC_FOREIGN,
                   "its certificate is not valid for a host of member %" PRIx64
                   "'s peer URLs (%.*s), so it may be another's: --peer-identity=san",
                   member, m->peer_urls_n ? (int)m->peer_urls[0].n : 0,
                   m->peer_urls_n ? (const char *)m->peer_urls[0].p : "");
}

/* ---- By the first key ---- */

static void write_line(uint64_t member, const uint8_t key[TLS_KEY_HASH_BYTES], char *out)
{
    int n = snprintf(out, LINE_BYTES + 1, "%016" PRIx64 " ", member);
    for (size_t i = 0; i < TLS_KEY_HASH_BYTES; i++)
        n += snprintf(out + n, 3, "%02x", key[i]);
    snprintf(out + n, 2, "\n");
}

static enum rc remember(const struct peers *p, const char *line, uint64_t at, struct err *why)
{
    struct file *file = NULL;
    enum rc rc = disk_open(p->env->disk, p->opt.keys, DISK_CREATE, &file, why);
    if (rc == RC_OK)
        rc = file_pwrite(file, line, LINE_BYTES, at);
    if (rc == RC_OK)
        rc = file_sync(file);
    file_close(file);
    return rc == RC_OK ? rc
                       : err_set(why, rc, "cannot write the keys of members to %s: %s", p->opt.keys,
                                 rc_text(rc));
}

/* Is this line about the member, or about its key? A member that was removed and has been added
 * anew may keep its key. */
static bool concerns(const struct peers *p, uint64_t member, const char *line, const char *known)
{
    if (strncmp(known, line, ID_BYTES) == 0)
        return true;
    return strcmp(known + ID_BYTES, line + ID_BYTES) == 0 &&
           (identity_is_stranger(p, member) ||
            !member_has_left(p->opt.member, strtoull(known, NULL, 16)));
}

static enum rc judge_key(const struct peers *p, uint64_t member, const struct x509_st *certificate,
                         struct err *why)
{
    char line[LINE_BYTES + 1];
    char known[LINE_BYTES + 1] = "";
    uint8_t key[TLS_KEY_HASH_BYTES];
    struct file *file = NULL;
    uint64_t at = 0;
    size_t got = 0;
    if (!tls_certificate_key(certificate, key))
        return err_set(why, RC_MALFORMED, "its certificate has no key that can be read");
    write_line(member, key, line);
    enum rc rc = disk_open(p->env->disk, p->opt.keys, DISK_READ, &file, NULL);
    while (rc == RC_OK && (rc = file_pread(file, known, LINE_BYTES, at, &got)) == RC_OK &&
           got == LINE_BYTES && !concerns(p, member, line, known))
        at += LINE_BYTES;
    file_close(file);
    if (rc != RC_OK && rc != RC_NOT_FOUND) /* it may be known, and is not to be forgotten */
        return err_set(why, rc, "cannot read the keys of members in %s: %s", p->opt.keys,
                       rc_text(rc));
    if (got < LINE_BYTES) /* invented IDs must not fill the file */
        return identity_is_stranger(p, member) ? RC_OK : remember(p, line, at, why);
    if (strcmp(known, line) == 0)
        return RC_OK;
    if (strncmp(known, line, ID_BYTES) != 0)
        return err_set(
            why, RC_FOREIGN,
            "its key is that of member %.16s: give member %" PRIx64
            " a key of its own, or remove the other's line from %s (--peer-identity=tofu)",
            known, member, p->opt.keys);
    return err_set(why, RC_FOREIGN,
                   "its key is not the one with which member %" PRIx64
                   " came first: if it has a new one, remove its line from %s "
                   "(--peer-identity=tofu)",
                   member, p->opt.keys);
}

enum rc identity_judge(const struct peers *p, uint64_t member, struct x509_st *certificate,
                       struct err *why)
{
    if (!certificate || p->opt.identity == PEERS_IDENTITY_OFF)
        return RC_OK;
    if (identity_is_stranger(p, member) && judge_stranger(p, member, why) != RC_OK)
        return RC_FOREIGN;
    return p->opt.identity == PEERS_IDENTITY_HOSTS ? judge_hosts(p, member, certificate, why)
                                                   : judge_key(p, member, certificate, why);
}
