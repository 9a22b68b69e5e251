package robustness

// Judges a recorded history with etcd's validations.

import (
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
)

const linearizationLimit = 5 * time.Minute // as in etcd's own test

type history struct {
	scenario scenario
	clients  []report.ClientReport
	log      []entry
}

func (h history) validate(lg *zap.Logger, requests []model.EtcdRequest) validate.RobustnessResult {
	config := validate.Config{ExpectRevisionUnique: h.scenario.Traffic.ExpectUniqueRevision()}
	return validate.ValidateAndReturnVisualize(lg, config, h.clients, requests, linearizationLimit)
}

// verdict is stricter than result.Error, which accepts a validation that was skipped.
func verdict(result validate.RobustnessResult) error {
	check := func(name string, r validate.Result) error {
		switch r.Status {
		case validate.Success:
			return nil
		case validate.Unknown:
			return fmt.Errorf("validation %s: skipped", name)
		}
		return fmt.Errorf("validation %s: %s", name, r)
	}
	return errors.Join(check("assumptions", result.Assumptions), check("linearization", result.Linearization.Result),
		check("watch", result.Watch), check("serializable", result.Serializable))
}

// requireValid fails the test unless all validations succeed. A failure leaves etcd's kind of report.
func (h history) requireValid(t *testing.T, lg *zap.Logger) {
	logDir, reportDir := t.TempDir(), filepath.Join(*workDir, "report")
	requests, err := persistedRequests(h.log, logDir)
	require.NoError(t, err)
	files, err := report.NewTestReport(lg, reportDir, map[string]string{"log": logDir},
		&report.TrafficDetail{ExpectUniqueRevision: h.scenario.Traffic.ExpectUniqueRevision()})
	require.NoError(t, err)
	files.SetClientReports(h.clients)
	panicked := true // the watch validation panics on an event beyond the end of the log
	defer func() { assert.NoError(t, files.Finalize(t.Failed(), panicked)) }()

	begun := time.Now()
	result := h.validate(lg, requests)
	fmt.Printf("note: validated in %.1f s\n", time.Since(begun).Seconds())
	panicked = false
	if linearization := result.Linearization; linearization.Status == validate.Failure {
		files.SetVisualizer(func(_ *zap.Logger, path string) error {
			return porcupine.VisualizePath(linearization.Model, linearization.Info, path)
		})
	}
	if err = verdict(result); err != nil {
		fail(t, err)
	}
}

// requireTraffic fails the test if the validations had almost nothing to check.
func (h history) requireTraffic(t *testing.T) {
	var succeeded, failed, pastReads, events int
	for _, client := range h.clients {
		events += client.WatchEventCount()
		for _, operation := range client.KeyValue {
			request, response := operation.Input.(model.EtcdRequest), operation.Output.(model.MaybeEtcdResponse)
			if response.Error != "" {
				failed++
				continue
			}
			succeeded++
			if request.Type == model.Range && request.Range.Revision != 0 && response.Range != nil {
				pastReads++
			}
		}
	}
	counts := fmt.Sprintf("%d requests, %d without a result, %d reads of past revisions, %d watch events",
		succeeded+failed, failed, pastReads, events)
	fmt.Println("note:", counts)

	readsThePast := !reflect.DeepEqual(h.scenario.Traffic, traffic.EtcdDelete) // that profile only writes
	if succeeded < revisionsPerPhase || events < revisionsPerPhase || (readsThePast && pastReads == 0) {
		fail(t, fmt.Errorf("too little traffic: %s", counts))
	}
}

// requireSensitive shows that the validations depend on the collected log.
func (h history) requireSensitive(t *testing.T) {
	if verdict(history{scenario: h.scenario}.validate(zap.NewNop(), nil)) == nil {
		fail(t, errors.New("self-check: validations that were skipped for lack of a log are accepted"))
	}

	// The linearization consults the log for requests without a result, so those must stay.
	acknowledged := h.acknowledgedValues()
	log := slices.Clone(h.log)
	for i, emptied := 0, 0; i < len(log) && emptied < 10; i++ {
		var r pb.InternalRaftRequest
		require.NoError(t, proto.Unmarshal(log[i].request, &r))
		if r.Put != nil && acknowledged[model.ToValueOrHash(string(r.Put.Value))] {
			log[i].request = nil
			emptied++
		}
	}
	requests, err := persistedRequests(log, t.TempDir())
	require.NoError(t, err)
	result := h.validate(zap.NewNop(), requests)
	if result.Watch.Status != validate.Failure || result.Serializable.Status != validate.Failure {
		fail(t, fmt.Errorf("self-check: with ten emptied log entries, watch is %q and serializable is %q",
			result.Watch, result.Serializable))
	}
}

// acknowledgedValues returns the values of the successful puts. Each put has a unique value.
func (h history) acknowledgedValues() map[model.ValueOrHash]bool {
	values := map[model.ValueOrHash]bool{}
	for _, client := range h.clients {
		for _, operation := range client.KeyValue {
			request, response := operation.Input.(model.EtcdRequest), operation.Output.(model.MaybeEtcdResponse)
			if request.Type == model.Txn && response.Error == "" {
				for _, part := range request.Txn.OperationsOnSuccess {
					values[part.Put.Value] = true
				}
			}
		}
	}
	return values
}
