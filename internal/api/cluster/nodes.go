// Package cluster declares the API routes for managing a cluster. The routes list and change nodes,
// and assign viewers to nodes. They are here, not in shoal/cluster, because federation/rest serves
// them and may not import shoal/cluster.
package cluster

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"time"

	"github.com/skip2/go-qrcode"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/nodes"
)

// Manager performs an admin's changes to the cluster. It rejects a change with a *state.Refusal,
// with the code "member_unknown" for an unknown node and "token_unknown" for an unknown token.
type Manager interface {
	// Tokens lists the join tokens that are still valid, without their secrets.
	Tokens(context.Context) ([]nodes.JoinToken, error)
	// CreateToken creates a join token for a role (nodes.Media or nodes.Witness) that is valid for
	// ttl and the given number of uses. The first call also creates the cluster's certificate
	// authority.
	CreateToken(ctx context.Context, role string, ttl time.Duration, uses int) (nodes.JoinToken, error)
	RevokeToken(ctx context.Context, id string) error
	// Promote makes a node a voter.
	Promote(ctx context.Context, node string) error
	// Drain starts or stops draining a node.
	Drain(ctx context.Context, node string, on bool) error
	// Remove permanently removes a node from the cluster. It is refused with the code "only_copies"
	// if a recording would be lost.
	Remove(ctx context.Context, node string) error
}

// ForceRemover is a Manager that can remove a node even if recordings are lost. The method is not in
// Manager, because adding a method would break the implementations written for earlier releases.
type ForceRemover interface {
	ForceRemove(ctx context.Context, node string) error
}

// NodeSubject and TokenSubject describe the {id} parameter of the routes. They have no Load
// function, because the Manager looks the IDs up.
var (
	NodeSubject  = &api.Subject{Description: "Node ID."}
	TokenSubject = &api.Subject{Description: "Join token ID."}
)

// Routes implements the admin API for nodes and join tokens.
type Routes struct {
	Node     func() string                                // returns this node's ID
	Snapshot func(context.Context) (nodes.Picture, error) // returns this node's view of the cluster
	Manager  Manager                                      // nil on a standalone node
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID:      "listNodes",
			Method:  "GET",
			Path:    "/nodes",
			Access:  api.Admin,
			Summary: "Get the cluster's nodes, their connections and the streams they serve.",
		}, r.getNodes),
		api.Handle(api.Operation{
			ID:      "promoteNode",
			Method:  "POST",
			Path:    "/nodes/{id}/promote",
			Subject: NodeSubject,
			Access:  api.Admin,
			Summary: "Promote a node to voter.",
		}, r.manage(Manager.Promote)),
		api.Handle(api.Operation{
			ID:      "drainNode",
			Method:  "POST",
			Path:    "/nodes/{id}/drain",
			Subject: NodeSubject,
			Access:  api.Admin,
			Summary: "Drain a node, moving its encoders, viewers and recordings to other nodes.",
		}, r.manage(drain(true))),
		api.Handle(api.Operation{
			ID:      "undrainNode",
			Method:  "POST",
			Path:    "/nodes/{id}/undrain",
			Subject: NodeSubject,
			Access:  api.Admin,
			Summary: "Return a drained node to service.",
		}, r.manage(drain(false))),
		api.Handle(api.Operation{
			ID:      "removeNode",
			Method:  "DELETE",
			Path:    "/nodes/{id}",
			Subject: NodeSubject,
			Access:  api.Admin,
			Summary: "Permanently remove a node from the cluster. Refused with only_copies if a video would be lost.",
		}, r.removeNode),
		api.Handle(api.Operation{
			ID:      "createJoinToken",
			Method:  "POST",
			Path:    "/cluster/tokens",
			Access:  api.Admin,
			Summary: "Create a cluster join token.",
		}, r.postJoinToken),
		api.Handle(api.Operation{
			ID:      "revokeJoinToken",
			Method:  "DELETE",
			Path:    "/cluster/tokens/{id}",
			Subject: TokenSubject,
			Access:  api.Admin,
			Summary: "Revoke a join token.",
		}, r.manage(Manager.RevokeToken)),
	}
}

// errClusterDisabled rejects an operation that needs clustering.
var errClusterDisabled = api.CodeErrorf(http.StatusConflict, "cluster_disabled",
	"Clustering is disabled on this node. Set cluster.listen in its configuration and restart it.")

func (r Routes) getNodes(c *api.Call, _ *api.None, _ *api.None) (Nodes, error) {
	snapshot, err := r.Snapshot(c.Context())
	if err != nil {
		return Nodes{}, err
	}
	reply := Nodes{
		Self:       snapshot.Self,
		Leader:     snapshot.Leader,
		Quorum:     snapshot.Quorum,
		Generation: snapshot.Generation,
		Commands:   snapshot.Commands,
		Clustered:  r.Manager != nil,
		Nodes:      []NodeState{},
		Links:      []NodeLink{},
		Lives:      []NodeLive{},
		Tokens:     []JoinToken{},
	}
	for i := range snapshot.Nodes {
		reply.Nodes = append(reply.Nodes, toNodeState(&snapshot.Nodes[i]))
	}
	for i := range snapshot.Links {
		l := &snapshot.Links[i]
		reply.Links = append(reply.Links, NodeLink{
			Node: l.ID, Alive: l.Alive, Since: api.OptionalTime(l.Since), LastHeard: api.OptionalTime(l.LastHeard), Address: l.Address,
			RTT: l.RTT.Seconds(), Sent: l.SentRate, Received: l.ReceivedRate,
		})
	}
	for i := range snapshot.Lives {
		l, err := toNodeLive(c, &snapshot.Lives[i])
		if err != nil {
			return reply, err
		}
		reply.Lives = append(reply.Lives, l)
	}
	if r.Manager == nil {
		return reply, nil
	}
	tokens, err := r.Manager.Tokens(c.Context())
	for i := range tokens {
		reply.Tokens = append(reply.Tokens, toJoinToken(&tokens[i]))
	}
	return reply, err
}

// toNodeState converts a node's status for the reply.
func toNodeState(n *nodes.Node) NodeState {
	reply := NodeState{
		ID:        n.ID,
		Name:      n.Name,
		Role:      n.Role,
		Vote:      string(n.Vote),
		Leader:    n.Leader,
		Alive:     n.Alive,
		LastHeard: api.OptionalTime(n.LastContact),
		Draining:  n.Draining,
		Joined:    api.OptionalTime(n.Joined),
		Site:      n.Site,
		URL:       n.URL,
		RTMP:      api.EmptyIfNil(n.RTMP),
		Addresses: api.EmptyIfNil(n.Addresses),
		Version:   n.Version,
		Commands:  n.Commands,
	}
	// Soft is the status that the node reports in its heartbeats. It is nil before the first
	// report.
	if n.Soft == nil {
		return reply
	}
	load := &NodeLoad{
		CPU: n.Soft.Load, Cores: n.Soft.Cores, MemoryFree: n.Soft.Memory.Free, MemoryTotal: n.Soft.Memory.Total,
		DiskFree: n.Soft.Disk.Free, DiskTotal: n.Soft.Disk.Total, DiskLow: n.Soft.DiskLow, Started: api.OptionalTime(n.Soft.Started),
		RTMPPort: int(n.Soft.RTMPPort), HTTPPort: int(n.Soft.HTTPPort), HTTPSPort: int(n.Soft.HTTPSPort), Viewers: n.Soft.Viewers,
		Traffic: TrafficOf(n.Soft),
	}
	if t := n.Soft.Temperature; !math.IsNaN(t) { // NaN means that there is no sensor
		load.Temperature = &t
	}
	// Held lists the streams that the node has in memory. Count those that it receives from an
	// encoder (Owned), and those that it receives from another node (Followed).
	for _, h := range n.Soft.Held {
		if h.Owned {
			load.Owned++
		}
		if h.Followed {
			load.Followed++
		}
	}
	if n.Soft.Version != "" { // the replicated state may lag behind an upgrade
		reply.Version = n.Soft.Version
	}
	reply.Load = load
	return reply
}

// toNodeLive converts a stream for the reply, and adds its title from the catalog.
func toNodeLive(c *api.Call, stream *nodes.Live) (NodeLive, error) {
	reply := NodeLive{
		UUID:      stream.ID,
		Owner:     stream.Owner,
		Shadow:    stream.Shadow,
		Followers: []string{},
		Viewers:   stream.Viewers,
		Holders:   []NodeHolder{},
	}
	for _, h := range stream.Holders {
		reply.Holders = append(reply.Holders, NodeHolder{Node: h.Node, From: h.From, Viewers: h.Viewers})
		if h.Node != stream.Owner {
			reply.Followers = append(reply.Followers, h.Node)
		}
	}
	v, err := c.Server.Catalog.Video(c.Context(), stream.ID)
	reply.Name = v.Name
	return reply, catalog.IgnoreNotFound(err) // the video may be deleted or not yet replicated here
}

func toJoinToken(t *nodes.JoinToken) JoinToken {
	return JoinToken{ID: t.ID, Role: t.Role, Expires: t.Expires, Uses: t.Uses}
}

// qrSize is the side of a token's QR code in pixels: about five per module, which phones scan well.
const qrSize = 320

func (r Routes) postJoinToken(c *api.Call, _ *api.None, b *NewJoinToken) (CreatedJoinToken, error) {
	if r.Manager == nil {
		return CreatedJoinToken{}, errClusterDisabled
	}
	uses := *cmp.Or(b.Uses, new(int64(1))) // 1 if the request omits it
	t, err := r.Manager.CreateToken(c.Context(), b.Role, time.Duration(b.TTL)*time.Second, int(uses))
	if err != nil {
		return CreatedJoinToken{}, err
	}
	code, err := qrcode.Encode(t.Text, qrcode.Medium, qrSize)
	if err != nil {
		return CreatedJoinToken{}, fmt.Errorf("encode join token as QR code: %w", err)
	}
	return CreatedJoinToken{
		JoinToken: toJoinToken(&t), Token: t.Text, QR: "data:" + api.TypePNG + ";base64," + base64.StdEncoding.EncodeToString(code),
	}, nil
}

// manage returns a handler that calls the given Manager method with the ID from the path.
func (r Routes) manage(action func(Manager, context.Context, string) error) func(*api.Call, *api.None, *api.None) (api.None, error) {
	return func(c *api.Call, _, _ *api.None) (api.None, error) {
		if r.Manager == nil {
			return api.None{}, errClusterDisabled
		}
		return api.None{}, action(r.Manager, c.Context(), c.Request.PathValue("id"))
	}
}

// drain returns an action for manage that starts or stops draining a node.
func drain(on bool) func(Manager, context.Context, string) error {
	return func(m Manager, ctx context.Context, id string) error { return m.Drain(ctx, id, on) }
}

type removeQuery struct {
	Force bool `json:"force" doc:"Remove the node even if it has the only copy of a video."`
}

func (r Routes) removeNode(c *api.Call, q *removeQuery, _ *api.None) (api.None, error) {
	if r.Manager == nil {
		return api.None{}, errClusterDisabled
	}
	id := c.Request.PathValue("id")
	if id == r.Node() {
		return api.None{}, api.CodeErrorf(http.StatusConflict, "remove_own_node",
			"A node cannot remove itself. Remove it from another node's admin page.")
	}
	if remover, ok := r.Manager.(ForceRemover); ok && q.Force {
		return api.None{}, remover.ForceRemove(c.Context(), id)
	}
	return api.None{}, r.Manager.Remove(c.Context(), id)
}
