#include "daemon/listen/crl_file.h"

#include "core/base/mem.h"
#include "core/os/atomic_file.h"

#include <stdlib.h>

/* server/run/revocations.h writes the copies. Only a CA that publishes its lists gives its members
 * a trust bundle (pki/trust/bundle.h). */
void crl_file_open(struct tls_config *s)
{
    const struct auto_tls_options *own = &s->opt.auto_tls;
    s->crl_fallback = (struct tls_crl_fallback){
        .copies = {mem_printf("%s/fixtures/%s/crl.pem", own->dir, own->kind),
                   mem_printf("%s/published-%s-crl.pem", own->issuer, own->kind)},
        .proof = mem_printf("%s/trust.pem", own->issuer)};
    s->opt.tls.clients.crl_fallback = &s->crl_fallback;
}

void crl_file_close(struct tls_config *s)
{
    for (size_t i = 0; i < ARRAY_LEN(s->crl_fallback.copies); i++)
        free(s->crl_fallback.copies[i]);
    free(s->crl_fallback.proof);
    s->crl_fallback = (struct tls_crl_fallback){0};
}

void crl_file_warn(struct tls_config *s)
{
    const char *state = lost_crl_state(s->tls);
    s->restore_failed = s->restore_failed && state;
    if (state)
        log_warn(
            s->env->log, "tls.crl_lost", "file", STR(s->opt.tls.clients.crl), "state", STR(state),
            "effect",
            STR("the server uses the cluster's revocation lists that it has stored or receives "
                "later, and restores the file from them"));
}

void crl_file_restore(struct tls_config *s)
{
    AUTO(buf_fini) struct buf text = {0};
    lost_crl_replacement(s->scan.served.tls, &text);
    if (text.n > 0)
        s->scan.restore_rc = atomic_file_write(s->opt.tls.clients.crl, buf_slice(&text),
                                               ATOMIC_FILE_PUBLIC, &s->scan.restore_err);
}

void crl_file_log_restore(struct tls_config *s)
{
    const struct tls_config_scan *scan = &s->scan;
    const char *file = s->opt.tls.clients.crl;
    if (scan->restore_rc == RC_END)
        return;
    if (scan->restore_rc == RC_OK)
        log_info(s->env->log, "tls.crl_restored", "file", STR(file));
    else if (!s->restore_failed)
        log_warn(s->env->log, "tls.crl_not_restored", "file", STR(file), "why",
                 STR(scan->restore_err.text), "help",
                 STR("the cluster's revocation lists remain in use; `moat doctor` prints a command "
                     "that restores the file"));
    s->restore_failed = scan->restore_rc != RC_OK;
}
