package rest

import (
	"context"
	"encoding/base64"
	"fmt"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/skip2/go-qrcode"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/nodes"
)

// Nodes reports the status of the cluster's nodes. nodes.Board implements it.
type Nodes interface {
	Picture(context.Context) (nodes.Picture, error)
	// Watching returns a video's viewers on all nodes and remote instances, given the number on
	// this node. It is called for every video in a reply, so it should answer from memory.
	Watching(video string, here int) int
}

// Cluster performs an admin's changes to the cluster. Rejections are a *state.Refusal, with the
// code "member_unknown" for an unknown node and "token_unknown" for an unknown token.
type Cluster interface {
	// Tokens lists the join tokens that are still valid, without their secrets.
	Tokens(context.Context) ([]JoinToken, error)
	// CreateToken creates a join token for a role (nodes.Media or nodes.Witness) that is valid for
	// ttl and the given number of uses. The first call also creates the cluster's certificate
	// authority.
	CreateToken(ctx context.Context, role string, ttl time.Duration, uses int) (JoinToken, error)
	RevokeToken(ctx context.Context, id string) error
	// Promote makes a node a voter.
	Promote(ctx context.Context, node string) error
	// Drain starts or stops draining a node.
	Drain(ctx context.Context, node string, on bool) error
	// Remove permanently removes a node from the cluster.
	Remove(ctx context.Context, node string) error
}

// JoinToken is an alias for [nodes.JoinToken].
type JoinToken = nodes.JoinToken

// Refusal codes of a Cluster.
const (
	codeNoMember = "member_unknown"
	codeNoToken  = "token_unknown"
)

func (a *API) clusterCalls() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "listNodes", Method: "GET", Path: "/nodes", Access: api.Admin, Summary: "Get the cluster's nodes, their connections and the streams they serve."}, a.getNodes),
		handle(api.Operation{ID: "promoteNode", Method: "POST", Path: "/nodes/{id}/promote", Subject: nodeSubject, Access: api.Admin, Summary: "Promote a node to voter."}, manage(Cluster.Promote)),
		handle(api.Operation{ID: "drainNode", Method: "POST", Path: "/nodes/{id}/drain", Subject: nodeSubject, Access: api.Admin, Summary: "Drain a node, moving its encoders, viewers and recordings to other nodes."}, manage(drain(true))),
		handle(api.Operation{ID: "undrainNode", Method: "POST", Path: "/nodes/{id}/undrain", Subject: nodeSubject, Access: api.Admin, Summary: "Return a drained node to service."}, manage(drain(false))),
		handle(api.Operation{ID: "removeNode", Method: "DELETE", Path: "/nodes/{id}", Subject: nodeSubject, Access: api.Admin, Summary: "Permanently remove a node from the cluster."}, manage(a.removeNode)),
		handle(api.Operation{ID: "createJoinToken", Method: "POST", Path: "/cluster/tokens", Access: api.Admin, Summary: "Create a cluster join token."}, a.postJoinToken),
		handle(api.Operation{ID: "revokeJoinToken", Method: "DELETE", Path: "/cluster/tokens/{id}", Subject: tokenSubject, Access: api.Admin, Summary: "Revoke a join token."}, manage(Cluster.RevokeToken)),
	}
}

// errAlone rejects an operation that needs clustering.
var errAlone = api.CodeErrorf(http.StatusConflict, codeClusterDisabled,
	"Clustering is disabled on this node. Set cluster.listen in its configuration and restart it.")

// clusterPicture returns the status of all nodes. A standalone node reports only itself.
func (a *API) clusterPicture(ctx context.Context) (nodes.Picture, error) {
	if a.Nodes != nil {
		return a.Nodes.Picture(ctx)
	}
	s := a.Node.Status()
	return nodes.Picture{
		Self: s.Node, Leader: s.Leader, Quorum: s.Error == "",
		Nodes: []nodes.Node{{
			Member: nodes.Member{ID: s.Node, Role: nodes.Media, Version: a.Version},
			Vote:   nodes.Voter, Leader: s.Leader == s.Node, Alive: true,
		}},
	}, nil
}

func (a *API) getNodes(c *call, _ *None, _ *None) (shape.Nodes, error) {
	p, err := a.clusterPicture(c.Context())
	if err != nil {
		return shape.Nodes{}, err
	}
	reply := shape.Nodes{
		Self: p.Self, Leader: p.Leader, Quorum: p.Quorum, Generation: p.Generation, Commands: p.Commands, Clustered: a.Cluster != nil,
		Nodes: []shape.NodeState{}, Links: []shape.NodeLink{}, Lives: []shape.NodeLive{}, Tokens: []shape.JoinToken{},
	}
	for i := range p.Nodes {
		reply.Nodes = append(reply.Nodes, nodeOf(&p.Nodes[i]))
	}
	for i := range p.Links {
		l := &p.Links[i]
		reply.Links = append(reply.Links, shape.NodeLink{
			Node: l.ID, Alive: l.Alive, Since: shape.Time(l.Since), LastHeard: shape.Time(l.LastHeard), Address: l.Address,
			RTT: l.RTT.Seconds(), Sent: l.SentRate, Received: l.ReceivedRate,
		})
	}
	for i := range p.Lives {
		l, err := c.nodeLive(&p.Lives[i])
		if err != nil {
			return reply, err
		}
		reply.Lives = append(reply.Lives, l)
	}
	if a.Cluster == nil {
		return reply, nil
	}
	tokens, err := a.Cluster.Tokens(c.Context())
	for i := range tokens {
		reply.Tokens = append(reply.Tokens, tokenOf(&tokens[i]))
	}
	return reply, err
}

func nodeOf(n *nodes.Node) shape.NodeState {
	s := shape.NodeState{
		ID: n.ID, Name: n.Name, Role: n.Role, Vote: string(n.Vote), Leader: n.Leader, Alive: n.Alive, LastHeard: shape.Time(n.Heard),
		Draining: n.Draining, Joined: shape.Time(n.Joined), Site: n.Site, URL: n.URL, RTMP: notNil(n.RTMP), Addresses: notNil(n.Addresses),
		Version: n.Version, Commands: n.Commands,
	}
	if n.Soft == nil {
		return s
	}
	l := &shape.NodeLoad{
		CPU: n.Soft.Load, Cores: n.Soft.Cores, MemoryFree: n.Soft.Memory.Free, MemoryTotal: n.Soft.Memory.Total,
		DiskFree: n.Soft.Disk.Free, DiskTotal: n.Soft.Disk.Total, DiskLow: n.Soft.DiskLow, Started: shape.Time(n.Soft.Started),
		RTMPPort: int(n.Soft.RTMPPort), HTTPPort: int(n.Soft.HTTPPort), HTTPSPort: int(n.Soft.HTTPSPort), Viewers: n.Soft.Viewers,
	}
	if t := n.Soft.Temperature; !math.IsNaN(t) {
		l.Temperature = &t
	}
	for _, h := range n.Soft.Held {
		l.Owned += btoi(h.Owned)
		l.Followed += btoi(h.Followed)
	}
	if n.Soft.Version != "" { // the replicated state may lag behind an upgrade
		s.Version = n.Soft.Version
	}
	s.Load = l
	return s
}

func (c *call) nodeLive(l *nodes.Live) (shape.NodeLive, error) {
	s := shape.NodeLive{UUID: l.ID, Owner: l.Owner, Shadow: l.Shadow, Followers: []string{}, Viewers: l.Viewers, Holders: []shape.NodeHolder{}}
	for _, h := range l.Holders {
		s.Holders = append(s.Holders, shape.NodeHolder{Node: h.Node, From: h.From, Viewers: h.Viewers})
		if h.Node != l.Owner {
			s.Followers = append(s.Followers, h.Node)
		}
	}
	v, err := c.api.catalog.Video(c.Context(), l.ID)
	s.Name = v.Name
	return s, catalog.IgnoreNotFound(err) // deleted, or not yet replicated to this node
}

func tokenOf(t *JoinToken) shape.JoinToken {
	return shape.JoinToken{ID: t.ID, Role: t.Role, Expires: t.Expires, Uses: t.Uses}
}

// qrSize is the side of a token's QR code in pixels: about five per module, which phones scan well.
const qrSize = 320

func (a *API) postJoinToken(c *call, _ *None, b *shape.NewJoinToken) (shape.CreatedJoinToken, error) {
	if a.Cluster == nil {
		return shape.CreatedJoinToken{}, errAlone
	}
	t, err := a.Cluster.CreateToken(c.Context(), b.Role, time.Duration(b.TTL)*time.Second, int(or(b.Uses, 1)))
	if err != nil {
		return shape.CreatedJoinToken{}, err
	}
	code, err := qrcode.Encode(t.Text, qrcode.Medium, qrSize)
	if err != nil {
		return shape.CreatedJoinToken{}, fmt.Errorf("encode join token as QR code: %w", err)
	}
	return shape.CreatedJoinToken{
		JoinToken: tokenOf(&t), Token: t.Text, QR: "data:" + api.TypePNG + ";base64," + base64.StdEncoding.EncodeToString(code),
	}, nil
}

// nodeAction is a change to the cluster that concerns one node or token.
type nodeAction func(cl Cluster, ctx context.Context, id string) error

// manage returns a handler that calls do with the ID in the path.
func manage(do nodeAction) func(*call, *None, *None) (None, error) {
	return func(c *call, _, _ *None) (None, error) {
		if c.api.Cluster == nil {
			return None{}, errAlone
		}
		return None{}, do(c.api.Cluster, c.Context(), c.Request.PathValue("id"))
	}
}

func drain(on bool) nodeAction {
	return func(cl Cluster, ctx context.Context, id string) error { return cl.Drain(ctx, id, on) }
}

func (a *API) removeNode(cl Cluster, ctx context.Context, id string) error {
	if id == a.nodeID() {
		return api.CodeErrorf(http.StatusConflict, codeRemoveOwnNode, "A node cannot remove itself. Remove it from another node's admin page.")
	}
	return cl.Remove(ctx, id)
}

// Way holds the addresses of a media node that is not draining.
type Way struct {
	Node string
	Name string // display name
	Self bool
	Site string
	URL  string   // URL for viewers, or ""
	RTMP []string // rtmp://host:port, in order of preference
}

// maxWays limits the RTMP URLs shown for the whole cluster.
const maxWays = 64

// publishURLs returns the RTMP URLs for encoders, this node's first. A draining node is omitted
// unless there is no other.
func (c *call) publishURLs() []string {
	var ways []Way
	if c.api.Ways != nil {
		ways = c.api.Ways()
	}
	var own, others []string
	stays := len(ways) == 0
	for _, w := range ways {
		stays = stays || w.Self
		if w.Self {
			own = c.reachableRTMP(w)
		} else {
			others = append(others, c.reachableRTMP(w)...)
		}
	}
	var all []string
	if stays || len(others) == 0 {
		all = append(c.rtmpURLs(), own...)
	}
	all = c.withFloatingIP(append(all, others...))
	var once []string
	for _, u := range all {
		if !slices.Contains(once, u) && len(once) < maxWays {
			once = append(once, u)
		}
	}
	return once
}
