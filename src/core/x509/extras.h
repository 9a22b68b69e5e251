/* extras - the parts of a template that are identified by an object identifier (OID): uncommon
 * subject attributes, certificate policies, and extensions that are copied without being parsed. */
#ifndef MOAT_CORE_X509_EXTRAS_H
#define MOAT_CORE_X509_EXTRAS_H

#include "core/x509/template.h"

#define PKI_OID_EMAIL_ADDRESS     "1.2.840.113549.1.9.1"
#define PKI_OID_SUBJECT_ALT_NAME  "2.5.29.17"
#define PKI_OID_BASIC_CONSTRAINTS "2.5.29.19"

/* Return true if text is an encodable OID in dotted decimal form, such as 2.5.4.12. */
bool pki_oid_is_valid(const char *text);

/* Add an item whose text is "OID=value". */
void pki_list_add_by_oid(struct pki_list *list, unsigned kind, const char *oid, struct slice value);
bool pki_item_has_oid(const struct pki_item *item, const char *oid);

/* Return the value of a subject attribute of any kind, or NULL if the value is not text. */
const char *pki_attribute_value(const struct pki_item *item);

#endif
