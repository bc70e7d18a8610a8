// Package heldstreams describes the streams in a node's memory and their viewers to the other nodes.
package heldstreams

import (
	"math"
	"slices"
	"time"

	"shoal/internal/event/languages"
	"shoal/internal/live"
	"shoal/internal/live/audience"
	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/relay/mesh"
	"shoal/relay/peer"
)

// Reporter reads the state of this node's streams. It is safe for concurrent use.
type Reporter struct {
	Hub       *live.Hub
	Relay     *peer.Relay // nil on a standalone node
	Languages *languages.Store
	Audience  *audience.Audience
	Mesh      *mesh.Server
}

// List lists the streams in this node's memory, for the status that it reports to its peers.
func (r Reporter) List() (all []nodes.HeldStream) {
	var following map[media.LiveID]string
	if r.Relay != nil {
		following = r.Relay.Following()
	}
	var parents []media.LiveID
	for _, s := range r.Hub.Streams() {
		if s.Info().Ended {
			continue
		}
		// A language is an interpreter's audio, carried as a separate stream that belongs to a
		// parent stream. It is not listed itself.
		if parent := r.Languages.Parent(s.ID()); parent != s.ID() {
			parents = append(parents, parent)
			continue
		}
		// A followed stream is one that this node pulls from another node, its upstream.
		upstream, isFollowed := following[s.ID()]
		all = append(all, nodes.HeldStream{
			Live: string(s.ID()), Owned: !isFollowed, Followed: isFollowed, From: upstream,
			Viewers: r.Audience.Count(string(s.ID()), time.Now()), Delivery: r.Delivery(s.ID()),
		})
	}
	// A language's listeners count as viewers of its parent. List a parent that this node does not
	// have in memory too, so that those listeners are reported.
	for _, id := range parents {
		viewers := r.Audience.Count(string(id), time.Now())
		if viewers > 0 && !slices.ContainsFunc(all, func(h nodes.HeldStream) bool { return h.Live == string(id) }) {
			all = append(all, nodes.HeldStream{Live: string(id), Viewers: viewers, Delivery: r.Delivery(id)})
		}
	}
	return all
}

// Delivery returns statistics on how this node's viewers receive a stream.
func (r Reporter) Delivery(id media.LiveID) nodes.Delivery {
	d := r.Audience.Delivery(string(id), time.Now())
	d.SavedBitrate = int(min(r.Mesh.SavedBitrate(id), math.MaxInt))
	return d
}
