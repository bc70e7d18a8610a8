package volunteer

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"shoal/internal/api"
	"shoal/internal/testkit/assert"
)

// TestOperations calls the handlers directly. Package api checks the access that they declare.
func TestOperations(t *testing.T) {
	simulate(t, []string{"a"}, func(t *testing.T, in *instance) {
		store := &Store{Dir: t.TempDir(), Restart: func() {}}
		server, err := api.New(api.Options{})
		assert.NoError(t, err)
		server.Mount(in.nodes[0], store)
		_, err = server.Document()
		assert.NoError(t, err)
		call := func(id, path, body string, status int, want string) []byte {
			t.Helper()
			op := server.Operations()[slices.IndexFunc(server.Operations(), func(o api.Operation) bool { return o.ID == id })]
			w, r := httptest.NewRecorder(), httptest.NewRequest(op.Method, "/", strings.NewReader(body))
			r.Header.Set("Content-Type", api.TypeJSON)
			r.SetPathValue("id", path)
			if err := op.Run(&api.Call{Server: server, Op: &op, Writer: w, Request: r, Origin: api.Origin{Host: "live.example:8080"}}); err != nil {
				e := api.ErrorMap{}.Convert(err)
				w.Code = e.Status
				w.Body.WriteString(e.Detail)
			}
			if op.Access != api.Admin || w.Code != status || !strings.Contains(w.Body.String(), want) {
				t.Errorf("%s %s: got %d %s, want %d %s", id, body, w.Code, w.Body, status, want)
			}
			return w.Body.Bytes()
		}
		call("listRelays", "", "", http.StatusOK, `"relays":[]`)
		call("inviteRelay", "", `{"name":""}`, http.StatusBadRequest, "name")
		var created struct{ ID, Invitation string }
		assert.NoError(t,
			json.Unmarshal(call("inviteRelay", "", `{"name":"Ada"}`, http.StatusCreated, `"addresses":["live.example:`), &created))
		call("listRelays", "", "", http.StatusOK, `"name":"Ada"`)

		settings := func(invitation string, limit int64) string {
			return fmt.Sprintf(`{"invitation":%q,"uploadLimit":%d}`, invitation, limit)
		}
		call("becomeRelay", "", settings(created.Invitation[:80], 5e6), http.StatusBadRequest, "invitation")
		call("becomeRelay", "", settings(created.Invitation, 5), http.StatusBadRequest, "uploadLimit")
		call("becomeRelay", "", settings(created.Invitation+"\n", 5e9), http.StatusNoContent, "")
		assert.NoError(t, os.Remove(store.path())) // a lost file is restored from its second copy
		if stored, err := store.Load(); err != nil || stored == nil || stored.UploadLimit != 5e9 {
			t.Errorf("stored %+v, %v", stored, err)
		}

		call("revokeRelay", created.ID, "", http.StatusNoContent, "")
		call("revokeRelay", created.ID, "", http.StatusNotFound, "not found")
	})
}
