// Package libkv_test runs Docker's libkv, and with it etcd's own client of the v2 API, on the server at
// $ENDPOINT.
package libkv_test

import (
	"os"
	"testing"
	"time"

	"github.com/docker/libkv/store"
	"github.com/docker/libkv/store/etcd"
	"github.com/docker/libkv/testutils"
	"github.com/stretchr/testify/require"
)

const (
	waitMax = 30 * time.Second
	poll    = 20 * time.Millisecond
)

func dial(t *testing.T) store.Store {
	kv, err := etcd.New([]string{os.Getenv("ENDPOINT")}, &store.Config{ConnectionTimeout: waitMax})
	require.NoError(t, err)
	return kv
}

func next[T any](t *testing.T, from <-chan T) T {
	select {
	case found, open := <-from:
		require.True(t, open, "it has ended")
		return found
	case <-time.After(waitMax):
		require.FailNow(t, "nothing came")
		panic("not reached")
	}
}

// heard repeats a change until a watch tells of it: libkv does not say when its watch has begun.
func heard[T any](t *testing.T, from <-chan T, change func()) T {
	for end := time.Now().Add(waitMax); time.Now().Before(end); {
		change()
		select {
		case found, open := <-from:
			require.True(t, open, "the watch has ended")
			return found
		case <-time.After(5 * poll):
		}
	}
	require.FailNow(t, "the watch tells nothing")
	panic("not reached")
}

func values(pairs []*store.KVPair) (found []string) {
	for _, pair := range pairs {
		found = append(found, string(pair.Value))
	}
	return found
}

func TestItsOwnSuiteOfKeysListsAndTrees(t *testing.T) { testutils.RunTestCommon(t, dial(t)) }

func TestItsOwnSuiteOfAtomicChanges(t *testing.T) { testutils.RunTestAtomic(t, dial(t)) }

func TestAWatchFollowsAKey(t *testing.T) {
	kv := dial(t)
	require.NoError(t, kv.Put("leader", []byte("one"), nil))
	watch, err := kv.Watch("leader", nil)
	require.NoError(t, err)
	first := next(t, watch)
	require.Equal(t, "one", string(first.Value))
	second := heard(t, watch, func() { require.NoError(t, kv.Put("leader", []byte("two"), nil)) })
	require.Equal(t, "two", string(second.Value))
	require.Greater(t, second.LastIndex, first.LastIndex)

	require.NoError(t, kv.Put("leader", []byte("three"), nil))
	for string(second.Value) == "two" {
		second = next(t, watch)
	}
	require.Equal(t, "three", string(second.Value))
}

// As Swarm finds its hosts.
func TestAWatchOfATreeSeesAHostComeAndExpire(t *testing.T) {
	kv := dial(t)
	require.NoError(t, kv.Put("swarm/nodes", nil, &store.WriteOptions{IsDir: true}))
	watch, err := kv.WatchTree("swarm/nodes", nil)
	require.NoError(t, err)
	require.Empty(t, next(t, watch))
	join := func(name string, ttl time.Duration) {
		require.NoError(t, kv.Put("swarm/nodes/"+name, []byte(name), &store.WriteOptions{TTL: ttl}))
	}
	hosts := values(heard(t, watch, func() { join("a", time.Hour) }))
	require.Equal(t, []string{"a"}, hosts)

	join("b", time.Hour)
	for len(hosts) == 1 {
		hosts = values(next(t, watch))
	}
	require.Equal(t, []string{"a", "b"}, hosts)
	join("a", time.Second)
	for len(hosts) == 2 {
		hosts = values(next(t, watch))
	}
	require.Equal(t, []string{"b"}, hosts)
}

// lock waits for the lock; the locker comes when it is held.
func lock(t *testing.T, options store.LockOptions) <-chan store.Locker {
	locker, err := dial(t).NewLock("lock", &options)
	require.NoError(t, err)
	held := make(chan store.Locker, 1)
	go func() {
		defer close(held)
		if _, err := locker.Lock(nil); err == nil {
			held <- locker
		}
	}()
	return held
}

func TestALockIsRenewedAndGoesToTheNextWhenItsHolderIsSilent(t *testing.T) {
	kv := dial(t)
	holder := func() *store.KVPair {
		pair, err := kv.Get("lock")
		require.NoError(t, err)
		return pair
	}
	silence := make(chan struct{})
	next(t, lock(t, store.LockOptions{Value: []byte("one"), TTL: 4 * time.Second, RenewLock: silence}))
	taken := holder().LastIndex
	second := lock(t, store.LockOptions{Value: []byte("two")})
	require.Eventually(t, func() bool { return holder().LastIndex > taken }, waitMax, poll)
	require.Equal(t, "one", string(holder().Value))
	require.Empty(t, second)

	close(silence)
	locker := next(t, second)
	require.Equal(t, "two", string(holder().Value))
	require.NoError(t, locker.Unlock())
	_, err := kv.Get("lock")
	require.Equal(t, store.ErrKeyNotFound, err)
}
