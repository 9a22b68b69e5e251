/* unset_password - lets a client create a user whose password nobody knows yet.
 *
 * A user that is created with no_password can never be given a password. So a client sends a random
 * password instead, and this text as hashedPassword. etcd ignores the text, and hashes the
 * password. moat stores a hash that matches no password, which saves the time of bcrypt. */
#ifndef MOAT_WIRE_UNSET_PASSWORD_H
#define MOAT_WIRE_UNSET_PASSWORD_H

#define UNSET_PASSWORD_MARK "moat:unset"

#endif
