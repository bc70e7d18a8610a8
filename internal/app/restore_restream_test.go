package app_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/testenv"
)

// A revoked grant no longer waits for review, which must not start the job that it has held back.
func TestRevokedRestreamNeverStartsAfterRestore(t *testing.T) {
	t.Parallel()
	for round := range testenv.Scale(1, 4) {
		t.Run(fmt.Sprint(round), revokeRestoredRestreams)
	}
}

// revokeRestoredRestreams revokes each of a running stream's five waiting restreams.
func revokeRestoredRestreams(t *testing.T) {
	const targetCount = 5
	s := startRestoredSite(t)
	address, connections := connectionCounter(t)
	var targets []string
	for i := range targetCount {
		targets = append(targets, fmt.Sprintf(`{"url":"rtmp://%s/live","key":"key%d"}`, address, i))
	}
	uuid := s.field("uuid", "POST", "/../videos/live", `{"name":"Meeting","channelId":1,"privacy":3}`)
	s.must("PUT", "/lives/"+uuid+"/restream", `{"targets":[`+strings.Join(targets, ",")+`]}`, nil)
	s.replaceCard(s.text("GET", stateBackup, ""))
	s.keepPublishing(uuid)
	s.awaitText("/../videos/"+uuid, `"label":"Published"`)

	waiting := s.waitingGrants()["restream"]
	if len(waiting) != targetCount {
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
