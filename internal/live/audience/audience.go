package audience

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/sys/obs"
)

// Address is a salted hash of a viewer's IP address. The hash is meaningless outside this process.
// See Audience.Address.
type Address uint64

// outsideBit is set in the Address of a viewer on the Internet.
const outsideBit Address = 1

func (a Address) isLocal() bool { return a&outsideBit == 0 }

// Heartbeat reports that a viewer is still watching. A player sends one every HeartbeatInterval.
type Heartbeat struct {
	Video    string        // UUID; the caller has checked that the video exists
	Duration time.Duration // length of the video; 0 for a live stream
	// Session is the player's session ID. A player without a session ID is identified by its
	// address.
	Session  string
	From     Address       // hash of the viewer's IP address
	Position time.Duration // playback position; currentTime in PeerTube's API

	Transport Transport
	// Counted is true if the viewer has moved here from another node that already counted the view.
	Counted bool
	// Freezing is true if playback has frozen since the previous heartbeat.
	Freezing bool
	// Crew is true for a viewer who manages the video. All other viewers are called guests, and only
	// they count against the limits on a venue's audience.
	Crew bool
}

// Line tells the Internet from the local network. linemeter.Meter implements it.
type Line interface {
	IsOutside(netip.Addr) bool
}

// Audience counts viewers and views. It is safe for concurrent use.
type Audience struct {
	cfg     Config
	seed    maphash.Seed
	refused prometheus.Counter
	joined  joinedViewers

	mu      sync.Mutex
	now     time.Time // the latest time seen; calls can arrive out of order
	viewers viewerList
	counted countedSessions
	limiter addressLimiter
	views   map[string]int64 // counted since the last TakeViews
}

// New returns an empty Audience. cfg must be valid.
func New(cfg Config, reg prometheus.Registerer) *Audience {
	f := obs.Must(reg)
	a := &Audience{
		cfg:  cfg,
		seed: maphash.MakeSeed(),
		refused: f.Counter("shoal_audience_refused_signs_total",
			"Viewer heartbeats ignored because the per-address or total viewer limit was reached."),
		views: map[string]int64{},
	}
	a.viewers.reset()
	f.GaugeFunc("shoal_audience_viewers", "Current viewers across all videos.",
		func() float64 { return float64(a.Total(time.Now())) })
	return a
}

// Address hashes an IP address for use in a heartbeat (Heartbeat.From). An IPv6 address is reduced
// to its /64 prefix, because one viewer may control the whole prefix.
func (a *Audience) Address(ip netip.Addr) Address {
	var location Address
	if a.cfg.Line != nil && a.cfg.Line.IsOutside(ip) {
		location = outsideBit
	}
	ip = ip.Unmap().WithZone("")
	if ip.Is6() {
		p, _ := ip.Prefix(64) // cannot fail
		ip = p.Addr()
	}
	// The hash's lowest bit is replaced with the location.
	return Address(maphash.Comparable(a.seed, ip))&^outsideBit | location
}

// Watch records a heartbeat and reports whether it is from a new viewer. A heartbeat that exceeds a
// limit is ignored and counted in a metric.
func (a *Audience) Watch(heartbeat Heartbeat, at time.Time) (isNewViewer bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	at = a.advance(at)

	key := a.key(heartbeat)
	v := a.viewers.find(key)
	isUnknown := v == nil
	maxAddresses := a.cfg.MaxViewers // at most one address per viewer needs to be tracked
	admitted := a.limiter.admit(heartbeat.From, isUnknown, a.cfg.MaxPerAddress, maxAddresses)
	// Ignore the heartbeat if its address is over its limit, or if a new viewer would exceed the
	// total.
	if !admitted || isUnknown && a.viewers.len() >= a.cfg.MaxViewers {
		a.refused.Inc()
		return false
	}
	if isUnknown {
		a.viewers.add(&viewer{
			key:           key,
			video:         heartbeat.Video,
			lastHeartbeat: at,
			position:      heartbeat.Position,
			transport:     heartbeat.Transport,
			freezing:      heartbeat.Freezing,
			local:         heartbeat.From.isLocal() && !heartbeat.Crew,
			crew:          heartbeat.Crew,
			counted:       heartbeat.Counted || a.counted.has(key),
		})
		return true
	}
	v.addWatchTime(heartbeat.Position, at)
	a.viewers.renew(v, at)
	a.viewers.setPlayback(v, heartbeat)
	if !v.counted && v.countsAsView(heartbeat.Duration) {
		v.counted = true
		a.counted.add(key, at, a.cfg.MaxViewers)
		a.views[heartbeat.Video]++
	}
	return false
}

// Leave stops counting a heartbeat's viewer at once, so that a guest who moves to another video is
// not counted in both.
func (a *Audience) Leave(heartbeat Heartbeat) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if v := a.viewers.find(a.key(heartbeat)); v != nil {
		a.viewers.remove(v)
	}
}

// Count returns a video's current number of viewers.
func (a *Audience) Count(video string, at time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return a.viewers.perVideo[video]
}

// Counts returns the current number of viewers of each video that has any.
func (a *Audience) Counts(at time.Time) map[string]int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return maps.Clone(a.viewers.perVideo)
}

// Total returns the current number of viewers of all videos.
func (a *Audience) Total(at time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return a.viewers.len()
}

// Local is like Total, but leaves out the crew and the viewers on the Internet.
func (a *Audience) Local(at time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return a.viewers.local
}

// Guests returns the current number of viewers who are not crew, across all videos.
func (a *Audience) Guests(at time.Time) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	return a.viewers.len() - a.viewers.crew
}

// TakeViews returns the views counted since the last call, by video, or nil if there are none. A
// caller that cannot store them must call RestoreViews.
func (a *Audience) TakeViews(at time.Time) map[string]int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.advance(at)
	if len(a.views) == 0 {
		return nil
	}
	views := a.views
	a.views = map[string]int64{}
	return views
}

// RestoreViews puts back views that could not be stored, so that the next TakeViews includes them.
func (a *Audience) RestoreViews(views map[string]int64) {
	for video, n := range views {
		a.Add(video, n)
	}
}

// Add adds n views of a video that were counted outside this Audience, such as by a remote
// instance.
func (a *Audience) Add(video string, n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.views[video] += n
}

// advance moves the Audience's clock forward to the given time and expires old entries. The clock
// never moves back. advance returns the clock's new value.
func (a *Audience) advance(at time.Time) time.Time {
	if at.Before(a.now) {
		return a.now
	}
	a.now = at
	a.viewers.expire(at.Add(-viewerTTL))
	a.limiter.resetIfExpired(at)
	a.counted.expire(at)
	return at
}

// key returns the hash that identifies a viewer of a video.
func (a *Audience) key(heartbeat Heartbeat) uint64 {
	type session struct {
		video, name string
		from        Address
	}
	if heartbeat.Session != "" {
		heartbeat.From = 0 // a viewer may change networks
	}
	return maphash.Comparable(a.seed, session{heartbeat.Video, heartbeat.Session, heartbeat.From})
}
