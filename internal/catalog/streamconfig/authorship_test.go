package streamconfig

import (
	"testing"

	"shoal/internal/catalog"
)

func TestSuspend(t *testing.T) {
	const owner, member = 1, 2
	for _, tt := range []struct {
		name          string
		addedBy       int64
		role          catalog.Role // of the member
		byAdmin, want bool
	}{
		{name: "member's", addedBy: member, role: catalog.RegularUser, want: true},
		{name: "owner's", addedBy: owner, role: catalog.RegularUser},
		{name: "unknown user's", role: catalog.RegularUser, want: true},
		{name: "unknown administrator's", role: catalog.RegularUser, byAdmin: true},
		{name: "unknown administrator's, and the member is one", role: catalog.Admin, byAdmin: true, want: true},
	} {
		a := Authorship{AddedBy: tt.addedBy}
		changed := a.Suspend(AnyOf([]catalog.User{{ID: member, Role: tt.role}}), tt.byAdmin)
		if changed != tt.want || a.Suspended != tt.want {
			t.Errorf("%s: got %v and %+v, want %v", tt.name, changed, a, tt.want)
		}
	}
}
