package floating

import (
	"context"
	"net/netip"
	"strings"

	"shoal/internal/api"
	"shoal/internal/api/payload"
	"shoal/internal/network/control"
	"shoal/internal/network/listen"
	"shoal/internal/network/nodes"
)

// API reports and changes the floating IP, which is an address that one node of the cluster holds at
// a time and that moves to another node if the holder fails.
type API struct {
	*Manager              // nil on a standalone node
	Board    *nodes.Board // the table of node statuses
}

// Operations implements api.Routes. It returns no routes on a standalone node.
func (a API) Operations() []api.Operation {
	if a.Manager == nil {
		return nil
	}
	setting := api.SiteSetting[payload.FloatingIP, storedSetting, payload.FloatingIP]{
		Name: settingName, Summary: "cluster's floating IP", Grant: api.NoGrant, Save: a.save,
		Show: func(s storedSetting) payload.FloatingIP {
			return payload.FloatingIP{Address: s.Address.String(), Name: s.Name}
		},
	}
	return append(setting.Operations(), api.Handle(api.Operation{
		ID: "getFloatingIPStatus", Method: "GET", Path: "/cluster/floating-ip", Access: api.Admin,
		Summary: "Get the node that holds the floating IP, and why others cannot.",
	}, func(c *api.Call, _, _ *api.None) (payload.FloatingIPStatus, error) { return a.status(c.Context()) }))
}

// save validates a new setting from the admin page, and returns the value to store. It rejects the
// change if a node's configuration file defines the floating IP.
func (a API) save(ctx context.Context, in payload.FloatingIP, old *storedSetting) (s storedSetting, err error) {
	if a.isFromConfigFile(old) {
		return s, api.Invalid("address", "is set by cluster.virtual_ip on "+a.Board.NameOf(old.Node))
	}
	if s.Address, err = listen.ParseFloatingIP(in.Address); err != nil {
		return s, api.Invalid("address", err.Error())
	}
	if s.Name, err = listen.ParseLocalName(in.Name); err != nil {
		return s, api.Invalid("name", err.Error())
	}
	members, err := a.agent.Members(ctx)
	for _, m := range members {
		if strings.EqualFold(m.Name+".local", s.Name) {
			return s, api.Invalid("name", "must differ from the name of every node")
		}
		for _, address := range m.Addresses {
			if memberAddr, _ := netip.ParseAddrPort(address); memberAddr.Addr() == s.Address {
				return s, api.Invalid("address", "is the address of the node "+m.Name)
			}
		}
	}
	return s, err
}

// status reports which node holds the floating IP, and any problem that each node has with it.
func (a API) status(ctx context.Context) (payload.FloatingIPStatus, error) {
	reply, s := payload.FloatingIPStatus{Nodes: []payload.FloatingIPNode{}}, a.Status()
	if !s.Address.IsValid() {
		return reply, nil
	}
	reply.Address, reply.Name = s.Address.String(), s.Name
	for _, route := range a.Board.Routes() {
		p := s.Problem(route.Node)
		reply.Nodes = append(reply.Nodes, payload.FloatingIPNode{
			ID: route.Node, Name: a.Board.NameOf(route.Node), Holder: route.Node == s.Holder, Problem: p.Code, Detail: p.Detail,
		})
	}
	// Name the node whose configuration file defines the floating IP. If this node's file defines it
	// but that value has not been replicated yet, name this node.
	stored, err := a.loadStored(ctx)
	if a.isFromConfigFile(stored) {
		reply.ConfiguredBy = a.Board.NameOf(stored.Node)
	} else if a.configured.Address.IsValid() {
		reply.ConfiguredBy = a.Board.NameOf(a.agent.ID())
	}
	return reply, err
}

// ControlStatus returns the status for the CLI, or nil if the cluster has no floating IP.
func (a API) ControlStatus(ctx context.Context) *control.FloatingIP {
	if a.Manager == nil {
		return nil
	}
	s, _ := a.status(ctx) // an error affects only ConfiguredBy, which is not used here
	if s.Address == "" {
		return nil
	}
	out := &control.FloatingIP{Address: s.Address, Name: s.Name}
	for _, node := range s.Nodes {
		if node.Holder {
			out.Holder = node.Name
		}
		if p := (Problem{Code: node.Problem, Detail: node.Detail}); p.Code != "" {
			out.Problems = append(out.Problems, control.FloatingIPProblem{Node: node.Name, Code: p.Code, Text: p.Error()})
		}
	}
	return out
}
