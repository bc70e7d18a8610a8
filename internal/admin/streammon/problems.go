package streammon

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/sys/atomicfile"
)

// A "report" lists the problems that this node saw during one session of a broadcast. Reports
// belong in the replicated state, but writing every change would wear out SD cards. So an entry
// holds three versions: the current report, the "queued" one that is next to be written, and the
// "saved" one that has been written. Unsaved reports are also kept in a local file, to survive a
// restart. An entry is "closed" (its stream is "") once its session is no longer open on this node.

const (
	// A new kind of problem is saved at once. Counts and durations wait for saveInterval or the end
	// of the broadcast, to spare SD cards.
	saveInterval = 10 * time.Minute
	saveTimeout  = 2 * time.Second
	retryDelay   = 5 * time.Second
	// problemsFile holds the reports that are not in the replicated state, such as without quorum.
	problemsFile = "stream-problems.json"
	// maxUnsaved limits the reports of past broadcasts that wait to be saved.
	maxUnsaved = 100
)

// problemLog stores the problems of this node's broadcasts.
type problemLog struct {
	o Options

	mu      sync.Mutex
	entries []*entry // oldest first

	// Only save and writeFile use these.
	written []byte // the content of problemsFile
	retryAt time.Time
}

// entry is a report that may still change, or that is not saved yet.
type entry struct {
	report
	stream   media.LiveID // "" once the broadcast has left this node
	saved    report       // as it is in the replicated state
	queued   report       // as it was when it last became due
	queuedAt time.Time
}

// isClosed reports whether the entry's session is no longer open on this node.
func (e *entry) isClosed() bool { return e.stream == "" }

func (r report) equal(other report) bool { return reflect.DeepEqual(r, other) }

func openProblemLog(o Options) *problemLog {
	// "null" is the JSON for no reports, so no file is created until there is a report to write.
	l := &problemLog{o: o, written: []byte("null")}
	text, err := os.ReadFile(filepath.Join(o.DataDir, problemsFile))
	if err != nil {
		return l
	}
	l.written = text
	var unsaved []report
	if err := json.Unmarshal(text, &unsaved); err != nil {
		o.Log.Warn("failed to read the problems of earlier broadcasts", "error", err)
	}
	for _, r := range unsaved {
		l.entries = append(l.entries, &entry{report: r})
	}
	return l
}

// update copies the problems of the open broadcasts, and closes the reports of all others. It calls
// get for the last seconds of a broadcast that has ended.
func (l *problemLog) update(open []broadcast.Status, get func(media.LiveID) (broadcast.Status, bool)) {
	open = slices.DeleteFunc(slices.Clone(open), func(s broadcast.Status) bool { return s.RehearsalOf != "" })
	l.mu.Lock()
	entries := slices.Clone(l.entries)
	l.mu.Unlock()
	for _, e := range entries {
		if e.isClosed() { // only this goroutine writes stream and report
			continue
		}
		r, stream := e.report, e.stream
		// A session that is still open is taken off the list, which leaves only the new sessions
		// for the loop at the end.
		if i := slices.IndexFunc(open, func(s broadcast.Status) bool { return s.Session == r.Session }); i >= 0 {
			r.Problems, r.LostNode = open[i].Vitals.History, lostNode(&open[i], l.o.Self)
			open = slices.Delete(open, i, i+1)
		} else {
			status, _ := get(stream)
			r = closingReport(r, &status)
			stream = "" // closes the entry
		}
		l.mu.Lock()
		e.report, e.stream = r, stream
		l.mu.Unlock()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range open {
		s := &open[i]
		empty := report{Session: s.Session, ID: rand.Text()}
		e := &entry{report: empty, stream: s.ID, saved: empty, queued: empty, queuedAt: time.Now()}
		e.Problems, e.LostNode = s.Vitals.History, lostNode(s, l.o.Self)
		l.entries = append(l.entries, e)
	}
}

// closingReport completes the report of a session that is no longer open here, from its stream's
// current status. The session has ended, moved to another node, or rolled over.
func closingReport(r report, s *broadcast.Status) report {
	hasMoved := s.Session == r.Session && s.State.IsOpen()
	if s.Session == r.Session && len(s.Vitals.History) > 0 {
		r.Problems = s.Vitals.History
	} else if s.Session == broadcast.NextSession(r.Session) && len(s.Vitals.Cleared) > 0 {
		// After a rollover, the next session keeps this one's final problems in Cleared.
		r.Problems = s.Vitals.Cleared
	}
	// The report is final only if this node saw the session end as its ingest node. It did not if
	// the session has moved, or if this node only kept it open for an unreachable one (LostNode).
	r.Final = !hasMoved && r.LostNode == ""
	return r
}

// due queues the reports that should be saved now, and returns all queued reports that are not
// saved yet. queuedAny is true if this call has queued one. It also forgets the closed reports that
// are saved, and those that are older than the newest maxUnsaved closed ones.
func (l *problemLog) due() (pending map[*entry]report, queuedAny bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	pending = map[*entry]report{}
	closed := 0
	for i, e := range slices.Backward(l.entries) {
		if e.isClosed() {
			closed++
			if e.equal(e.saved) || closed > maxUnsaved {
				l.entries = slices.Delete(l.entries, i, i+1)
				continue
			}
		}
		hasNewKindOfProblem := len(e.Problems) > len(e.queued.Problems)
		isDue := e.isClosed() || hasNewKindOfProblem || time.Since(e.queuedAt) >= saveInterval
		if isDue && !e.equal(e.queued) {
			e.queued, e.queuedAt, queuedAny = e.report, time.Now(), true
		}
		if !e.queued.equal(e.saved) {
			pending[e] = e.queued
		}
	}
	return pending, queuedAny
}

// save stores the reports that are due. Those that the cluster cannot accept go to a file.
func (l *problemLog) save(ctx context.Context) {
	pending, queuedAny := l.due()
	// A newly queued report is tried at once. Those that have failed before wait until retryAt.
	if len(pending) == 0 || !queuedAny && time.Now().Before(l.retryAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	savedAny := false
	for e, r := range pending {
		// A broadcast that began without quorum is not in the catalog yet.
		if ok, _ := hasSession(ctx, l.o.Reader, r.Session); !ok {
			continue
		}
		text, err := json.Marshal(r)
		if err == nil {
			_, err = l.o.Proposer.Propose(ctx, putReport{Session: r.Session, ID: r.ID, Report: string(text)})
		}
		if err != nil {
			l.o.Log.Debug("failed to save a broadcast's problems", "session", r.Session, "error", err)
			break
		}
		l.mu.Lock()
		e.saved, savedAny = r, true
		l.mu.Unlock()
	}
	l.retryAt = time.Now().Add(retryDelay)
	if queuedAny || savedAny {
		l.writeFile()
	}
}

// writeFile writes the unsaved reports, if they differ from the file's.
func (l *problemLog) writeFile() {
	var unsaved []report
	l.mu.Lock()
	for _, e := range l.entries {
		if !e.equal(e.saved) {
			unsaved = append(unsaved, e.report)
		}
	}
	l.mu.Unlock()
	text, err := json.Marshal(unsaved)
	if err == nil && !bytes.Equal(text, l.written) {
		err = atomicfile.Write(filepath.Join(l.o.DataDir, problemsFile), text, 0o600)
	}
	if err != nil {
		l.o.Log.Warn("failed to write the problems of broadcasts", "error", err)
		return
	}
	l.written = text
}

// reports returns a broadcast's reports, including those that only this node has.
func (l *problemLog) reports(ctx context.Context, session string) (all []report, err error) {
	l.mu.Lock()
	for _, e := range l.entries { // read first, or a concurrent save could hide a report
		if e.Session == session {
			all = append(all, e.report)
		}
	}
	l.mu.Unlock()
	saved, err := loadReports(ctx, l.o.Reader, session)
	for _, r := range saved {
		if !slices.ContainsFunc(all, func(local report) bool { return local.ID == r.ID }) {
			all = append(all, r)
		}
	}
	return all, err
}
