package app

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"shoal/federation/rest"
	icecastin "shoal/ingest/icecast"
	"shoal/ingest/limit"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/relay/icecast"
	"shoal/relay/lookup"
)

// newTitles returns the store of track titles. It must exist before broadcasts can begin.
func (n *Node) newTitles() *titles.Store {
	self := n.agent.ID()
	return titles.New(titles.Options{
		Self: self, Peers: n.agent.OnlinePeers, Open: n.agent.Open, Log: n.log,
		Owner: func(id media.LiveID) (string, bool) {
			s, ok := n.lives.Get(id)
			return cmp.Or(s.Node, self), ok && s.State.IsOpen()
		},
	})
}

// attachRadio serves listeners and distributes titles.
func attachRadio(n *Node) error {
	n.agent.Handle(titles.Service, n.titles.Serve)
	n.serve(untilCanceled("titles", n.titles.Run))
	if n.cfg.Radio.MaxListeners == 0 {
		return nil
	}
	stations := lookup.Stations{Library: n.library, Lives: n.lives, Viewers: n.watching}
	n.radio = icecast.New(icecast.Options{
		Config: n.cfg.Radio, Source: &n.source, Titles: n.titles, Describe: stations.Describe, Public: stations.Public,
		PlainPort: cmp.Or(n.port("icecast"), n.port("http")), Sandbox: n.sandbox, Log: n.log, Metrics: n.metrics,
	})
	n.mux.Handle(icecast.Prefix, n.radio)
	n.mux.Handle(icecast.StatusPath, n.radio)
	n.advertise("icecast", "", rest.Field{Name: "listen", Value: "{origin}" + icecast.Prefix + "{uuid}"})
	n.serve(onStop("radio listeners", n.radio.Close))
	return nil
}

// listenIcecast accepts Icecast sources, and listeners on the same port.
func listenIcecast(ctx context.Context, n *Node) (func() error, error) {
	if n.cfg.Icecast == "" {
		return nil, nil
	}
	l, err := n.listenTCP(ctx, "icecast", n.cfg.Icecast, n.cfg.Radio.MaxListeners+2*n.cfg.Ingest.MaxConnections)
	if err != nil {
		return nil, err
	}
	return func() error {
		listeners := http.NotFoundHandler()
		if n.radio != nil {
			listeners = n.radio
		}
		server := icecastin.New(icecastin.Options{
			Limiter: limit.New("icecast", n.cfg.Ingest, n.publish, n.log, n.metrics), MaxBitRate: n.cfg.Ingest.MaxBitRate,
			Converter: n.converter, Lookup: n.streamOfKey, Listeners: listeners, Log: n.log,
			SetTitle: func(id media.LiveID, title string) bool {
				n.titles.Set(id, title)
				return n.titles.Live(id)
			},
		})
		n.advertise("icecast", "icecast",
			rest.Field{Name: "host", Value: "{host}"}, rest.Field{Name: "port", Value: "{port}"}, rest.Field{Name: "mount", Value: "/live"},
			rest.Field{Name: "user", Value: "source"}, rest.Field{Name: "password", Value: "{key}"},
			rest.Field{Name: "url", Value: "icecast://source:{key}@{addr}/live"})
		n.serve(untilCanceled("icecast", func(ctx context.Context) error { return server.Serve(ctx, l) }))
		return nil
	}, nil
}

func (n *Node) streamOfKey(ctx context.Context, key string) (media.LiveID, error) {
	v, err := n.catalog.LiveByKey(ctx, key)
	if errors.Is(err, catalog.ErrNotFound) {
		err = broadcast.ErrUnknownKey
	}
	return v.LiveID(), err
}
