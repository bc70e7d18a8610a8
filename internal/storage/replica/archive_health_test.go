package replica

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"shoal/internal/storage/objects"
	"shoal/internal/testkit/assert"
)

// quotaMessage is how Garage reports a full bucket. The test server has no quotas.
const quotaMessage = "Forbidden: Bucket size quota is reached"

// limitedBucket is a node whose bucket rejects some requests.
type limitedBucket struct {
	*archiveCluster
	node         *node
	reject       atomic.Pointer[[2]string] // a method and part of a path
	mediaUploads atomic.Int32
}

func newLimitedBucket(t *testing.T) *limitedBucket {
	l := &limitedBucket{archiveCluster: newArchiveCluster(t, "a")}
	l.config.Endpoint = l.server.Proxy(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".mp4") {
			l.mediaUploads.Add(1)
		}
		if rule := l.reject.Load(); rule == nil || r.Method != rule[0] || !strings.Contains(r.URL.Path, rule[1]) {
			server.ServeHTTP(w, r)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, "<Error><Code>AccessDenied</Code><Message>%s</Message></Error>", quotaMessage)
	})
	l.node = l.nodes["a"]
	l.attachBucket(l.node)
	return l
}

func (l *limitedBucket) addRecording() string {
	b := l.begin()
	l.record(l.node, b.session, 7, 0, length)
	l.end(b, 2*length*time.Second)
	l.round()
	return b.session
}

func (l *limitedBucket) deleteRecording(session string) {
	s := must(l.catalog.Session(l.t.Context(), session))(l.t)
	assert.NoError(l.t, deleteReplay(l.archiveCluster, l.node, s.Replay, session))
}

// expect lets time pass and checks the gauge every ten minutes.
func (l *limitedBucket) expect(working float64, d time.Duration) {
	l.t.Helper()
	for range d / maxBackoff {
		l.now = l.now.Add(maxBackoff)
		err := l.rounds(1)
		if got := testutil.ToFloat64(l.node.archive.metrics.working); got != working {
			l.t.Fatalf("gauge is %v, want %v: %v\n%s", got, working, err, &l.logs.text)
		}
	}
}

func TestFullBucket(t *testing.T) {
	l := newLimitedBucket(t)
	large := l.addRecording()
	l.reject.Store(&[2]string{http.MethodPut, large})
	l.expect(0, 24*time.Hour)
	if n := l.mediaUploads.Load(); n > 15 {
		t.Errorf("%d upload attempts in a day, want at most 15", n)
	}

	small := l.addRecording()
	l.expect(0, maxRejectedDelay)
	if _, err := l.node.archive.read(t.Context(), recordingPrefix(small)+manifestName, 1<<20); err != nil {
		t.Errorf("a recording that fits must be stored and readable: %v", err)
	}
	if n := testutil.ToFloat64(l.node.archive.metrics.waiting); n != 1 {
		t.Errorf("%v recordings waiting, want 1", n)
	}
	log := l.logs.text.String()
	if l.logs.count(unavailableLog) != 1 || l.logs.count(recoveredLog) != 0 ||
		!strings.Contains(log, quotaMessage) || !strings.Contains(log, objects.ErrFull.Error()) {
		t.Errorf("want one error with the server's message, got:\n%s", log)
	}

	l.deleteRecording(small)
	l.reject.Store(nil)
	l.expect(1, maxBackoff)
	if got := l.stored("recordings"); l.registeredCopies(large) != "a+s3+" || len(strings.Fields(got)) != 3 {
		t.Errorf("after making room, replicas are %s and the bucket has %s", l.registeredCopies(large), got)
	}
}

func TestRetryKeepsUploadedMedia(t *testing.T) {
	l := newLimitedBucket(t)
	session := l.addRecording()
	l.reject.Store(&[2]string{http.MethodPut, manifestName})
	l.expect(0, 3*maxBackoff)
	if n := l.mediaUploads.Load(); n != 1 {
		t.Errorf("media uploaded %d times, want once", n)
	}
	// An administrator makes room by deleting the partial upload.
	assert.NoError(t, l.node.archive.bucket.Remove(t.Context(), recordingPrefix(session)))
	l.reject.Store(nil)
	l.expect(1, maxBackoff)
	l.checkPlayback(l.restart("a", true), session)
}

// A failure lasts until the same kind of request succeeds, even if the recording is gone.
func TestBucketRecovery(t *testing.T) {
	l := newLimitedBucket(t)
	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		l.reject.Store(&[2]string{method, "/"})
		session := l.addRecording()
		_ = l.rounds(1)
		l.deleteRecording(session)
		l.expect(0, 3*maxBackoff)
		l.reject.Store(nil)
		l.expect(1, maxBackoff)
		if got := l.stored("recordings"); got != "" {
			t.Errorf("%s: the bucket still has %s", method, got)
		}
	}
}

//shoal:test ci
func TestFailedReadRecovers(t *testing.T) {
	a := newArchiveCluster(t, "a")
	a.attachBucket(a.nodes["a"])
	_ = a.rounds(2)
	m := a.nodes["a"].Manager
	m.archive.markFailed(opRead, errBackingOff)
	_ = a.rounds(3)
	if m.BucketFailing() {
		t.Error("an idle node still reports a bucket that works again")
	}
}
