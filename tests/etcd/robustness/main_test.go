// Package robustness runs etcd's robustness test against moat. The script "run" starts one process
// for each scenario. The traffic, the model and the validations are etcd's own.
package robustness

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap/zaptest"

	"go.etcd.io/etcd/tests/v3/framework/e2e"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
)

const trafficLimit = 5 * time.Minute

var (
	scenarioName    = flag.String("scenario", "", "the scenario that TestScenario runs")
	workDir         = flag.String("work-dir", "", "the directory for the members' data and the report")
	etcdProgram     = flag.String("etcd", "", "the etcd from which a cluster is switched")
	previousProgram = flag.String("previous", "", "the release of moat, named etcd, from which a cluster is upgraded")
)

func TestMain(m *testing.M) {
	e2e.InitFlags()
	// With etcd's 200 ms, a busy machine leaves many writes without a result, and the time that the
	// linearization takes grows exponentially with their number.
	traffic.RequestTimeout = time.Second
	os.Exit(m.Run())
}

func TestList(t *testing.T) {
	for _, s := range allScenarios(t) {
		fmt.Println("scenario:", s.Name)
	}
}

func TestScenario(t *testing.T) {
	all := allScenarios(t)
	index := slices.IndexFunc(all, func(s scenario) bool { return s.Name == *scenarioName })
	if index < 0 {
		fail(t, fmt.Errorf("there is no scenario %q", *scenarioName))
	}
	s, lg := all[index], zaptest.NewLogger(t)
	s.Cluster.Logger, s.Cluster.BaseDataDirPath, s.Cluster.KeepDataDir = lg, filepath.Join(*workDir, "data"), true
	program := e2e.BinPath.Etcd
	if s.fault.firstProgram != nil {
		program = *s.fault.firstProgram
	}

	c := startCluster(t, s.Cluster, program, s.star)
	collector := collectLog(c.dataDirs())
	clients := recordTraffic(t, s, c)
	err := eventually(t.Context(), "equal hashes", func(ctx context.Context) error {
		return client.CheckEndOfTestHashKV(ctx, c.EtcdProcessCluster)
	})
	if err != nil {
		complain(t, err) // the validations may show the cause
	}
	c.kill()
	log, err := collector.finish()
	if err != nil {
		fail(t, err)
	}

	h := history{scenario: s, clients: clients, log: log}
	h.requireValid(t, lg)
	h.requireTraffic(t)
	if s.selfCheck {
		h.requireSensitive(t)
	}
}

// recordTraffic injects the fault under traffic, while one more client watches all keys on each member.
func recordTraffic(t *testing.T, s scenario, c *cluster) []report.ClientReport {
	ctx, cancel := context.WithTimeout(t.Context(), trafficLimit)
	defer cancel()
	ids, baseTime := identity.NewIDProvider(), time.Now()
	clients, watchers := client.NewSet(ids, baseTime), client.NewSet(ids, baseTime)

	lastRevision, watched := make(chan int64, 1), make(chan error, 1)
	go func() {
		// This function spins if its context ends before it has seen the last revision.
		watched <- client.CollectClusterWatchEvents(context.Background(), client.CollectClusterWatchEventsParam{
			Lg: s.Cluster.Logger, Endpoints: c.EndpointsGRPC(), MaxRevisionChan: lastRevision, ClientSet: watchers,
		})
	}()
	injected := make(chan report.FailpointInjection, 1)
	go func() {
		defer close(injected)
		if injection, err := injectFault(ctx, s.fault, c, baseTime); err != nil {
			complain(t, err)
		} else {
			injected <- injection
		}
	}()

	reports := traffic.SimulateTraffic(ctx, t, s.Cluster.Logger, c.EtcdProcessCluster, s.Profile, s.Traffic, injected, clients)
	lastRevision <- report.OperationsMaxRevision(reports)
	select {
	case err := <-watched:
		if err != nil {
			complain(t, err)
		}
	case <-time.After(waitLimit):
		fail(t, errors.New("a watch of all keys has not received the last revision"))
	}
	return slices.Concat(reports, watchers.Reports())
}

func injectFault(ctx context.Context, f fault, c *cluster, baseTime time.Time) (report.FailpointInjection, error) {
	injection := report.FailpointInjection{Name: f.name}
	if err := c.awaitTraffic(ctx); err != nil {
		return injection, fmt.Errorf("before the fault: %w", err)
	}
	injection.Start = time.Since(baseTime)
	if err := f.inject(ctx, c); err != nil {
		return injection, fmt.Errorf("during the fault: %w", err)
	}
	injection.End = time.Since(baseTime)
	if err := c.awaitTraffic(ctx); err != nil {
		return injection, fmt.Errorf("after the fault: %w", err)
	}
	return injection, nil
}

// complain marks the test as failed, and prints the reason in the form that "run" shows.
func complain(t *testing.T, err error) {
	for line := range strings.SplitSeq(err.Error(), "\n") {
		fmt.Println("problem:", line)
	}
	t.Fail()
}

func fail(t *testing.T, err error) {
	complain(t, err)
	t.FailNow()
}
