package vod

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnlyDownloadsArePaced(t *testing.T) {
	f := replayOf(t)
	s := newServer(t, f.replay(), f.hub, nil)
	const mediaFile = base + liveID + "-audio-8-0-fragmented.mp4"
	for _, tc := range []struct {
		path, byteRange string
		want            bool
	}{
		{DownloadPrefix + DownloadName(liveID, 180), "", true},
		{DownloadPrefix + DownloadName(liveID, 180), "bytes=100-", true},
		{mediaFile, "", true},
		{mediaFile, "bytes=0-99", false},
		{base + MasterFile(liveID), "", false},
	} {
		pacedBytes := 0
		s.PaceDownloads(func(ctx context.Context, _ http.ResponseWriter, _ int64) (http.ResponseWriter, func()) {
			if !Downloader(ctx).IsValid() {
				t.Error("the pacer cannot tell where the download goes")
			}
			paced := httptest.NewRecorder()
			return paced, func() { pacedBytes = paced.Body.Len() }
		})
		get(s, tc.path, "Range", tc.byteRange)
		if (pacedBytes > 0) != tc.want {
			t.Errorf("%+v: %d bytes were paced", tc, pacedBytes)
		}
	}
}
