package robustness

// The watch and serializable validations replay the cluster's whole Raft log. moat keeps only the
// end of its log, so this file collects the entries during the run, and writes them in etcd's format.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/raft/v3/raftpb"
)

// In Raft, an index and a term identify an entry and all entries before it.
type entryID struct{ index, term uint64 }

type entry struct {
	entryID
	previousTerm uint64
	request      []byte // an InternalRaftRequest, or empty
}

// A logCollector gathers every entry that any member has written, committed or not.
type logCollector struct {
	dataDirs []string
	newest   map[string]*os.File // by data directory: the segment that the member is writing
	entries  map[entryID]entry
	stop     chan struct{}
	stopped  chan error
}

func collectLog(dataDirs []string) *logCollector {
	c := &logCollector{
		dataDirs: dataDirs,
		newest:   map[string]*os.File{},
		entries:  map[entryID]entry{},
		stop:     make(chan struct{}),
		stopped:  make(chan error, 1),
	}
	go func() { c.stopped <- c.follow() }()
	return c
}

// follow looks for new segments. moat overwrites a trimmed segment only when a later one is full,
// which takes hundreds of writes. This process makes those writes, so a slow machine delays both.
func (c *logCollector) follow() error {
	for last := false; !last; {
		select {
		case <-c.stop:
			last = true
		case <-time.After(20 * time.Millisecond):
		}
		for _, dir := range c.dataDirs {
			if err := c.openNewSegments(dir); err != nil {
				return err
			}
		}
	}
	return nil
}

// openNewSegments reads each segment that has a successor, and keeps the newest open. The open file
// stays readable when moat renames it to a spare segment, or when a fault deletes the directory.
func (c *logCollector) openNewSegments(dir string) error {
	paths, err := filepath.Glob(filepath.Join(datadir.ToWALDir(dir), "*.seg"))
	if err != nil {
		return err
	}
	if file := c.newest[dir]; file != nil && len(paths) > 0 && isAtItsPath(file) {
		paths = paths[slices.Index(paths, file.Name())+1:]
	}
	for _, path := range paths {
		file, err := os.Open(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err = errors.Join(err, c.readNewest(dir)); err != nil {
			return err
		}
		c.newest[dir] = file
	}
	return nil
}

func isAtItsPath(file *os.File) bool {
	opened, _ := file.Stat()
	named, _ := os.Stat(file.Name())
	return os.SameFile(opened, named)
}

func (c *logCollector) readNewest(dir string) error {
	file := c.newest[dir]
	if file == nil {
		return nil
	}
	defer file.Close()
	segment, err := io.ReadAll(io.NewSectionReader(file, 0, math.MaxInt64))
	if err != nil {
		return err
	}
	entries, err := segmentEntries(segment)
	if err != nil {
		return fmt.Errorf("%s: %w", file.Name(), err)
	}
	return c.add(entries)
}

// readEtcdWAL adds the entries of etcd's WAL, if the directory has one. etcd trims only after 320 MB.
func (c *logCollector) readEtcdWAL(dir string) error {
	if files, _ := filepath.Glob(filepath.Join(datadir.ToWALDir(dir), "*.wal")); len(files) == 0 {
		return nil
	}
	_, stored, err := report.ReadWAL(zap.NewNop(), dir)
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	var entries []entry
	var previous entryID
	for _, s := range stored {
		e := entry{entryID: entryID{s.GetIndex(), s.GetTerm()}, previousTerm: previous.term}
		if s.GetType() == raftpb.EntryNormal {
			e.request = s.Data
		}
		if e.index == previous.index+1 { // otherwise the member has received a snapshot
			entries = append(entries, e)
		}
		previous = e.entryID
	}
	return c.add(entries)
}

func (c *logCollector) add(entries []entry) error {
	for _, e := range entries {
		if !isModeled(e.request) {
			e.request = nil
		}
		other, known := c.entries[e.entryID]
		if known && (other.previousTerm != e.previousTerm || !bytes.Equal(other.request, e.request)) {
			return fmt.Errorf("two different entries have index %d and term %d", e.index, e.term)
		}
		c.entries[e.entryID] = e
	}
	return nil
}

// isModeled reports whether etcd's model knows the request. The model panics on others.
func isModeled(request []byte) bool {
	var r pb.InternalRaftRequest
	return proto.Unmarshal(request, &r) == nil && (r.Put != nil || r.DeleteRange != nil || r.Txn != nil ||
		r.Compaction != nil || r.LeaseGrant != nil || r.LeaseRevoke != nil)
}

// finish returns the cluster's log from index 1. The members must have stopped.
func (c *logCollector) finish() ([]entry, error) {
	close(c.stop)
	err := <-c.stopped
	for _, dir := range c.dataDirs {
		err = errors.Join(err, c.readNewest(dir), c.readEtcdWAL(dir), c.readEtcdWAL(filepath.Join(dir, "etcd-backup")))
	}
	if err != nil {
		return nil, err
	}
	return c.lastLeadersLog()
}

// lastLeadersLog follows the entries back from the newest, which omits those that were replaced.
func (c *logCollector) lastLeadersLog() ([]entry, error) {
	var id entryID
	for other := range c.entries {
		if other.term > id.term || (other.term == id.term && other.index > id.index) {
			id = other
		}
	}
	log := make([]entry, id.index)
	for id.index > 0 {
		e, found := c.entries[id]
		if !found {
			return nil, fmt.Errorf("no member's log had entry %d of term %d", id.index, id.term)
		}
		log[id.index-1] = e
		id = entryID{id.index - 1, e.previousTerm}
	}
	return log, nil
}

// persistedRequests writes the log into a new data directory of etcd, for etcd's own parser.
func persistedRequests(log []entry, dir string) ([]model.EtcdRequest, error) {
	var entries []*raftpb.Entry
	for _, e := range log {
		entries = append(entries, &raftpb.Entry{Index: &e.index, Term: &e.term, Data: e.request})
	}
	wal.SegmentSizeBytes = 1 << 20 // instead of preallocating 64 MB
	w, err := wal.Create(zap.NewNop(), datadir.ToWALDir(dir), nil)
	if err != nil {
		return nil, err
	}
	err = w.Save(&raftpb.HardState{Commit: proto.Uint64(uint64(len(log)))}, entries)
	if err = errors.Join(err, w.Close()); err != nil {
		return nil, err
	}
	return report.PersistedRequests(zap.NewNop(), []string{dir})
}
