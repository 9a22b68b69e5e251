package robustness

// A star: member 0 is the centre, and the other members are outbound. Their client URLs have a
// loopback address, so they form no LAN link. All peer traffic passes through the centre's proxy.

import (
	"context"
	"crypto/ed25519"
	cryptorand "crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/rand"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/scenarios"
)

const centre = 0

func onStar(base scenarios.TestScenario) []scenario {
	base.Name += "/Star"
	all := combine(base,
		fault{name: "kill-centre", inject: atCentre(kill)},
		fault{name: "kill-leaf", inject: func(ctx context.Context, c *cluster) error {
			return kill.inject(ctx, c.only(c.anyLeaf()))
		}},
		fault{name: "replace", inject: func(ctx context.Context, c *cluster) error {
			return replaceThrough(ctx, c, c.anyLeaf(), c.clients[centre])
		}},
		fault{name: "move-leader", inject: leadFromEachLeaf},
		fault{name: "blackhole", inject: atCentre(blackhole)},
		fault{name: "delay", inject: atCentre(delay)},
		fault{name: "drop", inject: atCentre(drop)})
	base.Cluster.ServerConfig.SnapshotCount, base.Cluster.ServerConfig.SnapshotCatchUpEntries = 50, 100
	all = append(all, combine(base, fault{name: "snapshot", inject: stopLeafUntilSnapshot})...)
	for i := range all {
		all[i].star = true
	}
	return all
}

// makeStar changes the flags of a cluster with peer TLS that has not started.
func (c *cluster) makeStar() {
	hosts := []string{"localhost"}
	var changes []string
	for i, member := range c.Procs[centre+1:] {
		config := member.Config()
		direct := config.PeerURL.String()
		hosts = append(hosts, fmt.Sprintf("leaf-%d.moat.invalid", i+1))
		config.PeerURL.Host = net.JoinHostPort(hosts[i+1], config.Proxy.To.Port())
		config.Proxy = nil
		changes = append(changes, direct, config.PeerURL.String())
	}
	file := c.selfSigned(hosts)
	replacer := strings.NewReplacer(append(changes, e2e.CertPath, file, e2e.PrivateKeyPath, file, e2e.CaPath, file)...)
	for _, member := range c.Procs {
		for i, argument := range member.Config().Args {
			member.Config().Args[i] = replacer.Replace(argument)
		}
	}
}

// selfSigned returns a file with a key and its certificate, because etcd's fixtures lack the leaves' names.
func (c *cluster) selfSigned(hosts []string) string {
	public, private, err := ed25519.GenerateKey(cryptorand.Reader)
	require.NoError(c.t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "star"}, DNSNames: hosts, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	certificate, err := x509.CreateCertificate(cryptorand.Reader, template, template, public, private)
	require.NoError(c.t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(c.t, err)
	file := filepath.Join(*workDir, "star.pem")
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	require.NoError(c.t, os.WriteFile(file, text, 0o600))
	return file
}

func (c *cluster) anyLeaf() int {
	return centre + 1 + rand.Intn(len(c.Procs)-1)
}

// only returns a view with one member, because etcd's failpoints choose their member at random.
func (c *cluster) only(member int) *cluster {
	processes := &e2e.EtcdProcessCluster{Cfg: c.Cfg, Procs: c.Procs[member : member+1]}
	return &cluster{EtcdProcessCluster: processes, t: c.t, clients: c.clients[member : member+1]}
}

func atCentre(f fault) func(context.Context, *cluster) error {
	return func(ctx context.Context, c *cluster) error { return f.inject(ctx, c.only(centre)) }
}

// leadFromEachLeaf cuts the other leaf off from the leader, until the centre takes the leadership back.
func leadFromEachLeaf(ctx context.Context, c *cluster) error {
	for leaf := centre + 1; leaf < len(c.Procs); leaf++ {
		err := eventually(ctx, fmt.Sprintf("member %d to lead", leaf), func(ctx context.Context) error {
			status, err := c.clients[leaf].Status(ctx, c.clients[leaf].Endpoints()[0])
			if err == nil {
				_, err = c.clients[centre].MoveLeader(ctx, status.Header.MemberId)
			}
			return err
		})
		if err != nil {
			return err
		}
		if err = c.awaitTraffic(ctx); err != nil {
			return err
		}
		if leader, err := c.leader(ctx); err != nil || leader != centre {
			return fmt.Errorf("all members serve, but member %d leads instead of the centre (%v)", leader, err)
		}
	}
	return nil
}

// stopLeafUntilSnapshot makes the centre send a snapshot over a called-back connection.
func stopLeafUntilSnapshot(ctx context.Context, c *cluster) error {
	leaf := c.Procs[c.anyLeaf()]
	for missed := int64(2 * revisionsPerPhase); !hasLogged(leaf, "applied snapshot"); missed *= 2 {
		killMember(leaf)
		revision, err := c.awaitRevision(ctx, centre, 1)
		if err != nil {
			return err
		}
		if _, err = c.awaitRevision(ctx, centre, revision+missed); err != nil {
			return err
		}
		if err = leaf.Start(ctx); err != nil {
			return err
		}
		if _, err = c.awaitAll(ctx, revision+missed); err != nil {
			return err
		}
	}
	return nil
}
