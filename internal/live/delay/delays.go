// Package delay manages a stream's safety delay, which puts the viewers outside a venue behind the
// hall, so that they do not notice a shorter outage of its uplink. It holds the setting, and decides
// which node delays a stream and what that node's viewers may see. Package relay/peer delays the media,
// and package broadcast the end.
package delay

import (
	"cmp"
	"context"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/languages"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/m3u8"
	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/sys/late"
)

// Claims knows which node ingests a stream; session.Store implements it.
type Claims interface {
	Owner(context.Context, media.LiveID) (broadcast.Owner, error)
}

// Relay plays the delayed media; peer.Relay implements it and documents its methods.
type Relay interface {
	Playout(media.LiveID) (live.Playout, bool)
	Received(media.LiveID) (*live.Stream, bool)
	Reserve(media.LiveID) (delay, reserve time.Duration, ok bool)
}

// Options holds the dependencies of Delays. All fields are required.
type Options struct {
	Self      string // this node's ID
	Memory    int64  // the node's memory budget, in bytes
	Settings  *streamconfig.Store
	Hub       *live.Hub
	Library   *library.Library
	Nodes     *nodes.Board
	Languages *languages.Store
	Catalog   *offline.Store
	Claims    Claims
	// Lives and Titles are built later, because they use the Delays.
	Lives  *late.Ref[*broadcast.Lives]
	Titles *late.Ref[*titles.Store]
	// Relay is built later, because it uses the Delays. It stays unbound on a standalone node, which
	// delays nothing.
	Relay *late.Ref[Relay]
	// ReadRecorded is blob.Store.ReadSegment.
	ReadRecorded func(session string, name m3u8.Name) (data []byte, found bool, err error)
}

// Delays implements peer.Delays and broadcast.Delays. It is safe for concurrent use.
type Delays struct {
	opts      Options
	settings  settingCache
	outsideOf sync.Map // by node, the last known result of Board.Outside, for use during an outage
	sessions  sync.Map // by stream, the UUIDs of the latest sessions on this node, newest first
}

// New reads the settings and returns the Delays.
func New(ctx context.Context, o Options) (*Delays, error) {
	d := &Delays{opts: o}
	if err := d.settings.load(ctx, o.Settings); err != nil {
		return nil, err
	}
	return d, nil
}

// Run keeps the settings up to date until ctx ends.
func (d *Delays) Run(ctx context.Context) { d.settings.watch(ctx, d.opts.Settings) }

// Setting returns a stream's delay. A stream that carries another language of an event has the delay
// of the event's main stream.
func (d *Delays) Setting(id media.LiveID) time.Duration {
	if !d.settings.hasAny() {
		return 0
	}
	return d.settings.get(d.opts.Languages.Parent(id))
}

// Origin implements peer.Delays. source is the node from which this node would get the stream, and
// may itself be a relay. If this node must delay that media, Origin returns the ingest node (or
// source, if that is unknown), and otherwise "". known is false while it is unknown whether this
// node is outside the source's venue.
func (d *Delays) Origin(id media.LiveID, source string) (node string, known bool) {
	// This node delays the stream only if it is outside the source's venue. If both nodes are at
	// the venue no delay is needed, and if both are outside it the source has delayed the stream
	// already.
	if outside, known := d.opts.Nodes.Outside(d.opts.Self, source); !outside {
		return "", known
	}
	s, _ := d.opts.Lives.Get().Get(id)
	return cmp.Or(s.Node, source), true
}

// Applies implements broadcast.Delays. It reports whether this node delays a stream already, or
// will because the stream has a delay and this node is outside the venue of its ingest node.
func (d *Delays) Applies(id media.LiveID, ingestNode string) bool {
	if _, isDelaying := d.opts.Relay.Get().Playout(id); isDelaying {
		return true
	}
	if d.Setting(id) == 0 {
		return false
	}
	// During an outage the answer is unknown, so the last known one is stored and used.
	if outside, known := d.opts.Nodes.Outside(d.opts.Self, ingestNode); known {
		d.outsideOf.Store(ingestNode, outside)
	}
	outside, _ := d.outsideOf.Load(ingestNode)
	return outside == true // outside is nil if no answer was ever stored
}

// InEffect returns the delay with which this or another node is playing a stream, or 0.
func (d *Delays) InEffect(id media.LiveID) time.Duration {
	relay := d.opts.Relay.Get()
	if relay == nil {
		return 0
	}
	delay, _, _ := relay.Reserve(id)
	return delay
}

// Title returns the track title that the viewers of a delayed stream hear now.
func (d *Delays) Title(id media.LiveID) (string, bool) {
	p, ok := d.Playout(id)
	return p.Title, ok && d.InEffect(id) > 0
}

// Playout implements broadcast.Delays. It describes the broadcast as this node's delayed viewers
// may see it, or returns false if this node does not play the stream with a delay.
func (d *Delays) Playout(id media.LiveID) (live.Playout, bool) {
	p, ok := d.unfilteredPlayout(id)
	// If viewers may no longer see the broadcast that is playing, report that nothing has started.
	if p.Started && !d.opts.Library.AdmitEpoch(id, p.Epoch, p.Ended) {
		p.Started, p.Condition = false, live.Condition{}
	}
	p.Previous = p.Started && d.opts.Library.IsPreviousBroadcast(id, p.Epoch)
	// Media that was meant for a smaller audience is presented as an interruption, without its
	// title or break message.
	if d.Withholds(id, p.Notes) {
		p.Interrupted, p.Notes = true, live.Notes{}
	}
	return p, ok
}

// PlaysHere reports whether this node plays a stream with a delay.
func (d *Delays) PlaysHere(id media.LiveID) bool {
	_, ok := d.unfilteredPlayout(id)
	return ok
}

// Lag returns how far this node's viewers of a stream are behind its source.
func (d *Delays) Lag(id media.LiveID) time.Duration {
	if p, ok := d.unfilteredPlayout(id); ok {
		return p.Delay
	}
	return 0
}

// IsDelayed reports whether a node may delay a stream, now or from its next broadcast.
func (d *Delays) IsDelayed(id media.LiveID) bool {
	return d.opts.Relay.Get() != nil && (d.Setting(id) > 0 || d.InEffect(id) > 0)
}

// unfilteredPlayout is like Playout, but ignores what viewers are allowed to see.
func (d *Delays) unfilteredPlayout(id media.LiveID) (live.Playout, bool) {
	relay := d.opts.Relay.Get()
	if relay == nil {
		return live.Playout{}, false
	}
	if p, ok := relay.Playout(id); ok {
		return p, true
	}
	return d.indirectPlayout(id)
}

// indirectPlayout describes a delayed stream that this node's relay does not play itself. Either
// the relay has yet to connect, or another public server has already delayed the stream.
func (d *Delays) indirectPlayout(id media.LiveID) (p live.Playout, ok bool) {
	p.Delay = d.Setting(id)
	if p.Delay == 0 {
		return p, false
	}
	owner, err := d.opts.Claims.Owner(context.Background(), id)
	if err != nil {
		return p, false
	}
	if !d.Applies(id, owner.Node) {
		return p, false
	}
	if s, ok := d.opts.Hub.Stream(id); ok {
		if info := s.Info(); info.Init != nil {
			p.Started, p.Epoch, p.Ended = true, info.Init.Epoch, info.Ended
			// Reserve is how long playback can continue without the source. That is unknown here,
			// so assume that it lasts for one second after the latest media.
			p.Reserve = max(0, time.Second-time.Since(info.Updated))
		}
	}
	return p, true
}

// Withholds implements peer.Delays. It reports whether delayed media with the given notes was meant
// for a smaller audience than the stream has now.
func (d *Delays) Withholds(id media.LiveID, notes live.Notes) bool {
	privacyThen := catalog.Privacy(notes.Privacy)
	// A privacy of 0 is unknown. Public and unlisted media was already open to anyone with the
	// link.
	if privacyThen == 0 || privacyThen.IsOpen() {
		return false
	}
	v, ok := d.opts.Library.Video(string(id))
	return !ok || v.Privacy.MorePublicThan(privacyThen)
}

// Received implements broadcast.Delays.
func (d *Delays) Received(id media.LiveID) (*live.Stream, bool) {
	return d.opts.Relay.Get().Received(id)
}

// Separates reports whether a delay may put another node's viewers ahead of or behind this node's.
// Players must not move between the two.
func (d *Delays) Separates(node string) bool {
	return d.settings.hasAny() && d.opts.Nodes.AcrossNAT(node)
}
