package catalog

import (
	"context"
	"encoding/json"
	"fmt"

	"shoal/cluster/state"
)

// ChannelFilter selects the channels to list.
type ChannelFilter struct {
	Locality Locality
	Account  string // account name; "" for all
	Search   string // words that must each occur in the name, display name or description
	Start    int
	Count    int // see Page
	// Sort is id, name, displayName, createdAt or updatedAt, with a "-" prefix for descending
	// order. The default is -createdAt.
	Sort string
}

// channelColumns are scanned by scanChannel.
const channelColumns = `c.id, c.name, c.display, c.description, c.support, c.created, c.updated, ` + accountColumns

// channelTables is the FROM clause for channelColumns.
const channelTables = ` FROM channel c JOIN account a ON a.id = c.account_id`

// scanTargets returns the scan destinations for channelColumns. The timestamps go into times.
func (c *Channel) scanTargets(times *[4]int64) []any {
	return append([]any{&c.ID, &c.Name, &c.DisplayName, &c.Description, &c.Support, &times[0], &times[1]},
		c.Account.scanTargets(&times[2], &times[3])...)
}

// setTimes sets the channel's timestamps from the values that were scanned into times.
func (c *Channel) setTimes(times *[4]int64) {
	c.Created, c.Updated = state.Time(times[0]), state.Time(times[1])
	c.Account.Created, c.Account.Updated = state.Time(times[2]), state.Time(times[3])
}

func scanChannel(s scanner) (c Channel, err error) {
	var times [4]int64
	if err := s.Scan(c.scanTargets(&times)...); err != nil {
		return Channel{}, err
	}
	c.setTimes(&times)
	return c, nil
}

func scanAccount(s scanner) (a Account, err error) {
	var created, updated int64
	if err := s.Scan(a.scanTargets(&created, &updated)...); err != nil {
		return Account{}, err
	}
	a.Created, a.Updated = state.Time(created), state.Time(updated)
	return a, nil
}

func accountByName(ctx context.Context, q state.Querier, name string) (Account, error) {
	return queryOne(ctx, q, "the account", scanAccount, `SELECT `+accountColumns+` FROM account a WHERE a.name = ?`, name)
}

func channelByName(ctx context.Context, q state.Querier, name string) (Channel, error) {
	return queryOne(ctx, q, "the channel", scanChannel, `SELECT `+channelColumns+channelTables+` WHERE c.name = ?`, name)
}

func channelByID(ctx context.Context, q state.Querier, id int64) (Channel, error) {
	return queryOne(ctx, q, "the channel", scanChannel, `SELECT `+channelColumns+channelTables+` WHERE c.id = ?`, id)
}

// Account returns the account with a name, ignoring case, or ErrNotFound.
func (c *Catalog) Account(ctx context.Context, name string) (Account, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Account, error) {
		a, err := accountByName(ctx, q, name)
		if err == nil {
			err = loadAccountURLs(ctx, q, &a)
		}
		return a, err
	})
}

// AccountByID returns the account with an ID, or ErrNotFound.
func (c *Catalog) AccountByID(ctx context.Context, id int64) (Account, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Account, error) {
		a, err := queryOne(ctx, q, "the account", scanAccount, `SELECT `+accountColumns+` FROM account a WHERE a.id = ?`, id)
		if err == nil {
			err = loadAccountURLs(ctx, q, &a)
		}
		return a, err
	})
}

// Accounts returns a page of local accounts, oldest first, and their total number.
func (c *Catalog) Accounts(ctx context.Context, p Page) (accounts []Account, total int, err error) {
	limit, offset := p.limits()
	from := ` FROM account a WHERE ` + localCondition("a.name")
	return readPage(ctx, c, "the accounts", scanAccount, accountColumns, from, nil, ` ORDER BY a.id`, limit, offset)
}

// Channel returns the channel with a name, ignoring case, or ErrNotFound.
func (c *Catalog) Channel(ctx context.Context, name string) (Channel, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Channel, error) {
		ch, err := channelByName(ctx, q, name)
		if err != nil {
			return ch, err
		}
		single := []Channel{ch}
		err = loadChannelURLs(ctx, q, single)
		return single[0], err
	})
}

// ChannelsNamed returns the channels with the given names, ignoring case. It skips unknown names.
func (c *Catalog) ChannelsNamed(ctx context.Context, names ...string) ([]Channel, error) {
	text, err := json.Marshal(names)
	if err != nil {
		return nil, fmt.Errorf("read channels: %w", err)
	}
	return state.Get(ctx, c.reader, func(q state.Querier) ([]Channel, error) {
		all, err := list(ctx, q, "the channels", scanChannel,
			`SELECT `+channelColumns+channelTables+` WHERE c.name IN (SELECT value FROM json_each(?)) ORDER BY c.name`,
			string(text))
		if err != nil {
			return nil, err
		}
		return all, loadChannelURLs(ctx, q, all)
	})
}

// ChannelByID returns the channel with an ID, or ErrNotFound.
func (c *Catalog) ChannelByID(ctx context.Context, id int64) (Channel, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Channel, error) {
		ch, err := channelByID(ctx, q, id)
		if err != nil {
			return ch, err
		}
		single := []Channel{ch}
		err = loadChannelURLs(ctx, q, single)
		return single[0], err
	})
}

// channelSorts maps the keys of ChannelFilter.Sort to SQL.
var channelSorts = map[string]string{
	"id": "c.id", "name": "c.name", "displayName": "c.display COLLATE NOCASE", "createdAt": "c.created", "updatedAt": "c.updated",
}

// Channels returns a page of the channels that match f, and the total number of matches. It returns
// ErrInvalid for an unknown sort key.
func (c *Catalog) Channels(ctx context.Context, f ChannelFilter) (channels []Channel, total int, err error) {
	from, args := channelTables+` WHERE 1`, []any{}
	switch f.Locality {
	case LocalOnly:
		from += ` AND ` + localCondition("c.name")
	case RemoteOnly:
		from += ` AND NOT (` + localCondition("c.name") + `)`
	}
	if f.Account != "" {
		from += ` AND a.name = ?`
		args = append(args, f.Account)
	}
	if f.Search != "" {
		from += ` AND search_match(concat_ws(' ', c.name, c.display, c.description), ?)`
		args = append(args, f.Search)
	}
	order, err := orderBy(f.Sort, "-createdAt", channelSorts, "c.id")
	if err != nil {
		return nil, 0, err
	}
	limit, offset := Page{f.Start, f.Count}.limits()
	if channels, total, err = readPage(ctx, c, "the channels", scanChannel, channelColumns, from, args, order, limit, offset); err != nil {
		return nil, 0, err
	}
	_, err = state.Get(ctx, c.reader, func(q state.Querier) (struct{}, error) { return struct{}{}, loadChannelURLs(ctx, q, channels) })
	return channels, total, err
}
