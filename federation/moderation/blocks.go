package moderation

import (
	"context"
	"strings"
	"time"

	"shoal/cluster/state"
)

const (
	maxBlocks = 20_000 // instance-wide blocks
	maxMutes  = 500    // personal mutes per user
)

// Instance is the Owner of instance-wide blocks.
const Instance = 0

// Block blocks one account or one remote instance. It is either an instance-wide block or one
// user's personal mute, depending on Owner.
type Block struct {
	ID      int64
	Owner   int64  // a user's ID, or Instance
	Account string // name, or name@host; "" for a whole instance
	Host    string // "" for an account
	Reason  string
	Setter  string // name of the user who set it
	Created time.Time
}

// normalize normalizes the account and host for comparison.
func (b Block) normalize() Block {
	b.Account, b.Host = strings.TrimPrefix(strings.TrimSpace(b.Account), "@"), strings.ToLower(strings.TrimSpace(b.Host))
	if name, host, isRemote := strings.Cut(b.Account, "@"); isRemote {
		b.Account = name + "@" + strings.ToLower(host)
	}
	return b
}

// putBlock sets a block.
type putBlock struct {
	Owner   int64  `json:"owner"`
	Account string `json:"account,omitempty"`
	Host    string `json:"host,omitempty"`
	Reason  string `json:"reason,omitempty"`
	Setter  string `json:"setter"`
}

func (putBlock) Kind() string { return "moderation.block.put/1" }

// Block adds a block, or updates the reason of an existing block. It may return ErrInvalid or
// ErrFull.
func (m *Moderation) Block(ctx context.Context, b Block) (Block, error) {
	b = b.normalize()
	hasOneTarget := (b.Account == "") != (b.Host == "") // an account or a host, but not both
	if !hasOneTarget || len(b.Account+b.Host) > maxURL {
		return Block{}, ErrInvalid
	}
	return state.Do[Block](ctx, m.proposer, putBlock{b.Owner, b.Account, b.Host, sanitize(b.Reason, maxLine), b.Setter})
}

func (p putBlock) Apply(tx *state.Tx) (any, error) {
	limit := maxMutes
	if p.Owner == Instance {
		limit = maxBlocks
	}
	ctx := context.Background()
	// The limit applies only to a new block, not to an update of an existing one.
	full, err := state.Value[bool](ctx, tx, "moderation data", `SELECT (SELECT count(*) FROM moderation_block WHERE owner = ?1) >= ?2
		AND NOT EXISTS (SELECT 1 FROM moderation_block WHERE owner = ?1 AND account = ?3 AND host = ?4)`, p.Owner, limit, p.Account, p.Host)
	if err != nil {
		return nil, err
	}
	if full {
		return nil, ErrFull
	}
	id, err := tx.NextID("moderation block")
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO moderation_block (id, owner, account, host, reason, setter, created) VALUES (?, ?, ?, ?, ?, ?, ?)
		ON CONFLICT (owner, account, host) DO UPDATE SET reason = excluded.reason, setter = excluded.setter`,
		id, p.Owner, p.Account, p.Host, p.Reason, p.Setter, tx.Now().UnixMilli()); err != nil {
		return nil, err
	}
	query := `SELECT ` + blockColumns + ` FROM moderation_block WHERE owner = ? AND account = ? AND host = ?`
	return queryOne(ctx, tx, scanBlock, query, p.Owner, p.Account, p.Host)
}

// dropBlock removes a block.
type dropBlock struct {
	Owner   int64  `json:"owner"`
	Account string `json:"account,omitempty"`
	Host    string `json:"host,omitempty"`
}

func (dropBlock) Kind() string { return "moderation.block.drop/1" }

// Unblock removes the block with b's owner and account or host, or returns ErrNotFound.
func (m *Moderation) Unblock(ctx context.Context, b Block) error {
	b = b.normalize()
	_, err := state.Do[bool](ctx, m.proposer, dropBlock{b.Owner, b.Account, b.Host})
	return err
}

func (d dropBlock) Apply(tx *state.Tx) (any, error) {
	query := `DELETE FROM moderation_block WHERE owner = ? AND account = ? AND host = ?`
	return true, tx.Change(ErrNotFound, query, d.Owner, d.Account, d.Host)
}

// deleteMutes deletes a user's mutes.
type deleteMutes struct {
	Owner int64 `json:"owner"`
}

func (deleteMutes) Kind() string { return "moderation.owner.forget/1" }

// Forget deletes the mutes of a deleted user.
func (m *Moderation) Forget(ctx context.Context, user int64) error {
	accounts, hosts, err := m.Mutes(ctx, user)
	if err != nil {
		return err
	}
	if len(accounts)+len(hosts) == 0 {
		return nil
	}
	_, err = state.Do[bool](ctx, m.proposer, deleteMutes{user})
	return err
}

func (f deleteMutes) Apply(tx *state.Tx) (any, error) {
	// Owner 0 is Instance. Its blocks apply to everyone and must never be deleted here.
	n, err := tx.Exec(`DELETE FROM moderation_block WHERE owner = ? AND owner <> 0`, f.Owner)
	return n > 0, err
}

// Muted reports whether an instance-wide block covers the host or one of the named accounts. It
// ignores users' personal mutes. In the SQL, owner 0 is Instance.
func (m *Moderation) Muted(ctx context.Context, host string, accounts ...string) (bool, error) {
	args := []any{strings.ToLower(host)}
	for _, a := range accounts {
		args = append(args, a)
	}
	placeholders := strings.TrimSuffix(strings.Repeat("?, ", len(accounts)), ", ")
	query := `SELECT EXISTS (SELECT 1 FROM moderation_block WHERE owner = 0 AND account = '' AND host = ? AND host <> '')
		OR EXISTS (SELECT 1 FROM moderation_block WHERE owner = 0 AND account <> '' AND account IN (` + placeholders + `))`
	return state.Get(ctx, m.reader, func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "moderation data", query, args...)
	})
}

// Mutes lists the accounts and hosts that a user mutes.
func (m *Moderation) Mutes(ctx context.Context, user int64) (accounts, hosts []string, err error) {
	if user == Instance {
		return nil, nil, nil
	}
	return m.blockedBy(ctx, user)
}

// InstanceBlocks lists the accounts and hosts that are blocked for everyone.
func (m *Moderation) InstanceBlocks(ctx context.Context) (accounts, hosts []string, err error) {
	return m.blockedBy(ctx, Instance)
}

// blockedBy lists the accounts and the hosts of an owner's blocks.
func (m *Moderation) blockedBy(ctx context.Context, owner int64) (accounts, hosts []string, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		all, err := queryMany(ctx, q, scanBlock, `SELECT `+blockColumns+` FROM moderation_block WHERE owner = ? ORDER BY id`, owner)
		for _, b := range all {
			if b.Host != "" {
				hosts = append(hosts, b.Host)
			} else {
				accounts = append(accounts, b.Account)
			}
		}
		return err
	})
	return accounts, hosts, err
}

// BlockFilter selects the blocks to list.
type BlockFilter struct {
	Part
	Owner  int64
	Hosts  bool // list blocked hosts instead of blocked accounts
	Search string
}

// Blocks returns a page of blocks, newest first, and the total number of matches.
func (m *Moderation) Blocks(ctx context.Context, query BlockFilter) ([]Block, int, error) {
	var f filter
	f.add(true, "owner = ?", query.Owner)
	f.add(query.Hosts, "host <> ''")
	f.add(!query.Hosts, "account <> ''")
	f.add(query.Search != "", "instr(lower(account || host), lower(?)) > 0", query.Search)
	return listPage(ctx, m, scanBlock, blockColumns, "moderation_block", f, query.Part)
}

const blockColumns = `id, owner, account, host, reason, setter, created`

func scanBlock(s scanner) (b Block, err error) {
	var created int64
	err = s.Scan(&b.ID, &b.Owner, &b.Account, &b.Host, &b.Reason, &b.Setter, &created)
	b.Created = state.Time(created)
	return b, err
}
