package vod

import (
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"sync"
	"time"
	"weak"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/relay"
	"shoal/relay/hls"
)

// past is what was known of a live when somebody asked for its past last.
type past struct {
	// stream is weak: the live's memory must not be kept for it.
	stream weak.Pointer[live.Stream]
	Live
	epoch media.Epoch // of the stream at that time; a later one may belong to another broadcast
	said  bool        // that the recording cannot be read
}

// pasts are those of all lives that somebody asked for. When a broadcast ends, the library forgets that its live was on
// the air, while players still have to be told the end.
type pasts struct {
	mu  sync.Mutex
	all map[media.LiveID]past
}

// of finds what is recorded of a stream's broadcast.
func (p *pasts) of(s *live.Stream, epoch media.Epoch, library Library) (Live, bool) {
	now, running := library.Live(string(s.ID()))
	p.mu.Lock()
	defer p.mu.Unlock()
	if running {
		if old, ok := p.all[s.ID()]; !ok || old.Live != now || old.epoch != epoch || old.stream.Value() != s {
			maps.DeleteFunc(p.all, func(_ media.LiveID, old past) bool { return old.stream.Value() == nil })
			p.all[s.ID()] = past{stream: weak.Make(s), Live: now, epoch: epoch}
		}
		return now, now.Back > 0
	}
	old, ok := p.all[s.ID()]
	return old.Live, ok && old.stream.Value() == s && old.epoch == epoch && old.Back > 0
}

// complain says whether to log that a live's recording cannot be read: once for a broadcast, not for every segment.
func (p *pasts) complain(uuid string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	one := p.all[media.LiveID(uuid)]
	if one.said {
		return false
	}
	one.said = true
	p.all[media.LiveID(uuid)] = one
	return true
}

var nothingYet = &httpd.Error{Status: http.StatusNotFound, Message: "the stream has no media yet: try again in a second", MaxAge: time.Second}

// running finds the stream and the window of a live that is in memory yet, and how far back its viewers may go. Afterwards
// its recording is another video's, which may be for others.
func (s *Server) running(a *address, r media.RenditionID) (*live.Stream, *live.Window, Live, error) {
	stream, ok := s.hub.Stream(media.LiveID(a.uuid))
	if !ok {
		return nil, nil, Live{}, noPast
	}
	w := hls.AdmittedWindow(s.gate, stream, r)
	var epoch media.Epoch
	if w != nil {
		epoch = w.Last().Init.Epoch
	}
	l, ok := s.pasts.of(stream, epoch, s.library)
	if !ok {
		return nil, nil, Live{}, noPast
	}
	if w == nil {
		return nil, nil, Live{}, nothingYet
	}
	return stream, w, l, nil
}

// awayPast gives the session of a live's past that is on other nodes, and not on this one; "" if it is here, or nowhere.
func (s *Server) awayPast(a *address) (session string) {
	l, ok := s.library.Live(a.uuid)
	if !ok || l.Back <= 0 {
		return ""
	}
	if _, err := s.open(l.Session); !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return l.Session
}

// pastMaster answers with the multivariant playlist of a live's past. It is short, and made for each request.
func (s *Server) pastMaster(v *visit, a *address) error {
	show := s.show(v, a, pastSteeringFile, s.sessions(a))
	stream, w, l, err := s.running(a, media.Main)
	if err != nil {
		if session := s.awayPast(a); session != "" {
			if done, err := s.masterElsewhere(v, show, []string{session}); done {
				return err
			}
		}
		return err
	}
	return s.steered(v, show, m3u8.AppendMultivariant(nil, s.pastVariants(stream, w, l)...))
}

// past answers with the playlist of a rendition's past: what was recorded before what is in memory, then that.
func (s *Server) past(v *visit, a *address) error {
	if session := s.awayPast(a); session != "" && s.away.Pass(v.w, v.r, []string{session}) {
		return errPassed
	}
	stream, w, l, err := s.running(a, a.rendition)
	if err != nil {
		return err
	}
	merged := w.Merged()
	if len(merged) == 0 || w.Dropped {
		return nothingYet
	}
	of := edition{sessions: l.Session, segments: merged[len(merged)-1].End(), ended: w.Ended}
	of.first[0], of.first[1] = relay.FirstSegment(s.gate, stream.ID())
	t, err := s.shelf.find(title{a.kind, a.uuid, string(a.rendition)}, of, func() ([]byte, error) {
		p := s.look(stream, w, l)
		return m3u8.AppendPast(make([]byte, 0, 512+len(p.Segments)*120), p), nil
	})
	if err != nil {
		return err
	}
	return s.text(v, t)
}
