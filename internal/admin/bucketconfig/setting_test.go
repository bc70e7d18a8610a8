package bucketconfig

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/testkit/assert"
)

func TestIsRevoked(t *testing.T) {
	db := fsmtest.New(t, siteconfig.Register)
	store := siteconfig.New(db, db)
	applied := setting{Location: Location{Endpoint: "https://s3.example.org", Bucket: "talks"}, AccessKey: "old"}
	for _, tt := range []struct {
		name   string
		stored setting
		want   bool
	}{
		{"unchanged", applied, false},
		{"new keys", setting{Location: applied.Location, AccessKey: "new"}, false},
		{"another bucket", setting{Location: Location{Endpoint: applied.Endpoint, Bucket: "other"}}, true},
		{"removed", setting{}, true},
	} {
		assert.NoError(t, store.Set(t.Context(), settingName, tt.stored))
		if got := IsRevoked(t.Context(), applied.config(), store); got != tt.want {
			t.Errorf("%s: IsRevoked = %v, want %v", tt.name, got, tt.want)
		}
	}
}
