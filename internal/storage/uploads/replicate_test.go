package uploads

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/rpctest"
)

// TestReplicaTakeover loses a node during processing. Another must take over, and the first must
// drop its files when it returns.
func TestReplicaTakeover(t *testing.T) {
	t.Parallel()
	w, ctx := newFixture(t), t.Context()
	first, second := w.open(t), w.openAs(t, "n2", "others")
	first.ReplicaCandidates = func() []string { return []string{"nobody", "n2"} }
	first.Open = func(_ context.Context, node string) (net.Conn, error) {
		if node != "n2" {
			return nil, net.ErrClosed
		}
		local, remote := net.Pipe()
		go second.Handle(Service, remote)
		return local, nil
	}
	file := song(t)
	id := w.upload(t, first, file)
	if first.replicateNext(ctx); len(second.replicas) > 0 {
		t.Error("the file was replicated without a delay")
	}
	w.now = w.now.Add(replicateDelay)
	first.replicateNext(ctx)
	if f, _ := first.nextUnreplicated(); f != nil || len(second.replicas) != 1 || len(second.files) > 0 {
		t.Fatalf("%+v, %+v", f, second.replicas)
	}
	w.now = w.now.Add(replicaCheckInterval)
	first.replicateNext(ctx)
	if f, _ := first.nextUnreplicated(); f != nil {
		t.Error("the existing replica was not recognized")
	}
	for _, f := range second.evict(1) { // as if the space were needed
		f.remove()
	}
	w.now = w.now.Add(replicaCheckInterval)
	first.replicateNext(ctx)
	if got, err := os.ReadFile(second.replicas[id].path + fileExt); err != nil || !bytes.Equal(got, file) {
		t.Errorf("received %d of %d bytes, %v", len(got), len(file), err)
	}

	second = w.openAs(t, "n2", "others") // it is restarted
	for _, wait := range []time.Duration{0, nodeLostAfter} {
		if len(second.replicas) != 1 || len(second.files) > 0 {
			t.Fatalf("after %v: %+v, %+v", wait, second.replicas, second.files)
		}
		w.now = w.now.Add(wait)
		assert.NoError(t, second.takeOverLost(ctx))
	}
	before := first.files[id].Video.Session
	stop := startProcessing(t, second)
	if reason := <-w.made; reason != "" {
		t.Error(reason)
	}
	stop()
	if of := w.uploads[id]; of.Node != "n2" || of.Session == before {
		t.Errorf("%+v", of)
	}
	first = w.open(t) // it is back
	f, l := first.reserveNext()
	assert.NoError(t, first.process(ctx, f, l))
	if left, err := os.ReadDir(first.Folder); err != nil || len(left) > 0 || !slices.Contains(w.removed, before) {
		t.Errorf("%d files remain; removed recordings: %q, %v", len(left), w.removed, err)
	}
}

func TestUnusedReplicasAreRemoved(t *testing.T) {
	t.Parallel()
	w, ctx := newFixture(t), t.Context()
	u := w.openAs(t, "n2", "others")
	made, gone, kept := w.addReplica(t, u), w.addReplica(t, u), w.addReplica(t, u)
	_, _ = w.FinishUpload(ctx, made, catalog.Recording{})
	w.mu.Lock()
	delete(w.videos, gone)
	w.mu.Unlock()
	if err := u.takeOverLost(ctx); err != nil || len(u.replicas) != 1 || u.replicas[kept] == nil {
		t.Errorf("%+v, %v", u.replicas, err)
	}
}

// TestEviction checks that spare files are evicted for a new upload only as needed, and not at all
// if that would not suffice.
func TestEviction(t *testing.T) {
	t.Parallel()
	w, ctx := newFixture(t), t.Context()
	u := w.open(t)
	var kept []string // by age
	for i := range 4 {
		w.now = w.now.Add(time.Second)
		id := w.upload(t, u, fakeMP4(100))
		if f := u.files[id]; i%2 == 0 {
			f.Failed = w.now
		} else {
			u.replicas[id] = f
			delete(u.files, id)
		}
		kept = append(kept, id)
	}
	for _, tt := range []struct {
		free, size int64
		want       error
		left       int
	}{
		{200, 301, ErrNoSpace, 4},
		{0, 10, ErrNoSpace, 4}, // the disk is full, so the shortfall is unknown
		{200, 100, nil, 4},
		{350, 200, nil, 2}, // of which 100 are still to come
		{1, 200, ErrNoSpace, 2},
	} {
		w.free = tt.free
		if _, err := u.Begin(ctx, 7, tt.size, catalog.NewUpload{ChannelID: 7, Name: "A film"}); !errors.Is(err, tt.want) {
			t.Errorf("%+v: %v", tt, err)
		}
		for i, id := range kept {
			_, err := os.Stat(filepath.Join(u.Folder, id+fileExt))
			if exists := u.files[id] != nil || u.replicas[id] != nil; exists != (i >= 4-tt.left) || exists != (err == nil) {
				t.Errorf("%+v: file %d exists: %v, %v", tt, i, exists, err)
			}
		}
	}
}

// The framing is that of release 9f09750f.
func TestReplicaWireFormat(t *testing.T) {
	t.Parallel()
	w, data := newFixture(t), song(t)
	first, second := w.open(t), w.openAs(t, "n2", "others")
	f := first.files[w.upload(t, first, data)]
	note := f.Metadata
	note.Of = first.Self
	text, err := json.Marshal(&note)
	assert.NoError(t, err)
	request, reply := string(text)+"\n"+string(data), "go on\nhas it\n"
	open := rpctest.Peer(t, "upload", request, reply)
	first.Open = func(ctx context.Context, node string) (net.Conn, error) { return open(ctx, node, Service) }
	if err := first.sendReplica(t.Context(), "n2", f, f.Metadata); err != nil {
		t.Error(err)
	}
	rpctest.CheckHandler(t, second.Handle, request, reply)
	rpctest.CheckHandler(t, second.Handle, request, "has it\n")
}

// Each node times the owner's absence separately, so another node can mark an upload as failed
// before the node with the replica is due to take it over.
func TestReplicaOfFailedUpload(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		ownerAlive   bool
		ownerReturns bool // during the takeover
		wantNode     string
		wantFile     bool
	}{
		"deleted if the owner is reachable":      {ownerAlive: true, wantNode: "n1"},
		"taken over if the owner is unreachable": {wantNode: "n2", wantFile: true},
		"kept if the owner returns too late":     {ownerReturns: true, wantNode: "n2", wantFile: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newFixture(t)
			u := w.openAs(t, "n2", "others")
			id := w.addReplica(t, u)
			u.Alive = func(string) bool { return tt.ownerAlive || tt.ownerReturns && w.uploads[id].Node == "n2" }
			w.set(id, catalog.ProcessingFailed, "failed")
			for _, wait := range []time.Duration{0, nodeLostAfter - time.Millisecond, checkInterval} {
				w.now = w.now.Add(wait)
				assert.NoError(t, u.takeOverLost(t.Context()))
			}
			if got := w.uploads[id].Node; got != tt.wantNode {
				t.Errorf("the upload belongs to %q, want %q", got, tt.wantNode)
			}
			if _, err := os.Stat(filepath.Join(u.Folder, id+fileExt)); (err == nil) != tt.wantFile {
				t.Errorf("file exists: %t, want %t", err == nil, tt.wantFile)
			}
		})
	}
}

// addReplica gives u a replica of a new upload that belongs to node n1, and returns its UUID.
func (w *fixture) addReplica(t *testing.T, u *Uploads) string {
	t.Helper()
	id := w.upload(t, u, fakeMP4(100))
	u.replicas[id] = u.files[id]
	delete(u.files, id)
	u.replicas[id].Of = "n1"
	w.uploads[id] = catalog.Upload{Video: id, Node: "n1"}
	return id
}
