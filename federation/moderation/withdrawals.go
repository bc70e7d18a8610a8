package moderation

import (
	"context"
	"strconv"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog/withdrawals"
)

// Withdrawals declares the moderators' decisions that must survive the restore of an older backup.
// For example, restoring last week's backup must not unblock a server that was blocked yesterday.
// Such decisions are therefore kept in a list outside the database, and applied again after a
// restore.
//
// Each returned Kind describes one type of decision:
//
//   - List is a query with three columns: an item's key, the video that it belongs to (always empty
//     here) and its value as JSON. In the SQL, state 2 is Rejected.
//   - Apply receives an item's key, its value in the restored state and its value in the newer
//     state. A value is nil if that state lacks the item.
//   - Additive means that Apply is also called for the items that only the newer state has.
//
// The svc argument is nil if federation is off. Otherwise blocks and rejections are applied through
// svc, so that blocking a server again also ends its follows and removes its videos.
func (m *Moderation) Withdrawals(svc *Service) []withdrawals.Kind {
	block, admit := m.Block, m.Admit
	if svc != nil {
		block, admit = svc.Block, svc.Admit
	}
	return []withdrawals.Kind{
		m.blockWithdrawals(block),
		withdrawals.Content[struct{}]{
			Info:     withdrawals.Info{Name: "rejected server", Table: "moderation_host", Commands: []string{"moderation.host.judge"}},
			Additive: true,
			List:     withdrawals.Query(`SELECT host, '', '{}' FROM moderation_host WHERE state = 2 ORDER BY host`),
			Apply: func(ctx context.Context, host string, _, newer *struct{}) error {
				if newer == nil {
					return nil
				}
				return admit(ctx, host, Rejected)
			},
		},
		withdrawals.Content[int64]{
			Info: withdrawals.Info{Name: "report message", Table: "moderation_message", Commands: []string{"moderation.message.drop"}},
			List: withdrawals.Query(`SELECT id || '/' || created, '', CAST(report_id AS TEXT) FROM moderation_message ORDER BY id`),
			// The message exists in the restored state but was deleted later. Its key is its ID and
			// creation time, and its value is the ID of its report.
			Apply: func(ctx context.Context, key string, report, _ *int64) error {
				number, _, _ := strings.Cut(key, "/")
				id, err := strconv.ParseInt(number, 10, 64)
				if err != nil {
					return err
				}
				return m.DropMessage(ctx, *report, id)
			},
		},
		withdrawals.Content[Rules]{
			Info:     withdrawals.Info{Name: "moderation rules", Table: "moderation_rules", Commands: []string{"moderation.rules.set"}},
			Additive: true,
			List:     withdrawals.Query(`SELECT 'site', '', body FROM moderation_rules`),
			Apply:    m.tightenRules,
		},
	}
}

// listedBlock is a block or mute in a withdrawal list. It identifies a mute's owner by name,
// because after a restore the user's ID may belong to someone else.
type listedBlock struct {
	User    string `json:"user"` // "" for the instance
	Account string `json:"account"`
	Host    string `json:"host"`
	Reason  string `json:"reason"`
	Setter  string `json:"setter"`
}

// blockWithdrawals returns the Kind for blocks and mutes. Its query lists the instance-wide blocks
// (owner 0) and the mutes of users (u) that still exist. A block that the newer state lacks stays
// in place.
func (m *Moderation) blockWithdrawals(block func(context.Context, Block) (Block, error)) withdrawals.Kind {
	return withdrawals.Content[listedBlock]{
		Info:     withdrawals.Info{Name: "block", Table: "moderation_block", Commands: []string{"moderation.block.put"}},
		Additive: true,
		List: withdrawals.Query(`SELECT coalesce(u.name, '') || ' ' || b.account || ' ' || b.host, '',
				json_object('user', coalesce(u.name, ''), 'account', b.account, 'host', b.host, 'reason', b.reason, 'setter', b.setter)
			FROM moderation_block b LEFT JOIN user u ON u.id = b.owner WHERE b.owner = 0 OR u.id NOT NULL ORDER BY b.id`),
		Apply: func(ctx context.Context, _ string, _, newer *listedBlock) (err error) {
			if newer == nil {
				return nil
			}
			b := Block{Account: newer.Account, Host: newer.Host, Reason: newer.Reason, Setter: newer.Setter}
			if newer.User == "" {
				_, err = block(ctx, b)
				return err
			}
			// This is a personal mute, which affects no follows or videos, so only store it.
			b.Owner, err = state.Get(ctx, m.reader, func(q state.Querier) (int64, error) {
				return state.One(ctx, q, "user", ErrNotFound, state.ScanColumn[int64], `SELECT id FROM user WHERE name = ?`, newer.User)
			})
			if err == nil {
				_, err = m.Block(ctx, b)
			}
			return err
		},
	}
}

// tightenRules adopts the newer state's registration policy and review of new hosts where they are
// stricter than in the restored state. It never loosens them. Otherwise anyone who can write a
// withdrawal list, which is stored outside the database, could open the registration and sign up.
func (m *Moderation) tightenRules(ctx context.Context, _ string, _, newer *Rules) error {
	rules, err := m.Rules(ctx)
	if err != nil {
		return err
	}
	if newer == nil {
		return nil
	}
	// From loosest to strictest, the policies are Open, Approval and Closed.
	if rules.Registration == Open || newer.Registration == Closed {
		rules.Registration = newer.Registration
	}
	rules.NewHosts = rules.NewHosts || newer.NewHosts
	return m.SetRules(ctx, rules)
}
