package collections

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
)

func TestGroup(t *testing.T) {
	may := func(day int) time.Time { return time.Date(2030, time.May, day, 10, 0, 0, 0, time.UTC) }
	talk := func(uuid string, day int, privacy catalog.Privacy) entry {
		return entry{uuid: uuid, date: may(day), privacy: privacy, isTalk: true, account: "ada", channel: "conf", channelName: "Conf"}
	}
	replay := func(uuid string, day int, stream string, privacy catalog.Privacy) entry {
		return entry{uuid: uuid, date: may(day), privacy: catalog.Public, stream: stream, streamName: stream, streamPrivacy: privacy}
	}
	entries := []entry{
		talk("staff", 1, catalog.Internal),
		talk("opening", 2, catalog.Public),
		replay("week1", 2, "Service", catalog.Public),
		talk("closing", 3, catalog.Public),
		replay("single", 4, "Concert", catalog.Public),
		replay("excerpt1", 5, "Secret", catalog.Unlisted),
		replay("excerpt2", 6, "Secret", catalog.Unlisted),
		replay("week2", 9, "Service", catalog.Public),
		talk("reunion", 20, catalog.Public),
	}
	const replays = "Service 2-9 [week2 week1]; other 5-6 [excerpt2 excerpt1]; Concert 4-4 [single]"
	for name, tt := range map[string]struct {
		filter Filter
		want   string
	}{
		"guest": {want: "conf-2030-05-20 20-20 [reunion]; " + replays + "; conf-2030-05-02 2-3 [opening closing]"},
		"muted": {filter: Filter{MutedAccounts: []string{"ada"}}, want: replays},
		"user in a channel": {
			filter: Filter{LoggedIn: true, Channel: "conf"},
			want:   "conf-2030-05-20 20-20 [reunion]; conf-2030-05-01 1-3 [staff opening closing]",
		},
	} {
		var lines []string
		for _, c := range group(entries, tt.filter) {
			lines = append(lines, fmt.Sprintf("%s %d-%d %v", c.ID, c.First.Day(), c.Last.Day(), c.Videos))
		}
		if got := strings.Join(lines, "; "); got != tt.want {
			t.Errorf("%s:\ngot  %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestGroupShows(t *testing.T) {
	var entries []entry
	for i, show := range []string{"Jazz", "News", "Jazz", "", "Quiz", "Quiz"} {
		entries = append(entries, entry{
			uuid: fmt.Sprint(i), date: time.Unix(int64(i), 0), privacy: catalog.Public,
			stream: "id", streamName: "Radio", streamPrivacy: catalog.Public, show: show,
		})
	}
	entries[5].privacy = catalog.Internal
	expect := func(want string) {
		t.Helper()
		var lines []string
		for _, c := range group(entries, Filter{}) {
			lines = append(lines, fmt.Sprintf("%s %q %v", c.ID, c.Name, c.Videos))
		}
		if got := strings.Join(lines, "; "); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	expect(`id-Quiz "Quiz" [4]; id "Radio" [3]; id-Jazz "Jazz" [2 0]; id-News "News" [1]`)
	for i := range entries {
		entries[i].streamPrivacy = catalog.Unlisted
	}
	expect(`other "" [4 3 2 1 0]`)
}
