package catalog

import (
	"context"
	"fmt"

	"shoal/cluster/state"
)

// maxChannels limits the channels per account (PeerTube's video_channels.max_per_user).
const maxChannels = 20

// NewChannel describes a channel to create.
type NewChannel struct {
	AccountID   int64
	Name        string // letters, digits, hyphen, dot, underscore and colon, at most 50
	DisplayName string // defaults to Name
	Description string
	Support     string // how viewers can support the owner, such as a donation link
}

// ChannelChange is an update to a channel. Nil fields are left unchanged.
type ChannelChange struct {
	DisplayName *string `narrow:"kind=channel details"`
	Description *string `narrow:"kind=channel details"`
	Support     *string `narrow:"kind=channel details"`
}

// updateAccount is a released Raft command that is no longer proposed. It must still replay.
type updateAccount struct {
	Name        string  `json:"name"`
	Display     *string `json:"display,omitempty"`
	Description *string `json:"description,omitempty"`
}

func (updateAccount) Kind() string { return "catalog.account.update/1" }

func (u updateAccount) Apply(tx *state.Tx) (any, error) {
	if isRemote(u.Name) {
		return nil, ErrRemote
	}
	if _, err := tx.Exec(`UPDATE account
		SET display = COALESCE(?, display), description = COALESCE(?, description), updated = ?
		WHERE name = ?`,
		u.Display, u.Description, tx.Now().UnixMilli(), u.Name); err != nil {
		return nil, err
	}
	return accountByName(context.Background(), tx, u.Name)
}

// createChannel is the Raft command behind CreateChannel.
type createChannel struct {
	Account     int64  `json:"account"`
	Name        string `json:"name"`
	Display     string `json:"display"`
	Description string `json:"description,omitempty"`
	Support     string `json:"support,omitempty"`
}

func (createChannel) Kind() string { return "catalog.channel.create/1" }

// CreateChannel creates a channel. It can return ErrNotFound for an unknown account, ErrInvalid,
// ErrNameTaken or ErrLimitChannels.
func (c *Catalog) CreateChannel(ctx context.Context, n NewChannel) (Channel, error) {
	var check checker
	check.channel(n.Name)
	check.line("display name", &n.DisplayName, 0, maxDisplayName)
	check.text("description", &n.Description, 0, maxDescription)
	check.text("support text", &n.Support, 0, maxSupport)
	if err := check.err(); err != nil {
		return Channel{}, err
	}
	if n.DisplayName == "" {
		n.DisplayName = n.Name
	}
	return state.Do[Channel](ctx, c.proposer, createChannel{n.AccountID, n.Name, n.DisplayName, n.Description, n.Support})
}

func (cmd createChannel) Apply(tx *state.Tx) (any, error) {
	var known bool
	var channelCount int
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM account WHERE id = ?1 AND `+localCondition("name")+`),
		(SELECT count(*) FROM channel WHERE account_id = ?1)`,
		cmd.Account).Scan(&known, &channelCount); err != nil {
		return nil, fmt.Errorf("look up account: %w", err)
	}
	if !known {
		return nil, ErrNotFound
	}
	taken, err := nameTaken(tx, cmd.Name)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, ErrNameTaken
	}
	if channelCount >= maxChannels {
		return nil, ErrLimitChannels
	}
	id, err := insertChannel(tx, cmd)
	if err != nil {
		return nil, err
	}
	return channelByID(context.Background(), tx, id)
}

// insertChannel inserts a channel. The caller must have checked that its name is free.
func insertChannel(tx *state.Tx, cmd createChannel) (id int64, err error) {
	if id, err = tx.NextID("channel"); err != nil {
		return 0, err
	}
	now := tx.Now().UnixMilli()
	_, err = tx.Exec(`INSERT INTO channel (id, name, display, description, support, account_id, created, updated)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
		id, cmd.Name, cmd.Display, cmd.Description, cmd.Support, cmd.Account, now, now)
	return id, err
}

// updateChannel is the Raft command behind UpdateChannel.
type updateChannel struct {
	Name        string  `json:"name"`
	Display     *string `json:"display,omitempty"`
	Description *string `json:"description,omitempty"`
	Support     *string `json:"support,omitempty"`
}

func (updateChannel) Kind() string { return "catalog.channel.update/1" }

// UpdateChannel updates a channel. It can return ErrNotFound, ErrInvalid or ErrRemote.
func (c *Catalog) UpdateChannel(ctx context.Context, name string, change ChannelChange) (Channel, error) {
	var check checker
	check.line("display name", change.DisplayName, 1, maxDisplayName)
	check.text("description", change.Description, 0, maxDescription)
	check.text("support text", change.Support, 0, maxSupport)
	if err := check.err(); err != nil {
		return Channel{}, err
	}
	return state.Do[Channel](ctx, c.proposer, updateChannel{name, change.DisplayName, change.Description, change.Support})
}

func (u updateChannel) Apply(tx *state.Tx) (any, error) {
	if isRemote(u.Name) {
		return nil, ErrRemote
	}
	if _, err := tx.Exec(`UPDATE channel SET display = COALESCE(?, display), description = COALESCE(?, description),
		support = COALESCE(?, support), updated = ? WHERE name = ?`,
		u.Display, u.Description, u.Support, tx.Now().UnixMilli(), u.Name); err != nil {
		return nil, err
	}
	return channelByName(context.Background(), tx, u.Name)
}

// deleteChannel is the Raft command behind DeleteChannel.
type deleteChannel struct {
	Name string `json:"name"`
}

func (deleteChannel) Kind() string { return "catalog.channel.delete/1" }

// DeleteChannel deletes a channel and its videos. The caller must delete the files that the result
// lists. It can return ErrNotFound, ErrLastChannel, ErrLiveRunning, ErrDeclared or ErrRemote.
func (c *Catalog) DeleteChannel(ctx context.Context, name string) (Removed, error) {
	return c.deleteOwner(ctx, deleteChannel{name})
}

func (cmd deleteChannel) Apply(tx *state.Tx) (any, error) {
	if isRemote(cmd.Name) {
		return nil, ErrRemote
	}
	ch, err := channelByName(context.Background(), tx, cmd.Name)
	if err != nil {
		return nil, err
	}
	var others bool
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM channel WHERE account_id = ? AND id <> ?)`, ch.Account.ID, ch.ID).
		Scan(&others); err != nil {
		return nil, fmt.Errorf("check for other channels: %w", err)
	}
	if !others {
		return nil, ErrLastChannel
	}
	removed, err := listRemoved(tx, "channel_id", ch.ID)
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`DELETE FROM channel WHERE id = ?`, ch.ID)
	return removed, err
}
