package catalog

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// upgradingState returns the state of a cluster in which some node knows only command set 1.
func upgradingState(t *testing.T) *fsmtest.State {
	return fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{"catalog": 9}})
}

func changePrivacy(t *testing.T, c *Catalog, uuid string, p Privacy) {
	t.Helper()
	_, err := c.UpdateVideo(t.Context(), uuid, VideoChange{Privacy: &p, PasswordHashes: &[]string{"hash"}})
	assert.NoError(t, err)
}

func TestReplayFollowsStream(t *testing.T) {
	tests := []struct {
		stream, replay Privacy
		changes        []Privacy // of the stream, during the broadcast
		want           Privacy
		warning        bool
	}{
		{Private, InheritPrivacy, nil, Private, false},
		{Private, InheritPrivacy, []Privacy{Public}, Public, false},
		{Public, InheritPrivacy, []Privacy{PasswordProtected}, PasswordProtected, false},
		{Private, Public, []Privacy{Private}, Public, true},
		{Private, Public, []Privacy{Unlisted}, Public, true},
		{Public, Public, []Privacy{Private}, Private, false},
		{Public, Public, []Privacy{Private, Public}, Public, false},
		{Unlisted, Public, []Privacy{PasswordProtected}, PasswordProtected, false},
		{Public, Unlisted, []Privacy{Internal, Public}, Internal, false},
		{Public, Internal, []Privacy{Unlisted}, Internal, false},
		{Internal, Internal, []Privacy{PasswordProtected}, Private, false},
		{Public, Private, []Privacy{Unlisted}, Private, false},
	}
	for name, s := range map[string]*fsmtest.State{"upgraded": fsmtest.New(t, Register), "upgrading": upgradingState(t)} {
		c := New(s, s)
		channel := firstChannel(t, c, user(t, c, "alice").Name)
		for i, tt := range tests {
			t.Run(fmt.Sprint(name, tt), func(t *testing.T) {
				v := makeLive(t, c, NewLive{
					ChannelID: channel.ID, Name: "Stream", SaveReplay: true, Permanent: i%2 == 0, Privacy: tt.stream, ReplayPrivacy: tt.replay,
				})
				session := begin(t, c, v.UUID, s.Now())
				for _, p := range tt.changes {
					changePrivacy(t, c, v.UUID, p)
				}
				if v = video(t, c, v.UUID); v.ReplayMorePublic() != tt.warning {
					t.Errorf("ReplayMorePublic() = %v, want %v", !tt.warning, tt.warning)
				}
				replay := end(t, c, session.UUID, s.Now(), 1000)
				if replay.Privacy != tt.want {
					t.Errorf("replay privacy = %d, want %d", replay.Privacy, tt.want)
				}
				hashes, err := c.PasswordHashes(t.Context(), replay.UUID)
				if err != nil || slices.Contains(hashes, "hash") != (tt.want == PasswordProtected) {
					t.Errorf("replay passwords = %q, %v", hashes, err)
				}
			})
		}
	}
}

func TestCutoff(t *testing.T) { cutoffScript(t, fsmtest.New(t, Register)) }

// cutoffScript is also recorded in the command corpus.
func cutoffScript(t *testing.T, s *fsmtest.State) {
	c := New(s, s)
	channel := firstChannel(t, c, user(t, c, "alice").Name)
	v := makeLive(t, c, NewLive{ChannelID: channel.ID, Name: "Stream", Permanent: true, SaveReplay: true, ReplayPrivacy: Public})
	epochs := []media.Epoch{{N: 1}, {N: 1, P: 1, Node: "a"}, {N: 2}, {N: 3}}
	wantWithheld := func(when string, n int) {
		t.Helper()
		cutoff, err := c.Cutoff(t.Context(), v.UUID)
		for i, e := range epochs {
			if got := cutoff.Allows(e, false); err != nil || got != (i >= n) {
				t.Errorf("%s: Allows(%v) = %v, error %v", when, e, got, err)
			}
		}
	}
	stop := func(session Session, epoch media.Epoch) {
		t.Helper()
		_, err := c.EndSession(t.Context(), EndSession{UUID: session.UUID, At: s.Now(), Epoch: epoch})
		assert.NoError(t, err)
	}

	wantRefusal(t, "no password", second(c.UpdateVideo(t.Context(), v.UUID, VideoChange{Privacy: new(PasswordProtected)})), ErrInvalid)
	if !video(t, c, v.UUID).Live.ReplayExplicit {
		t.Error("a rejected update changed the replay privacy")
	}
	session := begin(t, c, v.UUID, s.Now())
	changePrivacy(t, c, v.UUID, Private)
	stop(session, epochs[0])
	wantWithheld("after the end", 0)
	changePrivacy(t, c, v.UUID, Public)
	wantWithheld("after loosening", 1)
	stop(session, epochs[1])
	wantWithheld("after a repeated end", 1)

	stop(begin(t, c, v.UUID, s.Now()), epochs[1])
	wantWithheld("after the second broadcast", 1)
	session = begin(t, c, v.UUID, s.Now())
	wantWithheld("during the third broadcast", 2)
	stop(session, epochs[2])
	changePrivacy(t, c, v.UUID, Unlisted)
	stop(begin(t, c, v.UUID, s.Now()), epochs[0])
	wantWithheld("after a late report of an old broadcast", 3)
}

func TestCutoffUnderDelay(t *testing.T) {
	s := fsmtest.New(t, Register)
	c, ctx := New(s, s), t.Context()
	channel := firstChannel(t, c, user(t, c, "alice").Name)
	for name, meanwhile := range map[string]func(stream, replay string){
		"unchanged":          func(string, string) {},
		"stream made public": func(stream, _ string) { changePrivacy(t, c, stream, Public) },
		"replay restricted":  func(_, replay string) { changePrivacy(t, c, replay, Private) },
		"replay deleted": func(_, replay string) {
			_, err := c.DeleteVideo(ctx, replay)
			assert.NoError(t, err)
		},
	} {
		v := makeLive(t, c, NewLive{ChannelID: channel.ID, Name: name, Privacy: Unlisted, Permanent: true, SaveReplay: true})
		previous := media.Epoch{N: 1}
		first := begin(t, c, v.UUID, s.Now())
		replay, err := c.EndSession(ctx, EndSession{UUID: first.UUID, At: s.Now(), Epoch: previous, Recording: &Recording{Duration: time.Minute, Bytes: 1}})
		assert.NoError(t, err)
		next := begin(t, c, v.UUID, s.Now())
		meanwhile(v.UUID, replay.UUID)
		cutoff, err := c.Cutoff(ctx, v.UUID)
		if err != nil || cutoff.Allows(previous, false) {
			t.Errorf("%s: the previous broadcast is served without a delay, error %v", name, err)
		}
		if got := cutoff.Delayed().Allows(previous, false); got != (name == "unchanged") {
			t.Errorf("%s: Delayed().Allows = %v", name, got)
		}
		end(t, c, next.UUID, s.Now(), 0)
	}
}

func TestCutoffDuringUpgrade(t *testing.T) {
	s := upgradingState(t)
	c := New(s, s)
	channel := firstChannel(t, c, user(t, c, "alice").Name)
	v := makeLive(t, c, NewLive{ChannelID: channel.ID, Name: "Stream", Permanent: true, Privacy: Private})
	end(t, c, begin(t, c, v.UUID, s.Now()).UUID, s.Now(), 0)
	for _, p := range []Privacy{Private, Public} {
		changePrivacy(t, c, v.UUID, p)
		cutoff, err := c.Cutoff(t.Context(), v.UUID)
		if err != nil || cutoff.Allows(media.Epoch{N: 1}, true) != (p == Private) || !cutoff.Allows(media.Epoch{N: 2}, false) {
			t.Errorf("privacy %d: cutoff = %+v, error %v", p, cutoff, err)
		}
	}
}
