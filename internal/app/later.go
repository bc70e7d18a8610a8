package app

import (
	"context"
	"time"

	"shoal/cluster/session"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/offline"
	"shoal/internal/event/calendar"
	"shoal/internal/event/languages"
	"shoal/internal/event/livecaptions"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/delay"
	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/sys/late"
	"shoal/relay/mesh"
	"shoal/tracker/socket"
)

// laterParts holds references to the components that are built after others that need them. It is
// the only way to refer to a component before it is built. Each reference is bound once its
// component is complete. A caller that can run before then, such as during the recovery of
// broadcasts, must expect nil.
type laterParts struct {
	statusBoard late.Ref[*nodes.Board]     // for the replicas
	languages   late.Ref[*languages.Store] // for the library
	delays      late.Ref[*delay.Delays]    // for the library
	titles      late.Ref[*titles.Store]    // for the delays
	relay       late.Ref[delay.Relay]      // for the delays; unbound on a standalone node

	// The broadcasts use most parts of the live path, and most of those ask for a stream's status.
	lives          late.Ref[*broadcast.Lives]
	livesForQueue  late.Ref[offline.Broadcasts]
	livesForClaims late.Ref[session.Local]

	calendar         late.Ref[*calendar.Service] // for the register and the restarts
	calendarForQueue late.Ref[offline.Calendar]
	captions         late.Ref[*livecaptions.Service] // for the register

	grants   late.Ref[*grants.Registry] // for the review
	services late.Ref[*services]        // for the recovery of recordings, the status board and rollouts
	mesh     late.Ref[*mesh.Server]     // for admission
	tracker  late.Ref[*socket.Server]   // for admission
	outputs  late.Ref[*outputs]         // for the status board and the deletion of recordings
}

func (l *laterParts) bindLives(lives *broadcast.Lives) {
	l.lives.Bind(lives)
	l.livesForQueue.Bind(lives)
	l.livesForClaims.Bind(lives)
}

func (l *laterParts) bindCalendar(c *calendar.Service) {
	l.calendar.Bind(c)
	l.calendarForQueue.Bind(c)
}

// broadcastStatus is broadcast.Lives.Get.
func (l *laterParts) broadcastStatus(id media.LiveID) (broadcast.Status, bool) {
	return l.lives.Get().Get(id)
}

// recordingNodes implements replica.Options.Running.
func (l *laterParts) recordingNodes(sessionID string) []string {
	lives := l.lives.Get()
	if lives == nil {
		return nil
	}
	return lives.RecordingNodes(sessionID)
}

// isRewinding implements replica.Options.Rewinding.
func (l *laterParts) isRewinding(sessionID string) bool {
	built := l.outputs.Get()
	return built != nil && built.replays.Rewinding(sessionID)
}

// playsDelayed implements library.Library.Delays.
func (l *laterParts) playsDelayed(id media.LiveID) bool {
	// l.relay pulls streams from other nodes. It is nil on a standalone node, which plays nothing
	// with a safety delay.
	return l.relay.Get() != nil && l.delays.Get().PlaysHere(id)
}

// languageAccessRules implements library.Library.Attached.
func (l *laterParts) languageAccessRules(ctx context.Context, id media.LiveID) (catalog.Video, error) {
	return l.languages.Get().AccessRules(ctx, id)
}

// replayZone implements register.Options.Zone.
func (l *laterParts) replayZone(ctx context.Context, id media.LiveID) (*time.Location, error) {
	return l.calendar.Get().ReplayZone(ctx, id)
}

// hasCalendar implements register.Options.HasCalendar.
func (l *laterParts) hasCalendar(ctx context.Context, stream string) (bool, error) {
	return l.calendar.Get().Has(ctx, stream)
}
