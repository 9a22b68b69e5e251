# Configuration of the moat-proxy service, which proxies etcd's v2 HTTP API; see moat-proxy(1).
# To start the service, run: systemctl enable --now moat-proxy
# After a change, run: systemctl restart moat-proxy

# "readonly" rejects writes.
proxy: 'on'

# The peer URL of at least one member. The members need "enable-v2: true". The proxy stores the member
# list at its first start; to switch to another cluster, also remove /var/lib/moat-proxy/v2.
initial-cluster: default=http://localhost:2380
#initial-cluster: a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380
data-dir: /var/lib/moat-proxy/v2

# The URLs for clients. Without TLS, use only a loopback address.
listen-client-urls: http://localhost:23792

# TLS for connections to the members. The user moat-proxy must be able to read these files.
#peer-transport-security:
#  cert-file: /etc/moat/proxy/cert.pem
#  key-file: /etc/moat/proxy/key.pem
#  trusted-ca-file: /etc/moat/proxy/servers.pem
