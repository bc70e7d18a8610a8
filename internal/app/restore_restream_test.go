package app_test

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// A revoked grant no longer waits for review, which must not start the job that it has held back.
func TestRevokedRestreamNeverStartsAfterRestore(t *testing.T) {
	t.Parallel()
	const targetsPerStream = 5
	s := startRestoredSite(t)
	target, connections := connectionCounter(t)
	var streams []string
	for range testenv.Scale(1, 4) {
		uuid := s.field("uuid", "POST", "/../videos/live", `{"name":"Meeting","channelId":1,"privacy":3}`)
		targets := ""
		for i := range targetsPerStream {
			targets += fmt.Sprintf(`,{"url":"rtmp://%s/live","key":"key%d"}`, target, i)
		}
		s.must("PUT", "/lives/"+uuid+"/restream", `{"targets":[`+targets[1:]+`]}`, nil)
		streams = append(streams, uuid)
	}
	s.replaceCard(s.text("GET", "/backup", ""))
	for _, uuid := range streams {
		s.keepPublishing(uuid)
		s.awaitText("/../videos/"+uuid, `"label":"Published"`)
	}

	waiting := s.waitingGrants()["restream"]
	if len(waiting) != len(streams)*targetsPerStream {
		t.Fatalf("%d restreams wait for review", len(waiting))
	}
	for i, id := range waiting {
		// A change just before the revocation delays a part that watches the state at intervals.
		s.createStream()
		s.must("DELETE", "/access/"+id, "", nil)
		time.Sleep(600 * time.Millisecond)
		if connections() > 0 {
			t.Errorf("revocation %d: Shoal has connected to the target", i)
		}
	}
}
