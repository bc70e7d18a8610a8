package broadcast

import (
	"context"
	"sync"
	"time"

	"shoal/internal/live/broadcast/absence"
	"shoal/internal/sys/retry"
)

// sourceLogInterval is how often the records of open broadcasts are refreshed, and so how exactly
// the time of a power cut is known.
const sourceLogInterval = time.Minute

// sourceLog saves when and how the source of each open broadcast was last seen, for the next
// process. It writes in the background, so a slow disk delays no source.
type sourceLog struct {
	changed chan struct{}

	freezeOnce sync.Once
	final      absence.Records // valid once frozen is closed
	frozen     chan struct{}
}

func newSourceLog() *sourceLog {
	return &sourceLog{changed: make(chan struct{}, 1), frozen: make(chan struct{})}
}

// wake has the records saved soon. It does not block.
func (s *sourceLog) wake() { retry.Wake(s.changed) }

// PrepareStop must be called before a stopping node disconnects its sources, so that the next
// process does not believe that they left by themselves.
func (l *Lives) PrepareStop() {
	l.sourceLog.freezeOnce.Do(func() {
		if l.Restarts != nil {
			l.sourceLog.final = l.sourceRecords()
		}
		close(l.sourceLog.frozen)
	})
}

// runSourceLog saves the records until PrepareStop.
func (l *Lives) runSourceLog(context.Context) {
	var saved absence.Records
	var refresh <-chan time.Time
	var isFailing bool
	save := func(records absence.Records) {
		if len(records) == 0 && len(saved) == 0 {
			return
		}
		err := records.Save(l.Restarts.File())
		if err != nil && !isFailing {
			l.Log.Warn("failed to save the state of sources", "error", err)
		}
		saved, isFailing = records, err != nil
	}
	for {
		select {
		case <-l.sourceLog.frozen:
		case <-l.sourceLog.changed:
		case <-refresh:
		}
		// Read the records before checking for a stop. If the check then finds none, they were read
		// before the node began to disconnect its sources.
		records := l.sourceRecords()
		if l.isStopping() {
			save(l.sourceLog.final)
			return
		}
		save(records)
		refresh = nil
		if len(records) > 0 {
			refresh = time.After(sourceLogInterval)
		}
	}
}

// isStopping reports whether PrepareStop has been called.
func (l *Lives) isStopping() bool {
	select {
	case <-l.sourceLog.frozen:
		return true
	default:
		return false
	}
}

func (l *Lives) sourceRecords() absence.Records {
	records := absence.Records{}
	for _, a := range l.openActors() {
		if session, record, ok := a.sourceRecord(); ok {
			records[session] = record
		}
	}
	return records
}

// sourceRecord returns the broadcast's UUID and its record. Rehearsals and languages have none.
func (a *actor) sourceRecord() (session string, record absence.Record, ok bool) {
	now, isPaused := a.lives.Restarts.Now(), a.isPaused()
	a.mu.Lock()
	defer a.mu.Unlock()
	record = absence.Record{At: now, Source: absence.Sending, Epoch: a.epoch.N}
	// A pause does not count as an absence, so it moves the absence's start forward.
	absentSince := a.stateChangedAt
	if a.pausedAt.After(absentSince) {
		absentSince = a.pausedAt
	}
	switch {
	case a.settings.leavesNoRecord():
		return "", absence.Record{}, false
	case a.restart != nil && a.restart.session == a.broadcastUUID && !a.restart.isRejoined():
		// The source has not returned since the last restart. Keep the old record, so that another
		// restart does not begin the wait again.
		record = a.restart.record
	case isPaused: // a break does not count as an absence
	case a.session != nil && a.session.stalled():
		record.Source, record.Absent = absence.Lost, a.session.silence()
	case a.session != nil: // the source is sending
	// This process has not seen the source leave: it only keeps the broadcast open without the claim, or
	// no source has left it yet. The source therefore still counts as Sending.
	case a.standingIn || a.departure == 0:
		record.Absent = time.Since(absentSince)
	case a.departure == CleanStop:
		record.Source, record.Absent = absence.Stopped, time.Since(absentSince)
	default:
		record.Source, record.Absent = absence.Lost, time.Since(absentSince)
	}
	return a.broadcastUUID, record, true
}
