package main

import (
	"context"
	"fmt"
)

// root is the tree of all commands, with their help texts.
var root = command{
	name: "shoal", args: "COMMAND",
	summary: "Shoal is a live-streaming server for small boards",
	example: "shoal demo",
	subcommands: []command{{
		name: "shoal serve", run: serve, config: wholeConfig,
		summary: "Run a node",
		details: "The first start creates the user root and prints its password once.",
		example: "shoal serve --data /var/lib/shoal --http :8080",
	}, demoCommand, relayCommand, clusterCommand, configCommand, doctorCommand, {
		name: "shoal password", args: "USER [-]", run: resetPassword,
		summary: "Reset a user's password",
		details: "Prints a temporary password. With -, reads the new password from standard input instead.\nThe node must be running.",
		example: "shoal password root",
	}, {
		name: "shoal backup", args: "FILE", run: backUp,
		summary: "Back up accounts, settings, video metadata, thumbnails and music",
		details: "Use - for standard output. The node must be running. A backup contains keys: keep it private.",
		example: "shoal backup shoal.backup --recordings",
		flags: []option{{
			name:        "recordings",
			placeholder: "",
			help:        "include replays and uploaded videos, also from other nodes or S3",
		}, {
			name:        "no-music",
			placeholder: "",
			help:        "leave out a station's music and other uploaded audio",
		}},
	}, {
		name: "shoal restore", args: "FILE", run: restore,
		summary: "Restore a backup as a new single-node cluster",
		details: "Use - for standard input. The data directory must be empty, with no node running on it.\n" + restoreWarning,
		example: "shoal restore shoal.backup --data /var/lib/shoal",
		flags: []option{{
			name:        "new-password",
			placeholder: "",
			help:        "give root a temporary password, and print it",
		}},
	}, {
		name: "shoal version", run: printVersion, config: noConfig,
		summary: "Print the version",
		example: "shoal version",
	}},
}

var configCommand = command{
	name: "shoal config", args: "COMMAND",
	summary: "Check or print the configuration",
	example: "shoal config check --config " + installedConfig,
	subcommands: []command{{
		name: "shoal config check", run: configCheck, config: wholeConfig,
		summary: "Validate the configuration without starting a node",
		example: "shoal config check --config " + installedConfig,
	}, {
		name: "shoal config print", run: configPrint, config: wholeConfig,
		summary: "Print the effective configuration as YAML",
		example: "shoal config print --config " + installedConfig,
	}},
}

const nodeArgument = `NODE is a name or an ID prefix from "shoal cluster status".`

var clusterCommand = command{
	name: "shoal cluster", args: "COMMAND",
	summary: "Add, inspect and remove cluster nodes",
	details: "These commands talk to the running node on this machine, selected with --data.",
	example: "shoal cluster status",
	subcommands: []command{{
		name: "shoal cluster token", run: clusterToken,
		summary: "Create a token that lets another node join",
		example: "shoal cluster token --uses 2",
		flags: []option{
			{"role", "ROLE", "media, or witness for a node that only votes (default media)"},
			{"ttl", "DURATION", "how long the token is valid (default 1h)"},
			{"uses", "N", "how many nodes can join with it (default 1)"},
		},
	}, {
		name: "shoal cluster join", args: "TOKEN [HOST:PORT...]", run: clusterJoin,
		summary: "Join this node to the cluster that issued a token",
		details: "Without an address, the node looks for the cluster on the local network.",
		example: "shoal cluster join TOKEN 192.168.1.10:4433",
		flags:   []option{{"discard", "", "move this node's existing data to discarded-* in the data directory"}},
	}, {
		name: "shoal cluster pair", run: clusterPair,
		summary: "Print a code with which a cluster can add this node",
		details: "Use this instead of join when the new node cannot reach the cluster, such as one behind NAT.",
		example: "shoal cluster pair",
		flags:   []option{{"discard", "", "move this node's existing data to discarded-* in the data directory"}},
	}, {
		name: "shoal cluster add", args: "CODE [HOST[:PORT]]", run: clusterAdd,
		summary: "Add the node that shows a pairing code",
		details: "Without an address, this node looks for the new one on the local network.",
		example: "shoal cluster add ABCD-EFGH-JKMN-PQRS live.example.org",
		flags:   []option{{"role", "ROLE", "media, or witness for a node that only votes (default media)"}},
	}, {
		name: "shoal cluster status", run: clusterStatus,
		summary: "List the nodes and their connections",
		example: "shoal cluster status --json --hash",
		flags: []option{
			{"json", "", "print JSON"},
			{"hash", "", "with --json, add a checksum of the replicated state, for comparing nodes"},
		},
	}, {
		name: "shoal cluster promote", args: "[NODE]", run: clusterPromote,
		summary: "Make a node a voter",
		details: nodeArgument + "\n" + promotionWarning,
		example: "shoal cluster promote stage-left",
		flags:   []option{{"force", "", "make this node the only voter after a permanent loss of quorum; omit NODE"}},
	}, {
		name: "shoal cluster drain", args: "NODE", run: clusterDrain,
		summary: "Prepare a node for shutdown or removal",
		details: "The node stops accepting encoders. The command waits until its streams have ended and\n" +
			"other nodes hold its recordings. " + nodeArgument,
		example: "shoal cluster drain stage-left",
	}, {
		name: "shoal cluster undrain", args: "NODE", run: clusterUndrain,
		summary: "Let a drained node accept streams again",
		details: nodeArgument,
		example: "shoal cluster undrain stage-left",
	}, {
		name: "shoal cluster remove", args: "NODE", run: clusterRemove,
		summary: "Remove a node from the cluster",
		details: "Drain the node first. The command refuses while a video is stored only there.\n" + nodeArgument,
		example: "shoal cluster remove stage-left",
		flags:   []option{{"force", "", "remove the node even if videos are lost"}},
	}, {
		name: "shoal cluster revoke", args: "[NODE...]", run: clusterRevoke,
		summary: "Remove a stolen node and replace the secrets that it held",
		details: "Replaces the cluster CA, join tokens, signing secrets, stream keys and secret links.\n" +
			"Revokes all relays and logs everyone out. Videos stored only on NODE are lost.\n" +
			"Without NODE, it removes no node. " + nodeArgument,
		example: "shoal cluster revoke stage-left",
		flags: []option{
			{"force", "", "also remove the nodes that cannot get new credentials now"},
			{"keep-stream-keys", "", "keep the stream keys and secret links, so encoders stay connected"},
		},
	}, addressHelperCommand},
}

func printVersion(_ context.Context, c *invocation) error {
	_, err := fmt.Fprintln(c.out, "shoal", version)
	return err
}
