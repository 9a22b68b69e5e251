"""What moat cfssl says about a profile that does not exist."""

from cfssl_lab import Shop
from harness import has, same, test


@test("a mistyped -profile signs by the default one, as in cfssl, and the warning lists the profiles")
def mistyped_profile(scratch):
    shop = Shop(scratch)
    profile = {"expiry": "1h", "usages": ["signing"]}
    shop.write("csr.json", {"CN": "a"})
    shop.write("config.json", {"signing": {"default": profile,
                                           "profiles": {"kubernetes": profile, "peer": profile}}})
    status, out, err = shop.shell("cfssl gencert -initca csr.json | cfssljson -bare ca && "
                                  "cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=config.json "
                                  "-profile=kubernets csr.json")
    same(status, 0, err)
    has(out, "BEGIN CERTIFICATE")
    has(err, 'no profile "kubernets"', "its profiles are kubernetes, peer")
