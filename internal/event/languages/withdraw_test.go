package languages

import (
	"testing"

	"shoal/internal/catalog/streamconfig/streamconfigtest"
)

func TestResetKeyWinsConflict(t *testing.T) {
	french, german := language{Code: "fr", Key: "old"}, language{Code: "de", Key: "kept"}
	old := setting{Languages: []language{french, german}}
	board := setting{Languages: []language{{Code: "fr", Key: "new"}, german}}
	server := setting{Languages: []language{german, french, {Code: "it", Key: "added"}}}
	got := streamconfigtest.Merge(t, Declaration, old, board, server).Languages
	if len(got) != 3 || got[0].Key != "kept" || got[1].Key == "old" || got[1].Key == "" || got[2].Key != "added" {
		t.Errorf("got %+v", got)
	}
}

func TestRemovedLanguageWinsConflict(t *testing.T) {
	french, german := language{Code: "fr", Key: "a"}, language{Code: "de", Key: "b"}
	old := setting{Languages: []language{french, german}}
	got := streamconfigtest.Merge(t, Declaration, old, setting{Languages: []language{german}}, old).Languages
	if len(got) != 1 || got[0] != german {
		t.Errorf("got %+v", got)
	}
}

func TestTurningRecordingOffWinsConflict(t *testing.T) {
	recorded := language{Code: "fr", Key: "a", Record: true}
	old := setting{Languages: []language{recorded}}
	board := setting{Languages: []language{{Code: "fr", Key: "a"}}}
	server := setting{Languages: []language{recorded, {Code: "de", Key: "b", Record: true}}}
	got := streamconfigtest.Merge(t, Declaration, old, board, server).Languages
	if len(got) != 2 || got[0].Record || !got[1].Record {
		t.Errorf("got %+v", got)
	}
}
