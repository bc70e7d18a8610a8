package publishing

import (
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/peertube"
)

// joinedTalks returns a fixture in which the second of two published talks was joined into the first.
func joinedTalks(t *testing.T) (f *fixture, first, second int64) {
	f = newTubeFixture(t, peertube.State{})
	first, second = f.addTalk("One"), f.addTalk("Two")
	f.expectVideos("One:1", "Two:1")
	accounts, err := f.queue.Store.VisibleCopies(t.Context(), uuidOf(second))
	assert.NoError(t, err)
	if len(accounts) != 1 {
		t.Fatalf("the copy is visible at %q, want one account", accounts)
	}
	f.exec(`INSERT INTO joined_video VALUES ('%s', %d, 1); UPDATE recording SET session = 'joined' WHERE video_id = %[2]d`,
		uuidOf(second), first)
	f.delete(second)
	return f, first, second
}

func TestJoinKeepsBothCopies(t *testing.T) {
	f, first, second := joinedTalks(t)
	f.expectVideos("One:3", "Two:3")
	f.expectStatus(second, "published joined")
	f.expectAlerts("copy_hidden")

	f.act("replace", first)
	f.expectVideos("Two:3", "One:1")
	f.expectAlerts("copy_hidden")
	f.queue.Cluster.Node.(*leader).now = time.Now().Add(2 * joinedAlertAge)
	f.expectAlerts()

	f.delete(first)
	f.expectVideos()
}

func TestJoinedCopyOutlivesStorageLimit(t *testing.T) {
	f, first, _ := joinedTalks(t)
	f.free(first)
	f.expectVideos("One:3", "Two:3")
}

func TestTrimmedCopyIsReportedUntilReplaced(t *testing.T) {
	f := newTubeFixture(t, peertube.State{})
	talk := f.addTalk("One")
	f.expectAlerts()
	f.trim(talk)
	f.expectAlerts("copy_hidden")
	f.act("replace", talk)
	f.expectAlerts()
}
