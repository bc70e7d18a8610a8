package app

import (
	"context"
	"net/http"
	"net/netip"
	"strings"

	"shoal/cluster/floating"
	"shoal/federation/rest"
	"shoal/federation/rest/shape"
	"shoal/internal/network/control"
	"shoal/internal/network/listen"
)

func (f floatingIP) mountAPI() {
	f.n.mountSetting(rest.SiteSetting[shape.FloatingIP, floating.StoredSetting, shape.FloatingIP]{
		Name: floating.SettingName, Summary: "cluster's floating IP", Save: f.save,
		Show: func(s floating.StoredSetting) shape.FloatingIP {
			return shape.FloatingIP{Address: s.Address.String(), Name: s.Name}
		},
	})
	f.n.mountSetting(rest.AdminCall[rest.None, shape.FloatingIPStatus]{
		ID: "getFloatingIPStatus", Method: "GET", Path: "/cluster/floating-ip",
		Summary: "Get the node that holds the floating IP, and why others cannot.",
		Run:     func(r *http.Request, _ rest.None) (shape.FloatingIPStatus, error) { return f.status(r.Context()) },
	})
}

func (f floatingIP) save(ctx context.Context, in shape.FloatingIP, old *floating.StoredSetting) (s floating.StoredSetting, err error) {
	if f.FromConfig(old) {
		return s, rest.Invalid("address", "is set by cluster.virtual_ip on "+f.n.board.NameOf(old.Node))
	}
	if s.Address, err = listen.ParseFloatingIP(in.Address); err != nil {
		return s, rest.Invalid("address", err.Error())
	}
	if s.Name, err = listen.ParseLocalName(in.Name); err != nil {
		return s, rest.Invalid("name", err.Error())
	}
	members, err := f.n.agent.Members(ctx)
	for _, m := range members {
		if strings.EqualFold(m.Name+".local", s.Name) {
			return s, rest.Invalid("name", "must differ from the name of every node")
		}
		for _, a := range m.Addresses {
			if own, _ := netip.ParseAddrPort(a); own.Addr() == s.Address {
				return s, rest.Invalid("address", "is the address of the node "+m.Name)
			}
		}
	}
	return s, err
}

func (f floatingIP) status(ctx context.Context) (shape.FloatingIPStatus, error) {
	reply, s := shape.FloatingIPStatus{Nodes: []shape.FloatingIPNode{}}, f.Status()
	if !s.Address.IsValid() {
		return reply, nil
	}
	reply.Address, reply.Name = s.Address.String(), s.Name
	for _, w := range f.n.board.Ways() {
		p := s.Problem(w.Node)
		reply.Nodes = append(reply.Nodes, shape.FloatingIPNode{
			ID: w.Node, Name: f.n.board.NameOf(w.Node), Holder: w.Node == s.Holder, Problem: p.Code, Detail: p.Detail,
		})
	}
	stored, err := f.Stored(ctx)
	if f.FromConfig(stored) {
		reply.ConfiguredBy = f.n.board.NameOf(stored.Node)
	} else if f.Configured.Address.IsValid() {
		reply.ConfiguredBy = f.n.board.NameOf(f.n.agent.ID())
	}
	return reply, err
}

// floatingIPForCLI returns nil if the cluster has no floating IP.
func (n *Node) floatingIPForCLI(ctx context.Context) *control.FloatingIP {
	if n.floating == nil {
		return nil
	}
	s, _ := floatingIP{n.floating, n}.status(ctx) // an error concerns only ConfiguredBy
	if s.Address == "" {
		return nil
	}
	out := &control.FloatingIP{Address: s.Address, Name: s.Name}
	for _, node := range s.Nodes {
		if node.Holder {
			out.Holder = node.Name
		}
		if p := (floating.Problem{Code: node.Problem, Detail: node.Detail}); p.Code != "" {
			out.Problems = append(out.Problems, control.FloatingIPProblem{Node: node.Name, Code: p.Code, Text: p.Error()})
		}
	}
	return out
}
