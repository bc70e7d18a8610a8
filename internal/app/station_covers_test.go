package app_test

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func (r *radio) setPrivateCover(video string) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("previewfile", "cover.jpg")
	assert.NoError(r, err)
	assert.NoError(r, jpeg.Encode(file, image.NewGray(image.Rect(0, 0, 200, 200)), nil))
	assert.NoError(r, errors.Join(form.WriteField("privacy", "3"), form.Close()))
	if w := r.request("PUT", "/api/v1/videos/"+video, form.FormDataContentType(), body.String()); w.Code != http.StatusNoContent {
		r.Fatalf("set cover: %d %s", w.Code, w.Body)
	}
}

func (r *radio) expectAsGuest(when, path string, status int) *bytes.Buffer {
	r.Helper()
	w := httptest.NewRecorder()
	r.node.Handler().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	if w.Code != status {
		r.Fatalf("%s: GET %s has status %d, want %d", when, path, w.Code, status)
	}
	return w.Body
}

// TestStationNowPlaying checks what listeners learn of private tracks, jingles and a late presenter.
func TestStationNowPlaying(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		r.skipTo(time.Date(2027, time.March, 22, 9, 0, 0, 0, time.UTC))
		r.start()
		r.login()
		stream, _ := r.newStream("Harbor Radio", true)
		other, _ := r.newStream("Other Radio", true)
		api := "/api/v1/shoal/lives/" + stream
		music, tracks := r.newPlaylist("Band - One", "Band - Two")
		jingles, _ := r.newPlaylist("Ident")
		for _, track := range tracks {
			r.setPrivateCover(track)
		}
		var host struct{ Password string }
		r.call("PUT", api+"/station", `{"name": "harbor"}`, nil)
		r.call("POST", api+"/presenters", `{"name": "Host"}`, &host)
		r.call("PUT", api+"/schedule", fmt.Sprintf(`{"timeZone": "UTC", "includePrivate": true, "jingles": {"playlist": %q, "every": 1}, "slots": [
			{"name": "Music", "days": [1], "start": "00:00", "end": "00:00", "playlist": %q},
			{"name": "Jazz", "days": [1], "start": "09:00", "end": "10:00", "show": true}]}`, jingles, music), nil)

		// expect checks the show, the presenter, the title and the recent titles, and returns their covers.
		expect := func(want string) (covers []string) {
			t.Helper()
			var reply struct {
				Show, Presenter, Title string
				Recent                 []struct{ Title, Cover string }
			}
			body := r.call("GET", "/listen/harbor.json", "", &reply)
			got := []string{reply.Show, reply.Presenter, reply.Title}
			for _, recent := range reply.Recent {
				got = append(got, recent.Title)
				covers = append(covers, recent.Cover)
			}
			if strings.Join(got, "|") != want || strings.Contains(body, tracks[0]) {
				t.Fatalf("got %s, want %s and no track's UUID", body, want)
			}
			return covers
		}
		time.Sleep(30 * time.Second)
		expect("||Ident|One")
		time.Sleep(20 * time.Second)
		covers := expect("||Band - Two|Two|One")
		if !r.node.RecordingParts().Lives.HasSource(media.LiveID(stream)) || strings.Contains(r.call("GET", api+"/plays", "", nil), "fallback") {
			t.Error("the music before a late presenter counts as dead air or as a fallback")
		}
		size, err := jpeg.DecodeConfig(r.expectAsGuest("on the air", covers[0], http.StatusOK))
		if err != nil || size.Width != size.Height {
			t.Errorf("the cover is %d x %d: %v", size.Width, size.Height, err)
		}
		r.expectAsGuest("on another stream", strings.Replace(covers[0], stream, other, 1), http.StatusNotFound)
		r.expectAsGuest("as a thumbnail", "/lazy-static/previews/"+tracks[1]+"-0.jpg", http.StatusNotFound)

		source := r.connect(host.Password, false)
		source.send("Talk", 15*time.Second, 1)
		expect("Jazz|Host||Two|One")
		source.Close(broadcast.Lost)
		time.Sleep(10 * time.Second)
		expect("||Ident|Two|One")

		source = r.connect(host.Password, false)
		defer source.Close(broadcast.Lost)
		for i := range 9 {
			r.expectAsGuest("recent", covers[1]+"?small", http.StatusOK)
			source.play(fmt.Sprint("Live ", i), time.Second)
		}
		r.expectAsGuest("no longer recent", covers[1]+"?small", http.StatusNotFound)

		r.call("PUT", "/api/v1/videos/"+stream, `{"privacy": 3}`, nil)
		r.expectAsGuest("on a private station", covers[0], http.StatusForbidden)
		var token struct{ Files struct{ Token string } }
		r.call("POST", "/api/v1/videos/"+stream+"/token", "{}", &token)
		withToken := covers[0] + "?videoFileToken=" + token.Files.Token
		r.expectAsGuest("with the station's token", withToken, http.StatusOK)
		r.call("DELETE", "/api/v1/videos/"+tracks[1], "", nil)
		r.expectAsGuest("deleted", withToken, http.StatusNotFound)
	})
}
