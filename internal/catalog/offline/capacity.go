package offline

import (
	"errors"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// A node without quorum keeps its changes as entries in a queue, and writes them to a journal file.
// This file decides whether there is room for another entry. Two limits apply. The budget limits
// the number and size of the queue's entries. The reserve is disk space that the journal has
// allocated in advance, which only urgent changes may use.
//
// A withdrawal is a change that takes content or access away. A bulky entry is a large one that can
// wait, such as a caption file.

// ErrFull means that the queue or the disk has no room for a change. It wraps state.ErrUnavailable
// and state.ErrNoQuorum.
var ErrFull = fmt.Errorf("too many changes are waiting: %w", errNeedsQuorum)

var errDiskFull = errors.Join(ErrFull, state.ErrDiskFull)

// priority decides which changes are refused first when the queue or the disk fills up.
type priority int

const (
	ordinary   priority = iota // an edit
	bulky                      // see effect.Offline.Bulky; it has a budget of its own
	broadcast                  // what keeps the talks being recorded
	ending                     // a logout, or the end of a Go live
	withdrawal                 // is never refused
)

// priority returns the priority of a command, given whether it was found to withdraw something.
func (r *rule) priority(found effect.Finding) priority {
	switch {
	case found == effect.Withdrawn:
		return withdrawal
	case r.Bulky:
		return bulky
	// Commands that a node issues by itself, such as the start or end of a session, keep a
	// broadcast going. Updates of a video can be automatic too, but they count as edits.
	case r.Automatic && r.subject != effect.Video:
		return broadcast
	}
	return ordinary
}

// fitsOnDisk reports whether a record of the given size may be written to a journal with that much
// room. The lower its priority, the more of the journal's reserve it must leave unused.
func (p priority) fitsOnDisk(size, room int64) bool {
	switch p {
	case withdrawal:
		return true
	case broadcast, ending:
		return room-size >= reserveBytes/2
	}
	return room-size >= reserveBytes
}

// usage measures some of a queue's entries.
type usage struct{ entries, bytes int }

// budget limits a queue's entries. Withdrawals may exceed it.
type budget struct{ main, bulky usage }

var (
	// stagedBudget applies once a queue can be sent in several Raft commands ("staged"). It is three
	// times what a conference of 300 talks needs.
	stagedBudget = budget{main: usage{entries: 8000, bytes: 12 << 20}, bulky: usage{entries: 4000, bytes: 8 << 20}}
	// singleBudget applies while the queue must fit in one Raft command. It allows 2.5 + 1 MiB.
	singleBudget = budget{main: usage{entries: 8000, bytes: 5 << 19}, bulky: usage{entries: 4000, bytes: 1 << 20}}
)

// Shares of budget.main.
const (
	warningShare  = 0.5  // the queue is reported as filling up
	ordinaryShare = 0.75 // edits are refused, which leaves the rest for broadcasts
)

func (q *Queue) budget() budget {
	if q.canStage() {
		return q.stagedBudget
	}
	return singleBudget
}

// used returns the fraction of the main budget that the entries take or, if isBulky is set, the
// fraction of the bulky budget. Each entry counts towards only one of the two. The result is the
// larger of the fractions by count and by size.
func (b budget) used(entries []entry, isBulky bool) float64 {
	var u usage
	for i := range entries {
		if e := &entries[i]; e.bulky == isBulky {
			u.entries++
			u.bytes += e.size
		}
	}
	limit := b.main
	if isBulky {
		limit = b.bulky
	}
	return max(float64(u.entries)/float64(limit.entries), float64(u.bytes)/float64(limit.bytes))
}

// recordOverhead is an upper bound on the bytes that a journal record needs besides the entry in
// it.
const recordOverhead = 4 << 10

// checkRoom returns an ErrFull if the last of the entries does not fit in the queue, or in the given
// room in the journal.
func (q *Queue) checkRoom(entries []entry, p priority, room int64) error {
	share := 1.0
	if p == ordinary {
		share = ordinaryShare
	}
	if p != withdrawal && q.budget().used(entries, p == bulky) > share {
		return ErrFull
	}
	if !p.fitsOnDisk(int64(entries[len(entries)-1].size+recordOverhead), room) {
		return errDiskFull
	}
	return nil
}

// Fullness reports whether the queue is filling up, and whether it has begun to refuse edits.
func (q *Queue) Fullness() (filling, full bool) {
	used := q.budget().used(q.entries(), false)
	return used >= warningShare, used >= ordinaryShare
}

// size returns the size of the entries' encodings.
func (b *batch) size() (bytes int64) {
	for i := range b.Commands {
		bytes += int64(b.Commands[i].size)
	}
	return bytes
}

// size returns the bytes of the entries in this node's queue and in its copies of other nodes'
// queues.
func (c *changes) size() int64 {
	bytes := c.Batch.size()
	for i := range c.Copies {
		bytes += c.Copies[i].size()
	}
	return bytes
}
