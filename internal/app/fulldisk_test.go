package app_test

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/live/broadcast"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/smalldisk"
)

func TestOwnerRecoversFromFullDisk(t *testing.T) {
	t.Parallel()
	smalldisk.Run(t, 64<<20, func(t *testing.T, disk string) {
		s := &station{T: t, cfg: apptest.Config(t, "--data", filepath.Join(disk, "data"), "--cluster.listen", "127.0.0.1:0",
			"--storage.reserve-bytes", "1MiB", "--lives", "[{name: radio, key: secret, replay: true}]")}
		s.start()
		s.id = s.cfg.Lives[0].ID()
		s.connect()
		s.send(10 * time.Second)
		recorded := s.status().Session
		assert.NoError(s, s.Lives.End(t.Context(), s.id))
		s.session.Close(broadcast.CleanStop)
		s.connect()
		running := s.status().Session

		jar, _ := cookiejar.New(nil)
		owner := &rolloutNode{t: t, client: &http.Client{Jar: jar}}
		owner.node = s.node.Node
		credentials := fmt.Sprintf(`{"username":"root","password":%q}`, apptest.RootPassword)
		owner.expect("200", http.MethodPost, "/api/v1/shoal/session", credentials, nil)
		var relay struct{ ID string }
		owner.expect("201", http.MethodPost, "/api/v1/shoal/relays", `{"name":"Library"}`, &relay)
		// Each round takes the space that the one before has released.
		fill := func() {
			dir, err := os.MkdirTemp(disk, "")
			assert.NoError(s, err)
			smalldisk.Fill(t, dir)
		}
		for _, restart := range []bool{false, true} {
			s.session.Close(broadcast.Lost)
			if restart {
				s.node.Stop()
			}
			if fill(); restart {
				s.start()
			}
			if s.connect(); s.status().Session != running {
				t.Fatal("the encoder did not return to its broadcast")
			}
			owner.node = s.node.Node
			owner.expect("200", http.MethodPost, "/api/v1/shoal/session", credentials, nil)
			owner.expect("503 unavailable", http.MethodPost, "/api/v1/video-channels", `{"name":"more","displayName":"More"}`, nil)
		}

		fill()
		owner.expect("204", http.MethodDelete, "/api/v1/shoal/relays/"+relay.ID, "", nil)
		var invited struct{ Relays []any }
		if owner.expect("200", http.MethodGet, "/api/v1/shoal/relays", "", &invited); len(invited.Relays) > 0 {
			t.Errorf("relays after the revocation: %v", invited.Relays)
		}
		var replays struct{ Data []struct{ UUID string } }
		owner.expect("200", http.MethodGet, "/api/v1/users/me/videos?isLive=false", "", &replays)
		if len(replays.Data) != 1 {
			t.Fatalf("got %d replays, want 1", len(replays.Data))
		}
		owner.expect("204", http.MethodPut, "/api/v1/videos/"+string(s.id), `{"privacy":3}`, nil)
		owner.expect("204", http.MethodDelete, "/api/v1/videos/"+replays.Data[0].UUID, "", nil)
		s.await("the recording's removal", func() bool {
			_, err := s.Store.Open(recorded)
			return err != nil
		})
		assert.NoError(s, s.Lives.End(t.Context(), s.id))
		s.session.Close(broadcast.CleanStop)
	})
}
