package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"shoal/internal/demo"
	"shoal/internal/network/listen"
	"shoal/internal/sys/obs"
)

var demoCommand = command{
	name: "shoal demo", run: runDemo, config: wholeConfig,
	summary:  "Run three temporary servers with a small live event",
	details:  "The demo keeps its data in a temporary directory, and deletes that on exit.",
	example:  "shoal demo --http :9000",
	dataHelp: "where to create the temporary directory (default: the system's directory for temporary files)",
	flags: []option{{
		name:        "nodes",
		placeholder: "N",
		help:        "number of servers: 1, 3 or 5 (default 3)",
	}},
}

// runDemo runs the demo until ctx ends.
func runDemo(ctx context.Context, c *invocation) error {
	nodes := 3
	if c.cfg.Cluster.Listen == "" { // clustering is off
		nodes = 1
	}
	if text, ok := c.opts["nodes"]; ok {
		nodes, _ = strconv.Atoi(text) // an invalid number fails the check below
		if !slices.Contains([]int{1, 3, 5}, nodes) {
			return fmt.Errorf("%w: --nodes is %q: must be 1, 3 or 5", errUsage, text)
		}
	}
	// Raft warns whenever a node stops, which would bury the demo's links.
	if !c.cfg.IsSet("log.level") {
		c.cfg.Log.Level = "error"
	}
	log, err := obs.NewLogger(c.errOut, c.cfg.Log)
	if err != nil {
		return err
	}
	return demo.Run(ctx, demo.Options{
		Config:  c.cfg,
		Nodes:   nodes,
		Log:     log,
		NewNode: newNode,
		OnReady: func(a demo.Access) { printDemoLinks(c.out, a) },
	})
}

func printDemoLinks(w io.Writer, a demo.Access) {
	base := "http://" + listen.Dialable(a.HTTP)
	fmt.Fprint(w, "\nThe demo is live. These two links log you in, so keep them to yourself.\n\n")
	fmt.Fprintf(w, "Start here:    %s/demo/start#%s\n", base, a.Secret)
	fmt.Fprintf(w, "Studio:        %s/demo/studio#%s\n", base, a.Secret)

	fmt.Fprintf(w, "\nDemo stream:   %s/w/demo\n", base)
	if lan := "http://" + displayAddress(a.HTTP); lan != base {
		fmt.Fprintf(w, "From a phone:  %s/w/demo\n", lan)
	}

	fmt.Fprint(w, "\nYour own encoder (OBS: Settings > Stream > Service \"Custom\"):\n")
	fmt.Fprintf(w, "  Server      rtmp://%s/live\n", listen.Dialable(a.RTMP))
	fmt.Fprintf(w, "  Stream key  %s\n", a.StreamKey)
	fmt.Fprintf(w, "  Watch at    %s/w/yours\n", base)

	if a.Password != "" {
		fmt.Fprintf(w, "\nFor the API or %s/login:\n  User        root\n  Password    %s\n", base, a.Password)
	}
	fmt.Fprintf(w, "\nPress Ctrl-C to stop the demo and delete its data in %s\n", a.Directory)
}
