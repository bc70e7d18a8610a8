// Package playout holds what a stream's player (ingest/fallback) shares with the station that
// controls it (ingest/station): the playing track, the history, and the relay of a scheduled URL.
package playout

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"shoal/ingest/internal/rotation"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/tracks"
)

// Playing is a track on the air, or a title of a relayed stream.
type Playing struct {
	Track   tracks.Track // a relay has only a Name
	Choice  rotation.Choice
	Relay   bool
	Program string // the name of the slot, or "" for music that fills a gap
	// AfterShow is set for the music that follows a show's last track.
	AfterShow bool
	Since     time.Time
}

// Position returns how much of the track has passed.
func (p *Playing) Position() time.Duration {
	return min(p.Choice.Offset+time.Since(p.Since), p.Choice.Length)
}

// Deck is the state of one stream's playout. It is safe for concurrent use.
type Deck struct {
	Lists Cache
	// Now returns the cluster's time. The other functions are optional, and only Load may block.
	Now func() time.Time
	// Load returns the stored form of the history (a stations.Position) if its version exceeds the
	// given one, or else nil.
	Load    func(ctx context.Context, version int64) (*stations.Position, error)
	OnStart func(Playing)
	OnEnd   func(played time.Duration)

	mu           sync.Mutex
	history      rotation.History
	version      int64 // counts the changes to history
	savedVersion int64
	savedTurn    uint32 // history.Turn, the number of tracks chosen, as of savedVersion
	playing      *Playing
	skipped      bool
}

// Refresh adopts the stored history if it is newer, as it is after a restart or a failover.
func (d *Deck) Refresh(ctx context.Context) error {
	if d.Load == nil {
		return nil
	}
	d.mu.Lock()
	version := d.version
	d.mu.Unlock()
	stored, err := d.Load(ctx, version)
	if err != nil {
		return err
	}
	if stored == nil {
		return nil
	}
	var h rotation.History
	if json.Unmarshal([]byte(stored.State), &h) != nil {
		h = rotation.History{} // starting over is better than dead air
	}
	h.SetTurns(stored.Turns)
	d.mu.Lock()
	defer d.mu.Unlock()
	if stored.Version > d.version {
		d.history, d.version, d.savedVersion, d.savedTurn = h, stored.Version, stored.Version, h.Turn
	}
	return nil
}

// Unsaved returns the history in its stored form, or nil if it has not changed since it was last
// stored. Its Turns field covers only the videos that were played since then. The caller must call
// saved once the result is stored.
func (d *Deck) Unsaved() (_ *stations.Position, saved func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	version, turn := d.version, d.history.Turn
	state, err := json.Marshal(d.history)
	if err != nil { // only a year after 9999 fails
		return nil, func() {}
	}
	if version == d.savedVersion {
		return nil, func() {}
	}
	return &stations.Position{Version: version, State: string(state), Turns: d.history.TurnsAfter(d.savedTurn)}, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if version > d.savedVersion {
			d.savedVersion, d.savedTurn = version, turn
		}
	}
}

// State returns the history and what is playing, or nil.
func (d *Deck) State() (rotation.History, *Playing) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.history, d.playing
}

// Update calls change to modify the history, and marks the history as unsaved. change runs under
// the Deck's lock, so it must not block or call the Deck.
func (d *Deck) Update(change func(*rotation.History)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(&d.history)
	d.version++
}

// Start records that something went on the air. End must follow.
func (d *Deck) Start(p Playing) {
	now := d.Now()
	p.Since = time.Now()
	d.mu.Lock()
	d.playing, d.skipped = &p, false
	if !p.Relay {
		d.history.Start(p.Choice, now)
		d.version++
	}
	d.mu.Unlock()
	if d.OnStart != nil {
		d.OnStart(p)
	}
}

// End records that the playing track has stopped after the given time. If the track was
// interrupted, the history keeps it as unfinished, so that a show can resume it later. A track that
// was skipped on purpose counts as finished.
func (d *Deck) End(played time.Duration, interrupted bool) {
	d.mu.Lock()
	if d.playing != nil && (!interrupted || d.skipped) {
		d.history.Finish(d.playing.Choice)
	}
	d.playing, d.skipped = nil, false
	d.mu.Unlock()
	if d.OnEnd != nil {
		d.OnEnd(played)
	}
}

// Skip asks the player to stop the track p, which must be a pointer that State has returned. It
// does nothing if another track is playing by now.
func (d *Deck) Skip(p *Playing) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.skipped = d.skipped || p == d.playing
}

// Skipped reports whether Skip was called for what is playing.
func (d *Deck) Skipped() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.skipped
}
