// Package rtsp plays live streams to RTSP clients. The server itself is in ingest/rtsp, because
// encoders and players share one port.
//
// Each player has its own subscription, so access is checked for every chunk, and a slow player
// skips to a keyframe without delaying others.
package rtsp

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/headers"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/sys/obs"
	"shoal/relay"
)

// Transport is the name of this protocol in viewer counts.
const Transport = "rtsp"

// Config limits RTSP playback.
type Config struct {
	// MaxConnections bounds the players on this node. Zero disables playback.
	MaxConnections int `yaml:"max_connections"`
}

// DefaultConfig returns a limit that suits a single-board computer. The limit is low because every
// packet is sent separately to each player.
func DefaultConfig() Config { return Config{MaxConnections: 50} }

// Validate reports an invalid limit.
func (c Config) Validate() error {
	if c.MaxConnections < 0 || c.MaxConnections > 10_000 {
		return fmt.Errorf("max_connections is %d: must be between 0 and 10000", c.MaxConnections)
	}
	return nil
}

// Unlock exchanges a stream's password for a media token.
type Unlock func(ctx context.Context, stream media.LiveID, password string, from netip.Addr) (token string, err error)

// Output admits players. It is safe for concurrent use.
type Output struct {
	source *relay.Source
	unlock Unlock
	slots  chan struct{}
}

// New returns an Output and registers its metrics on reg.
func New(cfg Config, source *relay.Source, unlock Unlock, reg prometheus.Registerer) *Output {
	o := &Output{source: source, unlock: unlock, slots: make(chan struct{}, cfg.MaxConnections)}
	obs.Must(reg).GaugeFunc("shoal_rtsp_players", "Connected RTSP players.", func() float64 { return float64(len(o.slots)) })
	return o
}

// Open admits the player that sent r, or returns the response that refuses it.
func (o *Output) Open(ctx context.Context, server *gortsplib.Server, r *base.Request, viewer relay.Request) (*Playback, *base.Response) {
	viewer.Transport = Transport
	// A player without a valid token may send the stream's password, which is exchanged for a token.
	// If that fails, Admit refuses the player below.
	if errors.Is(o.source.Authorize(viewer), relay.ErrForbidden) {
		var auth headers.Authorization
		if auth.Unmarshal(r.Header["Authorization"]) == nil && auth.BasicPass != "" {
			if token, err := o.unlock(ctx, viewer.Stream, auth.BasicPass, viewer.From); err == nil {
				viewer.Query = m3u8.TokenKey + "=" + token
			}
		}
	}
	stream, err := o.source.Admit(ctx, viewer, nil) // nil: at the stream's own bit rate
	if err != nil {
		return nil, refuse(err)
	}
	select {
	case o.slots <- struct{}{}:
	default:
		return nil, &base.Response{StatusCode: base.StatusNotEnoughBandwidth, StatusMessage: "too many RTSP players"}
	}
	p, err := newPlayback(o, server, viewer, stream.Info().Init)
	if err != nil {
		<-o.slots
		return nil, &base.Response{StatusCode: base.StatusUnsupportedMediaType, StatusMessage: err.Error()}
	}
	return p, nil
}

func refuse(err error) *base.Response {
	r := &base.Response{StatusCode: base.StatusServiceUnavailable, StatusMessage: err.Error()}
	switch {
	case errors.Is(err, relay.ErrFull):
		r.StatusCode, r.StatusMessage = base.StatusNotEnoughBandwidth, relay.ErrFull.Message
	case errors.Is(err, relay.ErrNotLive):
		r.StatusCode = base.StatusNotFound
	case errors.Is(err, relay.ErrForbidden):
		// Offer Basic authentication only. Digest would need the password in plain text, and only
		// its hash is stored.
		r.StatusCode, r.Header = base.StatusUnauthorized, base.Header{"WWW-Authenticate": {`Basic realm="Shoal"`}}
	}
	return r
}
