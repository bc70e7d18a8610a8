package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"shoal/cluster/ca"
	"shoal/internal/network/control"
)

// withoutHash is the argument of Status that skips the checksum of the replicated state.
const withoutHash = false

// runOnNamedNode runs an action on the node that the command's argument names. On success, it
// prints the node's name and the given message.
func (c *invocation) runOnNamedNode(ctx context.Context, action func(context.Context, string) error, doneMessage string) error {
	if len(c.args) != 1 {
		return fmt.Errorf("%w: expected one node name or ID prefix; \"shoal cluster status\" lists them", errUsage)
	}
	s, err := c.node.Status(ctx, withoutHash)
	if err != nil {
		return err
	}
	m, err := findNode(s.Nodes, c.args[0])
	if err != nil {
		return err
	}
	if err := action(ctx, m.ID); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.out, "%s: %s\n", m.Name, doneMessage)
	return err
}

// drain returns an action for runOnNamedNode that starts or stops draining a node.
func (c *invocation) drain(draining bool) func(context.Context, string) error {
	return func(ctx context.Context, node string) error { return c.node.Drain(ctx, node, draining) }
}

// findNode looks up a node by name or ID prefix.
func findNode(members []control.Member, name string) (control.Member, error) {
	var found []control.Member
	for _, m := range members {
		if m.Name == name || name != "" && strings.HasPrefix(m.ID, name) {
			found = append(found, m)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return control.Member{}, fmt.Errorf("node %q not found; \"shoal cluster status\" lists the nodes", name)
	}
	return control.Member{}, fmt.Errorf("%q matches several nodes; use a longer ID prefix", name)
}

// clusterToken creates a join token. Only the token goes to standard output, so that scripts can
// capture it. The QR code and the instructions go to standard error.
func clusterToken(ctx context.Context, c *invocation) error {
	req := control.TokenRequest{Role: c.opts["role"]}
	var err error
	if s, ok := c.opts["ttl"]; ok {
		invalid := fmt.Errorf("%w: --ttl must be a positive duration such as 1h, not %q", errUsage, s)
		if req.TTL, err = time.ParseDuration(s); err != nil {
			return invalid
		}
		if req.TTL <= 0 {
			return invalid
		}
	}
	if s, ok := c.opts["uses"]; ok {
		invalid := fmt.Errorf("%w: --uses must be 1 or more, not %q", errUsage, s)
		if req.Uses, err = strconv.Atoi(s); err != nil {
			return invalid
		}
		if req.Uses < 1 {
			return invalid
		}
	}
	token, err := c.node.Token(ctx, req)
	if err != nil {
		return err
	}
	qr, err := ca.QR(token.Token)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.errOut, "%s\nOn the new node:  shoal cluster join %s %s\n"+
		"Valid until %s. Keep it secret: anyone who has it can join the cluster.\n",
		qr, token.Token, strings.Join(token.Addresses, " "), token.Expires.Local().Format(time.DateTime))
	_, err = fmt.Fprintln(c.out, token.Token)
	return err
}

// clusterJoin joins the local node to the cluster that issued a token.
func clusterJoin(ctx context.Context, c *invocation) error {
	if len(c.args) == 0 {
		return fmt.Errorf("%w: expected a token; create one with \"shoal cluster token\" on a cluster node", errUsage)
	}
	req := control.JoinRequest{Token: c.args[0], Addresses: c.args[1:], Discard: c.opts["discard"] == "true"}
	if err := c.node.Join(ctx, req); err != nil {
		return err
	}
	_, err := fmt.Fprintln(c.out, "The node has joined. It is restarting to download the cluster state.")
	return err
}

// clusterPair prints a pairing code with which another cluster can add the local node.
func clusterPair(ctx context.Context, c *invocation) error {
	p, err := c.node.Pair(ctx, c.opts["discard"] == "true")
	if err != nil {
		return err
	}
	fmt.Fprintf(c.errOut, "On a cluster node, enter the code under Admin > System > Servers, or run:\n  shoal cluster add %s HOST\n"+
		"HOST is this machine's name or public address. It listens on UDP at %s.\nValid until %s. This node then restarts as a member.\n",
		p.Code, strings.Join(p.Addresses, " "), p.Expires.Local().Format(time.DateTime))
	_, err = fmt.Fprintln(c.out, p.Code)
	return err
}

// clusterAdd adds the node that shows the given pairing code to the local node's cluster.
func clusterAdd(ctx context.Context, c *invocation) error {
	if len(c.args) < 1 || len(c.args) > 2 {
		return fmt.Errorf("%w: expected a code and at most one address; get the code with \"shoal cluster pair\" on the new node", errUsage)
	}
	address := strings.Join(c.args[1:], "") // the second argument, or "" if there is none
	req := control.AddRequest{Code: c.args[0], Address: address, Role: c.opts["role"]}
	if err := c.node.Add(ctx, req); err != nil {
		return err
	}
	_, err := fmt.Fprintln(c.out, "The node was added. It is restarting to download the cluster state.")
	return err
}

// clusterStatus prints the cluster's nodes as a table or as JSON.
func clusterStatus(ctx context.Context, c *invocation) error {
	status, err := c.node.Status(ctx, c.opts["hash"] == "true")
	if err != nil {
		return err
	}
	if c.opts["json"] == "true" {
		e := json.NewEncoder(c.out)
		e.SetIndent("", "  ")
		return e.Encode(status)
	}
	w := tabwriter.NewWriter(c.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tID\tROLE\tVOTE\tLINK\tVERSION")
	for _, m := range status.Nodes {
		fmt.Fprintf(w, "%s\t%.8s\t%s\t%s\t%s\t%s\n", m.Name, m.ID, m.Role, voteColumn(status, m), linkColumn(status, m), m.Version)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if line := upgradeStatus(status); line != "" {
		fmt.Fprintln(c.out, line)
	}
	if !status.Quorum {
		fmt.Fprintln(c.out, "No quorum: live streams continue, but changes are rejected until a majority of the voters is reachable.")
	}
	if f := status.FloatingIP; f != nil {
		fmt.Fprintf(c.out, "Floating IP %s (%s) is held by %s.\n", f.Address, f.Name, cmp.Or(f.Holder, "no node"))
		for _, p := range f.Problems {
			fmt.Fprintf(c.out, "  %s: %s\n", p.Node, p.Text)
		}
	}
	for _, line := range []string{status.Error, status.Advice} {
		if line != "" {
			fmt.Fprintln(c.out, line)
		}
	}
	return nil
}

func voteColumn(status control.Status, m control.Member) string {
	switch {
	case m.ID == status.Leader:
		return "leader"
	case m.Voter:
		return "yes"
	}
	return "no"
}

// linkColumn describes the local node's connection to m.
func linkColumn(status control.Status, m control.Member) string {
	link := "offline"
	switch {
	case m.ID == status.Node:
		link = "this node"
	case m.Alive:
		link = fmt.Sprintf("%s, %.1f ms", m.Address, m.RTT)
	case m.Expected:
		link = "joined, not connected yet"
	}
	if m.Draining {
		link += ", draining"
	}
	return link
}

// upgradeStatus describes a pending cluster upgrade and lists the nodes that still run an older
// release. It returns "" if no upgrade is pending.
//
// The Commands fields are version numbers of the set of Raft commands, which the output calls the
// "cluster version". s.Commands is the version that the cluster uses now, and m.Commands is the
// highest version that node m supports. A newer version is activated once every node supports it.
func upgradeStatus(s control.Status) string {
	newest, outdatedNodes := s.Commands, []string(nil)
	for _, m := range s.Nodes {
		newest = max(newest, m.Commands)
	}
	for _, m := range s.Nodes {
		if m.Commands < newest {
			outdatedNodes = append(outdatedNodes, m.Name)
		}
	}
	switch {
	case newest == s.Commands:
		return ""
	case outdatedNodes == nil:
		return fmt.Sprintf("Cluster version %d is active; version %d will be activated shortly.", s.Commands, newest)
	}
	return fmt.Sprintf("Cluster version %d is active. To activate version %d, upgrade or remove these nodes: %s.",
		s.Commands, newest, strings.Join(outdatedNodes, ", "))
}

const promotionWarning = `With --force, changes that this node has not received are lost. Unless the cluster has a bucket,
videos that were restricted, trimmed or deleted since its last contact become visible again.`

// clusterPromote makes the named node a voter. With --force, it makes the local node the only
// voter.
func clusterPromote(ctx context.Context, c *invocation) error {
	if c.opts["force"] == "true" {
		if len(c.args) > 0 {
			return fmt.Errorf("%w: --force applies to the local node; omit NODE", errUsage)
		}
		fmt.Fprintln(c.errOut, promotionWarning)
		if err := c.node.PromoteAlone(ctx); err != nil {
			return err
		}
		_, err := fmt.Fprintln(c.out, "The node is restarting as the only voter. "+
			"To add the old nodes back, empty their data directories and join them again.")
		return err
	}
	return c.runOnNamedNode(ctx, c.node.Promote, "promoted to voter")
}

func clusterDrain(ctx context.Context, c *invocation) error {
	return c.runOnNamedNode(ctx, c.drain(true), "drained")
}

func clusterUndrain(ctx context.Context, c *invocation) error {
	return c.runOnNamedNode(ctx, c.drain(false), "accepting streams again")
}

func clusterRemove(ctx context.Context, c *invocation) error {
	remove := c.node.Remove
	if c.opts["force"] == "true" {
		remove = c.node.ForceRemove
	}
	return c.runOnNamedNode(ctx, remove, "removed from the cluster")
}

// clusterRevoke removes stolen nodes, replaces the cluster's secrets, and prints a checklist of the
// secrets that the operator must replace by hand.
func clusterRevoke(ctx context.Context, c *invocation) error {
	s, err := c.node.Status(ctx, withoutHash)
	if err != nil {
		return err
	}
	req := control.RevokeRequest{Force: c.opts["force"] == "true", KeepStreamKeys: c.opts["keep-stream-keys"] == "true"}
	for _, name := range c.args {
		m, err := findNode(s.Nodes, name)
		if err != nil {
			return err
		}
		req.Nodes = append(req.Nodes, m.ID)
	}
	result, err := c.node.Revoke(ctx, req)
	if err != nil {
		return err
	}
	if result.Pending {
		fmt.Fprintln(c.out, `The node is still replacing the secrets, and may restart. `+
			`"shoal cluster status" reports this until it is done.`)
	} else {
		fmt.Fprintln(c.out, "The secrets were replaced, and everyone is logged out.")
	}
	removed := cmp.Or(strings.Join(result.Removed, ", "), "none")
	kept := strings.Join(result.Kept, ", ")
	fmt.Fprintf(c.out, "Removed nodes: %s\nRemaining nodes: %s\n\nWhat you must do yourself:\n", removed, kept)
	for _, item := range result.Checklist {
		fmt.Fprintln(c.out, "  -", item.Text)
	}
	return nil
}
