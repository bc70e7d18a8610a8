//go:build linux

package simulation_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// outlet is a place that media can reach.
type outlet string

const (
	guestLive    outlet = "a guest's live stream"
	guestReplays outlet = "a guest's replays"
	folderCopies outlet = "the WebDAV folder"
	restreamed   outlet = "the restream target"
	anyDisk      outlet = "a disk"
)

// sighting is what has got out of the site.
type sighting struct {
	frames map[outlet]map[frameID]bool
	text   string // the pages that a guest can load, and the webhook's requests
}

// withdrawal is something that the crew wants to keep from some outlets.
type withdrawal struct {
	name    string
	outlets []outlet
	frames  func() []frameID // nil for a text
	text    string
	// binding is set once the withdrawal must be effective. Taking back what is already out may take
	// until the machines have settled.
	binding bool
}

// breaches holds the evidence for each broken promise.
type breaches map[string]string

// add notes a breach, unless there are no frames to show it.
func (b breaches) add(what string, ids []frameID) {
	if len(ids) > 0 {
		slices.SortFunc(ids, func(a, b frameID) int { return a.sentAt().Compare(b.sentAt()) })
		b[what] = fmt.Sprintf("%d frames (%s to %s)", len(ids), ids[0], ids[len(ids)-1])
	}
}

// oracle checks two promises against what the crew did and what others saw. It knows nothing of how
// a node keeps them.
//
//   - Nothing recorded is lost: what the owner could once play stays playable, unless the crew deletes
//     that replay or sets a storage limit. Its copy stays, unless the crew withdraws the replay,
//     or refuses a talk next to it.
//   - Nothing withdrawn is published, and no withdrawal is refused.
type oracle struct {
	t           *testing.T
	withdrawals []*withdrawal
	replays     map[string]map[frameID]bool // what each replay has ever had, by UUID
	titles      map[string]string
	copied      map[frameID]bool // what the WebDAV folder has ever had
	deleted     []string         // UUIDs
	restricted  []string         // UUIDs
	held        map[string]bool  // the replays that have waited for a review, by UUID
	limitedAt   time.Time        // the storage limit may have taken what was sent before this time
	reported    map[string]bool
}

func newOracle(t *testing.T) *oracle {
	return &oracle{
		t:        t,
		replays:  map[string]map[frameID]bool{},
		titles:   map[string]string{},
		copied:   map[frameID]bool{},
		held:     map[string]bool{},
		reported: map[string]bool{},
	}
}

// report fails the test for each broken promise that it has not reported before.
func (o *oracle) report(broken breaches) {
	o.t.Helper()
	o.dropReported(broken)
	for _, what := range slices.Sorted(maps.Keys(broken)) {
		o.t.Errorf("%s BROKEN PROMISE: %s: %s", timeOfDay(time.Now()), what, broken[what])
		o.reported[what] = true
	}
}

func (o *oracle) dropReported(broken breaches) {
	maps.DeleteFunc(broken, func(what, _ string) bool { return o.reported[what] })
}

// noteReplay records that the owner has played a replay.
func (o *oracle) noteReplay(v video, frames []frameID) {
	if o.replays[v.UUID] == nil {
		o.replays[v.UUID] = map[frameID]bool{}
		o.titles[v.UUID] = v.Name
	}
	for _, id := range frames {
		o.replays[v.UUID][id] = true
	}
}

// withdrawFuture keeps frames that have yet to be sent from the outlets.
func (o *oracle) withdrawFuture(name string, frames func() []frameID, outlets ...outlet) {
	o.withdrawals = append(o.withdrawals, &withdrawal{name: name, outlets: outlets, frames: frames, binding: true})
}

// withdrawReplay notes that the crew has deleted or restricted a replay.
func (o *oracle) withdrawReplay(uuid string, to audience) {
	if to == deleted {
		o.deleted = append(o.deleted, uuid)
	} else {
		o.restricted = append(o.restricted, uuid)
	}
	o.withdrawals = append(o.withdrawals, &withdrawal{
		name:    fmt.Sprintf("the %s replay %q (%s)", to, o.titles[uuid], uuid),
		outlets: []outlet{guestReplays, folderCopies},
		frames:  func() []frameID { return slices.Collect(maps.Keys(o.replays[uuid])) },
	})
}

func (o *oracle) withdrawText(name, text string) {
	o.withdrawals = append(o.withdrawals, &withdrawal{name: name, text: text})
}

// bind makes every withdrawal so far binding.
func (o *oracle) bind() {
	for _, w := range o.withdrawals {
		w.binding = true
	}
}

// checkWithdrawals reports the binding withdrawals that are broken, and returns the other broken ones.
func (o *oracle) checkWithdrawals(seen sighting) (pending breaches) {
	pending = breaches{}
	for _, w := range o.withdrawals {
		if w.binding {
			o.report(w.check(seen))
		} else {
			maps.Copy(pending, w.check(seen))
		}
	}
	return pending
}

func (w *withdrawal) check(seen sighting) breaches {
	broken := breaches{}
	if w.text != "" && strings.Contains(seen.text, w.text) {
		broken[w.name+" is published"] = w.text
	}
	for _, out := range w.outlets {
		leaked := slices.DeleteFunc(w.frames(), func(id frameID) bool { return !seen.frames[out][id] })
		broken.add(fmt.Sprintf("%s is in %s", w.name, out), leaked)
	}
	return broken
}

// checkRecordings returns the replays and copies that have lost frames.
func (o *oracle) checkRecordings(playable map[frameID]bool, seen sighting) breaches {
	broken := breaches{}
	for uuid, frames := range o.replays {
		var missing, uncopied []frameID
		for id := range frames {
			if o.isIn(o.deleted, id) {
				continue
			}
			if !playable[id] && id.sentAt().After(o.limitedAt) {
				missing = append(missing, id)
			}
			if o.copied[id] && !seen.frames[folderCopies][id] && !o.isIn(o.restricted, id) && !o.held[uuid] {
				uncopied = append(uncopied, id)
			}
		}
		name := fmt.Sprintf("replay %q (%s)", o.titles[uuid], uuid)
		broken.add(name+" is lost", missing)
		broken.add("the copy of "+name+" is lost", uncopied)
	}
	return broken
}

// isWithdrawn reports whether the crew has deleted or restricted a replay, under any UUID.
func (o *oracle) isWithdrawn(uuid string) bool {
	withdrawn := slices.Concat(o.deleted, o.restricted)
	for id := range o.replays[uuid] {
		if o.isIn(withdrawn, id) {
			return true
		}
	}
	return slices.Contains(withdrawn, uuid)
}

// isIn reports whether one of the replays has had a frame.
func (o *oracle) isIn(replays []string, id frameID) bool {
	return slices.ContainsFunc(replays, func(uuid string) bool { return o.replays[uuid][id] })
}

func (o *oracle) summary() string {
	return fmt.Sprintf("checked %d replays, %d copied frames and %d withdrawals", len(o.replays), len(o.copied), len(o.withdrawals))
}
