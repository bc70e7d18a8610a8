//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"shoal/internal/simulate/stamp"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// The public server learns that the restream is off at the same moment as the board's media returns.
//
//shoal:test delivery
func TestRestreamTurnedOffWhileLineIsCut(t *testing.T) {
	rounds := testenv.Scale(1, 20)
	parallel(t, time.Duration(rounds)*30*time.Second)
	u := newUplink(t, node.Options{})
	service := u.startPublicService()
	u.server.Pair(waitContext(t), u.board)
	r, _ := u.startRestream(clip(t, "25 small"), []string{"n1"}, restreamTarget{URL: service.url, Key: "first"})
	onServer := &restreamer{site: logInAsRoot(t, u.server), video: r.video}
	setPrivacy := func(privacy int) {
		r.mustCall(http.MethodPut, "/api/v1/videos/"+r.UUID, map[string]any{"privacy": privacy}, nil)
	}
	for round := range rounds {
		const public, private = 1, 3
		key := fmt.Sprint("round", round)
		setPrivacy(public)
		r.save(restreamTarget{URL: service.url, Key: key})
		r.await(0, "running", "")
		service.awaitFrame(key, time.Now())

		u.net.Isolate(u.boardHost)
		r.waitFor("the board loses its quorum", r.lacksQuorum)
		target := r.targets[0]
		target.Paused = true
		r.save(target)
		setPrivacy(private)
		withdrawn := time.Now()
		u.net.Heal()
		r.waitFor("the server turns the restream off", func() bool {
			var reply struct{ Status []jobStatus }
			onServer.mustCall(http.MethodGet, r.path(), nil, &reply)
			return len(reply.Status) == 0 && !r.lacksQuorum()
		})
		pause(t.Context(), time.Second) // for the target to write what it has received

		leaked := slices.DeleteFunc(service.frames(key), func(m stamp.Mark) bool { return m.Sent.Before(withdrawn) })
		if len(leaked) > 0 {
			t.Errorf("round %d: the target has received %d frames from after the withdrawal", round, len(leaked))
		}
	}
}

func (r *restreamer) lacksQuorum() bool {
	var session struct{ NoQuorum bool }
	r.mustCall(http.MethodGet, "/api/v1/shoal/session", nil, &session)
	return session.NoQuorum
}
