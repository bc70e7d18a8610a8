// Package plugins installs and stores web UI plugins and themes. It validates their archives, and
// keeps their files, settings and per-video data in the replicated state. Every node and every
// backup therefore has them.
//
// The server never runs a plugin. The web UI runs a plugin's JavaScript module in a sandbox, and
// loads a theme as a style sheet.
package plugins

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"sync/atomic"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// MaxDataSize is the maximum size, in bytes, of the JSON that one plugin can store for one video.
const MaxDataSize = 64 << 10

// Store reads and changes plugins. It is safe for concurrent use. Changes return state.ErrNotYet
// until all nodes support plugins, and catalog.ErrNotFound for an unknown plugin.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	cached   atomic.Pointer[snapshot]
}

// snapshot caches the list of plugins at one index of the replicated state.
type snapshot struct {
	index   uint64
	plugins []Plugin
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, "plugin")}
}

// Plugin is an installed plugin or theme.
type Plugin struct {
	Manifest
	Enabled  bool
	Values   map[string]any // the value of every setting, by key
	Revision string         // changes with the files and the settings
}

// URL returns the path at which the module or the theme is served.
func (p *Plugin) URL() string {
	return (&url.URL{Path: "/plugins/" + p.Name + "/" + p.Revision + "/" + cmp.Or(p.Module, p.Theme)}).EscapedPath()
}

// List returns the plugins, sorted by name. It is cheap enough for every page view. The caller must
// not modify the result.
func (s *Store) List(ctx context.Context) ([]Plugin, error) {
	index := s.reader.Index()
	if c := s.cached.Load(); c != nil && c.index == index {
		return c.plugins, nil
	}
	var all []Plugin
	err := s.reader.Read(ctx, func(q state.Querier) (err error) {
		all, err = state.List(ctx, q, "plugins", scanPlugin, `SELECT enabled, digest, manifest, settings FROM plugin ORDER BY name`)
		return err
	})
	if err == nil {
		s.cached.Store(&snapshot{index, all})
	}
	return all, err
}

func scanPlugin(r state.Row) (p Plugin, err error) {
	var digest, manifest, settings []byte
	if err := r.Scan(&p.Enabled, &digest, &manifest, &settings); err != nil {
		return p, err
	}
	if err := cmp.Or(json.Unmarshal(manifest, &p.Manifest), json.Unmarshal(settings, &p.Values)); err != nil {
		return p, err
	}
	p.Values, p.Revision = p.effectiveSettings(p.Values), checksum(append(digest, settings...))
	return p, nil
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// Get returns one plugin.
func (s *Store) Get(ctx context.Context, name string) (Plugin, error) {
	all, err := s.List(ctx)
	if i := slices.IndexFunc(all, func(p Plugin) bool { return p.Name == name }); i >= 0 {
		return all[i], nil
	}
	return Plugin{}, cmp.Or(err, error(catalog.ErrNotFound))
}

// Install adds and enables a plugin. If a plugin with the same name is installed, Install replaces
// its files, and keeps its settings, its data and whether it is enabled. Enabling a theme disables
// the others.
func (s *Store) Install(ctx context.Context, p Package) error {
	manifest, err := json.Marshal(p.Manifest)
	if err != nil {
		return fmt.Errorf("encode manifest: %w", err)
	}
	encoded, err := json.Marshal(p)
	if err != nil {
		return fmt.Errorf("encode plugin: %w", err)
	}
	_, err = s.proposer.Propose(ctx, install{
		Name:     p.Manifest.Name,
		Theme:    p.Manifest.Theme != "",
		Digest:   checksum(encoded),
		Manifest: string(manifest),
		Files:    p.Files,
	})
	return err
}

// Configure enables or disables a plugin and replaces its settings. A nil argument changes nothing.
func (s *Store) Configure(ctx context.Context, name string, enabled *bool, values map[string]any) error {
	c := configure{Name: name, Enabled: enabled}
	if values != nil {
		p, err := s.Get(ctx, name)
		if err != nil {
			return err
		}
		if err := p.checkSettings(values); err != nil {
			return err
		}
		data, err := json.Marshal(values)
		if err != nil {
			return fmt.Errorf("encode plugin settings: %w", err)
		}
		c.Settings = new(string(data))
	}
	_, err := s.proposer.Propose(ctx, c)
	return err
}

// Remove deletes a plugin with its settings and its data for all videos.
func (s *Store) Remove(ctx context.Context, name string) error {
	_, err := s.proposer.Propose(ctx, remove{name})
	return err
}

// Data returns a plugin's JSON data for a video, or nil. The caller checks access to the video.
func (s *Store) Data(ctx context.Context, name string, video int64) (json.RawMessage, error) {
	data, _, err := s.readValue(ctx, `SELECT value FROM plugin_data WHERE video_id = ? AND plugin = ?`, video, name)
	return data, err
}

// SetData replaces an enabled plugin's data for a video. The data must be valid JSON; null
// deletes it.
func (s *Store) SetData(ctx context.Context, name string, video int64, data json.RawMessage) error {
	c := setData{Name: name, Video: video}
	if string(data) != "null" {
		c.Value = string(data)
	}
	_, err := s.proposer.Propose(ctx, c)
	return err
}

// readValue runs a query and returns the single column of its first row, if there is a row.
func (s *Store) readValue(ctx context.Context, query string, args ...any) (value []byte, found bool, err error) {
	err = s.reader.Read(ctx, func(q state.Querier) error {
		rows, err := state.List(ctx, q, "plugin content", state.ScanColumn[[]byte], query, args...)
		if found = len(rows) > 0; found {
			value = rows[0]
		}
		return err
	})
	return value, found, err
}
