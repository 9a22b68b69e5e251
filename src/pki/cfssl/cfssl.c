#include "pki/cfssl/cfssl.h"

#include "pki/cfssl/commands.h"

#include <stdio.h>
#include <time.h>

/* ---- print-defaults and version ---- */

static const char example_config[] = "{\n"
                                     "    \"signing\": {\n"
                                     "        \"default\": {\n"
                                     "            \"expiry\": \"168h\"\n"
                                     "        },\n"
                                     "        \"profiles\": {\n"
                                     "            \"www\": {\n"
                                     "                \"expiry\": \"8760h\",\n"
                                     "                \"usages\": [\n"
                                     "                    \"signing\",\n"
                                     "                    \"key encipherment\",\n"
                                     "                    \"server auth\"\n"
                                     "                ]\n"
                                     "            },\n"
                                     "            \"client\": {\n"
                                     "                \"expiry\": \"8760h\",\n"
                                     "                \"usages\": [\n"
                                     "                    \"signing\",\n"
                                     "                    \"key encipherment\",\n"
                                     "                    \"client auth\"\n"
                                     "                ]\n"
                                     "            }\n"
                                     "        }\n"
                                     "    }\n"
                                     "}\n";

static const char example_csr[] = "{\n"
                                  "    \"CN\": \"example.net\",\n"
                                  "    \"hosts\": [\n"
                                  "        \"example.net\",\n"
                                  "        \"www.example.net\"\n"
                                  "    ],\n"
                                  "    \"key\": {\n"
                                  "        \"algo\": \"ecdsa\",\n"
                                  "        \"size\": 256\n"
                                  "    },\n"
                                  "    \"names\": [\n"
                                  "        {\n"
                                  "            \"C\": \"US\",\n"
                                  "            \"ST\": \"CA\",\n"
                                  "            \"L\": \"San Francisco\"\n"
                                  "        }\n"
                                  "    ]\n"
                                  "}\n";

static enum rc print_defaults(struct cfssl *c)
{
    const char *which = NULL;
    enum rc rc = cfssl_argument(c, 0, &which);
    if (rc == RC_OK && strcmp(which, "config") == 0)
        puts(example_config);
    else if (rc == RC_OK && strcmp(which, "csr") == 0)
        puts(example_csr);
    else if (rc == RC_OK && strcmp(which, "list") == 0)
        puts("Default configurations are available for:\n\tconfig\n\tcsr");
    else if (rc == RC_OK)
        rc = cfssl_fail(c, CFSSL_PLAIN, "there are no defaults for \"%s\"; use config or csr",
                        which);
    return rc;
}

static enum rc version(struct cfssl *c)
{
    (void)c;
    puts(CFSSL_VERSION_TEXT);
    return RC_OK;
}

/* ---- Commands and flags ---- */

struct row {
    struct command is;
    enum rc (*run)(struct cfssl *c);
};

static const struct flag flags[] = {
    {"address", FLAG_STRING, "127.0.0.1", "address to listen on"},
    {"authkey", FLAG_STRING, NULL, NULL},
    {"ca", FLAG_STRING, NULL, "the CA's certificate file"},
    {"ca-bundle", FLAG_STRING, NULL, "file with the trusted root CAs, for bundles"},
    {"ca-key", FLAG_STRING, NULL, "the CA's key file; set CFSSL_CA_PK_PASSWORD to its passphrase"},
    {"cert", FLAG_STRING, NULL, "certificate file to read"},
    {"cn", FLAG_STRING, NULL, "common name; overrides the one in the certificate request"},
    {"config", FLAG_STRING, NULL, "configuration file with the signing profiles"},
    {"crl", FLAG_STRING, NULL, "URL of the CA's certificate revocation list"},
    {"csr", FLAG_STRING, NULL, "file with a certificate request"},
    {"db-config", FLAG_STRING, NULL, NULL},
    {"disable", FLAG_STRING, NULL, "comma-separated API endpoints that `cfssl serve` disables"},
    {"domain", FLAG_STRING, NULL, NULL},
    {"flavor", FLAG_STRING, "ubiquitous",
     "how to choose the certificate chain for bundle: ubiquitous, optimal or force"},
    {"hostname", FLAG_STRING, NULL,
     "comma-separated hosts; override those in the certificate request"},
    {"initca", FLAG_BOOL, NULL, "create a new CA"},
    {"int-bundle", FLAG_STRING, NULL, "file with intermediate CAs, for bundles"},
    {"int-dir", FLAG_STRING, NULL, NULL},
    {"ip", FLAG_STRING, NULL, NULL},
    {"key", FLAG_STRING, NULL, "private key file, for gencsr and bundle"},
    {"label", FLAG_STRING, NULL, "label of the CA to use on the remote server"},
    {"loglevel", FLAG_INT, "1", "log level: 0 debug, 1 info, 2 warnings, 3 errors, 4 nothing"},
    {"metadata", FLAG_STRING, NULL, NULL},
    {"min-tls-version", FLAG_STRING, NULL, "minimum TLS version for `cfssl serve`: 1.2 or 1.3"},
    {"mutual-tls-client-cert", FLAG_STRING, NULL, "client certificate file to present to -remote"},
    {"mutual-tls-client-key", FLAG_STRING, NULL, "key file for -mutual-tls-client-cert"},
    {"mutual-tls-ca", FLAG_STRING, NULL, "CA file for verifying client certificates"},
    {"mutual-tls-cn", FLAG_STRING, NULL,
     "regular expression that clients' common names must match"},
    {"password", FLAG_STRING, NULL, NULL},
    {"port", FLAG_UINT, "8888", "port to listen on"},
    {"profile", FLAG_STRING, NULL, "signing profile to use from -config"},
    {"remote", FLAG_STRING, NULL, "URL of a remote signing server, instead of -ca"},
    {"renewca", FLAG_BOOL, NULL, "renew the CA's certificate with the same lifetime"},
    {"responder", FLAG_STRING, NULL, NULL},
    {"responder-key", FLAG_STRING, NULL, NULL},
    {"tls-cert", FLAG_STRING, NULL, "the server's TLS certificate file"},
    {"tls-key", FLAG_STRING, NULL, "the server's TLS key file"},
    {"tls-remote-ca", FLAG_STRING, NULL, "CA file for verifying the -remote server"},
};

static const struct row rows[] = {
    {"bundle", "-cert FILE", "find the chain from a certificate to a trusted root CA",
     .run = cfssl_bundle},
    {"certinfo", "-cert FILE | -csr FILE", "print the contents of a certificate or request",
     .run = cfssl_certinfo},
    {"gencert", "CSRJSON", "generate a key and a certificate: -initca, or -ca with -ca-key",
     .run = cfssl_gencert},
    {"gencrl", "SERIALS CERT KEY [SECONDS]", "generate a revocation list from serial numbers",
     .run = cfssl_gencrl},
    {"gencsr", "-key FILE CSRJSON", "generate a certificate request for an existing key",
     .run = cfssl_gencsr},
    {"genkey", "CSRJSON", "generate a key and a certificate request", .run = cfssl_genkey},
    {"info", NULL, "print a CA's certificate and usages: -remote, or -ca with -ca-key",
     .run = cfssl_info},
    {"print-defaults", "config | csr", "print an example configuration or request file",
     .run = print_defaults},
    {"selfsign", "HOSTNAME CSRJSON", "generate a self-signed certificate, for tests",
     .run = cfssl_selfsign},
    {"serve", NULL, "run a signing server for clients that have an auth key", .run = cfssl_serve},
    {"sign", "CSR [SUBJECT]", "sign a certificate request", .run = cfssl_sign},
    {"version", NULL, "print the version", .run = version},
};

/* cfssl commands that moat does not implement, each with a suggested alternative. */
static const char *const left_out[][2] = {
    {"crl", "moat has no certificate database; use gencrl with a file of serial numbers"},
    {"ocspdump", "use `openssl ocsp` to create and read OCSP responses"},
    {"ocsprefresh", "use gencrl to create a revocation list instead"},
    {"ocspserve", "use gencrl to create a revocation list instead"},
    {"ocspsign", "use `openssl ocsp` to create and read OCSP responses"},
    {"revoke", "moat has no certificate database; use gencrl with a file of serial numbers"},
    {"scan", "use `openssl s_client` or testssl.sh to inspect a server"},
};

/* cfssl flags that moat rejects unless their value is empty, each with the reason. */
static const char *const unsupported[][2] = {
    {"db-config", "moat cfssl has no certificate database; `moat pki` records what it issues"},
    {"int-dir", "moat does not download or store intermediate CAs; pass them with -int-bundle"},
    {"metadata",
     "moat does not use platform metadata to choose a certificate chain; remove the flag"},
    {"responder", "moat does not sign OCSP responses; use gencrl or `openssl ocsp`"},
    {"responder-key", "moat does not sign OCSP responses; use gencrl or `openssl ocsp`"},
};

static enum rc check_flags(struct cfssl *c)
{
    for (size_t i = 0; i < ARRAY_LEN(unsupported); i++)
        if (cfssl_flag(c, unsupported[i][0]))
            return cfssl_fail(c, CFSSL_PLAIN, "-%s is not supported: %s", unsupported[i][0],
                              unsupported[i][1]);
    if (cfssl_flag(c, "authkey"))
        cfssl_log(c, CFSSL_WARNING,
                  "-authkey is ignored, as in cfssl: set \"auth_remote\" in the -config file");
    return RC_OK;
}

const struct program cfssl_program = {
    .about = "Generates keys and certificates as cfssl does. A CSRJSON file describes the subject. "
             "The output\n"
             "is JSON, which cfssljson writes to files:\n\n"
             "  cfssl gencert -initca ca-csr.json | cfssljson -bare ca\n"
             "  cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=ca-config.json -profile=www "
             "\\\n      csr.json | cfssljson -bare www",
    .commands = &rows[0].is,
    .commands_n = ARRAY_LEN(rows),
    .row_size = sizeof(rows[0]),
    .flags = flags,
    .flags_n = ARRAY_LEN(flags),
    .one_dash = true,
};

int cfssl_main(const char *name, int argc, char **argv)
{
    struct cli cli = {.program = &cfssl_program, .name = name};
    int status = 0;
    for (size_t i = 0; i < ARRAY_LEN(left_out) && argc > 0; i++)
        if (strcmp(left_out[i][0], argv[0]) == 0)
            return cli_fail(1, "%s has no command %s: %s", name, argv[0], left_out[i][1]);
    if (!cli_open(&cli, argc, argv, &status))
        return cli_close(&cli, status);
    /* cli.command points to the first field of a struct row, so the cast is valid. */
    const struct row *row = (const void *)cli.command;
    struct cfssl c = {.cli = &cli, .flags = &cli.flags, .now_s = time(NULL)};
    int64_t level = flag_int(c.flags, "loglevel");
    c.level = level < 0 ? CFSSL_DEBUG : level > CFSSL_ERROR ? CFSSL_ERROR + 1 : (unsigned)level;
    if (check_flags(&c) != RC_OK || row->run(&c) != RC_OK)
        status = cfssl_report(&c);
    return cli_close(&cli, status);
}
