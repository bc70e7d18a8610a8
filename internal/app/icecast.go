package app

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"shoal/federation/rest"
	"shoal/ingest/icecast"
	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
)

// listenIcecast is the protocol function for Icecast. Its port serves both sources (encoders) and
// radio listeners.
func listenIcecast(ctx context.Context, n *core) (attachFunc, error) {
	if n.cfg.Icecast == "" {
		return nil, nil
	}
	listener, err := n.listenTCP(ctx, "icecast", n.cfg.Icecast, n.cfg.Radio.MaxListeners+2*n.cfg.Ingest.MaxConnections)
	if err != nil {
		return nil, err
	}
	return func(n *site) error {
		server := n.newIcecastServer(n.limiter("icecast"))
		n.advertise("icecast", "icecast",
			rest.Field{Name: "host", Value: "{host}"}, rest.Field{Name: "port", Value: "{port}"}, rest.Field{Name: "mount", Value: "/live"},
			rest.Field{Name: "user", Value: "source"}, rest.Field{Name: "password", Value: "{key}"},
			rest.Field{Name: "url", Value: "icecast://source:{key}@{addr}/live"})
		n.serve(untilCanceled("icecast", func(ctx context.Context) error { return server.Serve(ctx, listener) }))
		return nil
	}, nil
}

// newIcecastServer returns the server for the Icecast port. If radio playback is off, it answers
// listeners with 404.
func (n *site) newIcecastServer(limiter *limit.Limiter) *icecast.Server {
	radioHandler := http.NotFoundHandler()
	if n.radio != nil {
		radioHandler = n.radio
	}
	return icecast.New(icecast.Options{
		Limiter: limiter, MaxBitRate: n.cfg.Ingest.MaxBitRate,
		Converter: n.converter, Lookup: n.streamForTitles, Listeners: radioHandler, Log: n.log,
		Format: n.station.Format, Sandbox: n.sandbox,
		SetTitle: func(id media.LiveID, title string) bool {
			n.titles.Set(id, title)
			return n.titles.Accepts(id)
		},
	})
}

// streamForTitles returns the stream whose title a source with the given password sets. It returns
// "" for an interpreter, because a language has no titles.
func (n *site) streamForTitles(ctx context.Context, password string) (media.LiveID, error) {
	id, err := n.station.StreamByPassword(ctx, password)
	if err == nil {
		return id, nil
	}
	if !errors.Is(err, broadcast.ErrUnknownKey) {
		return id, err
	}
	// No stream has this password, but it may be an interpreter's key.
	isInterpreter, lookupErr := n.languages.Store.HasKey(ctx, password)
	if isInterpreter {
		return "", nil
	}
	return "", cmp.Or(lookupErr, err)
}
