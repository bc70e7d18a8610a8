package withdrawals

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record the corpus")

// notes returns a kind whose state is a map from keys to texts.
func notes(items map[string]string, owner string, additive bool, applied *[]string) Registry {
	text := func(s *string) string {
		if s == nil {
			return "none"
		}
		return *s
	}
	return Registry{Content[string]{
		Info:     Info{Name: "note", Table: "video"},
		Additive: additive,
		List: func(_ context.Context, _ state.Querier, visit func(Item) error) error {
			for key, value := range items {
				if err := visit(Item{Key: key, Owner: owner, Value: fmt.Appendf(nil, "%q", value)}); err != nil {
					return err
				}
			}
			return nil
		},
		Apply: func(_ context.Context, _ string, old, newer *string) error {
			*applied = append(*applied, text(old)+" to "+text(newer))
			return nil
		},
	}}
}

func TestContent(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) { catalogtest.Register(reg) })
	for _, c := range []state.Command{catalogtest.User(1, "owner"), catalogtest.Video(1, "video", 1)} {
		_, err := db.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	with := func(text string) map[string]string {
		if text == "" {
			return nil
		}
		return map[string]string{"key": text}
	}
	for _, tt := range []struct {
		name     string
		owner    string
		additive bool
		history  []string // "" for no item
		restored string
		want     []string
	}{
		{name: "unchanged", history: []string{"a", "a"}, restored: "a"},
		{name: "replaced twice", history: []string{"a", "b", "c", "c"}, restored: "a", want: []string{"a to c"}},
		{name: "removed", owner: "video", history: []string{"a", "", ""}, restored: "a", want: []string{"a to none"}},
		{name: "put back", history: []string{"a", "", "a"}, restored: "a"},
		{name: "changed after the restore", history: []string{"a", "b"}, restored: "new"},
		{name: "gone with its owner", owner: "freed", history: []string{"a", "", ""}, restored: "a"},
		{name: "replaced, then gone with its owner", owner: "freed", history: []string{"a", "b", ""}, restored: "a", want: []string{"a to b"}},
		{name: "added", history: []string{"", "a"}},
		{name: "added block", additive: true, history: []string{"", "a"}, want: []string{"none to a"}},
		{name: "added, then gone with its owner", owner: "freed", additive: true, history: []string{"", "a", "", ""}, want: []string{"none to a"}},
		{name: "lifted block", additive: true, history: []string{"", "a", ""}},
	} {
		var lines Lines
		for _, text := range tt.history {
			var list bytes.Buffer
			assert.NoError(t, db.Read(t.Context(), func(q state.Querier) error {
				return notes(with(text), tt.owner, tt.additive, nil).Write(t.Context(), &list, q, lines)
			}))
			lines = Lines{}
			for line := range bytes.Lines(list.Bytes()) {
				lines["note"] = append(lines["note"], json.RawMessage(line))
			}
		}
		var got []string
		assert.NoError(t,
			notes(with(tt.restored), tt.owner, tt.additive, &got).Apply(t.Context(), db, lines, slog.New(slog.DiscardHandler)))
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: applied %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestCorpus(t *testing.T) {
	register := func(reg *state.Registry) {
		catalog.Register(reg)
		Register(reg)
	}
	fsmtest.CorpusOf(t, "testdata", *update, register, Register, fsmtest.Script{Name: "withdrawals-10", Run: restrictionScript})
	restrictionScript(t, fsmtest.New(t, register))
}

// upgrading is a cluster that does not support enforceAudience yet.
type upgrading struct{ state.Proposer }

func (u upgrading) Propose(ctx context.Context, c state.Command) (any, error) {
	if _, isNew := c.(enforceAudience); isNew {
		return nil, state.ErrNotYet
	}
	return u.Proposer.Propose(ctx, c)
}

func restrictionScript(t *testing.T, db *fsmtest.State) {
	ctx, c := t.Context(), catalog.New(db, db)
	_, err := c.CreateUser(ctx, catalog.NewUser{Name: "owner"})
	assert.NoError(t, err)
	for _, tt := range []struct {
		proposer state.Proposer
		want     catalog.Privacy
	}{
		{db, catalog.Unlisted},
		{upgrading{db}, catalog.Private},
	} {
		v, err := c.CreateLive(ctx, catalog.NewLive{ChannelID: 1, Name: "Concert", Privacy: catalog.Public})
		assert.NoError(t, err)
		kinds := catalogKinds{proposer: tt.proposer, reader: db, catalog: c}
		assert.NoError(t, kinds.restrictVideo(ctx, Limit{}, Limit{UUID: v.UUID, Privacy: catalog.Unlisted}))
		if v, err := c.Video(ctx, v.UUID); err != nil || v.Privacy != tt.want {
			t.Errorf("privacy %v, %v; want %v", v.Privacy, err, tt.want)
		}
	}
}
