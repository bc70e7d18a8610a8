package catalog

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"shoal/cluster/state"
)

// systemAccount owns the streams from configuration files until there is an administrator.
const systemAccount = "shoal"

// Declared describes a live stream that is defined ("declared") in a node's configuration file.
type Declared struct {
	UUID       string
	Name       string // the alias in links
	Title      string // defaults to Name; becomes "Live TITLE" if too short for remote instances
	Key        string
	Permanent  bool
	SaveReplay bool
}

// provisionStreams updates the streams to match a node's configuration.
type provisionStreams struct {
	Node  string         `json:"node"`
	Lives []declaredData `json:"lives"`
}

// declaredData is a Declared as encoded in the Raft log. Alias is Declared.Name, and Name is
// Declared.Title.
type declaredData struct {
	UUID       string `json:"uuid"`
	Alias      string `json:"alias"`
	Name       string `json:"name"`
	Key        string `json:"key"`
	Permanent  bool   `json:"permanent,omitempty"`
	SaveReplay bool   `json:"saveReplay,omitempty"`
}

func (provisionStreams) Kind() string { return "catalog.live.provision/1" }

// Provision updates the streams to match a node's configuration, and proposes no command if nothing
// differs. It leaves other nodes' streams alone, unless this node's configuration reuses their UUID
// or key.
//
// A new stream belongs to the first channel of the first administrator. Until an administrator
// exists, the stream belongs to the instance's own account, and a later call moves it to the
// administrator. A stream that has been removed from the configuration becomes an ordinary stream
// without a key. If a configured UUID belongs to a local video that is not a stream, that video is
// left unchanged. This happens when a non-permanent stream has become its replay.
//
// Provision can return ErrInvalid, or ErrKeyTaken if an undeclared stream has one of the keys.
func (c *Catalog) Provision(ctx context.Context, node string, lives []Declared) error {
	var check checker
	configured := make([]declaredData, 0, len(lives))
	for _, d := range lives {
		if d.Title == "" {
			d.Title = d.Name
		}
		// The limit is generous because a long title is truncated below instead of being rejected.
		check.line("stream title", &d.Title, 1, 4*maxVideoName)
		if utf16Len(d.Title) < minVideoName {
			d.Title = "Live " + d.Title
		}
		check.alias(d.Name)
		check.key(d.Key)
		if d.UUID == "" {
			check.fail("A stream in the configuration file has no UUID.")
		}
		configured = append(configured, declaredData{
			UUID:       check.uuid(d.UUID),
			Alias:      d.Name,
			Name:       truncateUTF16(d.Title, maxVideoName),
			Key:        d.Key,
			Permanent:  d.Permanent,
			SaveReplay: d.SaveReplay,
		})
	}
	if err := check.err(); err != nil {
		return err
	}
	upToDate, err := state.Get(ctx, c.reader, func(q state.Querier) (bool, error) { return isProvisioned(ctx, q, node, configured) })
	if err != nil {
		return err
	}
	if upToDate {
		return nil
	}
	_, err = c.proposer.Propose(ctx, provisionStreams{node, configured})
	return err
}

// UndeclareOrphans turns the streams declared by former nodes into ordinary streams, and changes
// nothing else about them. The nodes argument lists the nodes that still exist.
func (c *Catalog) UndeclareOrphans(ctx context.Context, nodes []string) error {
	noOrphans, err := state.Get(ctx, c.reader, func(q state.Querier) (bool, error) {
		return queryOne(ctx, q, "streams configured on other nodes", state.ScanColumn[bool],
			`SELECT NOT EXISTS (SELECT 1 FROM live WHERE `+declaredByOtherNodes(nodes)+`)`, toArgs(nodes)...)
	})
	if err != nil {
		return err
	}
	if noOrphans {
		return nil
	}
	_, err = c.proposer.Propose(ctx, undeclareOrphans{nodes})
	return err
}

// undeclareOrphans undeclares the streams of nodes that no longer exist.
type undeclareOrphans struct {
	Nodes []string `json:"nodes"` // the nodes that still exist
}

func (undeclareOrphans) Kind() string { return "catalog.live.release/1" }

func (r undeclareOrphans) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`UPDATE live SET declared = '' WHERE `+declaredByOtherNodes(r.Nodes), toArgs(r.Nodes)...)
	return nil, err
}

// declaredByOtherNodes returns an SQL condition that matches the streams declared by any node
// outside the given list. The condition has one placeholder for each node in the list.
func declaredByOtherNodes(nodes []string) string {
	return `declared <> '' AND declared NOT IN (` + placeholders(len(nodes)) + `)`
}

// declaredState is the stored state of a declared stream, for comparison with the configuration.
// isLive is false if the stream has become a replay. systemOwned is true if the instance's own
// account (systemAccount) owns the stream.
type declaredState struct {
	declaredData
	id                  int64
	declaredBy          string // the declaring node; "" for none
	isLive, systemOwned bool
}

// readDeclared returns the stored state of the streams that provisioning a node can affect, keyed
// by UUID. These are the streams that the node declares now or declared before, and other nodes'
// declared streams that use a key from the node's configuration.
func readDeclared(ctx context.Context, q state.Querier, node string, configured []declaredData) (map[string]declaredState, error) {
	uuids, keys := make([]string, len(configured)), make([]string, len(configured))
	for i, d := range configured {
		uuids[i], keys[i] = d.UUID, d.Key
	}
	scan := func(r scanner) (s declaredState, err error) {
		err = r.Scan(&s.id, &s.UUID, &s.Alias, &s.Name, &s.Key, &s.Permanent, &s.SaveReplay, &s.isLive, &s.declaredBy, &s.systemOwned)
		return s, err
	}
	all, err := list(ctx, q, "configured streams", scan,
		`SELECT v.id, v.uuid, v.alias, v.name, COALESCE(l.key, ''), COALESCE(l.permanent, 0),
		COALESCE(l.save_replay, 0), l.video_id IS NOT NULL, COALESCE(l.declared, ''), a.user_id IS NULL
		FROM video v JOIN account a ON a.id = v.account_id LEFT JOIN live l ON l.video_id = v.id
		WHERE v.uuid IN (`+placeholders(len(uuids))+`) AND v.privacy <> `+strconv.Itoa(int(RemotePublic))+`
		OR v.id IN (SELECT video_id FROM live WHERE declared <> ''
			AND (declared = ? OR key IN (`+placeholders(len(keys))+`)))
		ORDER BY v.id`,
		slices.Concat(toArgs(uuids), []any{node}, toArgs(keys))...)
	if err != nil {
		return nil, err
	}
	byUUID := make(map[string]declaredState, len(all))
	for _, s := range all {
		byUUID[s.UUID] = s
	}
	return byUUID, nil
}

// matches reports whether the stream needs no update. That is the case if it equals d and is
// recorded as declared by this node, or if it has become a replay. adminChannel is the first
// administrator's channel, or 0.
func (s declaredState) matches(node string, d declaredData, adminChannel int64) bool {
	mustMoveToAdmin := s.systemOwned && adminChannel != 0
	isAsConfigured := s.declaredBy == node && s.declaredData == d
	return !s.isLive || isAsConfigured && !mustMoveToAdmin
}

// isProvisioned reports whether the streams already match a node's configuration.
func isProvisioned(ctx context.Context, q state.Querier, node string, configured []declaredData) (bool, error) {
	stored, err := readDeclared(ctx, q, node, configured)
	if err != nil {
		return false, err
	}
	adminChannel, err := firstAdminChannel(ctx, q)
	if err != nil {
		return false, err
	}
	for _, d := range configured {
		if s, ok := stored[d.UUID]; !ok || !s.matches(node, d, adminChannel) {
			return false, nil
		}
		delete(stored, d.UUID)
	}
	// Any remaining stream that is still declared was removed from the configuration or has lost
	// its key to another stream.
	for _, s := range stored {
		if s.declaredBy != "" {
			return false, nil
		}
	}
	return true, nil
}

// firstAdminChannel returns the ID of the first administrator's first channel, or 0 if there is
// none.
func firstAdminChannel(ctx context.Context, q state.Querier) (channel int64, err error) {
	channel, err = queryOne(ctx, q, "the first admin's channel", state.ScanColumn[int64],
		`SELECT c.id FROM user u JOIN account a ON a.user_id = u.id
		JOIN channel c ON c.account_id = a.id WHERE u.role = ? ORDER BY u.id, c.id LIMIT 1`, Admin)
	if isNotFound(err) {
		return 0, nil
	}
	return channel, err
}

func (p provisionStreams) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	stored, err := readDeclared(ctx, tx, p.Node, p.Lives)
	if err != nil {
		return nil, err
	}
	if err := p.clearOldKeys(tx, stored); err != nil {
		return nil, err
	}
	adminChannel, err := firstAdminChannel(ctx, tx)
	if err != nil {
		return nil, err
	}
	for _, d := range p.Lives {
		s, exists := stored[d.UUID]
		if exists && s.matches(p.Node, d, adminChannel) {
			continue
		}
		taken, err := keyTaken(tx, d.Key, s.id)
		if err != nil {
			return nil, err
		}
		if taken {
			return nil, ErrKeyTaken
		}
		// Take the alias away from any other video that has it.
		if _, err := tx.Exec(`UPDATE video SET alias = '' WHERE alias = ? AND alias <> '' AND uuid <> ?`, d.Alias, d.UUID); err != nil {
			return nil, err
		}
		if !exists {
			err = d.create(tx, adminChannel)
		} else {
			err = d.update(tx, s, adminChannel)
		}
		if err != nil {
			return nil, err
		}
		if _, err := tx.Exec(`UPDATE live SET declared = ? WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`,
			p.Node, d.UUID); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// clearOldKeys clears the keys that are about to change, so that streams can swap keys. It also
// clears the keys of streams that are no longer declared, and undeclares them.
func (p provisionStreams) clearOldKeys(tx *state.Tx, stored map[string]declaredState) error {
	configured := make(map[string]declaredData, len(p.Lives))
	for _, d := range p.Lives {
		configured[d.UUID] = d
	}
	for _, uuid := range slices.Sorted(maps.Keys(stored)) {
		s := stored[uuid]
		d, stillDeclared := configured[uuid]
		if !s.isLive || stillDeclared && s.Key == d.Key {
			continue
		}
		if _, err := tx.Exec(`UPDATE live SET key = '', key_hash = NULL, declared = '' WHERE video_id = ?`, s.id); err != nil {
			return err
		}
	}
	return nil
}

// create inserts the stream into the channel with the given ID. An ID of 0 selects the instance's
// own channel.
func (d declaredData) create(tx *state.Tx, channel int64) (err error) {
	if channel == 0 {
		if channel, err = systemChannel(tx); err != nil {
			return err
		}
	}
	// Comments 1 means that comments are enabled.
	v := Video{UUID: d.UUID, Alias: d.Alias, Name: d.Name, Privacy: Public, Comments: 1, Download: true}
	if v.Channel, err = channelByID(context.Background(), tx, channel); err != nil {
		return err
	}
	v.Live = &Live{Key: d.Key, Permanent: d.Permanent, SaveReplay: d.SaveReplay, Latency: DefaultLatency}
	return insertLive(tx, &v)
}

// systemChannel returns the channel of the instance's own account, creating both on first use.
func systemChannel(tx *state.Tx) (id int64, err error) {
	id, err = queryOne(context.Background(), tx, "the instance's channel", state.ScanColumn[int64],
		`SELECT c.id FROM account a JOIN channel c ON c.account_id = a.id WHERE a.name = ? ORDER BY c.id LIMIT 1`, systemAccount)
	if isNotFound(err) {
		// The account has no user (nil). insertAccount returns the ID of the account's new channel.
		return insertAccount(tx, systemAccount, "Shoal", "", nil)
	}
	return id, err
}

// update makes the stored stream match d.
func (d declaredData) update(tx *state.Tx, s declaredState, adminChannel int64) error {
	if _, err := tx.Exec(`UPDATE live SET key = ?, key_hash = ?, permanent = ?, save_replay = ?
		WHERE video_id = ?`, d.Key, keyHash(d.Key), d.Permanent, d.SaveReplay, s.id); err != nil {
		return err
	}
	if s.systemOwned && adminChannel != 0 {
		if _, err := tx.Exec(`UPDATE video SET channel_id = ?1, account_id = (SELECT account_id FROM channel WHERE id = ?1) WHERE id = ?2`,
			adminChannel, s.id); err != nil {
			return err
		}
	}
	_, err := tx.Exec(`UPDATE video SET alias = ?, name = ?, updated = ? WHERE id = ?`, d.Alias, d.Name, tx.Now().UnixMilli(), s.id)
	return err
}
