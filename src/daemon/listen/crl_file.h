/* crl_file - reports and restores a lost CRL file of a --pki directory (net/tls/lost_crl.h). */
#ifndef MOAT_DAEMON_LISTEN_CRL_FILE_H
#define MOAT_DAEMON_LISTEN_CRL_FILE_H

#include "daemon/listen/tls_config.h"

/* Let the TLS settings fall back on the published lists. Call it before they are loaded. */
void crl_file_open(struct tls_config *s);
void crl_file_close(struct tls_config *s);

/* Warn if the file was lost when the listeners' settings were last loaded. */
void crl_file_warn(struct tls_config *s);
/* Restore the file if it is lost. Runs on the worker thread, as part of a scan. */
void crl_file_restore(struct tls_config *s);
/* Log the result of crl_file_restore. A repeated failure is logged only once. */
void crl_file_log_restore(struct tls_config *s);

#endif
