package partial

import (
	"flag"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

var update = flag.Bool("update", false, "record the corpus")

func register(reg *state.Registry) {
	catalogtest.Register(reg)
	Register(reg)
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, register, fsmtest.Script{Name: "partial-1", Run: script})
}

func TestMarks(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), New(db, db)
	must := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	must(db.Propose(ctx, catalogtest.User(7, "owner")))
	must(db.Propose(ctx, catalogtest.Video(1, "v", 7)))
	must(db.Propose(ctx, catalogtest.SQLCommand{SQL: `INSERT INTO recording VALUES ('s', 1, 7, 0, 0, 5000, 0, 0, 0, 0, 1, 1)`}))
	var sequence int64
	for _, c := range []struct {
		isPartial      bool
		language, want string
		isAnnounced    bool
	}{
		{false, "en", "Abstract", true}, // the video's creation
		{true, "fr", "Cette rediffusion est incomplète.", true},
		{true, "xx", "This replay is incomplete.", false},
		{false, "en", "Abstract", true},
		{false, "en", "Abstract", false},
	} {
		must(nil, s.Update(ctx, 1, func(r catalog.Recording) bool { return r.Session == "s" && c.isPartial }))
		got, err := s.Description(ctx, &catalog.Video{ID: 1, Description: "Abstract"}, c.language)
		must(nil, err)
		news, err := catalog.New(db, db).News(ctx, sequence, 10)
		must(nil, err)
		if !strings.HasPrefix(got, c.want) || !strings.HasSuffix(got, "Abstract") || len(news) > 0 != c.isAnnounced {
			t.Errorf("%+v: the description is %q, and the changes are %v", c, got, news)
		}
		for _, n := range news {
			sequence = n.Seq
		}
	}
}
