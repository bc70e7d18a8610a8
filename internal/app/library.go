package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/replica"
	"shoal/relay"
	"shoal/relay/hls"
	"shoal/relay/vod"
)

// gate authorizes media requests with the library.
type gate struct{ *library.Library }

var (
	_ relay.WindowGate  = gate{}
	_ relay.SegmentGate = gate{}
)

var verdicts = map[library.Access]hls.Verdict{
	library.Unknown: hls.Unknown, library.Open: hls.Open, library.Admitted: hls.Token, library.Forbidden: hls.Forbidden,
	library.Unavailable: hls.Unavailable, library.Expired: relay.Expired,
}

// Admit implements hls.Gate.
func (g gate) Admit(id media.LiveID, query string) hls.Verdict {
	return verdicts[g.Library.Admit(id, hls.TokenOf(query))]
}

// shelf implements vod.Library, through which relay/vod finds recordings.
type shelf struct {
	library *library.Library
	lives   *broadcast.Lives
	copies  *replica.Manager
	back    back
	self    string // this node's ID
}

// Video implements vod.Library.
func (s shelf) Video(uuid string) (vod.Video, bool) {
	v, ok := s.library.Video(uuid)
	if !ok || len(v.Recordings) == 0 {
		return vod.Video{}, false
	}
	out := vod.Video{Name: v.Name, Download: v.Download}
	for _, r := range v.Recordings {
		out.Recordings = append(out.Recordings, r.Session)
	}
	return out, true
}

// Live implements vod.Library.
func (s shelf) Live(uuid string) (vod.Live, bool) {
	st, ok := s.lives.Get(media.LiveID(uuid))
	elsewhere := ok && st.Node != "" && st.Node != s.self // the owner does the recording
	if !ok || !st.Recording.On && !(elsewhere && st.Record) {
		return vod.Live{}, false
	}
	return vod.Live{Session: st.Session, Previous: s.back.previous(st.Session), Back: s.back.far()}, true
}

// Open implements vod.Library.
func (s shelf) Open(session string) (*recording.Recording, error) {
	r, err := s.copies.OpenTrimmed(session)
	switch {
	case errors.Is(err, blob.ErrNotFound):
		err = fmt.Errorf("%w: %w", fs.ErrNotExist, err)
	case errors.Is(err, replica.ErrUnreachable):
		err = fmt.Errorf("%w: %w", vod.ErrAway, err)
	}
	return r, err
}

// back reads how far viewers may rewind a stream (DVR).
type back struct{ catalog *catalog.Catalog }

func (b back) far() time.Duration {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	set, err := b.catalog.Settings(ctx)
	if err != nil {
		return 0
	}
	return set.Replays.DVR
}
