package catalog

import (
	"context"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/state"
)

// A channel's crew are the users who may run its streams and edit its videos. PeerTube calls them
// collaborators.
const crewTable = `
CREATE TABLE crew (
	id INTEGER PRIMARY KEY,
	channel_id INTEGER NOT NULL REFERENCES channel ON DELETE CASCADE,
	user_id INTEGER NOT NULL REFERENCES user ON DELETE CASCADE,
	accepted INTEGER NOT NULL,
	created INTEGER NOT NULL,
	updated INTEGER NOT NULL,
	UNIQUE (user_id, channel_id)
) STRICT;
CREATE INDEX crew_channel ON crew (channel_id);`

// maxCrew limits a channel's members and invitations together.
const maxCrew = 100

// Errors of InviteCrew.
var (
	ErrAlreadyCrew = &state.Refusal{Code: "already_crew", Text: "This user is already in the crew or has been invited."}
	ErrLimitCrew   = &state.Refusal{Code: "limit_crew", Text: "A channel can have at most 100 crew members. Remove one first."}
)

// RegisterCrew adds the table and the commands of crews. The catalog must be registered first.
func RegisterCrew(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "crew", Steps: []string{crewTable}})
	reg.AddSince(state.CommandSet040, inviteCrew{}, acceptCrew{}, removeCrew{})
}

// ChannelSet is a set of channel IDs. It is a comma-separated list, so that User stays comparable.
type ChannelSet string

// Contains reports whether the set has a channel's ID.
func (s ChannelSet) Contains(channel int64) bool {
	return s != "" && strings.Contains(","+string(s)+",", ","+strconv.FormatInt(channel, 10)+",")
}

// JSON returns the IDs as a JSON array, which SQL can read with json_each.
func (s ChannelSet) JSON() string { return "[" + string(s) + "]" }

// CrewChannels returns the channels whose invitations a user has accepted.
func CrewChannels(ctx context.Context, q state.Querier, user int64) (ChannelSet, error) {
	migrated, err := state.HasTable(ctx, q, "crew")
	if err != nil {
		return "", err
	}
	if !migrated {
		return "", nil
	}
	ids, err := state.Value[string](ctx, q, "crew channels",
		`SELECT coalesce(group_concat(channel_id ORDER BY channel_id), '') FROM crew WHERE user_id = ? AND accepted`, user)
	return ChannelSet(ids), err
}

// CrewMember is a user's place in a channel's crew. It grants nothing until it is accepted.
type CrewMember struct {
	ID               int64
	ChannelID        int64
	Account          Account
	Accepted         bool
	Created, Updated time.Time
}

const crewQuery = `SELECT m.id, m.channel_id, m.accepted, m.created, m.updated, ` + accountColumns +
	` FROM crew m JOIN account a ON a.user_id = m.user_id WHERE `

func scanCrewMember(s scanner) (m CrewMember, err error) {
	var times [4]int64
	err = s.Scan(append([]any{&m.ID, &m.ChannelID, &m.Accepted, &times[0], &times[1]}, m.Account.scanTargets(&times[2], &times[3])...)...)
	m.Created, m.Updated = state.Time(times[0]), state.Time(times[1])
	m.Account.Created, m.Account.Updated = state.Time(times[2]), state.Time(times[3])
	return m, err
}

// Crew lists a channel's members and invitations, newest first.
func (c *Catalog) Crew(ctx context.Context, channel int64) ([]CrewMember, error) {
	return c.listCrew(ctx, `m.channel_id = ? ORDER BY m.id DESC`, channel)
}

// Memberships lists a user's places in crews and then the invitations, at most 100 in all.
func (c *Catalog) Memberships(ctx context.Context, user int64) ([]CrewMember, error) {
	return c.listCrew(ctx, `m.user_id = ? ORDER BY m.accepted DESC, m.id DESC LIMIT 100`, user)
}

func (c *Catalog) listCrew(ctx context.Context, where string, id int64) ([]CrewMember, error) {
	return state.Get(ctx, state.TableReader(c.reader, "crew"), func(q state.Querier) ([]CrewMember, error) {
		return list(ctx, q, "the crew", scanCrewMember, crewQuery+where, id)
	})
}

// InviteCrew invites a user to a channel's crew. It can return ErrNotFound, ErrAlreadyCrew,
// ErrLimitCrew, or ErrInvalid for the channel's owner.
func (c *Catalog) InviteCrew(ctx context.Context, channel, user int64) (CrewMember, error) {
	return state.Do[CrewMember](ctx, c.proposer, inviteCrew{Channel: channel, User: user})
}

type inviteCrew struct {
	Channel int64 `json:"channel"`
	User    int64 `json:"user"`
}

func (inviteCrew) Kind() string { return "catalog.crew.invite/1" }

func (cmd inviteCrew) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	if err := tx.RequireTable("crew"); err != nil {
		return nil, err
	}
	channel, err := channelByID(ctx, tx, cmd.Channel)
	if err != nil {
		return nil, err
	}
	if _, err := userByID(ctx, tx, cmd.User); err != nil {
		return nil, err
	}
	var size, present int
	err = tx.QueryRow(`SELECT count(*), coalesce(sum(user_id = ?), 0) FROM crew WHERE channel_id = ?`, cmd.User, cmd.Channel).
		Scan(&size, &present)
	switch {
	case err != nil:
		return nil, err
	case channel.Account.UserID == cmd.User:
		return nil, invalid("The channel's owner cannot be invited to its crew.")
	case present > 0:
		return nil, ErrAlreadyCrew
	case size >= maxCrew:
		return nil, ErrLimitCrew
	}
	id, err := tx.NextID("crew")
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO crew VALUES (?1, ?2, ?3, 0, ?4, ?4)`, id, cmd.Channel, cmd.User, tx.Now().UnixMilli()); err != nil {
		return nil, err
	}
	return queryOne(ctx, tx, "the crew member", scanCrewMember, crewQuery+`m.id = ?`, id)
}

// AcceptCrew accepts an invitation. It returns ErrNotFound if that has been withdrawn.
func (c *Catalog) AcceptCrew(ctx context.Context, id int64) error {
	_, err := c.proposer.Propose(ctx, acceptCrew{id})
	return err
}

type acceptCrew struct {
	ID int64 `json:"id"`
}

func (acceptCrew) Kind() string { return "catalog.crew.accept/1" }

func (cmd acceptCrew) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("crew"); err != nil {
		return nil, err
	}
	n, err := tx.Exec(`UPDATE crew SET accepted = 1, updated = ? WHERE id = ?`, tx.Now().UnixMilli(), cmd.ID)
	return nil, refuseIf(n == 0, ErrNotFound, err)
}

// RemoveCrew removes a member or an invitation, if it exists.
func (c *Catalog) RemoveCrew(ctx context.Context, id int64) error {
	_, err := c.proposer.Propose(ctx, removeCrew{id})
	return err
}

type removeCrew struct {
	ID int64 `json:"id"`
}

func (removeCrew) Kind() string { return "catalog.crew.remove/1" }

func (cmd removeCrew) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("crew"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`DELETE FROM crew WHERE id = ?`, cmd.ID)
	return nil, err
}
