#include "pki/cfssl/cfssl.h"

#include "pki/cfssl/commands.h"

#include <stdio.h>
#include <time.h>

/* ---- Small commands ---- */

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

/* ---- The table ---- */

struct row {
    struct command is;
    enum rc (*run)(struct cfssl *c);
};

static const struct flag flags[] = {
    {"address", FLAG_STRING, "127.0.0.1", "where to serve"},
    {"authkey", FLAG_STRING, NULL, NULL},
    {"ca", FLAG_STRING, NULL, "the CA's certificate file"},
    {"ca-bundle", FLAG_STRING, NULL, "file with the trusted root CAs, for bundles"},
    {"ca-key", FLAG_STRING, NULL, "the CA's key file; CFSSL_CA_PK_PASSWORD has its passphrase"},
    {"cert", FLAG_STRING, NULL, "certificate file to read"},
    {"cn", FLAG_STRING, NULL, "common name, instead of the request's"},
    {"config", FLAG_STRING, NULL, "file with the profiles to sign by"},
    {"crl", FLAG_STRING, NULL, "URL of the CA's list of revoked certificates"},
    {"csr", FLAG_STRING, NULL, "file with a certificate request"},
    {"db-config", FLAG_STRING, NULL, NULL},
    {"disable", FLAG_STRING, NULL, "comma-separated routes that serve does not answer"},
    {"domain", FLAG_STRING, NULL, NULL},
    {"flavor", FLAG_STRING, "ubiquitous", "which path to bundle: ubiquitous, optimal or force"},
    {"hostname", FLAG_STRING, NULL, "hosts by commas, instead of the request's"},
    {"initca", FLAG_BOOL, NULL, "make a new CA"},
    {"int-bundle", FLAG_STRING, NULL, "file with intermediate CAs, for bundles"},
    {"int-dir", FLAG_STRING, NULL, NULL},
    {"ip", FLAG_STRING, NULL, NULL},
    {"key", FLAG_STRING, NULL, "private key file, for gencsr and bundle"},
    {"label", FLAG_STRING, NULL, "which of a server's CAs to ask"},
    {"loglevel", FLAG_INT, "1", "0 debug, 1 info, 2 warnings, 3 errors, 4 nothing"},
    {"metadata", FLAG_STRING, NULL, NULL},
    {"min-tls-version", FLAG_STRING, NULL, "lowest TLS version of serve: 1.2 or 1.3"},
    {"mutual-tls-client-cert", FLAG_STRING, NULL, "certificate file to show to -remote"},
    {"mutual-tls-client-key", FLAG_STRING, NULL, "key file of that"},
    {"mutual-tls-ca", FLAG_STRING, NULL, "file with the CAs of those who may ask the server"},
    {"mutual-tls-cn", FLAG_STRING, NULL,
     "regular expression that clients' common names must match"},
    {"password", FLAG_STRING, NULL, NULL},
    {"port", FLAG_UINT, "8888", "port to serve at"},
    {"profile", FLAG_STRING, NULL, "profile of -config to sign by"},
    {"remote", FLAG_STRING, NULL, "server that signs, instead of -ca: a URL"},
    {"renewca", FLAG_BOOL, NULL, "sign the CA's certificate again, for as long as before"},
    {"responder", FLAG_STRING, NULL, NULL},
    {"responder-key", FLAG_STRING, NULL, NULL},
    {"tls-cert", FLAG_STRING, NULL, "the server's own certificate file"},
    {"tls-key", FLAG_STRING, NULL, "the server's own key file"},
    {"tls-remote-ca", FLAG_STRING, NULL, "file with whom to trust as -remote"},
};

static const struct row rows[] = {
    {"bundle", "-cert FILE", "find the chain from a certificate to a trusted root CA",
     .run = cfssl_bundle},
    {"certinfo", "-cert FILE | -csr FILE", "say what a certificate or a request says",
     .run = cfssl_certinfo},
    {"gencert", "CSRJSON", "make a key and its certificate: -initca, or -ca with -ca-key",
     .run = cfssl_gencert},
    {"gencrl", "SERIALS CERT KEY [SECONDS]", "sign a list of revoked serial numbers",
     .run = cfssl_gencrl},
    {"gencsr", "-key FILE CSRJSON", "make a certificate request for a key", .run = cfssl_gencsr},
    {"genkey", "CSRJSON", "make a key and a certificate request", .run = cfssl_genkey},
    {"info", NULL, "say what a CA signs: -remote, or -ca with -ca-key", .run = cfssl_info},
    {"print-defaults", "config | csr", "print an example of a file", .run = print_defaults},
    {"selfsign", "HOSTNAME CSRJSON", "make a certificate that signs itself, for tests",
     .run = cfssl_selfsign},
    {"serve", NULL, "sign for who has a key of the profile's", .run = cfssl_serve},
    {"sign", "CSR [SUBJECT]", "sign a certificate request", .run = cfssl_sign},
    {"version", NULL, "print the version", .run = version},
};

/* Commands of cfssl's that are not here, and what to do. */
static const char *const left_out[][2] = {
    {"crl", "gencrl takes a file of serial numbers instead of a database"},
    {"ocspdump", "openssl ocsp makes and reads such answers"},
    {"ocsprefresh", "gencrl makes a list of what was revoked"},
    {"ocspserve", "gencrl makes a list of what was revoked"},
    {"ocspsign", "openssl ocsp makes and reads such answers"},
    {"revoke", "it writes into a database; gencrl takes a file of serial numbers"},
    {"scan", "openssl s_client and testssl.sh look at servers"},
};

/* Flags of cfssl that are accepted only when empty, and why. */
static const char *const unsupported[][2] = {
    {"db-config", "moat cfssl has no certificate database; `moat pki` records what it issues"},
    {"int-dir", "moat does not download or store intermediate CAs; pass them with -int-bundle"},
    {"metadata", "moat does not rank bundles by platform; remove the flag"},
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
                  "-authkey is ignored, as in cfssl: set \"auth_remote\" in the file of -config");
    return RC_OK;
}

const struct program cfssl_program = {
    .about =
        "Makes keys and certificates as cfssl does. A CSRJSON file says for whom; what comes "
        "out is\nJSON, which cfssljson writes into files:\n\n"
        "  cfssl gencert -initca ca-csr.json | cfssljson -bare ca\n"
        "  cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=ca-config.json -profile=www \\\n"
        "      csr.json | cfssljson -bare www",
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
    const struct row *row = (const void *)cli.command; /* begins the row */
    struct cfssl c = {.cli = &cli, .flags = &cli.flags, .now_s = time(NULL)};
    int64_t level = flag_int(c.flags, "loglevel");
    c.level = level < 0 ? CFSSL_DEBUG : level > CFSSL_ERROR ? CFSSL_ERROR + 1 : (unsigned)level;
    if (check_flags(&c) != RC_OK || row->run(&c) != RC_OK)
        status = cfssl_report(&c);
    return cli_close(&cli, status);
}
