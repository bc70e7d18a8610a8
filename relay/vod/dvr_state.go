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

// past is the state of a live stream as of its latest rewind (DVR) request.
type past struct {
	// stream is a weak pointer, so that it does not keep the stream's media in memory.
	stream weak.Pointer[live.Stream]
	Live
	epoch media.Epoch // a later epoch may belong to another broadcast
	said  bool        // a read error has been logged
}

// pasts remembers every stream that has had a rewind request. The library forgets a stream when its
// broadcast ends, but players still need the final playlist.
type pasts struct {
	mu  sync.Mutex
	all map[media.LiveID]past
}

// of returns the recording details of a stream's broadcast, and whether it can be rewound.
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

// complain reports whether to log that a stream's recording is unreadable. It returns true once per
// broadcast, not for every segment.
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

// running returns a stream that is still in memory, a rendition's window and the rewind settings.
// Once the stream has left memory, its recording belongs to another video, which may have different
// access rules.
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

// awayPast returns the session of a rewindable stream if its recording is not on this node, and
// otherwise "".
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

// pastMaster responds with the multivariant playlist for rewind. It is short, so it is rendered for
// each request.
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

// past responds with a rendition's rewind playlist: the recorded segments, followed by those in
// memory.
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
		p.MP4Only = true // as in the low-latency playlists, with which Shoal's player alternates
		return m3u8.AppendPast(make([]byte, 0, 512+len(p.Segments)*120), p), nil
	})
	if err != nil {
		return err
	}
	return s.text(v, t)
}
