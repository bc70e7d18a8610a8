package catalog

import (
	"fmt"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

// TestMutedVideosAreHidden checks every query path of the video list.
func TestMutedVideosAreHidden(t *testing.T) {
	t.Parallel()
	c, _ := open(t)
	other := func(v *Video) {
		v.Channel.Name, v.Channel.Account.Name, v.Channel.Account.URL = "cats@tube.example", "bob@tube.example", "https://tube.example/accounts/bob"
	}
	put(t, c, newRemoteVideo("tube.example", 1), newRemoteVideo("tube.example", 2, other), newRemoteVideo("other.example", 3))
	for _, tc := range []struct {
		mute Muted
		want string
	}{
		{Muted{}, "3 Harbour 3, Harbour 2, Harbour 1"},
		{Muted{Accounts: []string{"Alice@tube.example", "nobody"}}, "2 Harbour 3, Harbour 2"},
		{Muted{Hosts: []string{"tube.example"}}, "1 Harbour 3"},
		{Muted{Accounts: []string{"bob@tube.example"}, Hosts: []string{"other.example", "tube.example"}}, "0 "},
	} {
		for _, f := range []VideoFilter{{}, {Search: "harbour"}, {Sort: "-name"}} {
			f.Locality, f.Muted = LocalAndRemote, tc.mute
			all, total, err := c.Videos(t.Context(), f)
			assert.NoError(t, err)
			names := make([]string, len(all))
			for i := range all {
				names[i] = all[i].Name
			}
			if got := fmt.Sprint(total, " ", strings.Join(names, ", ")); got != tc.want {
				t.Errorf("%+v, %q, %q: %s; want %s", tc.mute, f.Search, f.Sort, got, tc.want)
			}
		}
	}
	if _, total, err := c.Videos(t.Context(), VideoFilter{Locality: LocalAndRemote, Account: "alice@tube.example", Muted: Muted{Hosts: []string{"tube.example"}}}); err != nil || total != 1 {
		t.Errorf("the muted account's own list has %d videos, %v", total, err)
	}
}
