package rtsp

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
)

// pauseTimeout is how long a player may stay paused before it is disconnected.
const pauseTimeout = time.Minute

// player is the state of a client that has been admitted to watch a stream.
type player struct {
	client   *client
	path     string
	playback Playback

	mu         sync.Mutex
	session    *gortsplib.ServerSession // nil unless playing
	stop       func()                   // cancels Playback.Run and waits for it to return
	pauseTimer *time.Timer              // disconnects the player after pauseTimeout
	closed     bool
}

// describe handles DESCRIBE and a player's SETUP. The first such request admits the client as a
// player.
func (c *client) describe(r *base.Request, path, query string) (*base.Response, *gortsplib.ServerStream, error) {
	publisher, p := c.roles()
	path = strings.TrimSuffix(path, "/")
	stream, found := strings.CutPrefix(path, "/play/")
	switch {
	case publisher != nil, p != nil && p.path != path:
		return statusResponse(base.StatusMethodNotValidInThisState, ""), nil, errRefused
	case !found:
		return statusResponse(base.StatusNotFound, "the URL must be rtsp://HOST/play/UUID"), nil, errRefused
	case p != nil:
		return okResponse(), p.playback.Stream(), nil
	}
	playback, refusal := c.server.opts.Play(c.ctx, c.server.rtspServer, r, stream, query, c.remote.Addr().Unmap())
	if refusal != nil {
		return refusal, nil, nil // the client may repeat the request with a password
	}
	p = &player{client: c, path: path, playback: playback, pauseTimer: time.AfterFunc(pauseTimeout, c.disconnect)}
	c.mu.Lock()
	c.player = p
	c.mu.Unlock()
	c.server.workers.Go(func() {
		<-c.ctx.Done()
		p.close()
	})
	return okResponse(), playback.Stream(), nil
}

// play handles PLAY. It starts sending on the request's session, and stops any other session of
// this player.
func (p *player) play(r *gortsplib.ServerHandlerOnPlayCtx) *base.Response {
	c := p.client
	c.authenticated.Store(true)
	// Players have their own limit, and must not use the encoders' connection slots.
	c.peer.Release()

	p.mu.Lock()
	currentSession := p.session
	p.mu.Unlock()
	if currentSession == r.Session {
		return okResponse()
	}
	p.pause(currentSession)

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return statusResponse(base.StatusServiceUnavailable, "")
	}
	p.pauseTimer.Stop()
	c.playHeader.Store(new(p.playback.Header(r.Session, r.Request.URL)))
	ctx, cancel := context.WithCancel(c.ctx)
	done := make(chan struct{})
	p.session, p.stop = r.Session, func() { cancel(); <-done }
	go func() {
		defer close(done)
		// Unless it was paused or closed, playback has ended or failed. Either way, disconnect.
		_ = p.playback.Run(ctx, r.Session)
		if ctx.Err() == nil {
			time.AfterFunc(lingerDelay, c.disconnect) // first allow the last packets to be sent
		}
	}()
	return okResponse()
}

// pause stops sending, if s is the session that is currently playing.
func (p *player) pause(s *gortsplib.ServerSession) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s != nil && s == p.session {
		p.stop() // Run takes no lock of ours, and returns promptly
		p.session = nil
		p.pauseTimer.Reset(pauseTimeout)
	}
}

func (p *player) close() {
	p.mu.Lock()
	p.closed = true
	currentSession := p.session
	p.mu.Unlock()
	p.pause(currentSession)
	p.pauseTimer.Stop()
	p.playback.Close()
}
