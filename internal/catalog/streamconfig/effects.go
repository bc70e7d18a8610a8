package streamconfig

import (
	"context"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

// A command's declaration (see package effect) says whether the command withdraws anything, meaning
// that it makes a stream publish less, and how it waits in the queue of a node without quorum.

func (c *set) Declare() effect.Declaration { return declare(&c.Stream, c.Name, c.Value) }

func (c *replace) Declare() effect.Declaration { return declare(&c.Stream, c.Name, c.Value) }

func (c *withdraw) Declare() effect.Declaration { return c.declareWithdrawal() }

func (c *withdrawV2) Declare() effect.Declaration { return c.declareWithdrawal() }

// declareWithdrawal is like Declare for a command that always withdraws something. Such a command
// needs no Find function to look that up in the state.
func (c *replace) declareWithdrawal() effect.Declaration {
	d := c.Declare()
	d.Withdraws = effect.Always
	d.Offline.Find = nil
	return d
}

// BreakSetting is the name of the one setting that keeps a stream off the air for as long as it
// exists. Storing it is therefore a withdrawal. For any other setting, declare treats the removal as
// the withdrawal.
const BreakSetting = "break"

// declare returns the declaration of a command that gives a setting a value, or removes it if the
// value is empty.
func declare(stream *string, name, value string) effect.Declaration {
	takesOffAir := value == ""
	if name == BreakSetting {
		takesOffAir = value != ""
	}
	find := func(q state.Querier) (effect.Finding, error) {
		current, err := readValue(q, *stream, name)
		switch {
		// The command changes nothing, so it may be the repeat of a withdrawal.
		case current == value:
			return effect.AlreadyWithdrawn, err
		case takesOffAir:
			return effect.Withdrawn, err
		}
		return effect.NothingWithdrawn, err
	}
	label, _, _ := strings.Cut(name, "/") // "presenter/ID" is shown as "presenter"
	return effect.Declaration{Subject: effect.StreamSetting, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target:    effect.Target{UUID: stream, Setting: name, Value: value},
		Label:     label,
		Find:      find,
		Unguarded: takesOffAir,
		Since040:  true,
		// A break that starts without quorum must also be able to end.
		AnyCluster: name == BreakSetting,
	}}
}

// readValue returns a setting's JSON, or "" if it does not exist.
func readValue(q state.Querier, stream, name string) (string, error) {
	return state.One(context.Background(), q, "stream setting", nil, state.ScanColumn[string],
		`SELECT value FROM stream_config WHERE video_id = `+liveID+` AND name = ?2`, stream, name)
}

func (*assign) Declare() effect.Declaration { return effect.Online(effect.Cluster, effect.Never) }
