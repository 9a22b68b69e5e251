/* Public keys for tests. Nobody has their private keys. */
#ifndef MOAT_TESTS_UNIT_ACCESS_SSH_SAMPLE_KEYS_H
#define MOAT_TESTS_UNIT_ACCESS_SSH_SAMPLE_KEYS_H

#define BLOB_A "AAAAC3NzaC1lZDI1NTE5AAAAIK3PbrCA+LYFK+vKrck/nKB1vVU51pj49OXrbw7cSXO4"
#define BLOB_B "AAAAC3NzaC1lZDI1NTE5AAAAIN0KtDv5S7nnlXkEgzcpy0LiAEJBO6P5vIZ7NmAZ8BuZ"
#define BLOB_C "AAAAC3NzaC1lZDI1NTE5AAAAIMWSBiMAMUN213ZX6Z0+AIszyXFfGoaHcS3mzjk5jRaI"
#define KEY_A  "ssh-ed25519 " BLOB_A
#define KEY_B  "ssh-ed25519 " BLOB_B
#define KEY_C  "ssh-ed25519 " BLOB_C
#define KEY_RSA_1024                                                                               \
    "ssh-rsa "                                                                                     \
    "AAAAB3NzaC1yc2EAAAADAQABAAAAgQDbd/cHk0KC09n2Loe7fkam6cd9KWX5OslEclJoC0wt/"                    \
    "oG0p2HlVT9NfEgw8xw+9sDTEaHLkG5O6pt5d6rPJydNrh+l4RyJLs+ylo4tOVFH+"                             \
    "v4HnvRHpWTT1VK8LcCNeB6hh6ZCUx+m4a2N0rTM5At14BIJVDOPlSwl2PSqQGMMew=="

#endif
