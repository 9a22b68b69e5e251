# Settings of `moat backup`. See moat-backup.yaml(5).
# Nothing in this file decrypts the backup.

target: file:///var/backups/moat

every: 10s
base-every: 24h
keep: 14d

# How to reach the cluster. The default is the same as for `moat ctl`.
endpoints: http://127.0.0.1:2379

# The backup is encrypted for these public keys.
recipients:
  - age147kjm8hafwmxarqwld5356mqz800suf39s3halderr4hxvt6setq35y5ve

# The public keys that verify the signatures.
verify-key: moat-verify-key-1j7f8za0cek5vf6htmcyqkr2jk0f25frek7qtf5xkxwhdrxvl0ljqdpehqd
drill-verify-key: moat-verify-key-1m9sxnf4d8625r6gjflrmcfnxp0dv2m0ud3ktpjca8zkjlvugh03qux0stx

# Secret. Only `moat backup run` needs it; leave it out of copies.
signing-key: MOAT-SIGNING-KEY-1R9ZH0Z0ZL6GDUCQ9CECEQ56SRRLX9H6C8PCFNC22TSPV0FKJRS6QKW9A6W
