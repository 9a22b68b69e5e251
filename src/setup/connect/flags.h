/* flags - the connection flags that commands share, as rows for their tables of flags. */
#ifndef MOAT_SETUP_CONNECT_FLAGS_H
#define MOAT_SETUP_CONNECT_FLAGS_H

#include "ssh/client/bastion.h"

/* The argument of CONNECT_FLAGS: whether --help shows the default endpoint and the rarely needed
 * flags. A hidden flag is still accepted, so that the options of `moat ctl` can be reused. */
#define CONNECT_FULL_HELP(text)  text
#define CONNECT_SHORT_HELP(text) NULL

/* Each command adds --command-timeout with its own default, and CONNECT_KEY_FLAG. */
/* clang-format off */
#define CONNECT_FLAGS(DETAIL)                                                                      \
    {"auth-jwt-token", FLAG_STRING, NULL,                                                          \
     "authentication token to send with each request, instead of --user"},                         \
    {"cacert", FLAG_STRING, NULL, "CA bundle used to verify server certificates"},                 \
    {"cert", FLAG_STRING, NULL, "client certificate file for mutual TLS"},                         \
    {"dial-timeout", FLAG_DURATION, "2s",                                                          \
     DETAIL("timeout for logging in, and for connecting to one of several endpoints")},            \
    {"discovery-srv", FLAG_STRING, NULL, "domain whose DNS SRV records list the endpoints", 'd'},  \
    {"discovery-srv-name", FLAG_STRING, NULL,                                                      \
     "suffix of the service name to look up in DNS SRV records"},                                  \
    {"discovery-srv-require-domain", FLAG_BOOL, "true",                                            \
     DETAIL("require each server's certificate to be valid for the --discovery-srv domain; "       \
            "to turn this check off, you must also give --cacert")},                               \
    {"endpoints", FLAG_STRINGS, DETAIL("127.0.0.1:2379"), "comma-separated server addresses"},     \
    {"insecure-discovery", FLAG_BOOL, "true",                                                      \
     DETAIL("accept SRV records that point to endpoints without TLS")},                            \
    {"insecure-skip-tls-verify", FLAG_BOOL, NULL, "do not verify server certificates"},            \
    {"insecure-transport", FLAG_BOOL, "true", DETAIL("connect without TLS")},                      \
    {"keepalive-time", FLAG_DURATION, "2s",                                                        \
     DETAIL("idle time before a keepalive ping is sent; a value below 10s is raised to 10s")},     \
    {"keepalive-timeout", FLAG_DURATION, "6s",                                                     \
     DETAIL("timeout for the reply to a keepalive ping")},                                         \
    {"password", FLAG_STRING, NULL, "password for --user"},                                        \
    {"seeds", FLAG_STRINGS, NULL,                                                                  \
     DETAIL("server URLs, an alternative to --endpoints (default port 2379)")},                    \
    BASTION_FLAGS,                                                                                 \
    {"user", FLAG_STRING, NULL, "log in as name[:password]; prompts if the password is omitted"}

/* The name is "key", or "cert-key" in a command whose --key has another meaning. */
#define CONNECT_KEY_FLAG(name) {name, FLAG_STRING, NULL, "private key file for --cert"}
/* clang-format on */

#endif
