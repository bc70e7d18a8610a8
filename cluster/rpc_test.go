package cluster

import (
	"bytes"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"shoal/cluster/fsm"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// entry returns a log entry stamped with a term.
func entry(t testing.TB, n *Node, index, term, stamped uint64, c state.Command) *raft.Log {
	t.Helper()
	data, err := n.reg.Encode(c, time.Now())
	assert.NoError(t, err)
	return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: data, Extensions: stamp{7, stamped}.bytes()}
}

// TestEntryFromAnotherTermIsSkipped checks that a late entry is not applied and blocks nothing.
func TestEntryFromAnotherTermIsSkipped(t *testing.T) {
	n := start(t, t.TempDir())
	set(t, n, "a", "1")
	w := &watchedFSM{n.machine, n.watchdog, n.pending, snapshotStore{n}}
	at, term := n.machine.Applied(), n.raft.CurrentTerm()
	s, result, ok := n.pending.register(term)
	if !ok {
		t.Fatal("cannot register a waiter")
	}
	late := entry(t, n, at+2, term+1, term, put{"a", "too late"})
	late.Extensions = s.bytes()
	results := w.ApplyBatch([]*raft.Log{
		entry(t, n, at+1, term, term, put{"a", "2"}), late, entry(t, n, at+3, term+1, term+1, put{"b", "3"}),
	})
	for i, want := range []error{nil, state.ErrUnavailable, nil} {
		if r := results[i].(fsm.Result); !errors.Is(r.Err, want) {
			t.Errorf("result %d is %+v", i, r)
		}
	}
	if r := <-result; !errors.Is(r.Err, state.ErrUnavailable) {
		t.Errorf("the waiter got %+v", r)
	}
	if get(t, n, "a") != "2" || get(t, n, "b") != "3" || late.Type != raft.LogCommand {
		t.Errorf("values = %q and %q", get(t, n, "a"), get(t, n, "b"))
	}
	// A skipped entry at the end of the log must not block readers either.
	w.ApplyBatch([]*raft.Log{entry(t, n, at+4, term+1, term, put{"a", "too late"})})
	if err := n.awaitApplied(t.Context(), at+4); err != nil {
		t.Error(err)
	}
	err := n.store.StoreLogs([]*raft.Log{ // store the same entries in the log
		entry(t, n, at+1, term, term, put{"a", "2"}), late, entry(t, n, at+3, term+1, term+1, put{"b", "3"}), entry(t, n, at+4, term+1, term, put{"a", "too late"}),
	})
	assert.NoError(t, err)
	if index, err := n.lastCommand(at + 4); err != nil || index != at+3 {
		t.Errorf("the last command is %d of %d (%v)", index, at+4, err)
	}
	if n.machine.Applied() != at+3 {
		t.Errorf("the state is at %d", n.machine.Applied())
	}
}

func TestWaiterLimit(t *testing.T) {
	p := newPendingProposals()
	var last stamp
	for range maxPending {
		s, _, ok := p.register(1)
		if !ok {
			t.Fatal("a waiter below the limit was refused")
		}
		last = s
	}
	if _, _, ok := p.register(1); ok {
		t.Error("a waiter above the limit was accepted")
	}
	p.unregister(last)
	if _, _, ok := p.register(1); !ok {
		t.Error("a removed waiter's slot was not freed")
	}
}

// sendRequest sends an RPC to a node as a peer would.
func sendRequest(t *testing.T, n *Node, q ...[]byte) (response, error) {
	t.Helper()
	near, far := net.Pipe()
	go n.serve("other", far)
	defer near.Close()
	assert.NoError(t, send(near, q...))
	raw, err := receive(near, maxResponseSize)
	assert.NoError(t, err)
	return parseResponse(raw)
}

func TestRequests(t *testing.T) {
	n := start(t, t.TempDir())
	set(t, n, "a", "1")
	term := n.raft.CurrentTerm()
	good := entry(t, n, 0, 0, 0, put{"a", "2"}).Data
	for name, c := range map[string]struct {
		q    [][]byte
		want error
	}{
		"index":                     {[][]byte{{requestIndex}}, nil},
		"room":                      {[][]byte{{requestDiskSpace}}, nil},
		"proposal":                  {[][]byte{{requestPropose}, stamp{1, term}.bytes(), good}, nil},
		"of another term":           {[][]byte{{requestPropose}, stamp{2, term - 1}.bytes(), good}, state.ErrUnavailable},
		"of a later term":           {[][]byte{{requestPropose}, stamp{2, term + 1}.bytes(), good}, state.ErrUnavailable},
		"undecodable command":       {[][]byte{{requestPropose}, stamp{3, term}.bytes(), []byte("{}")}, state.ErrUnavailable},
		"empty command":             {[][]byte{{requestPropose}, stamp{3, term}.bytes()}, state.ErrUnavailable},
		"unknown membership change": {[][]byte{{requestServer, '?'}, []byte("x")}, state.ErrUnknownOutcome},
		"unknown request":           {[][]byte{{'?'}}, state.ErrUnavailable},
	} {
		t.Run(name, func(t *testing.T) {
			resp, err := sendRequest(t, n, c.q...)
			if !errors.Is(err, c.want) {
				t.Errorf("%+v, %v", resp, err)
			}
			if name == "index" && (resp.index != n.Index() || resp.term != term) {
				t.Errorf("response %+v, want index %d and term %d", resp, n.Index(), term)
			}
		})
	}
	if v := get(t, n, "a"); v != "2" || n.Err() != nil {
		t.Errorf("value = %q (%v)", v, n.Err())
	}
}

func TestMessageSizeLimit(t *testing.T) {
	for name, raw := range map[string]string{
		"nothing":      "",
		"cut short":    "\x00\x00\x00\x05abcd",
		"empty":        "\x00\x00\x00\x00",
		"too long":     "\x00\x00\x00\x0babcdefghijk",
		"far too long": "\xff\xff\xff\xff",
	} {
		if b, err := receive(strings.NewReader(raw), 10); err == nil {
			t.Errorf("%s: %q", name, b)
		}
	}
	if b, err := receive(strings.NewReader("\x00\x00\x00\x02ab"), 10); err != nil || string(b) != "ab" {
		t.Errorf("%q, %v", b, err)
	}
}

// FuzzResponse parses arbitrary responses.
func FuzzResponse(f *testing.F) {
	for _, s := range []string{"\x00\x00\x00\x11d0123456789abcdef", "\x00\x00\x00\x04nwhy", "\x00\x00\x00\x04uwhy", "\x00\x00\x00\x01d", "\x00\x00\x00\x00"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		raw, err := receive(bytes.NewReader(b), maxResponseSize)
		if err != nil {
			return
		}
		if len(raw) == 0 || len(raw) > maxResponseSize {
			t.Fatalf("%d bytes", len(raw))
		}
		resp, err := parseResponse(raw)
		if err == nil && !bytes.Equal(raw[1:], stamp{resp.index, resp.term}.bytes()) {
			t.Errorf("%q is %+v", raw, resp)
		}
		if err != nil && !errors.Is(err, state.ErrUnavailable) && !errors.Is(err, state.ErrUnknownOutcome) {
			t.Errorf("%q: %v", raw, err)
		}
	})
}

// FuzzRequest checks that no request can break a node.
func FuzzRequest(f *testing.F) {
	n := start(f, f.TempDir())
	good := entry(f, n, 0, 0, 0, put{"a", "2"}).Data
	f.Add(append(append([]byte{requestPropose}, stamp{1, n.raft.CurrentTerm()}.bytes()...), good...))
	for _, s := range []string{"i", "r", "sa", "sax", "s?x", "st-", "p", "p0123456789abcdef{}", "?"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, q []byte) {
		if len(q) < 2 || q[0] == requestServer && strings.ContainsRune("apdrt", rune(q[1])) {
			return // tested elsewhere, and would cost the node its quorum
		}
		if _, err := n.handleRequest(t.Context(), q); err != nil && !errors.Is(err, state.ErrUnavailable) && !errors.Is(err, state.ErrUnknownOutcome) {
			t.Errorf("%q: %v", q, err)
		}
		if err := n.Err(); err != nil {
			t.Fatalf("request %q broke the node: %v", q, err)
		}
	})
}
