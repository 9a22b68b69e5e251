#!/bin/bash
# The commands of "Rotate a CA" in docs/howto/certificates.md of release 0.3.0, unchanged except
# that CA is the argument.
# shellcheck disable=SC2086
set -e
CA=$1
NAMES=$(moat ctl member list -w json | jq -r '.members[].name')
URLS=$(moat ctl member list -w json | jq -r '[.members[] | .clientURLs[], .peerURLs[]] | join(",")')
update_members() {
  for name in $NAMES; do
    scp /var/lib/moat-ca/issued/$name/*.pem root@$name:/etc/moat/pki/
    scp /var/lib/moat-ca/servers.pem root@$name:/etc/moat/client/
    scp /var/lib/moat-ca/servers.pem root@$name:.config/moat/
    ssh root@$name systemctl reload moat
  done
}
await_members() {
  until moat pki rotate-ca $CA --endpoints $URLS --status; do sleep 1; done
}
moat pki rotate-ca $CA
update_members
await_members
moat pki rotate-ca $CA --endpoints $URLS
moat pki renew --all
update_members
for name in $NAMES; do ssh root@$name moat join --renew; done
await_members
moat pki rotate-ca $CA --endpoints $URLS
update_members
until moat ctl endpoint health --cluster; do sleep 1; done
