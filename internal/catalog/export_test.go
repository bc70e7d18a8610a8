package catalog

import (
	"context"

	"shoal/cluster/state"
)

// RegisterBroadcasts adds the commands that the events corpus uses. A corpus must cover every
// registered command.
func RegisterBroadcasts(reg *state.Registry) {
	reg.Add(createUser{}, createLive{}, beginSession{}, endSessionV2{}, rollOver{})
}

var NewRemoteVideo = newRemoteVideo

// LowRemoteLimits is a Proposer that lowers both limits on remote videos to 2.
type LowRemoteLimits struct{ state.Proposer }

func (p LowRemoteLimits) Propose(ctx context.Context, c state.Command) (any, error) {
	if cmd, ok := c.(putRemoteV2); ok {
		c = putRemoteV2{Videos: cmd.Videos, MaxPerHost: 2, MaxSearched: 2}
	}
	return p.Proposer.Propose(ctx, c)
}
