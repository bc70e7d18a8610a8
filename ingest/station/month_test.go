package station

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/tracks"
	"shoal/internal/sys/recurrence"
	"shoal/internal/testkit/testenv"
)

// The IDs of the simulated station's videos. An artist has 20 consecutive songs.
const (
	episode                 = 9000
	firstJingle, lastJingle = 9001, 9003
	firstSong               = 10_000
)

// TestMonth leaves a station alone for March. Every Tuesday, Anna overruns into
// Ben's show, Ben goes home with his encoder on, a relay fails and a recorded show plays. The power
// fails ten times, once during that recording.
//
// In make soak, it has 20,000 songs of 2 to 6 minutes. Otherwise it has 1,000 that are 30 times as
// long, to save database writes.
//
//shoal:test norace
func TestMonth(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close")
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer origin.Close()
	synctest.Test(t, func(t *testing.T) {
		at := func(day, hour, minute int) time.Time {
			return time.Date(2027, time.March, day, hour, minute, 0, 0, time.UTC)
		}
		time.Sleep(time.Until(at(1, 0, 0)))
		m := newSimulation(t, random)
		anna, ben := m.goOnAir(origin.URL, random)
		powerCut := func(length time.Duration) {
			synctest.Wait()
			m.powerOff()
			time.Sleep(length)
			m.boot()
		}
		cuts := random.Perm(31)[:9]
		for day := 1; day <= 31; day++ {
			if slices.Contains(cuts, day-1) {
				m.record(at(day, 1, random.IntN(600)).Add(time.Second/8), 6*time.Hour)
				powerCut(time.Duration(1+random.IntN(60)) * time.Minute)
			}
			if at(day, 0, 0).Weekday() == time.Tuesday {
				// The odd fractions of a second keep the events in a definite order.
				until := func(minute int) { m.record(at(day, 18, minute).Add(3*time.Second+time.Second/8), 10*time.Second) }
				m.record(at(day, 18, 0).Add(3*time.Second+time.Second/16), 6*time.Hour)
				go m.present(anna, 25*time.Minute)
				until(11)
				go m.present(ben, 15*time.Minute)
				until(16)
				m.SilenceDetected(t.Context(), m.stream.LiveID(), time.Minute)
				if until(31); m.job.Status().Reason != "relay_failed" {
					t.Errorf("day %d: the schedule's status is %+v", day, m.job.Status())
				}
				if until(42); day == 16 {
					powerCut(time.Minute)
				}
				until(51)
			}
			m.record(at(day+1, 0, 0), 6*time.Hour)
		}
		synctest.Wait()
		m.powerOff()
		m.checkAired()
		m.checkLog()
		m.checkReplays()
	})
}

func newSimulation(t *testing.T, random *rand.Rand) *simulation {
	db := fsmtest.New(t, func(r *state.Registry) {
		for _, register := range []func(*state.Registry){
			catalog.Register, catalog.RegisterWithheld, playlists.Register, tracks.Register, streamconfig.Register, stations.Register,
		} {
			register(r)
		}
		r.Add(catalogtest.SQLCommand{})
	})
	salt := random.Int64N(1000)
	m := &simulation{T: t, db: db, catalog: catalog.New(db, db), length: func(video int64) time.Duration {
		switch {
		case video == episode:
			return 7 * time.Minute
		case video < firstSong:
			return 8 * time.Second
		}
		return time.Duration(120+(video+salt)*7919%240) * testenv.Scale(30*time.Second, time.Second)
	}}
	m.must(m.catalog.CreateUser(t.Context(), catalog.NewUser{Name: "root", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited}))
	var err error
	m.stream, err = m.catalog.CreateLive(t.Context(), catalog.NewLive{ChannelID: 1, Name: "Radio", Privacy: catalog.Public, Permanent: true, SaveReplay: true})
	m.must(nil, err)
	return m
}

// newPlaylist creates private tracks. The playlist's UUID seeds its shuffle.
func (m *simulation) newPlaylist(first, last int64, random *rand.Rand) string {
	account, uuid := m.stream.Channel.Account.ID, fmt.Sprintf("%08x-0000-4000-8000-000000000000", random.Uint32())
	m.must(m.db.Propose(m.Context(), catalogtest.SQLCommand{SQL: fmt.Sprintf(`
		INSERT INTO playlist VALUES (%[1]d, '%[4]s', %[3]d, NULL, 0, 'List', '', 3, 0, 0);
		WITH RECURSIVE n (i) AS (SELECT %[1]d UNION ALL SELECT i + 1 FROM n WHERE i < %[2]d)
		INSERT INTO video (id, uuid, channel_id, account_id, privacy, state, is_live, nsfw, created, updated, published, original, duration, views,
			category, licence, language, comments, download, access, aspect, poster, alias, name, tags, support, description)
		SELECT i, 'v' || i, 1, %[3]d, 3, 1, 0, 0, 0, 0, 0, 0, %[5]d, 0, 0, 0, '', 1, 1, 0, 0, 0, '', i, '[]', '', '' FROM n;
		INSERT INTO recording (session, video_id, account_id, position, made, duration, bytes, width, height, rate, has_video, has_audio)
		SELECT id, id, account_id, 0, 0, duration, 1, 0, 0, 0, 0, 1 FROM video WHERE id BETWEEN %[1]d AND %[2]d;
		INSERT INTO track SELECT id, 'artist' || (id / 20), 'song' || id, 'album' || (id / 10), 'isrc' || id FROM video WHERE id BETWEEN %[1]d AND %[2]d;
		INSERT INTO playlist_video SELECT id, %[1]d, id, id, NULL, NULL FROM video WHERE id BETWEEN %[1]d AND %[2]d`,
		first, last, account, uuid, m.length(first))}))
	return uuid
}

func (m *simulation) goOnAir(relay string, random *rand.Rand) (anna, ben stations.Presenter) {
	m.boot()
	ctx, id, settings := m.Context(), m.stream.LiveID(), streamconfig.New(m.db, m.db)
	r := api.SettingRequest{Video: &m.stream, User: catalog.User{ID: m.stream.Channel.Account.UserID}, Admin: true}
	station, err := m.saveStation(ctx, r, stations.Settings{Codec: "aac"}, nil)
	m.must(nil, err)
	m.must(nil, settings.Set(ctx, id, stations.StationSetting, station, true))
	anna, err = m.opts.Store.AddPresenter(ctx, id, "Anna")
	m.must(nil, err)
	ben, err = m.opts.Store.AddPresenter(ctx, id, "Ben")
	m.must(nil, err)
	tuesday := []int{2}
	lastSong := firstSong + testenv.Scale[int64](1000, 20_000) - 1
	schedule, err := m.saveSchedule(ctx, r, scheduleForm{
		TimeZone: "UTC", IncludePrivate: true, Jingles: stations.Jingles{Playlist: m.newPlaylist(firstJingle, lastJingle, random), Every: 8, OnTheHour: true},
		Slots: []stations.Slot{
			{Name: "Music", Rule: recurrence.Rule{Days: []int{1, 2, 3, 4, 5, 6, 7}, Start: "00:00", End: "00:00"}, Shuffle: true, Playlist: m.newPlaylist(firstSong, lastSong, random)},
			{Name: "Anna", Rule: recurrence.Rule{Days: tuesday, Start: "18:00", End: "18:10"}, Show: true, Presenters: []string{"Anna"}},
			{Name: "Ben", Rule: recurrence.Rule{Days: tuesday, Start: "18:10", End: "18:20"}, Show: true, Presenters: []string{"Ben"}},
			{Name: "News", Rule: recurrence.Rule{Days: tuesday, Start: "18:20", End: "18:40"}, Show: true, URL: relay},
			{Name: "Story", Rule: recurrence.Rule{Days: tuesday, Start: "18:40", End: "18:50"}, Show: true, Playlist: m.newPlaylist(episode, episode, random)},
		},
	}, nil)
	m.must(nil, err)
	m.must(nil, settings.Set(ctx, id, stations.ScheduleSetting, schedule, true))
	m.must(nil, m.start(ctx, &m.stream))
	status, _ := m.opts.Lives.Get(id)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.session, m.sessionStart, m.hasMusic = status.Session, time.Now(), true
	return anna, ben
}

func (m *simulation) checkAired() {
	played, minutes, jingleHours := map[int64]bool{}, map[string]float64{}, map[time.Time]bool{}
	var previousSong int64
	sinceJingle, cuts := 0, 0
	for i, a := range m.aired[:len(m.aired)-1] {
		next := m.aired[i+1]
		if a.cut {
			cuts++
		} else if gap := next.at.Sub(a.at) - a.length; gap > time.Second {
			m.Errorf("%v of dead air after %+v", gap, a)
		}
		switch hour := a.at.Truncate(time.Hour); {
		case a.presenter != "", a.video == episode:
			minutes[a.presenter] += a.length.Minutes()
		case a.video < firstSong:
			sinceJingle, jingleHours[hour] = 0, true
		default:
			if played[a.video] || a.video/20 == previousSong/20 {
				m.Errorf("%+v repeats a song or an artist", a)
			}
			if sinceJingle++; sinceJingle == 1 && i > 0 {
				jingleHours[hour] = true // the jingle may have started just before the hour
			}
			if sinceJingle > 8 || !jingleHours[hour] && i > 8 {
				m.Errorf("no jingle before %+v", a)
			}
			played[a.video], previousSong = true, a.video
		}
	}
	// There are five Tuesdays, and the power cut takes a minute of one episode.
	for name, want := range map[string]float64{"Anna": 5 * 10, "Ben": 5 * 5, "": 5*7 - 1} {
		if math.Abs(minutes[name]-want) > 0.5 {
			m.Errorf("%q was on the air for %.1f minutes, want %v", name, minutes[name], want)
		}
	}
	if m.Logf("%d songs in %d entries", len(played), len(m.aired)); cuts != 10 {
		m.Errorf("%d power cuts", cuts)
	}
}

func (m *simulation) checkLog() {
	log, err := m.opts.Store.Recent(m.Context(), m.stream.LiveID(), math.MaxInt32)
	if m.must(nil, err); len(log) != len(m.aired) {
		m.Errorf("the log has %d entries, want %d", len(log), len(m.aired))
	}
	for i, p := range log[:min(len(log), len(m.aired))] {
		a := m.aired[i]
		got := strings.Join([]string{p.Title, p.Artist, p.Track, p.Album, p.ISRC}, " ")
		want := fmt.Sprintf("%[1]d artist%[2]d song%[1]d album%[3]d isrc%[1]d", a.video, a.video/20, a.video/10)
		if a.presenter != "" {
			got, want = p.Name, a.presenter
		}
		if a.cut {
			a.length = 0 // unknown
		}
		if got != want || p.At.Sub(a.at).Abs() > time.Second || math.Abs(p.Played-a.length.Seconds()) > 1 {
			m.Fatalf("entry %d is %+v, but %+v was on the air", i, p, a)
		}
	}
}

// checkReplays expects that the published replays hold all of the shows, and no song or jingle.
func (m *simulation) checkReplays() {
	published, inEpisode := map[string]int{}, make([]time.Duration, len(m.aired)-1)
	for page := (catalog.Page{Count: 100}); ; page.Start += page.Count {
		sessions, _, err := m.catalog.Sessions(m.Context(), m.stream.UUID, page)
		if m.must(nil, err); len(sessions) == 0 {
			break
		}
		for _, s := range sessions {
			if s.End.IsZero() {
				continue
			}
			replay, err := m.catalog.Video(m.Context(), s.Replay)
			if m.must(nil, err); replay.Privacy == catalog.Private {
				continue
			}
			name, _, _ := strings.Cut(replay.Name, " - ")
			published[name]++
			for i := range inEpisode {
				// The catalog stores milliseconds.
				from, to := m.aired[i].at.Truncate(time.Millisecond), m.aired[i+1].at.Truncate(time.Millisecond)
				inEpisode[i] += max(min(to.Sub(s.Start), s.End.Sub(s.Start))-max(from.Sub(s.Start), 0), 0)
			}
		}
	}
	for i, got := range inEpisode {
		a, want := m.aired[i], time.Duration(0)
		if a.presenter != "" || a.video == episode {
			want = m.aired[i+1].at.Truncate(time.Millisecond).Sub(a.at.Truncate(time.Millisecond))
		}
		if got != want {
			m.Errorf("%v of %+v is published, want %v", got, a, want)
		}
	}
	if got := fmt.Sprint(published); got != "map[Anna:5 Ben:5 Story:5]" {
		m.Errorf("published replays: %s", got)
	}
}
