package robustness

// The list of scenarios: etcd's traffic profiles and cluster settings, combined with the faults.

import (
	"testing"

	"go.etcd.io/etcd/tests/v3/robustness/failpoint"
	"go.etcd.io/etcd/tests/v3/robustness/scenarios"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
)

type scenario struct {
	scenarios.TestScenario
	fault     fault
	selfCheck bool
	star      bool // see star_test.go
}

// allScenarios has the same names in every call, but etcd chooses timeouts and snapshot settings at random.
func allScenarios(t *testing.T) (all []scenario) {
	exploratory := scenarios.Exploratory(t)
	selfCheck := combine(exploratory[0], kill)[0]
	selfCheck.Name, selfCheck.selfCheck = "self-check", true
	all = append(all, selfCheck)

	for _, base := range exploratory {
		if base.Cluster.ClusterSize == 1 {
			all = append(all, combine(base, kill, upgrade, switching)...)
			continue
		}
		// The network faults drop bytes in a proxy. Without TLS, that would corrupt messages.
		plain := base
		plain.Name += "/Plain"
		plain.Cluster.IsPeerTLS, plain.Cluster.PeerProxy = false, false
		all = append(all, combine(plain, kill, replace, upgrade, switching)...)
		all = append(all, onStar(base)...)

		base.Name += "/TLS"
		all = append(all, combine(base, kill, replace, upgrade, switching, blackhole, delay, drop)...)
		base.Cluster.ServerConfig.SnapshotCount, base.Cluster.ServerConfig.SnapshotCatchUpEntries = 50, 100
		all = append(all, combine(base, snapshot)...)
	}

	// These reproduce past bugs of etcd. A kill replaces the failpoints that need gofail.
	for _, base := range scenarios.Regression(t) {
		f := kill
		if base.Failpoint == failpoint.BlackholeUntilSnapshot {
			f = snapshot
		}
		all = append(all, combine(base, f)...)
	}
	return all
}

func combine(base scenarios.TestScenario, faults ...fault) (combined []scenario) {
	base.Cluster.GoFailEnabled = false
	for _, f := range faults {
		// A minimal rate would fail on a busy machine. awaitTraffic and requireTraffic count requests instead.
		keyValue := *base.Profile.KeyValue
		keyValue.MinimalQPS = 0
		// A switch of three members lasts half a minute. At the high rate, its validation would take minutes.
		if f.name == switching.name && base.Cluster.ClusterSize > 1 {
			keyValue.MaximalQPS = traffic.KeyValueMedium.MaximalQPS
		}
		s := scenario{TestScenario: base, fault: f}
		s.Name += "/" + f.name
		s.Profile.KeyValue = &keyValue
		combined = append(combined, s)
	}
	return combined
}
