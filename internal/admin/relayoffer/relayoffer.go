// Package relayoffer lists the nodes and streams that a cluster offers to volunteers' relays.
package relayoffer

import (
	"context"
	"slices"

	"shoal/cluster/agent"
	"shoal/internal/admin/admission"
	"shoal/internal/catalog"
	"shoal/internal/catalog/library"
	"shoal/internal/catalog/sharing"
	"shoal/internal/event/languages"
	"shoal/internal/event/livecaptions"
	"shoal/internal/live"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/listen"
	"shoal/internal/network/webrtc"
	"shoal/relay"
	"shoal/relay/volunteer/link"
)

// Offer supplies the functions of the same names in pool.Options. All fields but Advertise are required.
type Offer struct {
	Agent     *agent.Agent
	Advertise []string // this node's configured addresses
	Library   *library.Library
	Hub       *live.Hub
	Lives     *broadcast.Lives
	Languages *languages.Store
	Captions  *livecaptions.Service
	Gate      relay.FullGate
	Line      *admission.Line
	WebRTC    *webrtc.Endpoint
}

// Nodes lists the online media nodes that accept connections from relays, starting with
// this node.
func (o Offer) Nodes() (all []link.Peer) {
	if o.Agent.Carries() { // this node serves media
		self := link.Peer{ID: o.Agent.ID(), Addresses: o.Advertise}
		if len(self.Addresses) == 0 { // a single node is not in the list of members
			self.Addresses = listen.ReachableAddrs(o.Agent.Addr().IP, o.Agent.Addr().Port)
		}
		all = append(all, self)
	}
	online, _ := o.Agent.MediaNodes()
	for _, m := range online {
		if m.ID != o.Agent.ID() {
			all = append(all, link.Peer{ID: m.ID, Addresses: m.Addresses})
		}
	}
	return all
}

// Streams lists the running streams, followed by the ended streams that viewers may still
// finish watching.
func (o Offer) Streams() (all []link.Stream) {
	add := func(id media.LiveID, state broadcast.State) {
		if v, ok := o.Library.Video(string(id)); ok && !slices.ContainsFunc(all, func(s link.Stream) bool { return s.ID == id }) {
			_, isInMemory := o.Hub.Stream(id)
			all = append(all, link.Stream{
				ID: id, Title: v.Name, State: state.String(), Unlisted: v.Privacy != catalog.Public, Held: isInMemory,
				Captions: o.Captions.Languages(context.Background(), id), EmbeddedLanguage: o.Captions.EmbeddedLanguage(id),
			})
		}
	}
	for _, s := range o.Lives.Running() {
		add(s.ID, s.State)
	}
	for _, s := range o.Hub.Streams() {
		// An interpreter's audio is a stream of its own, whose parent is the stream that it translates.
		isInterpreterAudio := o.Languages.Parent(s.ID()) != s.ID()
		hasServableMedia := relay.AdmittedWindow(o.Gate, s, media.Main) != nil
		// add skips the streams that are already listed, so only those that have ended remain.
		if hasServableMedia && !isInterpreterAudio {
			add(s.ID(), broadcast.Ended)
		}
	}
	return all
}

// Obstacle returns a code for what prevents the use of relays, or "" if nothing does.
func (o Offer) Obstacle() string {
	switch {
	case o.Agent.Standalone():
		return "standalone"
	case o.Line.Sharing() != catalog.SharingOn && o.Line.Sharing() != sharing.Auto:
		return "sharing"
	case !o.WebRTC.IsOn():
		return "stun"
	}
	return ""
}
