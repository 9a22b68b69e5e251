package robustness

// The faults. etcd's other failpoints are compiled into etcd with gofail, so they do not apply to moat.

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/failpoint"
)

type fault struct {
	name         string
	inject       func(context.Context, *cluster) error
	firstProgram *string // the program that the cluster starts with, if it is not the server under test
}

var (
	kill      = fault{name: "kill", inject: etcdFailpoint(failpoint.KillFailpoint)}
	blackhole = fault{name: "blackhole", inject: etcdFailpoint(failpoint.BlackholePeerNetwork)}
	delay     = fault{name: "delay", inject: etcdFailpoint(failpoint.DelayPeerNetwork)}
	drop      = fault{name: "drop", inject: etcdFailpoint(failpoint.DropPeerNetwork)}
	snapshot  = fault{name: "snapshot", inject: blackholeUntilSnapshot}
	replace   = fault{name: "replace", inject: replaceMember}
	upgrade   = fault{name: "upgrade", inject: swapPrograms, firstProgram: previousProgram}
	switching = fault{name: "switch", inject: switchFromEtcd, firstProgram: etcdProgram}
)

func etcdFailpoint(f failpoint.Failpoint) func(context.Context, *cluster) error {
	return func(ctx context.Context, c *cluster) error {
		// These failpoints have no recorded clients, so they need no base time and no client IDs.
		_, err := f.Inject(ctx, c.t, c.Cfg.Logger, c.EtcdProcessCluster, time.Time{}, nil)
		return err
	}
}

// blackholeUntilSnapshot repeats etcd's failpoint until a member has really installed a snapshot.
// The failpoint only counts revisions, but moat trims its log later, when the database is durable.
func blackholeUntilSnapshot(ctx context.Context, c *cluster) error {
	installed := func(member e2e.EtcdProcess) bool { return hasLogged(member, "applied snapshot") }
	for !slices.ContainsFunc(c.Procs, installed) {
		if err := etcdFailpoint(failpoint.BlackholeUntilSnapshot)(ctx, c); err != nil {
			return err
		}
		if _, err := c.awaitAll(ctx, 1); err != nil {
			return err
		}
	}
	return nil
}

// replaceMember does what etcd's MemberReplace does, but repeats a request that an election or a
// timeout has interrupted. etcd's failpoint fails or hangs then, which happens on a busy machine.
func replaceMember(ctx context.Context, c *cluster) error {
	index := rand.Intn(len(c.Procs))
	return replaceThrough(ctx, c, index, c.clients[(index+1)%len(c.Procs)])
}

func replaceThrough(ctx context.Context, c *cluster, index int, other *clientv3.Client) error {
	member := c.Procs[index]
	config := member.Config()
	status, err := c.clients[index].Status(ctx, config.ClientURL)
	if err != nil {
		return err
	}
	if err = removeMember(ctx, other, status.Header.MemberId); err != nil {
		return err
	}
	killMember(member)
	if err = os.RemoveAll(config.DataDirPath); err != nil {
		return err
	}
	if err = addMember(ctx, other, config.PeerURL.String()); err != nil {
		return err
	}
	config.Args[slices.Index(config.Args, "--initial-cluster-state=new")] = "--initial-cluster-state=existing"
	return member.Start(ctx)
}

func removeMember(ctx context.Context, client *clientv3.Client, id uint64) error {
	return eventually(ctx, "the removal of a member", func(ctx context.Context) error {
		if _, err := client.MemberRemove(ctx, id); !errors.Is(err, rpctypes.ErrMemberNotFound) {
			return err
		}
		return nil
	})
}

func addMember(ctx context.Context, client *clientv3.Client, peerURL string) error {
	return eventually(ctx, "the addition of a member", func(ctx context.Context) error {
		if _, err := client.MemberAdd(ctx, []string{peerURL}); !errors.Is(err, rpctypes.ErrPeerURLExist) {
			return err
		}
		return nil
	})
}

// swapPrograms restarts one member at a time with the server under test, the leader last.
// Each mixed cluster on the way serves traffic.
func swapPrograms(ctx context.Context, c *cluster) error {
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	for i := range c.Procs {
		if i > 0 {
			if err = c.awaitTraffic(ctx); err != nil {
				return err
			}
		}
		member := c.Procs[(leader+1+i)%len(c.Procs)]
		member.Config().ExecPath = e2e.BinPath.Etcd
		if err = member.Restart(ctx); err != nil {
			return err
		}
	}
	return nil
}

// switchFromEtcd follows docs/howto/migrate-from-etcd.md, and waits for the takeover.
func switchFromEtcd(ctx context.Context, c *cluster) error {
	if err := swapPrograms(ctx, c); err != nil {
		return err
	}
	return eventually(ctx, "the end of the switch", func(context.Context) error {
		for i, member := range c.Procs {
			if !hasLogged(member, "switch.finished") {
				return fmt.Errorf("member %d has not logged switch.finished", i)
			}
		}
		return nil
	})
}
