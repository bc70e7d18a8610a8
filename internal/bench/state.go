package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"shoal/cluster"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

const (
	// requestRepetitions is how many times each request is repeated.
	requestRepetitions = 200
	// proposerCount is the number of concurrent writers that create the videos. Concurrent writes
	// share an fsync.
	proposerCount = 256
	// rootPassword is the root user's password.
	rootPassword = "the-password-of-root"
)

// state measures a node with many videos.
func (b *bench) state(ctx context.Context) error {
	s := nodeSpec{streamCount: 1, prepare: func(data string) error { return b.installCatalog(ctx, data) }}
	return b.withNode(ctx, s, func(n *node) error { return b.measureAPI(ctx, n) })
}

// withState opens the state in a stopped node's data directory, with the given packages registered,
// and passes it to f.
func withState(ctx context.Context, data string, f func(context.Context, *cluster.Node) error, packages ...func(*state.Registry)) error {
	reg := state.NewRegistry()
	for _, register := range packages {
		register(reg)
	}
	n, err := cluster.Open(cluster.Config{Data: data}, reg, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return err
	}
	defer n.Close() //nolint:errcheck // what was acknowledged is on disk
	if err := n.Ready(ctx); err != nil {
		return err
	}
	return f(ctx, n)
}

// installCatalog copies a catalog of videos, generated once per run, to a node's data directory.
func (b *bench) installCatalog(ctx context.Context, data string) error {
	// Build the catalog in another directory and rename it when it is complete, so that a failed
	// attempt is never mistaken for the cached catalog.
	cached := filepath.Join(b.dir, "shelf")
	if _, err := os.Stat(cached); err != nil {
		partial, err := os.MkdirTemp(b.dir, "half-a-shelf-")
		if err != nil {
			return err
		}
		if err := withState(ctx, partial, b.createVideos, catalog.Register, session.Register); err != nil {
			return err
		}
		if err := os.Rename(partial, cached); err != nil {
			return err
		}
	}
	return os.CopyFS(data, os.DirFS(cached))
}

// createVideos creates the videos the normal way, as streams that end with a replay.
func (b *bench) createVideos(ctx context.Context, n *cluster.Node) error {
	start := time.Now()
	cat := catalog.New(n, n)
	authenticator := auth.New(auth.Options{
		Catalog: cat, Config: auth.DefaultConfig(), Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry(),
	})
	if _, err := authenticator.EnsureRoot(ctx, rootPassword); err != nil {
		return err
	}
	channels, _, err := cat.Channels(ctx, catalog.ChannelFilter{Account: "root", Count: 1})
	if err != nil {
		return fmt.Errorf("find root's channel: %w", err)
	}
	if len(channels) == 0 {
		return errors.New("root has no channel")
	}
	var writers errgroup.Group
	writers.SetLimit(proposerCount)
	for i := range b.opt.videos {
		if ctx.Err() != nil {
			break
		}
		writers.Go(func() error { return createVideo(ctx, cat, channels[0].ID, i) })
	}
	if err := writers.Wait(); err != nil {
		return fmt.Errorf("create %d videos: %w", b.opt.videos, err)
	}
	b.progress("created %d videos in %v", b.opt.videos, time.Since(start).Round(time.Second))
	return ctx.Err()
}

// createVideo creates the ith video as a stream whose one-hour broadcast ends with a replay. Only
// the catalog entries are written; the recording has no media files.
func createVideo(ctx context.Context, cat *catalog.Catalog, channel int64, i int) error {
	v, err := cat.CreateLive(ctx, catalog.NewLive{
		ChannelID: channel, Name: fmt.Sprintf("Evening %d of the season", i), Description: strings.Repeat("About this evening. ", 10),
		Privacy: catalog.Public, SaveReplay: true, ReplayPrivacy: catalog.Public, Latency: catalog.DefaultLatency,
	})
	if err != nil {
		return err
	}
	at := time.Date(2026, 1, 1, 0, i, 0, 0, time.UTC)
	s, err := cat.BeginSession(ctx, catalog.NewSession{
		UUID:     uuid.NewString(),
		Video:    v.UUID,
		At:       at,
		MaxLives: catalog.Unlimited,
		MaxUser:  catalog.Unlimited,
	})
	if err != nil {
		return err
	}
	_, err = cat.EndSession(ctx, catalog.EndSession{
		UUID: s.UUID, At: at.Add(time.Hour), ReplayUUID: uuid.NewString(),
		Recording: &catalog.Recording{
			Session:  s.UUID,
			Duration: time.Hour,
			Bytes:    1,
			Width:    1280,
			Height:   720,
			Rate:     30,
			HasVideo: true,
			HasAudio: true,
		},
	})
	return err
}

// measureAPI measures reads and writes through the node's API.
func (b *bench) measureAPI(ctx context.Context, n *node) error {
	c := n.client()
	if err := c.logIn(ctx); err != nil {
		return err
	}
	var list videoPage
	if err := c.call(ctx, http.MethodGet, "/api/v1/videos?count=20", nil, &list); err != nil {
		return err
	}
	if list.Total < b.opt.videos || len(list.Data) != 20 {
		return fmt.Errorf("the node lists %d of %d videos", len(list.Data), list.Total)
	}
	firstPageMs, err := timeRequests(func(int) error { return c.call(ctx, http.MethodGet, "/api/v1/videos?count=20", nil, nil) })
	if err != nil {
		return err
	}
	deepPageMs, err := timeRequests(func(i int) error {
		return c.call(ctx, http.MethodGet, fmt.Sprintf("/api/v1/videos?count=20&start=%d&sort=-publishedAt", 100*i), nil, nil)
	})
	if err != nil {
		return err
	}
	writeMs, err := timeRequests(func(i int) error {
		body := map[string]any{"name": fmt.Sprintf("Evening of many %d", i)}
		return c.call(ctx, http.MethodPut, "/api/v1/videos/"+list.Data[i%20].UUID, body, nil)
	})
	if err != nil {
		return err
	}
	anon, _, err := n.memoryMB()
	if err != nil {
		return err
	}
	note := fmt.Sprintf("%d videos", b.opt.videos)
	// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
	return b.report.add(
		figure{"state", "list of 20, first page, median", median(firstPageMs), "ms", 10, note + ", over HTTP"},
		figure{"state", "list of 20, 200 different pages, median", median(deepPageMs), "ms", 10, "offsets from 0 to 20,000"},
		figure{"state", "write acknowledged, median", median(writeMs), "ms", 15, "over HTTP, on disk"},
		figure{"state", "start-up time", n.startup.Seconds() * 1000, "ms", 0, note},
		figure{"state", "RssAnon", anon, "MB", 60, note})
}

// timeRequests repeats a request requestRepetitions times and returns each duration in
// milliseconds.
func timeRequests(do func(i int) error) ([]float64, error) {
	elapsed := make([]float64, 0, requestRepetitions)
	for i := range requestRepetitions {
		start := time.Now()
		if err := do(i); err != nil {
			return nil, err
		}
		elapsed = append(elapsed, float64(time.Since(start).Nanoseconds())/1e6)
	}
	return elapsed, nil
}

// client is a client of a node's API.
type client struct{ base, token string }

func (n *node) client() *client { return &client{base: "http://" + n.http} }

// videoPage holds the fields of the API's video list that the benchmarks need.
type videoPage struct {
	Total int
	Data  []struct{ UUID string }
}

// logIn logs in as root, and keeps the access token for later calls.
func (c *client) logIn(ctx context.Context) error {
	var app struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	if err := c.call(ctx, http.MethodGet, "/api/v1/oauth-clients/local", nil, &app); err != nil {
		return err
	}
	form := url.Values{
		"client_id": {app.ID}, "client_secret": {app.Secret}, "grant_type": {"password"}, "username": {"root"}, "password": {rootPassword},
	}
	var token struct {
		Access string `json:"access_token"`
	}
	err := c.call(ctx, http.MethodPost, "/api/v1/users/token", form, &token)
	c.token = token.Access
	return err
}

// call sends a request. A body of type url.Values is sent as a form, and any other non-nil body as
// JSON. The response is decoded into reply as JSON, stored unchanged if reply is a *[]byte, or
// discarded if reply is nil. A status above 299 is an error.
func (c *client) call(ctx context.Context, method, path string, body, reply any) error {
	var content io.Reader
	contentType := "application/json"
	switch v := body.(type) {
	case nil:
	case url.Values:
		content, contentType = strings.NewReader(v.Encode()), "application/x-www-form-urlencoded"
	default:
		text, err := json.Marshal(v)
		if err != nil {
			return err
		}
		content = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, content)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", contentType)
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return err
	case res.StatusCode > 299:
		return fmt.Errorf("%s %s: status %d: %s", method, path, res.StatusCode, text)
	case reply == nil:
		return nil
	}
	if raw, ok := reply.(*[]byte); ok {
		*raw = text
		return nil
	}
	return json.Unmarshal(text, reply)
}
