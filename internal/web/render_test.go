package web

import (
	"bytes"
	"compress/gzip"
	"io"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestRenderedPageWithState(t *testing.T) {
	for _, lines := range []int{0, 1, 100, 20_000} {
		start := strings.Repeat("<p>shared</p>", lines)
		page, err := newRenderedPage([]byte(start + "</body>"))
		assert.NoError(t, err)
		for _, size := range []int{0, 1, 65_528, 65_529, 200_000} {
			state := bytes.Repeat([]byte("s"), size)
			want := start + string(state) + "</body>"
			compressed := page.gzipped(state)
			z, err := gzip.NewReader(&compressed)
			assert.NoError(t, err)
			z.Multistream(false)
			got, err := io.ReadAll(z)
			if err != nil || string(got) != want || string(bytes.Join(page.plain(state), nil)) != want {
				t.Errorf("%d lines, state of %d bytes: wrong page, error %v", lines, size, err)
			}
		}
	}
}

func TestRenderOncePerChange(t *testing.T) {
	files, err := openBundle(dist)
	assert.NoError(t, err)
	rendered := map[*renderedPage]bool{}
	for range 3 {
		for _, name := range []string{"en/watch", "fr/watch"} {
			for _, head := range []string{"<title>A</title>", "<title>B</title>"} {
				page, err := files.render(files.pages[name], customization{head: head})
				assert.NoError(t, err)
				rendered[page] = true
			}
		}
	}
	if len(rendered) != 4 {
		t.Errorf("two rooms in two languages were rendered %d times", len(rendered))
	}
}
