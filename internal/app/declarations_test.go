package app

import (
	"path"
	"slices"
	"strings"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/sys/narrow"
	"shoal/internal/testkit/assert"
)

// editableRecords has the rules of what users edit besides the named settings.
var editableRecords = []*narrow.Rules{
	narrow.RulesOf[catalog.VideoChange](),
	narrow.RulesOf[catalog.LiveChange](),
	narrow.RulesOf[catalog.EventChange](),
	narrow.RulesOf[catalog.ChannelChange](),
	narrow.RulesOf[catalog.Settings](),
	narrow.RulesOf[playlists.Change](),
	narrow.RulesOf[podcasts.Settings](),
}

type settingName struct {
	name       string
	isSiteWide bool
}

// CheckSettingsAreDeclared fails for a setting or a field that does not say which of its values is
// narrower, and for a setting that disagrees with the kinds of grant about whether it holds one.
func (n *Node) CheckSettingsAreDeclared(t *testing.T) {
	declared := map[settingName]*narrow.Rules{}
	for _, d := range streamSettings() {
		assert.NoError(t, d.Validate())
		declared[settingName{name: d.Name}] = d.Rules
	}
	for _, d := range siteSettings() {
		declared[settingName{name: d.Name, isSiteWide: true}] = d.Rules
	}
	for _, rules := range editableRecords {
		n.checkRules(t, rules)
	}
	for setting, rules := range declared {
		n.checkRules(t, rules)
		kinds := n.kindsThatList(t, setting)
		if rules.HasGrant() != (len(kinds) > 0) {
			t.Errorf("%s needs a field tagged as a grant exactly if a kind lists it; these do: %q", setting.name, kinds)
		}
	}
	for _, op := range n.FeatureOperations() {
		if op.Setting == nil {
			continue
		}
		setting := settingName{name: op.Setting.Name, isSiteWide: op.Setting.IsSiteWide}
		if rules := declared[setting]; rules == nil || rules.Type() != op.Setting.Type {
			t.Errorf("%s: declarations.go lacks a declaration of %q as %s", op.ID, setting.name, op.Setting.Type)
		}
		kinds := n.kindsThatList(t, setting)
		if len(kinds) == 0 {
			kinds = []string{api.NoGrant}
		}
		if !slices.Contains(kinds, *op.Grant) {
			t.Errorf("%s: Grant is %q, want one of %q", op.ID, *op.Grant, kinds)
		}
	}
}

func (n *Node) checkRules(t *testing.T, rules *narrow.Rules) {
	if err := rules.Err(); err != nil {
		t.Error(err)
	}
	for _, name := range rules.Kinds() {
		if !slices.ContainsFunc(n.withdrawalKinds(), func(k withdrawals.Kind) bool { return k.About().Name == name }) {
			t.Errorf("%s: there is no withdrawals.Kind %q", rules.Type(), name)
		}
	}
}

// kindsThatList returns the names of the kinds of grant that read a setting.
func (n *Node) kindsThatList(t *testing.T, setting settingName) (names []string) {
	name := setting.name
	if strings.HasSuffix(name, "/") {
		name += "example"
	}
	matches := func(pattern string) bool {
		isMatch, _ := path.Match(pattern, name)
		return isMatch
	}
	for _, kind := range n.grants.Kinds {
		patterns, err := state.Get(t.Context(), n.queue, func(q state.Querier) ([]string, error) {
			ofStreams, ofSite, err := kind.ListedSettings(t.Context(), q)
			if setting.isSiteWide {
				return ofSite, err
			}
			return ofStreams, err
		})
		assert.NoError(t, err)
		if slices.ContainsFunc(patterns, matches) {
			names = append(names, kind.Name)
		}
	}
	return names
}
