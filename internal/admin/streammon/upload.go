package streammon

import (
	"cmp"
	"context"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/partial"
	"shoal/internal/sys/retry"
)

// A node at a venue uploads its recordings to its "public server" on the Internet. This file
// reports the progress of that upload. A node's copy of a recording is "short" if another node has
// more of it, and a node "registers" a finished copy in the replicated state. A replay is "partial"
// if its remainder is only on an unreachable node.

// uploadTimeout is how long a page waits for the server's progress.
const uploadTimeout = 2 * time.Second

const (
	// markInterval is how often the leader looks for partial replays.
	markInterval = 10 * time.Second
	// recentRecordings is how many of the newest recordings it checks, because only a recent one can
	// still be on its way.
	recentRecordings = 500
)

// replayUpload is the progress of a replay on its way to the public server.
type replayUpload struct {
	Server    string `json:"server" doc:"The public server's name."`
	Done      bool   `json:"done"`
	Percent   *int   `json:"percent" doc:"Null if the server cannot be asked."`
	Connected bool   `json:"connected" doc:"The server and a node with the whole replay can reach each other."`
	Held      bool   `json:"held" doc:"The upload waits for the main line."`
}

// progress is how much of one recording the server has.
type progress struct {
	bytes   int64 // of the whole recording; positive
	percent *int  // nil if unknown
}

// upload returns the progress of a broadcast's recordings. It returns nil if there is nothing to upload.
func (m *Monitor) upload(ctx context.Context, parts []part) *replayUpload {
	server := cmp.Or(m.PublicServer(), m.o.Self) // this node may be the server
	isServer := server == m.o.Self
	u := &replayUpload{
		Server:    m.o.Nodes.NameOf(server),
		Connected: isServer || m.o.Agent.Alive(server),
		Held:      m.o.OnSpareLine(),
	}
	deadline := time.Now().Add(uploadTimeout)
	var all []progress
	anyShort := false
	for _, p := range parts {
		switch {
		// Each part is one session of the broadcast. This one has no replay.
		case p.recording == "":
			continue
		case p.bytes > 0 && m.o.Replicas.HasWhole(p.recording, server, p.bytes):
			// The server has the whole recording. p.bytes is set only for a session that ended by
			// rolling over into the next. Only the ingest node does that, so the size is final, and
			// the recording's index need not be read.
			all = append(all, progress{bytes: p.bytes, percent: new(100)})
			continue
		// This node is the public server. Only a recording of which another node has more (a
		// "short" one) is still being uploaded.
		case isServer:
			if !m.o.Replicas.IsShort(ctx, p.recording) {
				continue
			}
			anyShort = true
			u.Connected = u.Connected && len(m.o.Replicas.Holders([]string{p.recording})) > 0
		}
		if found, ok := m.progressOf(ctx, p.recording, server, deadline); ok {
			all = append(all, found)
		}
	}
	hasEverythingHere := isServer && !anyShort
	if len(all) == 0 || hasEverythingHere {
		return nil
	}
	u.Percent = totalPercent(all)
	u.Done = u.Percent != nil && *u.Percent == 100
	return u
}

// progressOf returns how much of a recording the server has, or false if the server does not need
// the recording. It waits for the server's reply until the deadline. Without a reply, the progress
// is 100% if the server has registered a copy of the full size, and is otherwise unknown.
func (m *Monitor) progressOf(ctx context.Context, session, server string, deadline time.Time) (progress, bool) {
	t, ok := m.o.Replicas.TransferTo(ctx, session, server, m.o.Lives.AwaitsCommit(session))
	p := progress{bytes: t.Bytes()}
	if t.SeemsDone {
		p.percent = new(100)
	}
	if ok && m.o.Agent.Alive(server) {
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		if a, err := m.ask(ctx, server, query{Session: session}); err == nil {
			p.percent = new(t.Percent(a.Stored))
		}
	}
	return p, ok
}

// totalPercent weights the progress of recordings by size, and counts unknown progress as none. It
// returns nil if some progress is unknown and all the other recordings are complete.
func totalPercent(all []progress) *int {
	var totalBytes, weightedPercent int64
	var anyUnknown, anyKnownUnfinished bool
	for _, p := range all {
		totalBytes += p.bytes
		if p.percent == nil {
			anyUnknown = true
			continue
		}
		weightedPercent += p.bytes * int64(*p.percent)
		anyKnownUnfinished = anyKnownUnfinished || *p.percent < 100
	}
	if anyUnknown && !anyKnownUnfinished {
		return nil
	}
	return new(int(weightedPercent / totalBytes))
}

// Uploads counts this node's recordings that the public server does not have in full.
func (m *Monitor) Uploads(ctx context.Context) (n int) {
	server := m.PublicServer()
	if server == "" {
		return 0
	}
	askCtx, cancel := context.WithTimeout(ctx, uploadTimeout)
	defer cancel()
	for _, session := range m.o.Replicas.Unconfirmed(server) {
		t, ok := m.o.Replicas.TransferTo(ctx, session, server, m.o.Lives.AwaitsCommit(session))
		if !ok {
			continue
		}
		// SeemsDone means that the server has registered a copy of the full size. A copy that is
		// registered with another size may still be complete, so ask the server what it has.
		done := t.SeemsDone
		if t.Registered && m.o.Agent.Alive(server) {
			if a, err := m.ask(askCtx, server, query{Session: session}); err == nil {
				done = t.Percent(a.Stored) == 100
			}
		}
		if !done {
			n++
		}
	}
	// Viewers with a safety delay may still be watching a broadcast that has ended here. The server
	// may need its last seconds even if it has no replay, so that counts as an upload.
	if m.o.Lives.EndDelayed() {
		return max(n, 1)
	}
	return n
}

// IsPartial reports whether this node can play only a part of a replay, because the rest is on a
// node that it cannot reach.
func (m *Monitor) IsPartial(ctx context.Context, v *catalog.Video) bool {
	return !v.IsLive && slices.ContainsFunc(v.Recordings, func(r catalog.Recording) bool { return m.isPartial(ctx, r) })
}

// isPartial reports whether this node's copy of a recording is short and no reachable node has a
// complete one, or whether the broadcast ended while its ingest node was lost.
func (m *Monitor) isPartial(ctx context.Context, r catalog.Recording) bool {
	replicas := m.o.Replicas
	// Better reports whether a reachable node has a complete copy that this node lacks.
	isAvailable := replicas.HasWhole(r.Session, m.o.Self, r.Bytes) || replicas.Better(r.Session)
	if !isAvailable && replicas.IsShort(ctx, r.Session) {
		return true
	}
	return m.endedWithoutIngest(ctx, r.Session)
}

// MarkPartialReplays records which replays are partial, until ctx ends. Remote instances show a
// notice in the description of a marked replay. Only the cluster's leader updates the marks.
func (m *Monitor) MarkPartialReplays(ctx context.Context, leads, hasPeers func() bool) {
	marks := partial.New(m.o.Proposer, m.o.Reader)
	for range retry.Every(ctx, markInterval) {
		if !leads() {
			continue
		}
		// Without peers no new replay can be partial, so only those already marked are checked.
		recentCount := 0
		if hasPeers() {
			recentCount = recentRecordings
		}
		if err := marks.Update(ctx, recentCount, func(r catalog.Recording) bool { return m.isPartial(ctx, r) }); err != nil {
			m.o.Log.Debug("failed to mark partial replays", "error", err)
		}
	}
}

// endedWithoutIngest reports whether a broadcast's ingest node was lost and has not been heard of
// since. The catalog then knows only the part that another node recorded.
// A final report, or a registered copy of the recording, shows that the ingest node has been back.
func (m *Monitor) endedWithoutIngest(ctx context.Context, session string) bool {
	reports, _ := m.problems.reports(ctx, session) // an error must not keep the replay from playing
	if slices.ContainsFunc(reports, func(r report) bool { return r.Final }) {
		return false
	}
	return slices.ContainsFunc(reports, func(r report) bool {
		return r.LostNode != "" && !m.o.Agent.Alive(r.LostNode) && !m.o.Replicas.IsRegistered(session, r.LostNode)
	})
}
