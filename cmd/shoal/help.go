package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"shoal/internal/config"
)

// dataDirFlags are the configuration flags that select a command's target node.
var dataDirFlags = []option{
	{"data", "DIR", "the node's data directory (default /var/lib/shoal for root, else ~/.local/share/shoal)"},
	{"config", "FILE", "configuration file that names the data directory"},
}

func isHelp(arg string) bool { return arg == "--help" || arg == "-help" || arg == "-h" }

// printHelp writes the command's help. Write errors are ignored: there is nowhere to report them.
func (c *command) printHelp(w io.Writer) {
	fmt.Fprintf(w, "%s.\n\n", c.summary)
	if c.details != "" {
		fmt.Fprintf(w, "%s\n\n", c.details)
	}
	synopsis := strings.TrimSpace(c.name + " " + c.args)
	if c.config != noConfig {
		synopsis += " [flags]"
	}
	fmt.Fprintf(w, "Usage:\n  %s\n\nExample:\n  %s\n", synopsis, c.example)

	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	defer table.Flush()
	switch {
	case c.run == nil: // a group of subcommands
		fmt.Fprintln(table, "\nCommands:")
		for _, sub := range c.subcommands {
			fmt.Fprintf(table, "  %s\t%s\n", strings.TrimPrefix(sub.name, c.name+" "), sub.summary)
		}
		fmt.Fprintf(table, "\nRun \"%s COMMAND --help\" for details.\n", c.name)
	case c.config == wholeConfig && c.flags == nil: // no flags of its own, so list those of the configuration
		fmt.Fprintln(w)
		_ = config.Usage(w)
	case c.config != noConfig:
		fmt.Fprintln(table, "\nFlags:")
		for _, f := range slices.Concat(c.flags, dataDirFlags) {
			if f.name == "data" && c.dataHelp != "" {
				f.help = c.dataHelp
			}
			fmt.Fprintf(table, "  --%s %s\t%s\n", f.name, f.placeholder, f.help)
		}
	}
}
