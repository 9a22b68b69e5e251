#!/bin/sh
# arm64-kernel.sh FUNCTION - process 1 of the machine that arm64-kernel boots. It has only BusyBox and moat.
set -eu
[ $$ -eq 1 ] || { echo "This script runs only in the machine of tests/dist/arm64-kernel." >&2 && exit 2; }
export PATH=/bin HOME=/ ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s

prepare()
{
    /bin/busybox --install -s /bin
    mkdir -p /proc /dev /etc /run /tmp
    mount -t proc proc /proc
    mount -t devtmpfs dev /dev
    ip link set lo up
    echo '127.0.0.1 localhost store.test' >/etc/hosts
    echo 'root:x:0:0::/:/bin/sh' >/etc/passwd
}

eventually()
(
    set +x
    for _ in $(seq 200); do
        ! "$@" || exit 0
        sleep 0.3
    done
    exit 1
)

# start_server DATA
start_server()
{
    moat server --data-dir "$1" --scrub-interval 1s 2>"$1.log" &
    server=$!
    eventually grep -q 'ready to serve client requests' "$1.log"
}

stop()
{
    kill "$1"
    wait "$1"
}

# use_store DATA
use_store()
{
    start_server "$1"
    head -c 1000000 /dev/zero | moat ctl put large
    moat ctl del large
    revision=$(moat ctl put "$1" "$(uname -m)" -w fields | awk '/"Revision"/ { print $3 }')
    moat ctl compact --physical "$revision"
    moat ctl defrag
    moat ctl snapshot save "$1.db"
    eventually grep -q storage.scrubbed "$1.log"
    stop "$server"
}

store()
{
    use_store moved
    moat etcdutl snapshot restore moved.db --data-dir created
    use_store created
    tar -czf data.tgz moved created
    uuencode -m data.tgz data.tgz
}

# tunnel KEY OPTION...
tunnel()
{
    moat tunnel -o UserKnownHostsFile=/known_hosts -o HostKeyAlias=hub -o ExitOnForwardFailure=yes \
        -fN -i "$@" 127.0.0.1
}

hub()
{
    start_server data
    echo "hub $(cat host.pub)" >known_hosts
    cp client.pub authorized_keys
    printf '%s\n' 'ListenAddress 127.0.0.1' 'HostKey /host' 'AuthorizedKeysFile /authorized_keys' \
        'PermitOpen store.test:2379 localhost:8001' >hub.conf
    moat hub -De -f /hub.conf 2>hub.log &
    hub=$!
    eventually grep -q 'Server listening' hub.log
    grep 'seccomp=1 landlock=1' hub.log

    tunnel client -L 9001:store.test:2379
    moat ctl --endpoints 127.0.0.1:9001 put through 'the hub'
    cp later.pub later_keys
    sed -i s/authorized_keys/later_keys/ hub.conf
    kill -HUP $hub
    eventually grep -q 'Configuration reloaded' hub.log
    tunnel later -R 8001:127.0.0.1:2379 -L 9002:localhost:8001
    [ "$(moat ctl --endpoints 127.0.0.1:9002 get through --print-value-only)" = 'the hub' ]

    # The hub, its monitor and its signer.
    [ "$(grep -ls '^Seccomp:.2' /proc/[0-9]*/status | wc -l)" -eq 3 ]
    stop $hub
}

trap 'tail -n 15 /*.log || true; poweroff -f' EXIT
prepare
set -x
"$1"
echo "$1 has passed"
