package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"shoal/internal/config"
	"shoal/internal/network/control"
)

// command describes a CLI command. If its run field is nil, it is a group of subcommands.
type command struct {
	name        string // in full, such as "shoal cluster join"
	args        string // synopsis of the positional arguments
	summary     string
	details     string
	example     string
	flags       []option
	dataHelp    string // describes --data, if that is not a node's data directory
	config      configUse
	run         func(context.Context, *invocation) error
	subcommands []command

	useInstalledConfig bool // read installedConfig unless a file or a data directory is given
}

// configUse selects how much of the node's configuration a command uses.
type configUse int

const (
	dataDirOnly configUse = iota // only the data directory, to find the node's control socket
	wholeConfig
	noConfig
)

// option is a flag of one command, as opposed to a configuration flag.
type option struct {
	name        string
	placeholder string // placeholder shown in the help; "" for a boolean flag
	help        string
}

// options holds the values of a command's own flags by name. It excludes configuration flags.
type options map[string]string

// invocation holds the parsed input and the output streams of one run of a command.
type invocation struct {
	cfg    *config.Config
	node   *control.Client
	opts   options
	args   []string
	out    io.Writer
	errOut io.Writer
}

// splitFlags separates a command's own flags (c.flags) from its other arguments. The returned rest
// holds the positional arguments and the configuration flags, which config.Load parses. A boolean
// flag without a value gets the value "true".
func (c *command) splitFlags(args []string) (o options, rest []string, err error) {
	o = options{}
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		name, value, hasInlineValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		i := slices.IndexFunc(c.flags, func(f option) bool { return f.name == name })
		switch {
		case !strings.HasPrefix(arg, "--") || i < 0:
			rest = append(rest, arg)
			continue
		case hasInlineValue: // --name=value
		case c.flags[i].placeholder == "":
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

// errUsage marks an error in a command's arguments.
var errUsage = errors.New("invalid arguments")

// execute runs a command and returns the exit status.
func (c *command) execute(ctx context.Context, args, environ []string, stdout, stderr io.Writer) int {
	call := &invocation{out: stdout, errOut: stderr}
	err := c.parse(call, args, environ)
	if errors.Is(err, config.ErrHelp) {
		c.printHelp(stdout)
		return 0
	}
	// The exit status is 2 if parsing fails, and 1 if the command itself fails.
	failureStatus := 2
	if err == nil {
		failureStatus = 1
		err = c.run(ctx, call)
	}
	switch {
	case errors.Is(err, errUsage):
		fmt.Fprintf(stderr, "%s: %v\nRun \"%[1]s --help\" for usage.\n", c.name, err)
		return 2
	case err != nil:
		fmt.Fprintln(stderr, "shoal:", err)
		return failureStatus
	}
	return 0
}

// parse fills in the flags, arguments and configuration of an invocation, and its client for the
// local node's control socket. For a command that uses no configuration, it only looks for a
// request for help.
func (c *command) parse(call *invocation, args, environ []string) (err error) {
	if c.config == noConfig {
		if slices.ContainsFunc(args, isHelp) {
			return config.ErrHelp
		}
		return nil
	}
	if call.opts, args, err = c.splitFlags(args); err != nil {
		return err
	}
	if call.cfg, call.args, err = config.Load(args, environ); err != nil {
		return err
	}
	// If the user has named neither a file nor a data directory, load the configuration again with
	// the installed file, provided that it exists.
	if c.useInstalledConfig && call.cfg.File() == "" && !call.cfg.IsSet("data") {
		if _, err := os.Stat(installedConfig); err == nil {
			if call.cfg, _, err = config.Load(append([]string{"--config", installedConfig}, args...), environ); err != nil {
				return err
			}
		}
	}
	// The commands that use the whole configuration take no positional arguments.
	if c.config == wholeConfig && len(call.args) > 0 {
		return fmt.Errorf("%w: unexpected argument %q; flags start with --", errUsage, call.args[0])
	}
	call.node = control.Dial(call.cfg.Data)
	return nil
}
