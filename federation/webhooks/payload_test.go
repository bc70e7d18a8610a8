package webhooks

import (
	"encoding/json"
	"strings"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/comments"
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

func TestReportFollowsItsSubject(t *testing.T) {
	const ofComment, ofAccount = `2, '7'`, `3, 'alice'`
	for name, tt := range map[string]struct{ subject, change, want string }{
		"comment":           {ofComment, `UPDATE video SET views = 1`, "Ada"},
		"comment edited":    {ofComment, `UPDATE remark SET text = 'A guest'`, "A guest"},
		"comment deleted":   {ofComment, `DELETE FROM remark`, ""},
		"commenter deleted": {ofComment, `DELETE FROM user WHERE id = 2`, ""},
		"account":           {ofAccount, `UPDATE video SET views = 1`, "Ada"},
		"account renamed":   {ofAccount, `UPDATE account SET display = 'A guest'`, "A guest"},
		"account deleted":   {ofAccount, `DELETE FROM user WHERE id = 1`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			db := fsmtest.New(t, func(reg *state.Registry) {
				register(reg)
				comments.Register(reg)
			})
			exec := func(sql string) { must(db.Propose(t.Context(), catalogtest.SQLCommand{SQL: sql})) }
			exec(catalogtest.User(1, "alice").SQL)
			exec(catalogtest.User(2, "bob").SQL)
			exec(catalogtest.Video(1, "talk", 1).SQL)
			exec(`UPDATE account SET display = 'Ada';
				INSERT INTO remark VALUES (7, 'talk', 7, 0, 0, 'bob', '', 'bob', '', NULL, '', 0, 0, 'Ada');
				INSERT INTO moderation_report
				VALUES (1, 1, 'eve', '', '', '', '', ` + tt.subject + `, 'Ada', '', '', '', 0, 0, '', 0, 0, 0)`)
			exec(tt.change)
			data, err := New(db, db).currentData(t.Context(), message{event: ReportCreated, data: `{"id": 1, "title": "Ada"}`})
			assert.NoError(t, err)
			if data["title"] != tt.want {
				t.Errorf("the title is %q, want %q", data["title"], tt.want)
			}
		})
	}
}
