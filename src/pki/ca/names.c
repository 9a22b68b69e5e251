#include "pki/ca/names.h"

#include "core/base/mem.h"
#include "core/base/text.h"

#include <stdlib.h>
#include <string.h>

#define DIGITS  "0123456789"
#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS

enum rc names_check(const char *name, struct err *err)
{
    size_t n = strlen(name);
    if (n > 0 && n <= NAMES_MAX && strspn(name, LETTERS "._-@:") == n && strspn(name, LETTERS) > 0)
        return RC_OK;
    return err_set(err, RC_INVALID,
                   "\"%s\" is not a valid name: use up to %d letters, digits and the characters . "
                   "_ - @ : and begin with a letter or digit",
                   name, NAMES_MAX);
}

/* Accept host names as in RFC 1123 2.1, plus underscores, which are common, and "*" as the first
 * label (RFC 6125). Reject a numeric last label, which indicates a mistyped IP address. */
bool names_is_domain(const char *text)
{
    const char *dot = strrchr(text, '.');
    const char *last = dot ? dot + 1 : text;
    if (strlen(text) > 253 || last[strspn(last, DIGITS)] == '\0')
        return false;
    text += strncmp(text, "*.", 2) == 0 ? 2 : 0;
    do {
        size_t label = strcspn(text, ".");
        if (label == 0 || label > 63 || strspn(text, LETTERS "_-") < label || *text == '-' ||
            text[label - 1] == '-')
            return false;
        text += label + (text[label] == '.');
    } while (*text);
    return true;
}

static bool is_ascii(const char *text)
{
    while (*text && (unsigned char)*text < 0x80)
        text++;
    return !*text;
}

const char *names_host_hint(const char *text)
{
    size_t n = strlen(text);
    const char *colon = strchr(text, ':');
    if (n == 0)
        return "it is empty; remove the extra comma, or check for an unset shell variable";
    if (strpbrk(text, " \t"))
        return "it contains a space; separate hosts with commas only, as in a,b";
    if (text_hidden(slice_str(text)))
        return "it contains an invisible character, such as a Windows line ending; remove it";
    if (!is_ascii(text))
        return "it contains non-ASCII characters; write the domain in Punycode (xn--...)";
    if (strstr(text, "://"))
        return "write only the host name or address, without https:// or a port";
    if (*text == '[')
        return "write an IPv6 address without brackets or a port";
    if (colon && strchr(colon + 1, ':'))
        return "it is not a valid IPv6 address";
    if (colon && colon[1] && !colon[1 + strspn(colon + 1, DIGITS)])
        return "write only the host name or address, without a port";
    if (colon)
        return "write only the host name or address, without a prefix such as DNS: or IP:";
    if (strchr(text, '/'))
        return "write one name or address, without a path or a network prefix length";
    if (strchr(text + (strncmp(text, "*.", 2) == 0), '*'))
        return "a wildcard must be the whole first label, as in *.example.org";
    if (text[n - 1] == '.' || *text == '.')
        return "remove the leading or trailing dot";
    if (!text[strspn(text, DIGITS ".")])
        return "an IPv4 address has four numbers from 0 to 255, without leading zeros";
    return "a DNS name has labels of 1 to 63 letters, digits, _ and inner hyphens, separated by "
           "dots";
}

void names_permit(struct pki_list *permitted, const char *host)
{
    pki_list_add_host(permitted, slice_str(host + (strncmp(host, "*.", 2) == 0 ? 2 : 0)));
    struct pki_item *item = &permitted->v[permitted->n - 1];
    if (strchr(host, '/')) {
        item->kind = PKI_IP;
    } else if (item->kind == PKI_IP) {
        free(item->text);
        item->text = mem_printf("%s/%d", host, strchr(host, ':') ? 128 : 32);
    }
}

/* X.509 allows all names of a type that has no constraint. So if `permitted` has no DNS name,
 * exclude all DNS names, and likewise for IP addresses. */
void names_constrain(struct pki_template *ca, const struct pki_list *permitted)
{
    for (size_t i = 0; i < permitted->n; i++)
        pki_list_add(&ca->permitted, permitted->v[i].kind, slice_str(permitted->v[i].text));
    if (permitted->n > 0 && !pki_list_find(permitted, PKI_DNS))
        pki_list_add(&ca->excluded, PKI_DNS, (struct slice){0});
    if (permitted->n > 0 && !pki_list_find(permitted, PKI_IP)) {
        pki_list_add(&ca->excluded, PKI_IP, SLICE_LIT("0.0.0.0/0"));
        pki_list_add(&ca->excluded, PKI_IP, SLICE_LIT("::/0"));
    }
}

void names_limits(const struct pki_chain *chain, struct pki_list *permitted,
                  struct pki_list *excluded)
{
    for (size_t i = 0; i < chain->n && permitted->n + excluded->n == 0; i++) {
        struct pki_template t = {0};
        if (pki_cert_template(chain->v[i], &t, NULL) != RC_OK)
            continue;
        *permitted = t.permitted;
        *excluded = t.excluded;
        t.permitted = t.excluded = (struct pki_list){0};
        pki_template_fini(&t);
    }
}

static bool has_all(const struct pki_list *list, const struct pki_list *wanted)
{
    size_t found = 0;
    for (size_t i = 0; i < wanted->n; i++)
        for (size_t k = 0; k < list->n; k++)
            if (strcasecmp(wanted->v[i].text, list->v[k].text) == 0) {
                found++;
                break;
            }
    return found == wanted->n;
}

bool names_equal(const struct pki_list *a, const struct pki_list *b)
{
    return has_all(a, b) && has_all(b, a);
}
