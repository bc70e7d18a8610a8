package app

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/storage/publishing"
	"shoal/internal/sys/effect"
	"shoal/internal/testkit/assert"
)

// grantCommands names, for each command that only revokes access, a kind of grant that it revokes.
var grantCommands = map[string]string{
	"catalog.crew.remove":       "crew",
	"catalog.live.forget-ended": "stream key",
	"catalog.live.provision":    "stream key",
	"catalog.live.retire-key":   "stream key",
	"catalog.live.rotate-key":   "stream key",
	"catalog.secret.reset":      "signing keys",
	"catalog.token.revoke":      "API token",
	"catalog.token.revoke-user": "API token",
	"members.token.revoke":      "join token",
	"subscriptions.feed.put":    "feed",
	"webhooks.remove":           "webhook",
	"webhooks.update":           "webhook",
}

// harmlessToUndo says why a restore need not repeat a command.
var harmlessToUndo = map[string]string{
	"catalog.elsewhere.drop":          "the video's own server decides who may watch it",
	"playlists.elsewhere.drop":        "likewise",
	"catalog.live.release":            "it only lets users edit a configured stream",
	"catalog.live.reserve-key":        "a reservation without its encoder expires again",
	"catalog.video.hide":              "it changes no audience, and a restore repeats the update that does",
	"catalog.secret.delete-retired":   "the key was already retired, and expires again",
	"catalog.unconfirmed.hide":        "the list of a site whose videos wait makes them wait again",
	"catalog.session.withhold":        "a restore makes the replay of every open broadcast private, and a finished one has its audience",
	"talks.session.hold":              "likewise",
	"catalog.audience.mark":           "likewise",
	"copies.recording.forget":         "it only announces a deletion that has its own command",
	"members.absent.remove":           "a restore founds a new cluster",
	"members.authority.replace":       "likewise",
	"members.node.remove":             "likewise",
	"offline.queue.commit":            "it only holds other commands",
	"offline.queue.stage":             "it only holds other commands",
	"subscriptions.subscription.drop": "only the subscriber sees a subscription",
}

// CheckWithdrawalsSurvive fails for a command that can withdraw something, unless a restore repeats that.
func (n *Node) CheckWithdrawalsSurvive(t *testing.T) {
	// TestSettingsAreDeclared checks each setting that these two commands store.
	carried := map[string]bool{"streamconfig.set": true, "siteconfig.set": true}
	names := map[string]bool{}
	for _, kind := range n.withdrawalKinds() {
		about := kind.About()
		if names[about.Name] {
			t.Errorf("two kinds are named %q", about.Name)
		}
		names[about.Name] = true
		for _, command := range about.Commands {
			carried[command] = true
		}
	}
	for command, name := range grantCommands {
		carried[command] = slices.ContainsFunc(n.grants.Kinds, func(k *grants.Kind) bool { return k.Name == name })
	}
	for command := range harmlessToUndo {
		carried[command] = true
	}
	registered := map[string]bool{}
	for kind, declared := range effect.ByKind(commands("test")) {
		command, _, _ := strings.Cut(kind, "/")
		registered[command] = true
		if declared.Withdraws.Possible() && !carried[command] {
			t.Errorf("a restore would undo %s: declare a withdrawals.Kind or a grants.Kind for it", kind)
		}
	}
	for command := range carried {
		if !registered[command] {
			t.Errorf("%s is not a command", command)
		}
	}
}

// FreeReplay deletes a replay as a storage limit does.
func (n *Node) FreeReplay(ctx context.Context, video string) error {
	keepingCopies := publishing.RetentionCatalog{Catalog: n.catalog, Publications: n.publishing}
	return keepingCopies.DropRecording(ctx, video, "the disk was nearly full")
}

// RecordingOf returns the session of a replay.
func (n *Node) RecordingOf(t *testing.T, video string) string {
	v, err := n.catalog.Video(t.Context(), video)
	assert.NoError(t, err)
	return v.Recordings[0].Session
}

// CheckCopiesDescribed returns an error if a list of withdrawals would have a copy with unsent details.
func (n *Node) CheckCopiesDescribed(ctx context.Context) error {
	list := reflect.ValueOf(n.publishing.Withdrawals()).FieldByName("List").Interface().(withdrawals.Lister)
	return n.catalog.Read(ctx, func(q state.Querier) error {
		return list(ctx, q, func(item withdrawals.Item) error {
			var listed struct{ Copy struct{ Details string } }
			if err := json.Unmarshal(item.Value, &listed); err != nil {
				return err
			}
			if listed.Copy.Details == "" {
				return fmt.Errorf("the details of %s are unsent", item.Key)
			}
			return nil
		})
	})
}

// KeepRestrictions writes the node's lists until ctx ends, which RunWithoutSockets leaves out.
func (n *Node) KeepRestrictions(ctx context.Context) { n.backups.KeepRestrictions(ctx) }
