package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"shoal/cluster/ca"
	"shoal/internal/config"
	"shoal/internal/network/control"
)

// options are a command's own flags, beside those of the configuration.
type options map[string]string

// command is one that asks the running node, or works on the folder of one that does not run.
type command struct {
	flags map[string]bool // its own flags; true for one that takes no value
	run   func(ctx context.Context, c *call) error
}

// call is one use of a command.
type call struct {
	cfg    *config.Config
	node   *control.Client
	opts   options
	args   []string
	out    io.Writer
	errOut io.Writer
}

var subcommands = map[string]command{
	"cluster token":   {flags: map[string]bool{"role": false, "ttl": false, "uses": false}, run: clusterToken},
	"cluster join":    {flags: map[string]bool{"discard": true}, run: clusterJoin},
	"cluster status":  {flags: map[string]bool{"json": true, "hash": true}, run: clusterStatus},
	"cluster promote": {flags: map[string]bool{"force": true}, run: clusterPromote},
	"cluster remove": {run: func(ctx context.Context, c *call) error {
		return c.onNode(ctx, c.node.Remove, "it is no part of the cluster any more")
	}},
	"cluster drain":   {run: func(ctx context.Context, c *call) error { return c.onNode(ctx, c.drain(true), "nothing is left on it") }},
	"password":        {run: password},
	"backup":          {flags: map[string]bool{"recordings": true}, run: backUp},
	"restore":         {run: restore},
	"cluster undrain": {run: func(ctx context.Context, c *call) error { return c.onNode(ctx, c.drain(false), "it takes lives again") }},
}

// errUsage says that a command was called wrongly.
var errUsage = errors.New("wrong call")

// own takes a command's own flags out of its arguments.
func (c command) own(args []string) (o options, rest []string, err error) {
	o = options{}
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		name, value, inline := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		bare, known := c.flags[name]
		switch {
		case !strings.HasPrefix(arg, "--") || !known:
			rest = append(rest, arg)
			continue
		case inline:
		case bare:
			value = "true"
		case len(args) == 0:
			return nil, nil, fmt.Errorf("%w: %s needs a value", errUsage, arg)
		default:
			value, args = args[0], args[1:]
		}
		o[name] = value
	}
	return o, rest, nil
}

// onNode does something to the node that is named.
func (c *call) onNode(ctx context.Context, do func(context.Context, string) error, done string) error {
	if len(c.args) != 1 {
		return fmt.Errorf("%w: name one node, by its name or the beginning of its ID; \"shoal cluster status\" lists them", errUsage)
	}
	s, err := c.node.Status(ctx, false)
	if err != nil {
		return err
	}
	m, err := find(s.Nodes, c.args[0])
	if err != nil {
		return err
	}
	if err := do(ctx, m.ID); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.out, "%s: %s\n", m.Name, done)
	return err
}

func (c *call) drain(on bool) func(context.Context, string) error {
	return func(ctx context.Context, node string) error { return c.node.Drain(ctx, node, on) }
}

// find finds a node by its name or the beginning of its ID.
func find(all []control.Member, name string) (control.Member, error) {
	var found []control.Member
	for _, m := range all {
		if m.Name == name || name != "" && strings.HasPrefix(m.ID, name) {
			found = append(found, m)
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return control.Member{}, fmt.Errorf("no node is called %q; \"shoal cluster status\" lists them", name)
	}
	return control.Member{}, fmt.Errorf("several nodes are called %q: give more of the ID", name)
}

func clusterToken(ctx context.Context, c *call) error {
	q := control.TokenRequest{Role: c.opts["role"]}
	var err error
	if s, ok := c.opts["ttl"]; ok {
		if q.TTL, err = time.ParseDuration(s); err != nil || q.TTL <= 0 {
			return fmt.Errorf("%w: --ttl is %q: give a time such as 1h", errUsage, s)
		}
	}
	if s, ok := c.opts["uses"]; ok {
		if q.Uses, err = strconv.Atoi(s); err != nil || q.Uses < 1 {
			return fmt.Errorf("%w: --uses is %q: give 1 or more", errUsage, s)
		}
	}
	t, err := c.node.Token(ctx, q)
	if err != nil {
		return err
	}
	qr, err := ca.QR(t.Token)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.errOut, "%s\nOn the new node:  shoal cluster join %s %s\nGood until %s. Whoever has it can join: show it to nobody else.\n",
		qr, t.Token, strings.Join(t.Addresses, " "), t.Expires.Local().Format(time.DateTime))
	_, err = fmt.Fprintln(c.out, t.Token)
	return err
}

func clusterJoin(ctx context.Context, c *call) error {
	if len(c.args) == 0 {
		return fmt.Errorf("%w: give the token that \"shoal cluster token\" has shown on a node of the cluster", errUsage)
	}
	if err := c.node.Join(ctx, control.Join{Token: c.args[0], Addresses: c.args[1:], Discard: c.opts["discard"] == "true"}); err != nil {
		return err
	}
	_, err := fmt.Fprintln(c.out, "The node has joined. It starts anew and fetches what the cluster knows.")
	return err
}

func clusterStatus(ctx context.Context, c *call) error {
	s, err := c.node.Status(ctx, c.opts["hash"] == "true")
	if err != nil {
		return err
	}
	if c.opts["json"] == "true" {
		e := json.NewEncoder(c.out)
		e.SetIndent("", "  ")
		return e.Encode(s)
	}
	w := tabwriter.NewWriter(c.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tID\tROLE\tVOTE\tLINK\tVERSION")
	for _, m := range s.Nodes {
		vote, link := "no", "gone"
		switch {
		case m.ID == s.Leader:
			vote = "leads"
		case m.Voter:
			vote = "yes"
		}
		switch {
		case m.ID == s.Node:
			link = "this node"
		case m.Alive:
			link = fmt.Sprintf("%s, %.1f ms", m.Address, m.RTT)
		case m.Expected:
			link = "let in, has not come yet"
		}
		if m.Draining {
			link += ", draining"
		}
		fmt.Fprintf(w, "%s\t%.8s\t%s\t%s\t%s\t%s\n", m.Name, m.ID, m.Role, vote, link, m.Version)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if line := upgrading(s); line != "" {
		fmt.Fprintln(c.out, line)
	}
	if !s.Quorum {
		fmt.Fprintln(c.out, "No majority of the nodes is in reach: lives go on, and nothing else can be changed.")
	}
	for _, line := range []string{s.Error, s.Advice} {
		if line != "" {
			fmt.Fprintln(c.out, line)
		}
	}
	return nil
}

// upgrading says for whom the cluster waits before it uses what some nodes' programs know already; "" if for nobody.
func upgrading(s control.Status) string {
	newest, behind := s.Commands, []string(nil)
	for _, m := range s.Nodes {
		newest = max(newest, m.Commands)
	}
	for _, m := range s.Nodes {
		if m.Commands < newest {
			behind = append(behind, m.Name)
		}
	}
	switch {
	case newest == s.Commands:
		return ""
	case behind == nil:
		return fmt.Sprintf("Commands of version %d are in force; %d follows in a moment.", s.Commands, newest)
	}
	return fmt.Sprintf("Commands of version %d are in force. Some nodes know %d, which is used when %s can, too: upgrade them, or remove those that are gone for good.",
		s.Commands, newest, strings.Join(behind, ", "))
}

func clusterPromote(ctx context.Context, c *call) error {
	if c.opts["force"] == "true" {
		if len(c.args) > 0 {
			return fmt.Errorf("%w: --force makes the node of this data folder the only voter; it takes no name", errUsage)
		}
		if err := c.node.PromoteAlone(ctx); err != nil {
			return err
		}
		_, err := fmt.Fprintln(c.out, "The node starts anew as the only voter. Nodes of the old cluster are refused: empty their data folders and let them join again.")
		return err
	}
	return c.onNode(ctx, c.node.Promote, "it is a voter")
}

// password sets a user's password: one that is made, or a line of the input.
func password(ctx context.Context, c *call) error {
	if len(c.args) == 0 || len(c.args) > 2 || len(c.args) == 2 && c.args[1] != "-" {
		return fmt.Errorf("%w: name a user, and add - to give the new password as a line of the input", errUsage)
	}
	p := control.Password{User: c.args[0]}
	if len(c.args) == 2 {
		line, err := bufio.NewReader(os.Stdin).ReadString('\n')
		if p.Password = strings.TrimRight(line, "\r\n"); p.Password == "" {
			return errors.Join(errors.New("the input has no password in its first line"), err)
		}
	}
	made, err := c.node.Password(ctx, p)
	if err != nil {
		return err
	}
	if made.Password != "" {
		_, err = fmt.Fprintf(c.out, "%s\n", made.Password)
		fmt.Fprintf(c.errOut, "This is the password of %s until the next log-in, which asks for another one. It is shown only once.\n", p.User)
		return err
	}
	_, err = fmt.Fprintf(c.out, "%s has another password now, and is logged out everywhere.\n", p.User)
	return err
}

// start runs a command and gives the exit status.
func (c command) start(ctx context.Context, name string, args, environ []string, stdout, stderr io.Writer) int {
	opts, args, err := c.own(args)
	if err == nil {
		var cfg *config.Config
		cfg, args, err = config.Load(args, environ)
		switch {
		case errors.Is(err, config.ErrHelp):
			fmt.Fprint(stdout, usage)
			return 0
		case err != nil:
			fmt.Fprintln(stderr, "shoal:", err)
			return 2
		}
		err = c.run(ctx, &call{cfg: cfg, node: control.Dial(cfg.Data), opts: opts, args: args, out: stdout, errOut: stderr})
	}
	switch {
	case errors.Is(err, errUsage):
		fmt.Fprintf(stderr, "shoal %s: %v\n", name, err)
		return 2
	case err != nil:
		fmt.Fprintln(stderr, "shoal:", err)
		return 1
	}
	return 0
}
