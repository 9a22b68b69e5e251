"""Docker's libkv, in Go, on the v2 API: the checks are in go/libkv."""

from setting import go_checks, v2_flags

go_checks("libkv", flags=v2_flags)
