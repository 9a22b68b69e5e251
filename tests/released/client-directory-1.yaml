# Settings of `moat ctl`. `moat join --renew` rewrites this file when the members change.
cluster: "8e9e05c52164694d"
user: "patroni"
endpoints:
  - "https://10.0.0.1:2379"
  - "https://[fd00::2]:2379"
ssh-url: "tun@hub"
ca-dir: "/var/lib/moat-ca"
