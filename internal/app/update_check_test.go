package app_test

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"shoal/internal/admin/updatecheck"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// anyKeyring returns a certificate that has signed no release.
func anyKeyring() []byte {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
}

func skipUpdateWaits(o *updatecheck.Options) {
	o.PollInterval, o.IdleTime = 200*time.Millisecond, time.Nanosecond
}

func TestNightUpdateAvoidsBroadcasts(t *testing.T) {
	t.Parallel()
	site := httptest.NewServer(http.NotFoundHandler())
	defer site.Close()
	var clock wrongClock
	n := apptest.StartWithOptions(t, apptest.Config(t, "--appliance.update-url", site.URL+"/shoal.raucb"),
		app.Options{Now: clock.now, IsClockCorrect: func() bool { return true }, UpdateKeyring: anyKeyring(), AdjustUpdateCheck: skipUpdateWaits})
	root := logInAsRoot(t, n)
	root.liftStreamLimits()
	if root.call("PUT", "/settings/updates", `{"mode":"install","timeZone":"Mars/Olympus"}`, nil) == nil {
		t.Error("an unknown time zone was accepted")
	}
	root.must("PUT", "/settings/updates", `{"mode":"install","timeZone":"UTC"}`, nil)

	// Each plan is for 04:00 UTC, on its own day in May 2090.
	var key string
	for _, plan := range [][3]string{
		{"/../videos/live/", "", `{"schedules":[{"startAt":"2090-05-01T04:00:00Z"}]}`},
		{"/lives/", "/talks", `{"revision":0,"talks":[{"title":"Dawn","start":"2090-05-02T13:00:00+09:00","end":"2090-05-02T14:00:00+09:00"}]}`},
		{"/lives/", "/schedule", `{"timeZone":"Asia/Tokyo","slots":[{"name":"Dawn","show":true,"repeat":"once","date":"2090-05-03","start":"13:00","end":"14:00"}]}`},
		{"/lives/", "/calendar", `{"timeZone":"Asia/Tokyo","times":[{"repeat":"once","date":"2090-05-04","start":"13:00","end":"14:00"}]}`},
	} {
		var stream string
		stream, key = root.newPermanentStream(catalog.Public)
		root.must("PUT", plan[0]+stream+plan[1], plan[2], nil)
	}
	mayInstallOn := func(day int) bool {
		clock.set(time.Until(time.Date(2090, 5, day, 3, 0, 0, 0, time.UTC)))
		return n.MayInstallUpdate(t.Context())
	}
	for day := 1; day <= 5; day++ {
		if got := mayInstallOn(day); got != (day == 5) {
			t.Errorf("on day %d: got %t", day, got)
		}
	}

	// The stream with the calendar rehearses.
	assert.NoError(t, (probe{use: stayOnAir(t, n.Addr("rtmp").String(), key)}).await(t.Context(), true))
	if mayInstallOn(6) {
		t.Error("an update may interrupt a rehearsal")
	}
}
