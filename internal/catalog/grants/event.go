package grants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/media"
	"shoal/internal/sys/effect/precondition"
)

// A grant is a key, link, role or address that gives access or receives data. An event, such as a
// crew member leaving, may have to end some grants. Each kind of grant declares an Action for each
// type of event. The action has three verdicts: for grants that the leaving person created (Own),
// for those with no recorded author (Unknown), and for the rest (Others).
//
// From least to most strict, a verdict is Kept, Undecided (the grant still works, and its owner
// should decide), Suspended (the owner can resume it) or Revoked.

// EventType is a reason to end grants.
type EventType string

// Types of events.
const (
	// CrewLeft concerns the grants of Event.Channel, or only those of Event.Stream if it is set.
	CrewLeft EventType = "crew left"
	// AdminLeft concerns the grants that Event.Users may no longer manage. With or without users, it
	// also ends the grants of authors who have left earlier, which completes a failed attempt.
	AdminLeft EventType = "administrator left"
	// Theft concerns all grants.
	Theft EventType = "theft"
	// Restore concerns the grants that were revoked after the backup, which are in Event.Revoked.
	Restore EventType = "restore"
)

// EventTypes lists all types of events.
var EventTypes = []EventType{CrewLeft, AdminLeft, Theft, Restore}

// Event is something that must end grants.
type Event struct {
	Type EventType

	// Users are the people who leave, with their new role and block. These need not be stored yet.
	Users   []catalog.User
	Channel int64
	Stream  media.LiveID

	KeepStreamKeys bool // after a theft, leave the kinds with IsStreamSecret to their owners

	Revoked    map[string]bool // by Grant.ID
	KeepAdmins bool            // a restore blocks or demotes no administrator
}

// Outcome is the result of an event. It omits grants that did not work before.
type Outcome struct {
	Ended     []Grant
	Undecided []Grant // they still work, and their owner should decide
}

// Add merges the outcome of a later event into o.
func (o *Outcome) Add(later Outcome) {
	// Grants are not compared by ID, because a link gets a new ID each time it is replaced.
	isSame := func(a Grant) func(Grant) bool {
		return func(b Grant) bool {
			return a.Kind == b.Kind && a.Subject == b.Subject && a.Item == b.Item && a.Label == b.Label
		}
	}
	for _, g := range later.Ended {
		o.Undecided = slices.DeleteFunc(o.Undecided, isSame(g))
		if !slices.ContainsFunc(o.Ended, isSame(g)) {
			o.Ended = append(o.Ended, g)
		}
	}
	for _, g := range later.Undecided {
		if !slices.ContainsFunc(o.Ended, isSame(g)) && !slices.ContainsFunc(o.Undecided, isSame(g)) {
			o.Undecided = append(o.Undecided, g)
		}
	}
}

// Run applies each kind's action for an event. It continues after an error, returns the first, and
// can be repeated. It needs quorum, because the grants would still work on the other nodes.
func (r *Registry) Run(ctx context.Context, e Event) (Outcome, error) {
	// Without a user, the offline queue does not accept these changes, so they need quorum.
	ctx = auth.WithUser(ctx, 0)
	ctx = precondition.Without(ctx) // the event must finish even if the caller loses access
	run := run{Registry: r, event: e, notices: map[notice]bool{}}
	var err error
	for _, kind := range r.Kinds {
		err = cmp.Or(err, run.apply(ctx, kind))
	}
	if r.Notify != nil && (e.Type == CrewLeft || e.Type == AdminLeft) {
		for n := range run.notices {
			r.Notify(ctx, n.stream, n.verdict)
		}
	}
	return run.outcome, err
}

// run holds the state of Registry.Run.
type run struct {
	*Registry
	event   Event
	outcome Outcome
	notices map[notice]bool
}

type notice struct {
	stream  media.LiveID
	verdict Verdict
}

// apply carries out the event for the grants of one kind. It continues after an error.
func (r *run) apply(ctx context.Context, kind *Kind) error {
	action := r.event.action(kind)
	keepsAll := action.Reason != "" // an action has a reason only to explain why it ends no grant
	if keepsAll {
		return nil
	}
	// Each kind is read only now, because revoking an earlier kind may have changed it.
	all, err := r.read(ctx, kind)
	for _, g := range all {
		if !r.event.concerns(g) {
			continue
		}
		verdict, judgeErr := r.judge(ctx, action, g)
		err = cmp.Or(err, judgeErr, r.execute(ctx, verdict, g))
	}
	return err
}

// action returns the kind's action for the event, unless KeepStreamKeys leaves the kind to its
// owners.
func (e Event) action(kind *Kind) Action {
	if e.KeepStreamKeys && kind.IsStreamSecret {
		return AskOwner
	}
	return kind.On(e.Type)
}

// concerns reports whether the event applies to a grant. A restore skips the grants that are turned
// off or whose stream has ended.
func (e Event) concerns(g Grant) bool {
	switch {
	case e.Type == CrewLeft && e.Stream != "":
		return g.Stream == e.Stream
	case e.Type == CrewLeft:
		return g.Channel == e.Channel
	case e.Type == Restore:
		return e.Revoked[g.ID] && !g.Off && !g.Ended
	}
	return true
}

// judge returns what the event does to one grant. If several people leave, the strictest verdict
// wins.
func (r *run) judge(ctx context.Context, action Action, g Grant) (Verdict, error) {
	if r.event.Type == Theft || r.event.Type == Restore {
		return action.Others, nil
	}
	// A grant that is suspended or turned off is left alone. The exception is the action SuspendOwn,
	// which suspends the leaving person's grants even if they are turned off.
	isIgnoredAsOff := g.Off && action != SuspendOwn
	if g.Suspended || isIgnoredAsOff {
		return Kept, nil
	}
	verdict := Kept
	for _, u := range r.event.Users {
		verdict = max(verdict, r.event.verdictFor(u, action, g))
	}
	// AdminLeft also ends the grants of authors who have left earlier: those who are deleted or may
	// no longer manage the grant.
	endsOwn := action.Own >= Suspended
	if r.event.Type != AdminLeft || !endsOwn || g.Author == 0 {
		return verdict, nil
	}
	author, err := r.Catalog.User(ctx, g.Author)
	isDeleted := errors.Is(err, catalog.ErrNotFound)
	hasLostAccess := err == nil && !mayManage(author, g)
	if isDeleted || hasLostAccess {
		return action.Own, nil
	}
	return verdict, err
}

// verdictFor returns what one user's departure does to a grant.
func (e Event) verdictFor(u catalog.User, action Action, g Grant) Verdict {
	switch {
	case e.Type == AdminLeft && mayManage(u, g):
		return Kept
	case g.Author == u.ID:
		return action.Own
	case g.Author != 0:
		return action.Others
	// The grant has no recorded author, but this user cannot have been its author.
	case action == SuspendOwn && !e.mayHaveEntered(u, g):
		return action.Others
	}
	return action.Unknown
}

// mayHaveEntered reports whether a user may be the author of a grant that has no recorded author.
// Shoal 0.4.0 and earlier recorded only whether an administrator had entered an address. A leaving
// administrator may have entered those addresses. A leaving crew member may have entered the
// others, or any address if that member is an administrator too.
func (e Event) mayHaveEntered(u catalog.User, g Grant) bool {
	if e.Type == AdminLeft {
		return g.ByAdmin
	}
	return !g.ByAdmin || u.Role == catalog.Admin
}

// mayManage reports whether a user may hold a grant. A blocked owner's grants are kept, because the
// owner's streams cannot go live.
func mayManage(u catalog.User, g Grant) bool {
	if g.Owner == u.ID || auth.CanAdminister(u) {
		return true
	}
	return !u.Blocked && g.Channel != 0 && u.Crew.Contains(g.Channel)
}

// execute carries out a verdict, and records it in the outcome and in the notices to stream owners.
func (r *run) execute(ctx context.Context, verdict Verdict, g Grant) error {
	// Verdicts are ordered by strictness, so this covers Suspended and Revoked.
	if verdict >= Suspended {
		err := r.end(ctx, verdict, g)
		switch {
		case errors.Is(err, ErrKept):
			verdict = Undecided
		case errors.Is(err, catalog.ErrNotFound):
			return nil // it was replaced or deleted meanwhile
		case err != nil:
			return fmt.Errorf("revoke %s of %s: %w", g.Kind.Name, g.Subject, err)
		}
	}
	r.record(verdict, g)
	return nil
}

// record adds a verdict that has been carried out to the notices and the outcome.
func (r *run) record(verdict Verdict, g Grant) {
	hasActiveStream := g.Stream != "" && !g.Ended
	if verdict >= Suspended && hasActiveStream {
		r.notices[notice{stream: g.Stream, verdict: verdict}] = true
	}
	// The outcome omits a grant that is kept, or that did not work before the event.
	if verdict == Kept || !g.works() {
		return
	}
	if verdict == Undecided {
		r.outcome.Undecided = append(r.outcome.Undecided, g)
	} else {
		r.outcome.Ended = append(r.outcome.Ended, g)
	}
}

// end suspends or revokes a grant, according to the verdict.
func (r *run) end(ctx context.Context, verdict Verdict, g Grant) error {
	r.Log.Info("revoking access", "event", r.event.Type, "kind", g.Kind.Name, "subject", g.Subject)
	revocation := Revocation{Registry: r.Registry, Grant: g, Event: r.event}
	switch {
	case g.Ended:
		// The grant belongs to an ended one-time stream, whose saved settings cannot be edited.
		// Forget the channel's ended streams instead, so that none can be reopened with its old
		// grants.
		return r.Catalog.ForgetEndedStreams(ctx, g.Channel)
	case verdict == Suspended:
		return g.Kind.Suspend(ctx, revocation)
	}
	return g.Kind.Revoke(ctx, revocation)
}

// Advise returns the kinds' entries in the checklist after a theft. It must be called before Run. If
// it cannot read a kind's grants, it assumes that there are some.
func (r *Registry) Advise(ctx context.Context, e Event) (all []Advice) {
	for _, kind := range r.Kinds {
		entries := []Advice{kind.AdviceIfKept}
		if e.action(kind).Others == Revoked {
			entries = []Advice{kind.AdviceIfRevoked}
		}
		found, err := r.read(ctx, kind)
		if err == nil && len(found) == 0 {
			continue
		}
		for _, g := range found {
			entries = append(entries, g.Advice...)
		}
		for _, advice := range entries {
			if advice != (Advice{}) && !slices.Contains(all, advice) {
				all = append(all, advice)
			}
		}
	}
	return all
}
