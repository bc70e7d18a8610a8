package avatars

import (
	"bytes"
	"errors"
	"image"
	"image/jpeg"
	"image/png"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/media/poster"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func testImage(t *testing.T, w, h int) *bytes.Reader {
	t.Helper()
	var b bytes.Buffer
	assert.NoError(t, png.Encode(&b, image.NewGray(image.Rect(0, 0, w, h))))
	return bytes.NewReader(b.Bytes())
}

// changes lists the changelog entries in order.
func changes(t *testing.T, s *fsmtest.State) (all []string) {
	t.Helper()
	list, err := catalog.New(s, s).News(t.Context(), 0, 100)
	assert.NoError(t, err)
	for _, n := range list {
		if n.Gone || n.Since != 0 || n.First != 0 {
			t.Errorf("changelog entry: %+v", n)
		}
		all = append(all, n.Video)
	}
	return all
}

func TestStore(t *testing.T) {
	s := fsmtest.New(t, register)
	f := New(s, s)
	for _, c := range []catalogtest.SQLCommand{catalogtest.User(1, "alice"), catalogtest.User(2, "bob")} {
		_, err := s.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	if all, err := f.All(t.Context()); err != nil || len(all) != 0 {
		t.Errorf("at first: %v, %v", all, err)
	}
	avatar, banner := Slot{Account, 1, Avatar}, Slot{Channel, 1, Banner}
	one, err := f.Put(t.Context(), avatar, testImage(t, 200, 100))
	assert.NoError(t, err)
	two, err := f.Put(t.Context(), banner, testImage(t, 200, 100))
	assert.NoError(t, err)
	again, err := f.Put(t.Context(), avatar, testImage(t, 20, 20))
	if err != nil || again.Name == one.Name {
		t.Errorf("the new image %+v has the same name as %+v; %v", again, one, err)
	}
	all, err := f.All(t.Context())
	if err != nil || len(all) != 2 || all[avatar] != again || all[banner] != two {
		t.Errorf("%v, %v; want %v and %v", all, err, again, two)
	}
	for _, avatarImage := range []Image{again, two} {
		for _, fit := range avatarImage.Kind.Sizes() {
			body, err := f.File(t.Context(), avatarImage.Name, avatarImage.Kind, fit.Width)
			if c, decodeErr := jpeg.DecodeConfig(bytes.NewReader(body)); err != nil || decodeErr != nil || c.Width != fit.Width || c.Height != fit.Height {
				t.Errorf("%+v: %v, %v, %+v", fit, err, decodeErr, c)
			}
		}
	}
	if _, err := f.File(t.Context(), one.Name, Avatar, 48); !errors.Is(err, ErrNotFound) {
		t.Errorf("replaced image: %v", err)
	}
	if got := changes(t, s); !slices.Equal(got, []string{"video-channels/alice_channel", "accounts/alice"}) {
		t.Errorf("changelog: %v", got)
	}
	for range 2 {
		if err := f.Drop(t.Context(), avatar); err != nil {
			t.Error(err)
		}
	}
	_, err = s.Propose(t.Context(), catalogtest.SQLCommand{SQL: `DELETE FROM account WHERE id = 1`})
	assert.NoError(t, err)
	if all, err := f.All(t.Context()); err != nil || len(all) != 0 {
		t.Errorf("images of a deleted account: %v, %v", all, err)
	}
	if _, err := f.Put(t.Context(), avatar, testImage(t, 20, 20)); !errors.Is(err, ErrNotFound) {
		t.Errorf("image for an unknown owner: %v", err)
	}
	if _, err := f.Put(t.Context(), Slot{}, bytes.NewReader([]byte("no picture"))); !errors.Is(err, poster.ErrFormat) {
		t.Errorf("invalid image: %v", err)
	}
}
