package app_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

// TestTalkInDoubtIsNotPublished has a script give a refused talk a new ID and drop its mark.
func TestTalkInDoubtIsNotPublished(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		r.say("doors", 3)
		r.call("PUT", r.api, `{"revision":1,"talks":[
			{"id":"one","title":"Talk one","start":"2030-05-17T10:00:00Z","end":"2030-05-17T10:45:00Z"},
			{"id":"moved","title":"Talk secrets","start":"2030-05-17T11:00:00Z","end":"2030-05-17T11:45:00Z"},
			{"id":"two","title":"Talk two","start":"2030-05-17T12:00:00Z","end":"2030-05-17T12:45:00Z"}]}`, nil)
		r.press("one")
		r.say("doors", 4)
		r.say("one", 10)
		r.press("moved")
		r.say("one", 4)
		r.say("secret", 10)
		r.say("later", 60)
		if rewind := titlesIn(r.fetch(r.uuid, "dvr.m3u8")); slices.Contains(rewind, "secret") {
			t.Errorf("rewind has %v", rewind)
		}
		r.press("two")
		r.say("two", 10)
		r.end()
		r.publishWaiting() // the talks on both sides
		var public []string
		for _, v := range r.replays() {
			if !v.Private {
				public = append(public, v.Name)
			}
		}
		if want := []string{"Talk one", "Talk two"}; !slices.Equal(public, want) {
			t.Errorf("the public replays are %q, want %q", public, want)
		}
	})
}

// TestUnclearConsentIsNotPublished imports an unclear consent for a talk that is already public.
func TestUnclearConsentIsNotPublished(t *testing.T) {
	runRadio(t, func(t *testing.T, node *radio) {
		r := newTalkRoom(node)
		save := func(revision int, consent string) {
			r.call("PUT", r.api, fmt.Sprintf(`{"revision":%d,"talks":[
				{"id":"one","title":"Talk one","start":"2030-05-17T10:00:00Z","end":"2030-05-17T10:45:00Z","consent":%q}]}`,
				revision, consent), nil)
		}
		isPublic := func() bool {
			for _, v := range r.replays() {
				if v.Name == "Talk one" {
					return !v.Private
				}
			}
			t.Fatal("the talk has no replay")
			return false
		}
		r.say("doors", 3)
		r.save(1) // lifts the refusal
		save(2, "given")
		r.press("one")
		r.say("one", 10)
		r.end()
		if !isPublic() {
			t.Fatal("a talk with a clear consent is private")
		}
		save(3, "unclear")
		if isPublic() {
			t.Error("the talk is still public")
		}
	})
}

// TestRestoreKeepsRefusals restores a backup from before a talk was refused and then removed.
func TestRestoreKeepsRefusals(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	old, c := startOldMill(t, cfg)
	talks := "/lives/" + c.createStream() + "/talks"
	var backup []byte
	c.must("GET", stateBackup, "", &backup)
	c.must("PUT", talks, "{"+programOf(`"title":"Incident review","doNotRecord":true`)+"}", nil)
	c.must("PUT", talks, `{"revision":1,"talks":[]}`, nil)
	lost := apptest.Config(t)
	assert.NoError(t, os.CopyFS(filepath.Join(lost.Data, "recordings"), os.DirFS(filepath.Join(cfg.Data, "recordings"))))
	old.Stop()

	_, c = restoreWithOldDisk(t, lost, backup)
	c.must("PUT", talks, "{"+programOf(`"title":"Incident review"`)+"}", nil)
	if reply := c.read(talks); !strings.Contains(reply, `"doubts"`) {
		t.Errorf("the talk is not in doubt: %s", reply)
	}
}

// TestRestoreKeepsUnclearConsent has a script save a file as it was read, and restores an older backup.
func TestRestoreKeepsUnclearConsent(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	old, c := startOldMill(t, cfg)
	stream := c.createStream()
	talks := "/lives/" + stream + "/talks"
	importFile := func(consent string) {
		var file struct {
			Rooms []struct{ Talks json.RawMessage }
		}
		c.must("POST", talks+"/import", "Date,Start,Title,Recording\n2030-05-17,9:00,Tides,"+consent, &file)
		rooms := fmt.Sprintf(`{"save":true,"rooms":[{"stream":%q,"talks":%s}]}`, stream, file.Rooms[0].Talks)
		c.must("POST", "/video-channels/root_channel/program", rooms, nil)
	}
	importFile("yes")
	if reply := c.read(talks); strings.Contains(reply, `"doubts"`) {
		t.Errorf("a yes has left a doubt: %s", reply)
	}
	var backup []byte
	c.must("GET", stateBackup, "", &backup)
	importFile("not yet")
	lost := apptest.Config(t)
	assert.NoError(t, os.CopyFS(filepath.Join(lost.Data, "recordings"), os.DirFS(filepath.Join(cfg.Data, "recordings"))))
	old.Stop()

	_, c = restoreWithOldDisk(t, lost, backup)
	if reply := c.read(talks); !strings.Contains(reply, `"remark":"Recording: not yet"`) {
		t.Errorf("the talk is not in doubt: %s", reply)
	}
}

// TestCrewImportsProgram has a member of the crew move a talk that the owner has marked to another room.
func TestCrewImportsProgram(t *testing.T) {
	t.Parallel()
	const (
		crew  = "/api/v1/video-channels/root_channel/collaborators"
		merge = shoalAPI + "/video-channels/root_channel/program"
	)
	owner := startRolloutNode(t, http.DefaultClient, "hall", nil).loggedInAs("root", apptest.RootPassword)
	c := adminClient{t, owner.url(""), owner.client}
	oldRoom, newRoom := c.createStream(), c.createStream()
	c.must("PUT", "/lives/"+oldRoom+"/talks", "{"+programOf(`"title":"Incident review","doNotRecord":true`)+"}", nil)
	file := fmt.Sprintf(`{"save":true,"rooms":[{"stream":%q,%s},{"stream":%q,%s}]}`,
		oldRoom, programOf(`"title":"Tides"`), newRoom, programOf(`"title":"Incident review"`))

	c.must("POST", "/../users", `{"username":"ada","password":"crew password"}`, nil)
	var invited struct{ Collaborator struct{ ID int } }
	owner.expect("200", "POST", crew+"/invite", `{"accountHandle":"ada"}`, &invited)
	membership := fmt.Sprint(crew, "/", invited.Collaborator.ID)
	member := owner.loggedInAs("ada", "crew password")
	wantForbidden := func(when string) {
		t.Helper()
		if got := member.call("POST", merge, file, nil); !strings.HasPrefix(got, "403") {
			t.Errorf("%s: got %s, want 403", when, got)
		}
	}
	wantForbidden("only invited")

	member.expect("204", "POST", membership+"/accept", "", nil)
	member.expect("200", "POST", merge, file, nil)
	if reply := c.read("/lives/" + newRoom + "/talks"); !strings.Contains(reply, `"doNotRecord":true`) {
		t.Errorf("the moved talk has no mark: %s", reply)
	}
	if reply := c.read("/lives/" + oldRoom + "/talks"); strings.Contains(reply, "Incident review") {
		t.Errorf("the talk is still in its old room: %s", reply)
	}

	owner.expect("204", "DELETE", membership, "", nil)
	wantForbidden("removed")
}
