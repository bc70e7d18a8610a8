package pool

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"shoal/internal/api"
	"shoal/internal/network/rpc"
)

// StatusService is the cluster service through which a node reports its connected relays to the
// other nodes.
const StatusService = "relays"

var statusCall = rpc.Service{Name: StatusService, Timeout: time.Second, MaxSize: 1 << 20}

// Status lists the invited relays.
type Status struct {
	Obstacle string        `json:"obstacle,omitempty" enum:"standalone,sharing,stun" doc:"Why relays cannot serve remote viewers: cluster.listen is off, P2P sharing is not on for everyone, or webrtc is off."`
	Relays   []RelayStatus `json:"relays"`
}

// RelayStatus describes an invited relay.
type RelayStatus struct {
	ID         string           `json:"id"`
	Name       string           `json:"name"`
	Created    time.Time        `json:"created"`
	Connection *RelayConnection `json:"connection,omitempty" doc:"Absent while the relay is offline."`
	Problem    string           `json:"problem,omitempty" doc:"Why a node last disconnected the relay."`
}

// RelayConnection describes a relay that is online.
type RelayConnection struct {
	Since         time.Time `json:"since"`
	Address       string    `json:"address"`
	RTT           float64   `json:"rtt" doc:"Round-trip time in seconds."`
	ReceivedBytes int64     `json:"receivedBytes" doc:"From the cluster, since it connected."`
	Version       string    `json:"version" doc:"This and the following are as the relay reports them."`
	UploadLimit   int64     `json:"uploadLimit" doc:"In bit/s."`
	RemoteViewers int       `json:"remoteViewers"`
	LocalViewers  int       `json:"localViewers"`
	SentBytes     int64     `json:"sentBytes" doc:"To viewers and other relays, since it started."`
	Port          int       `json:"port" doc:"The UDP port for viewers, or 0 if the relay is too old to have a fixed one."`
	IPv4          string    `json:"ipv4" enum:"open,closed,absent,unknown" doc:"Whether the Internet can reach that port. Many phones can use only an open one."`
	IPv6          string    `json:"ipv6" enum:"open,closed,absent,unknown"`
	RandomPort    bool      `json:"randomPort,omitempty" doc:"The port changes when the relay restarts."`
	CPULimited    bool      `json:"cpuLimited" doc:"The relay's CPU is too busy for more viewers."`
}

// newRelay is the request body for inviting a relay.
type newRelay struct {
	Name string `json:"name" rule:"required,line,min=1,max=60" doc:"The name of the relay's operator. Only administrators see it."`
}

// relayInvitation is the response to inviting a relay.
type relayInvitation struct {
	ID         string   `json:"id"`
	Invitation string   `json:"invitation" doc:"A secret that cannot be retrieved later."`
	Addresses  []string `json:"addresses" doc:"The relay must be able to reach one of these UDP addresses."`
}

// Operations implements api.Routes.
func (p *Pool) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID:      "listRelays",
			Method:  "GET",
			Path:    "/relays",
			Access:  api.Admin,
			Summary: "List volunteers' relays, with their viewers and traffic.",
		}, func(c *api.Call, _, _ *api.None) (Status, error) { return p.Status(c.Context()) }),
		api.Handle(api.Operation{
			ID:      "inviteRelay",
			Method:  "POST",
			Path:    "/relays",
			Access:  api.Admin,
			Status:  http.StatusCreated,
			Summary: "Create an invitation for a relay.",
		}, func(c *api.Call, _ *api.None, in *newRelay) (relayInvitation, error) {
			i, err := p.Invite(c.Context(), in.Name, c.Origin.Hostname(), c.Now)
			c.Audit("relay "+in.Name, "")
			return relayInvitation{i.Secret.ID(), i.String(), i.Addresses}, err // ignored if err is set
		}),
		api.Handle(api.Operation{
			ID:      "revokeRelay",
			Method:  "DELETE",
			Path:    "/relays/{id}",
			Access:  api.Admin,
			Summary: "Revoke an invitation and disconnect its relay.",
		}, func(c *api.Call, _, _ *api.None) (api.None, error) {
			return api.None{}, p.Revoke(c.Context(), c.Request.PathValue("id"))
		}),
	}
}

// Status combines what all reachable nodes know about the relays.
func (p *Pool) Status(ctx context.Context) (Status, error) {
	status := Status{Obstacle: p.opts.Obstacle(), Relays: []RelayStatus{}}
	stored, err := p.setting(ctx)
	if err != nil {
		return status, err
	}
	if stored == nil || len(stored.Relays) == 0 {
		return status, nil
	}
	peers := p.opts.Peers()
	views := make([]map[string]RelayStatus, len(peers))
	var calls sync.WaitGroup
	for i, node := range peers {
		// Unreachable nodes are skipped.
		calls.Go(func() { _ = statusCall.Call(ctx, p.opts.Open, node, struct{}{}, &views[i]) })
	}
	calls.Wait()
	views = append(views, p.view())
	for _, invited := range stored.Relays {
		r := RelayStatus{ID: invited.ID, Name: invited.Name, Created: invited.Created}
		for _, view := range views {
			r.merge(view[r.ID])
		}
		status.Relays = append(status.Relays, r)
	}
	return status, nil
}

// merge adds one node's view. It keeps the connection with the lowest round-trip time, and sums the
// received bytes over all connections.
func (r *RelayStatus) merge(view RelayStatus) {
	r.Problem = cmp.Or(r.Problem, view.Problem)
	// Order the two connections. Afterwards, nearest is nil only if other is nil too.
	nearest, other := r.Connection, view.Connection
	if nearest == nil || other != nil && other.RTT < nearest.RTT {
		nearest, other = other, nearest
	}
	r.Connection = nearest
	if other != nil {
		nearest.ReceivedBytes += other.ReceivedBytes
	}
}

// ServeStatus answers another node's call to StatusService.
func (p *Pool) ServeStatus(_ string, c net.Conn) {
	rpc.Serve(statusCall, c, func(struct{}) any { return p.view() })
}

// view returns what this node knows, by relay ID.
func (p *Pool) view() map[string]RelayStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	view := map[string]RelayStatus{}
	for id, problem := range p.problems {
		view[id] = RelayStatus{Problem: problem}
	}
	for id, s := range p.sessions {
		r, stats := s.report.Load(), s.conn.ConnectionStats()
		host, _, _ := net.SplitHostPort(s.conn.RemoteAddr().String())
		view[id] = RelayStatus{Problem: p.problems[id], Connection: &RelayConnection{
			Since: s.connectedAt, Address: host, RTT: stats.SmoothedRTT.Seconds(), ReceivedBytes: int64(s.sentBytes()),
			Version: r.Version, UploadLimit: r.UploadLimit, RemoteViewers: r.RemoteViewers, LocalViewers: r.LocalViewers,
			SentBytes: r.RemoteBytes + r.LocalBytes,
			Port:      r.Port, RandomPort: r.RandomPort, IPv4: r.IPv4, IPv6: r.IPv6, CPULimited: r.CPULimited,
		}}
	}
	return view
}
