package main

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/cluster"
	"shoal/cluster/autopilot"
	"shoal/cluster/backup"
	"shoal/cluster/ca"
	"shoal/cluster/discover"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/transport"
	"shoal/internal/network/control"
	"shoal/internal/sys/atomicfile"
)

// errRestart says that the node is to start anew, as another than it was.
var errRestart = errors.New("the node starts anew")

// The names in the data folder by which a node knows, at its next start, what it is to become.
const (
	joiningFolder = "joining"
	promoteFile   = "promote"
)

// errAlone says that the node cannot have others.
var errAlone = errors.New("this node is set up to be alone: give it an address for others (cluster.listen) and start it again")

// console is what the command line can ask for.
type console struct{ *node }

var _ control.Node = console{}

// Status implements control.Node.
func (c console) Status(ctx context.Context, hash bool) (control.Status, error) {
	s := c.cluster.Status()
	out := control.Status{
		Node: s.ID, Leader: s.Leader, Quorum: s.Quorum, Term: s.Term, Applied: s.Applied, Generation: s.Generation,
		Commands: c.cluster.Versions().Commands,
	}
	switch {
	case s.Err != nil:
		out.Error = s.Err.Error()
	case s.Severed:
		out.Error = "The disk of this node does not answer: it has cut itself off from the others."
	case s.Removed:
		out.Error = "This node was removed from the cluster. Empty its data folder to use it again."
	case s.DiskFull:
		out.Error = "The disk is full: nothing can be changed until there is room."
	}
	if hash {
		var err error
		if out.Hash, _, err = c.cluster.Hash(ctx); err != nil {
			return out, err
		}
	}
	if c.fleet == nil {
		out.Nodes = []control.Member{{ID: s.ID, Name: "this node", Role: string(members.Media), Voter: true, Alive: true, Version: version, Commands: c.cluster.Can().Commands}}
		return out, nil
	}
	all, err := c.fleet.members.Nodes(ctx)
	if err != nil {
		return out, err
	}
	if len(all) == 0 {
		all = []members.Node{c.fleet.self()}
	}
	links := c.fleet.links()
	for _, n := range all {
		l := links[n.ID]
		m := control.Member{
			ID: n.ID, Name: n.Name, Role: string(n.Role), Alive: l.Alive || n.ID == s.ID, Draining: n.Draining, Version: n.Version,
			Site: n.Site, URL: n.URL, RTMP: n.RTMP, Address: l.Address, RTT: l.RTT.Seconds() * 1000, Expected: n.Expected && !l.Alive,
			Voter: slices.Contains(s.Servers, cluster.Server{ID: n.ID, Voter: true}), Commands: n.Can().Commands,
		}
		out.Nodes = append(out.Nodes, m)
	}
	seen, err := pilotSeat{c.fleet}.Members(ctx)
	out.Advice = autopilot.Advice(seen, pilotSeat{c.fleet}.Servers())
	return out, err
}

// Token implements control.Node.
func (c console) Token(ctx context.Context, q control.TokenRequest) (control.Token, error) {
	if c.fleet == nil {
		return control.Token{}, errAlone
	}
	s := c.fleet.server.Load()
	if err := s.Found(ctx, c.fleet.self()); err != nil {
		return control.Token{}, err
	}
	t, until, err := s.Token(ctx, members.Role(cmp.Or(q.Role, string(members.Media))), cmp.Or(q.TTL, time.Hour), cmp.Or(q.Uses, 1))
	if err != nil {
		return control.Token{}, err
	}
	return control.Token{Token: t.String(), Expires: until, Addresses: c.fleet.addresses()}, nil
}

// Join implements control.Node: it fetches what the node needs in the cluster, puts that beside what it has, and has the node
// start anew.
func (c console) Join(ctx context.Context, j control.Join) error {
	if c.fleet == nil {
		return errAlone
	}
	t, err := ca.ParseToken(j.Token)
	if err != nil {
		return err
	}
	if have, ok := c.fleet.creds.Have(); ok {
		if all, err := c.fleet.members.Nodes(ctx); err != nil || len(all) > 1 || have.Joined {
			return fmt.Errorf("this node is in a cluster already (%.8s): remove it there first, and give it an empty data folder", have.Cluster)
		}
	}
	if !j.Discard {
		if untouched, err := c.catalog.Untouched(ctx); err != nil || !untouched || c.store.Usage() > 0 {
			return errors.Join(errors.New("this node has data of its own (videos, users or recordings), which would not be in the cluster; "+
				"with --discard it is put aside, into a folder discarded-... of the data folder"), err)
		}
	}
	strangers := len(j.Addresses) == 0
	if strangers {
		if j.Addresses, err = c.nearby(ctx); err != nil {
			return err
		}
	}
	beside := filepath.Join(c.cfg.Data, joiningFolder)
	// Who has asked by this token before, and did not hear the answer, asks for the same place again.
	if !join.Asked(filepath.Join(beside, "cluster"), t) {
		if err := errors.Join(os.RemoveAll(beside), os.Mkdir(beside, 0o700)); err != nil {
			return fmt.Errorf("make room for what the node will be: %w", err)
		}
	}
	id, _, err := cluster.Identity(beside)
	if err != nil {
		return err
	}
	creds, err := join.Open(filepath.Join(beside, "cluster"))
	if err != nil {
		return err
	}
	key, err := join.Apply(filepath.Join(beside, "cluster"), t)
	if err != nil {
		return err
	}
	self := c.fleet.self()
	got, err := knock(ctx, t, j.Addresses, strangers, key, join.Self{
		ID: id, Name: self.Name, Addresses: self.Addresses, Site: self.Site, URL: self.URL, RTMP: self.RTMP,
		Version: self.Version, Wire: self.Wire, Command: self.Command, Schemas: self.Schemas,
	})
	if err != nil {
		return err
	}
	if err := errors.Join(cluster.Enlist(beside, got.Generation), creds.Save(got)); err != nil {
		return err
	}
	return c.again()
}

// again has the node start anew.
func (c console) again() error {
	select {
	case c.restart <- struct{}{}:
	default:
	}
	return nil
}

// nearby looks for nodes of clusters on the local networks.
func (c console) nearby(ctx context.Context) (all []string, err error) {
	on, ok := c.fleet.reach()
	if !ok {
		return nil, errors.New("this node listens for others where no network can be asked for them (cluster.listen): give the address, host:port, that \"shoal cluster token\" has shown")
	}
	found, err := discover.Find(ctx, on...)
	if err != nil {
		return nil, fmt.Errorf("look for nodes on the local network: %w", err)
	}
	for _, f := range found {
		if f.Cluster != "" {
			all = append(all, f.Address)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("no node of a cluster is found on the local network: give the address, host:port, that \"shoal cluster token\" has shown")
	}
	return all, nil
}

// knock shows a token at each address until somebody answers. Among strangers those of other clusters are passed by.
func knock(ctx context.Context, t ca.Token, addresses []string, strangers bool, key *ecdsa.PrivateKey, self join.Self) (join.Credentials, error) {
	var all []error
	for _, a := range addresses {
		got, err := knockAt(ctx, t, a, key, self)
		var no *join.RefusedError
		other := errors.Is(err, join.ErrOtherCluster)
		switch {
		case err == nil || errors.As(err, &no):
			return got, err
		case other && !strangers:
			return got, fmt.Errorf("%s: %w", a, join.ErrOtherCluster)
		case !other:
			all = append(all, fmt.Errorf("%s: %w", a, err))
		}
	}
	if strangers {
		return join.Credentials{}, errors.Join(fmt.Errorf("of %d addresses of nodes on the local network, none is of the cluster that made this token: "+
			"start a node of it there, or give the address, host:port, that \"shoal cluster token\" has shown", len(addresses)), errors.Join(all...))
	}
	return join.Credentials{}, fmt.Errorf("no node of the cluster has answered: %w", errors.Join(all...))
}

func knockAt(ctx context.Context, t ca.Token, address string, key *ecdsa.PrivateKey, self join.Self) (join.Credentials, error) {
	pc, err := net.ListenPacket("udp", ":0")
	if err != nil {
		return join.Credentials{}, err
	}
	defer func() { _ = pc.Close() }()
	dialing, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := transport.DialJoin(dialing, pc, address, join.Verify(t))
	if err != nil {
		return join.Credentials{}, err
	}
	defer func() { _ = conn.Close() }()
	return join.Ask(ctx, conn, t, key, self)
}

// Promote implements control.Node.
func (c console) Promote(ctx context.Context, id string) error {
	if c.fleet == nil {
		return errAlone
	}
	seat := pilotSeat{c.fleet}
	all, err := seat.Members(ctx)
	if err != nil {
		return err
	}
	nodes, why := autopilot.Promotion(id, all, seat.Servers())
	if why != "" {
		return errors.New(why)
	}
	for _, n := range nodes {
		if err := c.cluster.Promote(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// PromoteAlone implements control.Node.
func (c console) PromoteAlone(context.Context) error {
	switch {
	case c.fleet == nil:
		return errAlone
	case c.cluster.Quorum():
		return errors.New("a majority of the cluster is in reach, so that nothing needs to be forced: use \"shoal cluster promote NODE\"")
	}
	if err := atomicfile.Write(filepath.Join(c.cfg.Data, promoteFile), nil, 0o600); err != nil {
		return fmt.Errorf("note what the node is to become: %w", err)
	}
	return c.again()
}

// Remove implements control.Node.
func (c console) Remove(ctx context.Context, id string) error {
	if c.fleet == nil {
		return errAlone
	}
	all, err := c.fleet.members.Nodes(ctx)
	if err != nil {
		return err
	}
	if len(all) < 2 {
		return errors.New("it is the only node")
	}
	if err := c.fleet.members.Remove(ctx, id); err != nil {
		return err
	}
	var stay []string
	for _, n := range all {
		if n.ID != id {
			stay = append(stay, n.ID)
		}
	}
	return errors.Join(c.copies.Forget(ctx, id), c.catalog.Release(ctx, stay))
}

// Drain implements control.Node.
func (c console) Drain(ctx context.Context, id string, on bool) error {
	if err := c.mark(ctx, id, on); err != nil || !on {
		return err
	}
	return c.desk().empty(ctx, id)
}

// mark says whether a node is to be emptied.
func (c console) mark(ctx context.Context, id string, on bool) error {
	if c.fleet == nil {
		return errAlone
	}
	return c.fleet.members.Drain(ctx, id, on)
}

// Password implements control.Node.
func (c console) Password(ctx context.Context, p control.Password) (control.Password, error) {
	made, err := c.auth.Reset(ctx, p.User, p.Password)
	return control.Password{User: p.User, Password: made}, err
}

// Backup implements control.Node.
func (c console) Backup(ctx context.Context, w io.Writer, recordings bool) error {
	s := backup.Source{
		Generation: c.cluster.Generation(), Program: version, Now: time.Now(), State: c.cluster.WriteCopy,
		Pictures:   albumOf(ctx, c.catalog, c.copies),
		Recordings: os.DirFS(filepath.Join(c.cfg.Data, "recordings")), Include: recordings,
	}
	if c.fleet != nil {
		have, _ := c.fleet.creds.Have()
		s.Cluster, s.Secret = have.Cluster, have.Secret
	}
	_, err := backup.Write(ctx, w, s)
	return err
}

// become makes a node, before it starts, what its last run has prepared: part of another cluster, or the only voter.
func become(data string) (promote bool, err error) {
	if _, err := os.Stat(filepath.Join(data, promoteFile)); err == nil {
		promote = true
	}
	prepared := filepath.Join(data, joiningFolder, "cluster")
	if _, err := os.Stat(filepath.Join(prepared, "joined.json")); errors.Is(err, fs.ErrNotExist) {
		return promote, nil
	}
	// What was there is put aside, never deleted. A crash in between is gone on with at the next start.
	aside := filepath.Join(data, "discarded-"+strings.ReplaceAll(time.Now().UTC().Format("20060102-150405.000"), ".", "-"))
	if err := os.Mkdir(aside, 0o700); err != nil {
		return false, fmt.Errorf("put the old data aside: %w", err)
	}
	for _, name := range []string{"cluster", "recordings", "posters"} {
		if err := os.Rename(filepath.Join(data, name), filepath.Join(aside, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, fmt.Errorf("put the old data aside: %w", err)
		}
	}
	if err := os.Rename(prepared, filepath.Join(data, "cluster")); err != nil {
		return false, fmt.Errorf("take the place in the cluster: %w", err)
	}
	return promote, os.RemoveAll(filepath.Join(data, joiningFolder))
}
