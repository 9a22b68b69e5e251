#include "core/x509/server_cert.h"

#include "core/x509/member.h"

#define YEAR_S (365 * 86400L)
/* Start using a renewed certificate only this long after its notBefore time, so that machines with
 * slow clocks already accept it. */
#define DELAY_S 86400
#define USAGES  (TO(PKI_DIGITAL_SIGNATURE) | TO(PKI_SERVER_AUTH))

int pki_server_cert_year(const struct pki_cert *issuer, int64_t at_s)
{
    AUTO(pki_template_fini) struct pki_template t = {0};
    if (pki_cert_template(issuer, &t, NULL) != RC_OK || at_s < t.life.from_s)
        return 0;
    int64_t year = (at_s - t.life.from_s - DELAY_S) / YEAR_S;
    return year < UINT8_MAX ? (int)year : UINT8_MAX;
}

struct pki_serial pki_server_cert_serial(const struct pki_cert *issuer, int year)
{
    struct slice own = pki_cert_serial(issuer);
    struct pki_serial serial = {.n = own.n < PKI_SERIAL_MAX ? own.n : PKI_SERIAL_MAX - 1};
    memcpy(serial.p, own.p, serial.n);
    serial.p[serial.n++] = (uint8_t)year;
    return serial;
}

enum rc pki_server_cert_issue(const struct pki_cert *issuer, const struct pki_issuer *ca,
                              int64_t now_s, struct buf *out, struct err *err)
{
    int year = pki_server_cert_year(issuer, now_s);
    struct pki_serial serial = pki_server_cert_serial(issuer, year);
    AUTO(pki_template_fini) struct pki_template of = {0};
    AUTO(pki_template_fini) struct pki_template t = {.usages = USAGES, .serial_n = serial.n};
    enum rc rc = pki_cert_template(issuer, &of, err);
    const char *name = pki_list_find(&of.subject, PKI_COMMON_NAME);
    struct pki_key *key = rc == RC_OK && name ? pki_cert_key(issuer) : NULL;
    if (!key)
        return err_set(err, RC_INVALID, "a member's issuer lacks its common name or its key");
    memcpy(t.serial, serial.p, serial.n);
    pki_list_add(&t.subject, PKI_COMMON_NAME, slice_str(name));
    pki_member_hosts(&of, &t.names);
    for (size_t i = 0; i < of.names.n; i++)
        pki_list_add_host(&t.names, slice_str(of.names.v[i].text));
    t.life.from_s = of.life.from_s + year * YEAR_S;
    t.life.to_s = t.life.from_s + PKI_SERVER_CERT_LIFE_S - 1;
    if (t.life.to_s > of.life.to_s)
        t.life.to_s = of.life.to_s;
    rc = pki_cert_issue_pem(&t, key, ca, &serial, out, err);
    pki_key_free(key);
    return rc;
}

static bool is_valid(const struct pki_server_cert_search *s, const struct pki_cert *cert, int year)
{
    const struct pki_serial serial = pki_server_cert_serial(s->issuer, year);
    struct pki_key *key = pki_cert_key(s->issuer);
    bool valid = slice_eq(pki_cert_serial(cert), slice_of(serial.p, serial.n)) && key &&
                 pki_cert_matches_key(cert, key) &&
                 pki_chain_verify(s->cas, cert, USAGES, s->now_s, NULL) == RC_OK;
    pki_key_free(key);
    return valid;
}

bool pki_server_cert_search(struct pki_server_cert_search *s, struct slice pem)
{
    AUTO(pki_chain_fini) struct pki_chain offered = {0};
    bool found = false;
    if (pem.n == 0 || pem.n > PKI_SERVER_CERTS_BYTES_MAX || pki_server_cert_is_current(s) ||
        pki_chain_read(pem, &offered, NULL) != RC_OK)
        return false;
    for (size_t i = 0; i < offered.n; i++) {
        struct slice serial = pki_cert_serial(offered.v[i]);
        int year = serial.n > 0 ? serial.p[serial.n - 1] : 0;
        if ((s->pem.n > 0 && year <= s->year) || !is_valid(s, offered.v[i], year))
            continue;
        buf_clear(&s->pem);
        pki_cert_write(offered.v[i], &s->pem);
        s->year = year;
        found = true;
    }
    return found;
}

bool pki_server_cert_is_current(const struct pki_server_cert_search *s)
{
    return s->pem.n > 0 && s->year >= pki_server_cert_year(s->issuer, s->now_s);
}
