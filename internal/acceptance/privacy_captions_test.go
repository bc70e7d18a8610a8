//go:build linux

package acceptance

import (
	"bufio"
	"bytes"
	"fmt"
	"iter"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/relay/volunteer/link"
)

var captionMark = regexp.MustCompile(`mark(\d+)\.`)

// withCaptionMarks adds CEA-608 captions that name the broadcast.
func withCaptionMarks(source iter.Seq[encoder.Packet], id uint32) iter.Seq[encoder.Packet] {
	return withCEA608(source, func(pts int64) string {
		if pts%400 >= 40 {
			return ""
		}
		return fmt.Sprintf("%smark%04d. ", rollUp608, id)
	})
}

func (c *probeClient) captionMarks(text []byte) (found []*modelBroadcast) {
	for _, m := range captionMark.FindAllSubmatch(text, -1) {
		id, _ := strconv.Atoi(string(m[1]))
		found = append(found, c.broadcasts[id])
	}
	return slices.Compact(found)
}

// probeCaptions reads a replay's captions, and the oldest and the newest lines of the live feed.
func probeCaptions(c *probeClient) []*modelBroadcast {
	text := c.get("/lazy-static/video-captions/{uuid}-en.vtt", "")
	for _, history := range []int{10_000, 100} {
		path := fmt.Sprintf("/captions/%s/events?history=%d&%s", c.video.uuid, history, strings.TrimPrefix(c.query, "?"))
		resp, err := c.node.Anonymous().Send(c.t.Context(), http.MethodGet, path, http.Header{}, nil, 0)
		assert.NoError(c.t, err)
		event, _ := bufio.NewReader(resp.Body).ReadBytes('\n')
		_ = resp.Body.Close()
		if text = append(text, event...); bytes.Count(event, []byte(`"text"`)) < 100 {
			break
		}
	}
	return c.captionMarks(text)
}

func (c *probeClient) relayCaptions(conn link.Conn) []*modelBroadcast {
	stream, err := conn.Open(c.t.Context())
	if err != nil {
		return nil
	}
	defer stream.Close()
	_ = stream.SetDeadline(time.Now().Add(2 * time.Second))
	_, _ = fmt.Fprintf(stream, "{\"captions\":%q}\n", c.video.uuid)
	update, _ := bufio.NewReader(stream).ReadBytes('\n')
	return c.captionMarks(update)
}

// postSecretCaption posts a broadcast's mark during a rehearsal or a break. Its language is not that of
// the embedded marks, which it would suppress.
func (r *privacyRun) postSecretCaption(v *modelVideo, b *modelBroadcast) {
	h := r.at(r.cluster.nodes[1])
	url := h.captionURL(v.uuid) + "&lang=fr"
	eventually.True(r.t, "a caption in the rehearsal", func() bool {
		return h.postCaption(url, fmt.Sprintf("mark%d.", b.id)) == "rehearsal"
	})
}
