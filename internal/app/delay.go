package app

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/live"
	"shoal/internal/live/delay"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/relay/hls"
	"shoal/relay/lookup"
)

// maxDelayedSessions bounds the sessions of a stream whose recordings its backlog can read.
const maxDelayedSessions = 8

// safetyDelays implements peer.Delays and broadcast.Delays.
type safetyDelays struct {
	delay.Settings
	n         *streams
	outsideOf sync.Map // by node, the last known result of Board.Outside, for use during an outage
	sessions  sync.Map // by stream, the UUIDs of the latest sessions on this node, newest first
}

// attachDelay serves and watches the setting.
func (n *streams) attachDelay() {
	n.mount(delay.Routes(n.lives, n.upgradedTo(state.CommandSet040)))
	n.serve(task("safety delays", func(ctx context.Context) { n.delays.Watch(ctx, n.settings) }))
}

// Setting returns a stream's delay. A language has the delay of the stream that it follows.
func (d *safetyDelays) Setting(id media.LiveID) time.Duration {
	if !d.Any() {
		return 0
	}
	return d.Settings.Setting(d.n.languages.Store.Parent(id))
}

func (d *safetyDelays) Origin(id media.LiveID, source string) (node string, known bool) {
	// A source that is outside the venue too has delayed the stream already.
	if outside, known := d.n.statusBoard.Outside(d.n.agent.ID(), source); !outside {
		return "", known
	}
	s, _ := d.n.lives.Get(id)
	return cmp.Or(s.Node, source), true
}

func (d *safetyDelays) Applies(id media.LiveID, owner string) bool {
	if _, ok := d.n.relay.Playout(id); ok || d.Setting(id) == 0 {
		return ok
	}
	if outside, known := d.n.statusBoard.Outside(d.n.agent.ID(), owner); known {
		d.outsideOf.Store(owner, outside)
	}
	outside, _ := d.outsideOf.Load(owner)
	return outside == true
}

func (d *safetyDelays) InEffect(id media.LiveID) time.Duration {
	if d.n.relay == nil {
		return 0
	}
	length, _, _ := d.n.relay.Reserve(id)
	return length
}

func (d *safetyDelays) ofVideo(uuid string) time.Duration { return d.InEffect(media.LiveID(uuid)) }

func (d *safetyDelays) title(id media.LiveID) (string, bool) {
	p, ok := d.Playout(id)
	return p.Title, ok && d.InEffect(id) > 0
}

func (d *safetyDelays) Playout(id media.LiveID) (live.Playout, bool) {
	p, ok := d.unfilteredPlayout(id)
	if p.Started && !d.n.library.AdmitEpoch(id, p.Epoch, p.Ended) { // it is playing a withheld broadcast
		p.Started, p.Condition = false, live.Condition{}
	}
	p.Previous = p.Started && d.n.library.IsPreviousBroadcast(id, p.Epoch)
	if d.Withholds(id, p.Notes) {
		p.Interrupted, p.Notes = true, live.Notes{}
	}
	return p, ok
}

// playsHere implements library.Library.Delays.
func (d *safetyDelays) playsHere(id media.LiveID) bool {
	_, ok := d.unfilteredPlayout(id)
	return ok
}

// unfilteredPlayout is like Playout, but ignores what viewers are allowed to see.
func (d *safetyDelays) unfilteredPlayout(id media.LiveID) (live.Playout, bool) {
	if d.n.relay == nil {
		return live.Playout{}, false
	}
	if p, ok := d.n.relay.Playout(id); ok {
		return p, true
	}
	return d.indirectPlayout(id)
}

// indirectPlayout describes a delayed stream whose backlog this node does not read: it has yet to
// connect, or gets the stream from another public server.
func (d *safetyDelays) indirectPlayout(id media.LiveID) (p live.Playout, ok bool) {
	p.Delay = d.Setting(id)
	if p.Delay == 0 {
		return p, false
	}
	if owner, err := d.n.claims.Owner(context.Background(), id); err != nil || !d.Applies(id, owner.Node) {
		return p, false
	}
	if s, ok := d.n.hub.Stream(id); ok {
		if info := s.Info(); info.Init != nil {
			p.Started, p.Epoch, p.Ended = true, info.Init.Epoch, info.Ended
			p.Reserve = max(0, time.Second-time.Since(info.Updated)) // unknown, but media is arriving
		}
	}
	return p, true
}

func (d *safetyDelays) Withholds(id media.LiveID, notes live.Notes) bool {
	then := catalog.Privacy(notes.Privacy)
	if then == 0 || then == catalog.Public || then == catalog.Unlisted {
		return false
	}
	v, ok := d.n.library.Video(string(id))
	return !ok || v.Privacy.MorePublicThan(then)
}

func (d *safetyDelays) Received(id media.LiveID) (*live.Stream, bool) { return d.n.relay.Received(id) }

// MaxBytes divides a third of the memory budget among the delayed streams in memory. Languages are
// too small to count.
func (d *safetyDelays) MaxBytes() int64 {
	delayed := slices.DeleteFunc(d.n.hub.Streams(), func(s *live.Stream) bool { return d.Settings.Setting(s.ID()) == 0 })
	return d.n.cfg.Limits.MemoryBytes() / 3 / int64(max(1, len(delayed)))
}

func (d *safetyDelays) Describe(ctx context.Context, id media.LiveID) (notes live.Notes, recorded bool) {
	if e, err := d.n.offline.Event(ctx, string(id)); err == nil {
		notes.OnBreak, notes.BreakMessage = e.Paused, e.BreakMessage
	}
	if v, ok := d.n.library.Video(string(id)); ok {
		notes.Privacy = uint8(v.Privacy)
	}
	notes.Title, _ = d.n.titles.Get(id)
	s, _ := d.n.lives.Get(id)
	d.rememberSession(id, s.Session)
	isRecording := s.Recording.On && s.Recording.Err == nil
	return notes, isRecording && (s.Keep == 0 || s.Keep >= 2*d.Setting(id))
}

// rememberSession notes a session whose media is in a stream's backlog. A backlog spans rollovers and
// broadcasts, which the catalog does not know of without quorum.
func (d *safetyDelays) rememberSession(id media.LiveID, session string) {
	known := d.recentSessions(id)
	if session == "" || slices.Contains(known, session) {
		return
	}
	known = known[:min(len(known), maxDelayedSessions-1)]
	d.sessions.Store(id, append([]string{session}, known...))
}

func (d *safetyDelays) recentSessions(id media.LiveID) []string {
	stored, _ := d.sessions.Load(id)
	sessions, _ := stored.([]string)
	return sessions
}

func (d *safetyDelays) ReadSegment(_ context.Context, r media.RenditionID, c *media.Chunk) ([]byte, error) {
	for _, session := range d.recentSessions(c.Live) {
		rec, err := d.n.store.Open(session)
		if err != nil {
			continue
		}
		if segment, ok := rec.FindMerged(m3u8.SegmentName(r, c.Epoch, c.Segment, 1)); ok {
			f, data := rec.OpenMerged(segment), make([]byte, segment.Size())
			defer f.Close()
			if n, err := f.ReadAt(data, 0); n < len(data) {
				return nil, err
			}
			return data, nil
		}
	}
	return nil, errors.New("the segment was not recorded")
}

// separates reports whether a delay may put another node's viewers ahead of or behind this node's.
// Players must not move between the two.
func (d *safetyDelays) separates(node string) bool {
	return d.Any() && d.n.statusBoard.AcrossNAT(node)
}

// pathways lists the nodes for content steering.
func (d *safetyDelays) pathways() []hls.Pathway {
	all := lookup.Pathways(d.n.statusBoard, d.n.cfg.PublicURL)()
	return slices.DeleteFunc(all, func(p hls.Pathway) bool { return d.separates(p.Node) })
}
