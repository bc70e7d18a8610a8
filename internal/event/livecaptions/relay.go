package livecaptions

import (
	"context"
	"net"
	"net/url"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/rpc"
)

const (
	relayTimeout    = 3 * heartbeatInterval
	maxRelayReaders = 2000
)

// relayRequest starts a relay's stream of updates.
type relayRequest struct {
	Captions media.LiveID `json:"captions"`
}

// ServeRelay sends a stream's captions to a volunteer's relay, which has the access of an anonymous
// viewer.
func (fs *Feeds) ServeRelay(ctx context.Context, stream net.Conn) {
	c := rpc.Service{Timeout: relayTimeout, MaxSize: 256, Streaming: true}.Attach(ctx, stream)
	defer c.Close()
	if r := new(relayRequest); c.Receive(r) == nil {
		_ = fs.read(ctx, r.Captions, nil, maxBatch, func(u update) error { return c.Send(u) }) // the relay sees the end
	}
}

// NewRelay returns the Feeds of a volunteer's relay. All readers of a stream share one connection,
// which open makes to a node's ServeRelay. If that connection fails, the readers are disconnected and
// try again.
func NewRelay(isOffered func(media.LiveID) bool, open func(context.Context, media.LiveID) (net.Conn, error)) *Feeds {
	admit := func(_ context.Context, id media.LiveID, _ url.Values) error {
		if !isOffered(id) {
			return errNoStream
		}
		return nil
	}
	showAllLines := func(*line) bool { return true }
	fs := newFeeds(maxRelayReaders, admit, showAllLines)

	// fill runs while a stream's feed has readers, and copies the node's updates into that feed.
	fs.fill = func(id media.LiveID, f *feed) {
		defer f.stop()
		stream, err := open(f.ctx, id)
		if err != nil {
			return
		}
		c := rpc.Service{Timeout: relayTimeout, MaxSize: maxMessageBytes, Streaming: true}.Attach(f.ctx, stream)
		defer c.Close()
		err = c.Send(relayRequest{id})
		for err == nil {
			var u update
			err = c.Receive(&u)
			if err == nil {
				fs.apply(f, u)
			}
		}
	}
	return fs
}

// apply copies an update from a node into a relay's feed, without the lines that it already has.
func (fs *Feeds) apply(f *feed, u update) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f.clock, f.clockAt, f.running = u.Clock, time.Now(), u.Running
	for _, l := range u.Lines {
		if l != nil && l.Number >= f.next {
			f.append(l)
		}
	}
	f.dropBefore(u.First)
	f.notify()
}
