package catalog_test

import (
	"reflect"
	"testing"

	"shoal/internal/catalog"
)

func TestViewersWithin(t *testing.T) {
	var (
		public   = catalog.Viewers{Privacy: catalog.Public}
		unlisted = catalog.Viewers{Privacy: catalog.Unlisted}
		internal = catalog.Viewers{Privacy: catalog.Internal}
		private  = catalog.Viewers{Privacy: catalog.Private}
		first    = catalog.Viewers{Privacy: catalog.PasswordProtected, Passwords: []string{"first"}}
		second   = catalog.Viewers{Privacy: catalog.PasswordProtected, Passwords: []string{"second"}}
	)
	tests := []struct{ a, b, want catalog.Viewers }{
		{public, public, public},
		{public, unlisted, unlisted},
		{unlisted, first, first},
		{unlisted, internal, internal},
		{first, first, first},
		{first, second, private},
		{first, internal, private},
		{private, public, private},
	}
	for _, test := range tests {
		for _, got := range []catalog.Viewers{test.a.Within(test.b), test.b.Within(test.a)} {
			if !reflect.DeepEqual(got, test.want) {
				t.Errorf("the audience within %v and %v is %v, want %v", test.a, test.b, got, test.want)
			}
			if got.Exceeds(test.a) || got.Exceeds(test.b) {
				t.Errorf("%v exceeds %v or %v", got, test.a, test.b)
			}
		}
	}
}
