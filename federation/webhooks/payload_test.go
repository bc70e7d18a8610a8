package webhooks

import (
	"encoding/json"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
)

func TestDataIsCurrent(t *testing.T) {
	db := fsmtest.New(t, register)
	exec := func(sql string) { must(db.Propose(t.Context(), catalogtest.SQLCommand{SQL: sql})) }
	exec(catalogtest.User(1, "alice").SQL)
	exec(catalogtest.Video(1, "talk", 1).SQL)
	exec(`INSERT INTO moderation_report VALUES (1, 1, 'bob', '', '', '', '', 1, 'talk', 'Ada', '', '', '', 0, 0, '', 0, 0, 0)`)
	replay := message{event: ReplayReady, data: `{"uuid": "talk", "name": "Ada", "privacy": "public", "duration": 9, "stream": "room"}`}
	report := message{event: ReportCreated, data: `{"id": 1, "title": "Ada", "video": "talk"}`}
	expect := func(m message, want string) {
		t.Helper()
		data, err := New(db, db).currentData(t.Context(), m)
		assert.NoError(t, err)
		got := string(must(json.Marshal(data)))
		if !matches(got, want) || strings.Contains(got, "Ada") {
			t.Errorf("%s has %s, want %s", m.event, got, want)
		}
	}

	exec(`UPDATE video SET name = 'Talk', privacy = 4, duration = 5000000000`)
	expect(replay, `"name":"Talk" "privacy":"internal" "duration":5 "stream":"room"`)
	expect(report, `"title":"Talk"`)
	exec(`DELETE FROM video`)
	expect(replay, `"uuid":"talk" "name":"" "privacy":"private"`)
	expect(report, `"title":""`)
}
