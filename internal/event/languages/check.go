package languages

import (
	"context"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/speech"
	"shoal/internal/media"
	"shoal/internal/sys/health"
)

// maxPause is how long a connected interpreter may send digital silence before the check counts that
// as a fault. The fault is reported only after a further grace period.
const maxPause = 8 * time.Second

var (
	interpreterLost   = speech.NewReason("interpreter_lost", false)  // an error
	interpreterSilent = speech.NewReason("interpreter_silent", true) // only a warning
	// interpreterMissing is only a warning, because a room may keep a language that some events do not use.
	interpreterMissing = speech.NewReason("interpreter_missing", true)
)

// Interpreters checks that each language of a broadcast is heard.
type Interpreters struct {
	Store  *Store
	Lives  *broadcast.Lives
	Speech speech.Detector
}

// Check declares the check. Each language is reported by the node that receives its audio. If no node
// does, it is reported by the ingest node of its parent stream.
func (i Interpreters) Check() health.Check {
	return health.Check{
		Name:    "interpreter",
		Scope:   health.OfBroadcast,
		Reasons: []*health.Reason{interpreterLost, interpreterSilent, interpreterMissing},
		Observe: i.observe,
	}
}

func (i Interpreters) observe(ctx context.Context) ([]health.Result, error) {
	snap, err := i.Store.load(ctx)
	if err != nil {
		return nil, err
	}
	var results []health.Result
	for id, languages := range snap.byParent {
		parent, _ := i.Lives.Get(id)
		if !parent.State.IsOpen() {
			results = append(results, i.observeRehearsal(id, languages)...)
			continue
		}
		// The language's stream ID depends on the parent's last withheld epoch; see onAirID.
		_, lastWithheld, err := i.Store.library.Stream(id)
		if catalog.IgnoreNotFound(err) != nil {
			return nil, err
		}
		for _, l := range languages {
			if r, ok := i.observeLanguage(ctx, l, i.Store.onAirID(l, lastWithheld), &parent); ok {
				results = append(results, r.For(l.Code, l.Code))
			}
		}
	}
	return results, nil
}

// observeRehearsal lists the languages of a stream that rehearses on this node.
func (i Interpreters) observeRehearsal(id media.LiveID, languages []language) (results []health.Result) {
	if !i.Lives.IsLocal(catalog.RehearsalID(id)) {
		return nil
	}
	for _, l := range languages {
		results = append(results, health.NotDue(string(id)).For(l.Code, l.Code))
	}
	return results
}

// observeLanguage returns the health of a language whose parent stream is on the air. id is the
// language's own stream. It returns false if this node receives neither stream, and so has nothing to
// report.
func (i Interpreters) observeLanguage(ctx context.Context, l language, id media.LiveID, parent *broadcast.Status) (health.Result, bool) {
	s, _ := i.Lives.Get(id)
	hasReceiver := i.hasReceiver(id, &s)
	switch {
	case hasReceiver && i.Lives.IsLocal(id): // this node receives the language
		return i.judgeLanguage(ctx, l, id, &s, parent), true
	case !i.Lives.IsLocal(l.parent): // neither stream is received here
		return health.Result{}, false
	case hasReceiver: // the node that receives the language is expected to report it
		return health.Expected(string(l.parent)), true
	}
	// No node receives the language, so this node, which receives its parent, reports on it.
	return i.judgeLanguage(ctx, l, id, &s, parent), true
}

// hasReceiver reports whether a language's stream, whose status is s, is open on a running node.
func (i Interpreters) hasReceiver(id media.LiveID, s *broadcast.Status) bool {
	if !s.State.IsOpen() {
		return false
	}
	if s.Node == "" { // without a node's ID, that can only be this node
		return i.Lives.IsLocal(id)
	}
	return i.Lives.Cluster.Alive(s.Node)
}

// judgeLanguage returns whether a language is heard. id and s are the ID and the status of its own stream.
func (i Interpreters) judgeLanguage(ctx context.Context, l language, id media.LiveID, s, parent *broadcast.Status) health.Result {
	subject := string(l.parent)
	// gap is the time since the language's last media of any kind, and Vitals.Silence is how long
	// its audio has been silent. unheard is how long listeners have heard no interpreter, for either
	// cause.
	gap, isConnected := i.Lives.Feeding(id)
	reason, unheard := interpreterLost, time.Since(s.Since)
	switch {
	case isConnected && gap >= sourceTimeout: // the source sends nothing
		unheard = gap
	case isConnected && s.Vitals.Silence < maxPause: // the interpreter is heard
		return health.Kept(subject)
	case isConnected: // the source sends only silence
		reason, unheard = interpreterSilent, s.Vitals.Silence
	case s.State.IsOpen(): // the source disconnected at s.Since, so reason and unheard stay as they are
	case l.Input != nil: // a sound card should feed the language, but does not
		unheard = time.Since(parent.Started)
	case l.Code == roomCode: // the room's sound needs no source, because guests then hear the encoder's audio
		return health.NotDue(subject)
	default:
		return i.judgeMissing(ctx, l)
	}
	// A missing interpreter is no problem while there is no speech to interpret.
	if !i.Speech.IsMissed(ctx, l.parent, unheard) {
		return health.NotDue(subject)
	}
	return reason.Broken(subject, "")
}

// judgeMissing returns the result for a language that nobody has interpreted in this broadcast. It remains
// one problem through breaks and pauses, so that the crew has to dismiss it only once.
func (i Interpreters) judgeMissing(ctx context.Context, l language) health.Result {
	// An interpreter who is connected to the private off-air stream is not missing.
	if soundCheck, _ := i.Lives.Get(l.offAirID()); soundCheck.State == broadcast.Running {
		return health.NotDue(string(l.parent))
	}
	r := interpreterMissing.Broken(string(l.parent), "")
	// The problem stays listed, but is quiet while no speech is being missed.
	r.Quiet = !i.Speech.IsMissed(ctx, l.parent, 0)
	return r
}
