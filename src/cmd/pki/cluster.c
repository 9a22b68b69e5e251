/* cluster - support for a CA that `moat init` created. The `moat pki` commands find such a CA
 * without --dir, and publish its revocation lists and certificates in the cluster. */
#include "cmd/pki/pki.h"
#include "core/base/mem.h"
#include "core/text/shell_quote.h"
#include "setup/attendant/attendant.h"
#include "setup/authority/authority.h"
#include "setup/profile/places.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum rc pki_require_cluster_ca(struct pki *p, const char *flag)
{
    if (flag_changed(&p->cli->flags, flag) || p->found || authority_exists(p->dir))
        return authority_check(p->dir, &p->err);
    if (geteuid() != 0 && access(PLACES_SYSTEM_CA, F_OK) == 0 &&
        access(PLACES_SYSTEM_CA, X_OK) != 0)
        return err_set(&p->err, RC_PERMISSION,
                       "this account has no CA, and only root can use " PLACES_SYSTEM_CA
                       ": run the command with sudo, or name the CA directory with --%s",
                       flag);
    if (pki_ca_is_elsewhere(p))
        return err_set(&p->err, RC_NOT_FOUND,
                       "this command needs the CA directory, and this account has no CA on this "
                       "machine: run it where the CA is, or name the directory with --%s. If the "
                       "CA is lost, run `moat pki recover` on a member",
                       flag);
    return err_set(&p->err, RC_NOT_FOUND,
                   "this account has no CA on this machine, and has not joined a cluster: run the "
                   "command where the CA is, or name the CA directory with --%s. For a cluster "
                   "that was switched from etcd or set up by hand, see \"Move to moat's CA\" in "
                   "docs/howto/migrate-from-etcd.md. To create a cluster, run: moat init",
                   flag);
}

void pki_enter(struct pki *p)
{
    if (!p->owner.entered && (authority_exists(p->dir) || ca_owner_is_service(p->dir)))
        p->owner = ca_owner_enter(p->dir);
}

int pki_pause(struct pki *p)
{
    int output = p->json ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1) : -1;
    if (output >= 0)
        (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    ca_owner_leave(&p->owner);
    return output;
}

void pki_resume(struct pki *p, int output)
{
    if (output >= 0 && dup2(output, STDOUT_FILENO) >= 0)
        close(output);
    pki_enter(p);
}

static enum rc publish(struct pki *p, struct err *warning, struct err *err)
{
    const struct attendant_options opt = {.dir = p->dir,
                                          .passphrase = (const char *)p->passphrase.p,
                                          .verified = true,
                                          .stop_fd = -1};
    struct attendant *a = NULL;
    ca_close(&p->a);
    enum rc rc = attendant_new(&opt, &a, err);
    if (rc == RC_OK)
        rc = p->revokes ? attendant_publish_revocation(a, warning, err) : attendant_publish(a, err);
    attendant_free(a);
    return rc;
}

enum rc pki_publish(struct pki *p, struct err *err)
{
    return publish(p, &(struct err){0}, err);
}

enum rc pki_publish_and_report(struct pki *p)
{
    AUTO(mem_free_at) char *word = shell_word(p->dir);
    struct err why = {0};
    struct err warning = {0};
    fflush(stdout);
    enum rc rc = publish(p, &warning, &why);
    if (rc == RC_OK && warning.rc != RC_OK)
        fprintf(stderr,
                "moat: warning: all members have received the revocation lists directly and apply "
                "them now, but the cluster's keys and its copy of the CA are outdated: %s\n"
                "A running attendant updates them when the cluster accepts writes. Otherwise run "
                "then:\n  moat pki crl --dir %s\n",
                warning.text, word);
    else if (rc == RC_OK && !p->json)
        printf(
            "The revocation lists and certificates are published in the cluster, and all members "
            "that are running apply them now.\n");
    if (rc == RC_FOREIGN)
        fprintf(stderr, "moat: the change has no effect in the cluster, because %s\n", why.text);
    else if (rc != RC_OK)
        fprintf(stderr,
                "moat: the change is stored in %s, but is not published in the cluster yet: %s\n"
                "A running attendant keeps trying. Otherwise, run this when the cluster is back:\n"
                "  moat pki crl --dir %s\n",
                p->dir, why.text, word);
    return rc;
}

enum rc pki_ask_passphrase_if_needed(struct pki *p)
{
    if (!flag_changed(&p->cli->flags, "passphrase-file") && !authority_needs_passphrase(p->dir))
        return RC_OK;
    return pki_passphrase(p, PKI_CA_KEY, false, &p->passphrase);
}
