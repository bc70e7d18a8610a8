package mirrors

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// This file is about the remote videos that this instance mirrors for other instances. The admin
// chooses the hosts. They are stored in the table mirror_helped, and the method Helped returns
// them. For each mirrored video there is an offer, which tells the video's origin that viewers can
// also load the files from here.

// Limits on mirroring remote instances.
const (
	maxMirroredHosts = 20
	// maxMirroredPerHost limits the videos mirrored per host. Live streams come first, then the
	// newest videos, which are watched most.
	maxMirroredPerHost = 20
	// maxCandidates is the number of a host's latest videos that are candidates for mirroring.
	maxCandidates = 100
)

// Errors returned by SetMirroring. ErrStranger means that the host is not followed. ErrTooManyHosts
// means that the limit on mirrored hosts has been reached.
var (
	ErrStranger     = &state.Refusal{Code: "host_not_followed", Text: "To mirror an instance, follow it first and wait for it to accept."}
	ErrTooManyHosts = &state.Refusal{
		Code: "helps_enough",
		Text: "The limit on mirrored instances has been reached. Stop mirroring another instance first.",
	}
)

// LocalMirror describes a remote video that this instance mirrors.
type LocalMirror struct {
	Playlist string // URL at the origin
	Live     bool
	Since    time.Time // publication time; for a stream, the start of the broadcast
}

// CountMirrored returns the number of remote videos that this instance mirrors.
func (m *Mirrors) CountMirrored(ctx context.Context) (int, error) {
	return state.Get(ctx, m.offerReader, func(q state.Querier) (int, error) {
		return state.Value[int](ctx, q, "mirrors", `SELECT count(DISTINCT video) FROM mirror_offer`)
	})
}

// Helped lists the hosts whose videos this instance mirrors.
func (m *Mirrors) Helped(ctx context.Context) ([]string, error) {
	return state.Get(ctx, m.offerReader, func(q state.Querier) ([]string, error) {
		return state.List(ctx, q, "mirrored instances", state.ScanColumn[string], `SELECT host FROM mirror_helped ORDER BY host`)
	})
}

// SetMirroring enables or disables mirroring of a followed host's videos. It may return ErrStranger
// or ErrTooManyHosts.
func (m *Mirrors) SetMirroring(ctx context.Context, host string, enabled bool) error {
	_, err := state.Do[bool](ctx, m.offerProposer, mirrorHost{strings.ToLower(host), enabled})
	return err
}

// mirrorHost starts or stops mirroring a host.
type mirrorHost struct {
	Host string `json:"host"`
	On   bool   `json:"on,omitempty"`
}

func (mirrorHost) Kind() string { return "mirrors.host.help/1" }

func (h mirrorHost) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	// Look for an outgoing (ours = 1), accepted (state = 1) follow of the host's instance actor.
	query := `SELECT EXISTS (SELECT 1 FROM follow WHERE ours = 1 AND state = 1 AND type = 'Application' AND host = ?)`
	followed, err := state.Value[bool](ctx, tx, "mirrors", query, h.Host)
	if err != nil {
		return nil, err
	}
	if !followed {
		return nil, ErrStranger
	}
	if !h.On {
		_, err := tx.Exec(`DELETE FROM mirror_helped WHERE host = ?`, h.Host)
		return true, err
	}
	full, err := state.Value[bool](ctx, tx, "mirrors", `SELECT count(*) >= ? FROM mirror_helped WHERE host <> ?`, maxMirroredHosts, h.Host)
	if err != nil {
		return nil, err
	}
	if full {
		return nil, ErrTooManyHosts
	}
	_, err = tx.Exec(`INSERT INTO mirror_helped (host) VALUES (?) ON CONFLICT DO NOTHING`, h.Host)
	return true, err
}

// offer records that this instance mirrors a remote video. Times are Unix milliseconds.
type offer struct {
	URL      string `json:"url"`      // base of the offer's CacheFile IDs
	Video    string `json:"video"`    // the video's UUID
	ID       string `json:"id"`       // the video's ActivityPub ID
	Account  string `json:"account"`  // ID of the video's owner
	Inbox    string `json:"inbox"`    // inbox of the origin instance
	Playlist string `json:"playlist"` // URL of the playlist at the origin
	Live     bool   `json:"live,omitempty"`
	Since    int64  `json:"since"`          // the video's publication time
	Told     int64  `json:"told,omitempty"` // when the origin was last notified, or 0
}

const offerColumns = `url, video, id, account, inbox, playlist, live, since, told`

func scanOffer(r state.Row) (o offer, err error) {
	err = r.Scan(&o.URL, &o.Video, &o.ID, &o.Account, &o.Inbox, &o.Playlist, &o.Live, &o.Since, &o.Told)
	return o, err
}

// offers lists the stored offers.
func (m *Mirrors) offers(ctx context.Context) ([]offer, error) {
	return state.Get(ctx, m.offerReader, func(q state.Querier) ([]offer, error) {
		return state.List(ctx, q, "mirrored videos", scanOffer, `SELECT `+offerColumns+` FROM mirror_offer ORDER BY url`)
	})
}

// wantedOffers lists the offers that should exist, with URL and Told unset.
//
// For each mirrored host, the inner query takes the newest maxCandidates published videos that have
// an HLS playlist. It joins each video (v) with its remote details (e) and those of its account
// (a). The outer query keeps maxMirroredPerHost of them, live streams first. Its columns match
// offerColumns. The inbox comes from the accepted outgoing follow (ours = 1, state = 1) of the
// host's instance actor, and is the shared inbox if there is one.
func (m *Mirrors) wantedOffers(ctx context.Context) (all []offer, err error) {
	hosts, err := m.Helped(ctx) // the mirrored hosts
	if err != nil {
		return nil, err
	}
	if len(hosts) == 0 {
		return nil, nil
	}
	err = m.offerReader.Read(ctx, func(q state.Querier) error {
		for _, host := range hosts {
			batch, err := state.List(ctx, q, "videos to mirror", scanOffer, `SELECT '', uuid, url, account,
					(SELECT CASE shared WHEN '' THEN inbox ELSE shared END FROM follow
						WHERE ours = 1 AND state = 1 AND type = 'Application' AND host = ?1 LIMIT 1),
					playlist, is_live, published, 0
				FROM (SELECT v.uuid, e.url, a.url AS account, e.playlist, v.is_live, e.published
					FROM elsewhere_video e CROSS JOIN video v ON v.id = e.video_id
					CROSS JOIN elsewhere_account a ON a.account_id = v.account_id
					WHERE e.host = ?1 AND v.state = ?2 AND e.playlist <> '' ORDER BY e.published DESC, e.video_id DESC LIMIT ?3)
				ORDER BY is_live DESC, published DESC, uuid LIMIT ?4`, host, catalog.Published, maxCandidates, maxMirroredPerHost)
			if err != nil {
				return err
			}
			all = append(all, batch...)
		}
		return nil
	})
	return all, err
}

// writeOffers adds, updates and deletes offers.
type writeOffers struct {
	Put  []offer  `json:"put,omitempty"`
	Drop []string `json:"drop,omitempty"` // offer URLs
}

func (writeOffers) Kind() string { return "mirrors.offers.write/1" }

func (w writeOffers) Apply(tx *state.Tx) (any, error) {
	for _, url := range w.Drop {
		if _, err := tx.Exec(`DELETE FROM mirror_offer WHERE url = ?`, url); err != nil {
			return nil, err
		}
	}
	for _, o := range w.Put {
		if _, err := tx.Exec(`INSERT OR REPLACE INTO mirror_offer (`+offerColumns+`) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`,
			o.URL, o.Video, o.ID, o.Account, o.Inbox, o.Playlist, o.Live, o.Since, o.Told); err != nil {
			return nil, err
		}
	}
	return true, nil
}

// mirrorCache caches the mirrored videos, which are looked up on every media request.
type mirrorCache struct {
	mu     sync.RWMutex
	index  uint64 // state index at which byUUID was read
	valid  bool
	byUUID map[string]LocalMirror
}

// lookupTimeout limits how long a media request waits for the state to be read.
const lookupTimeout = 2 * time.Second

// LocalMirror returns the mirrored video with the given UUID, if there is one. It uses a cache
// until the state changes.
func (m *Mirrors) LocalMirror(uuid string) (LocalMirror, bool) {
	index := m.reader.Index() // read first, so that the query sees at least this index
	m.cache.mu.RLock()
	c, ok := m.cache.byUUID[uuid]
	fresh := m.cache.valid && m.cache.index >= index
	m.cache.mu.RUnlock()
	if fresh {
		return c, ok
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	all, err := m.offers(ctx)
	if err != nil {
		return c, ok // fall back to the cached value
	}
	byUUID := make(map[string]LocalMirror, len(all))
	// If a stream has offers for two broadcasts, the later broadcast wins.
	slices.SortFunc(all, func(a, b offer) int { return cmp.Compare(a.Since, b.Since) })
	for _, o := range all {
		byUUID[o.Video] = LocalMirror{Playlist: o.Playlist, Live: o.Live, Since: time.UnixMilli(o.Since)}
	}
	m.cache.mu.Lock()
	defer m.cache.mu.Unlock()
	if !m.cache.valid || m.cache.index < index {
		m.cache.index, m.cache.valid, m.cache.byUUID = index, true, byUUID
	}
	c, ok = byUUID[uuid]
	return c, ok
}
