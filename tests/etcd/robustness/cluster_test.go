package robustness

// The cluster under test, and the conditions that a scenario waits for.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/zap"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/framework/e2e"
)

const (
	waitLimit    = time.Minute // only a failing scenario waits this long
	attemptLimit = 5 * time.Second

	// The traffic must create this many revisions before a fault, and again after it.
	revisionsPerPhase = 100
)

type cluster struct {
	*e2e.EtcdProcessCluster
	t       *testing.T
	clients []*clientv3.Client // one for each member; these write no keys, so the history omits them
}

func startCluster(t *testing.T, config e2e.EtcdProcessClusterConfig, program string, star bool) *cluster {
	processes, err := e2e.InitEtcdProcessCluster(t, &config)
	require.NoError(t, err)
	c := &cluster{EtcdProcessCluster: processes, t: t}
	t.Cleanup(c.kill)
	for _, member := range c.Procs {
		member.Config().ExecPath = program
	}
	if star {
		c.makeStar()
	}
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	require.NoError(t, c.Start(ctx))
	for _, member := range c.Procs {
		client, err := clientv3.New(clientv3.Config{Endpoints: member.EndpointsGRPC(), Logger: zap.NewNop()})
		require.NoError(t, err)
		c.clients = append(c.clients, client)
	}
	return c
}

func (c *cluster) kill() {
	for _, member := range c.Procs {
		killMember(member)
	}
}

func killMember(member e2e.EtcdProcess) {
	if member.IsRunning() {
		_ = member.Kill() // fails only if the process has just exited
		_ = member.Wait(context.Background())
	}
}

func (c *cluster) dataDirs() (dirs []string) {
	for _, member := range c.Procs {
		dirs = append(dirs, member.Config().DataDirPath)
	}
	return dirs
}

// eventually repeats the attempt until it succeeds.
func eventually(ctx context.Context, what string, attempt func(context.Context) error) error {
	deadline := time.Now().Add(waitLimit)
	for {
		limited, cancel := context.WithTimeout(ctx, attemptLimit)
		err := attempt(limited)
		cancel()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || time.Now().After(deadline) {
			return fmt.Errorf("timed out waiting for %s: %w", what, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// awaitRevision waits until a linearizable read from the member has at least this revision.
func (c *cluster) awaitRevision(ctx context.Context, member int, least int64) (revision int64, err error) {
	what := fmt.Sprintf("member %d to serve revision %d", member, least)
	err = eventually(ctx, what, func(ctx context.Context) error {
		response, err := c.clients[member].Get(ctx, "absent")
		if err != nil {
			return err
		}
		if revision = response.Header.Revision; revision < least {
			return fmt.Errorf("it has revision %d", revision)
		}
		return nil
	})
	return revision, err
}

// awaitAll waits until every member serves at least this revision, and returns the newest that it saw.
func (c *cluster) awaitAll(ctx context.Context, least int64) (revision int64, err error) {
	for member := range c.Procs {
		if revision, err = c.awaitRevision(ctx, member, least); err != nil {
			break
		}
	}
	return revision, err
}

// awaitTraffic waits until all members serve clients, and then until the traffic has written enough.
func (c *cluster) awaitTraffic(ctx context.Context) error {
	revision, err := c.awaitAll(ctx, 1)
	if err != nil {
		return err
	}
	time.Sleep(time.Second) // as in etcd's own test; a fast cluster gets more traffic than the minimum
	_, err = c.awaitAll(ctx, revision+revisionsPerPhase)
	return err
}

func (c *cluster) leader(ctx context.Context) (leader int, err error) {
	err = eventually(ctx, "a leader", func(ctx context.Context) error {
		for member, client := range c.clients {
			status, err := client.Status(ctx, client.Endpoints()[0])
			if err == nil && status.Leader == status.Header.MemberId {
				leader = member
				return nil
			}
		}
		return fmt.Errorf("none of the %d members is the leader", len(c.clients))
	})
	return leader, err
}

func hasLogged(member e2e.EtcdProcess, text string) bool {
	return slices.ContainsFunc(member.Logs().Lines(), func(line string) bool { return strings.Contains(line, text) })
}
