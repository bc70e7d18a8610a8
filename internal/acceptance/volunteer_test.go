//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/live/m3u8"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/browser/paint"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
	"shoal/relay/volunteer/link"
)

func (h *site) inviteRelay(name string) (id, invitation string) {
	h.Helper()
	var reply struct{ ID, Invitation string }
	h.mustCall(http.MethodPost, "/api/v1/shoal/relays", map[string]any{"name": name}, &reply)
	return reply.ID, reply.Invitation
}

// awaitBody waits until a path's response contains some text, and returns the response.
func awaitBody(t *testing.T, n *node.Node, path, text string) (body []byte) {
	t.Helper()
	ctx := waitContext(t)
	for range retry.Poll(ctx, 50*time.Millisecond) {
		if _, body, _ = n.Get(ctx, n.URL(path)); bytes.Contains(body, []byte(text)) {
			return body
		}
	}
	t.Fatalf("%s lacks %q: %s\n%s", path, text, body, n.Log())
	return nil
}

// awaitSample waits for a whole line in the metrics. A part of a line could match a help text.
func awaitSample(t *testing.T, n *node.Node, line string) {
	t.Helper()
	awaitBody(t, n, "/metrics", "\n"+line+"\n")
}

func TestRelayCommand(t *testing.T) {
	parallel(t, 5*time.Second)
	s, _ := startLiveWithClip(t, clip(t, "25"))
	h := logInAsRoot(t, s.node)
	id, invitation := h.inviteRelay("Ada")
	h.expectStatus(s.node.Anonymous(), http.StatusUnauthorized, http.MethodPost, "/api/v1/shoal/relays", map[string]any{"name": "Eve"})
	h.expectStatus(h.Account, http.StatusConflict, http.MethodPut, "/api/v1/shoal/relay", map[string]any{"invitation": invitation, "uploadLimit": 5e6})

	relay := node.StartRelay(t, invitation, node.Options{Args: []string{"--upload-limit", "5"}})
	dir := fmt.Sprint("/static/streaming-playlists/hls/", s.node.ID(s.live), "/")
	parts := partFile.FindAllSubmatch(awaitBody(t, relay, dir+"main.m3u8", "#EXT-X-PART:"), -1)
	part := dir + string(parts[len(parts)-1][1])
	if !bytes.Equal(awaitBody(t, relay, part, "mdat"), awaitBody(t, s.node, part, "mdat")) {
		t.Error("the relay's part differs from the node's")
	}
	awaitSample(t, relay, "shoal_relay_connected 1")
	awaitBody(t, relay, "/api/v1/shoal/relay", `"randomPort":true`)
	awaitBody(t, relay, "/w/"+string(s.node.ID(s.live)), `id="player"`)
	var list struct {
		Relays []struct {
			Connection struct{ UploadLimit, ReceivedBytes int64 }
		}
	}
	if h.mustCall(http.MethodGet, "/api/v1/shoal/relays", nil, &list); len(list.Relays) != 1 || list.Relays[0].Connection.UploadLimit != 5e6 {
		t.Errorf("the admin sees %+v", list)
	}

	h.mustCall(http.MethodDelete, "/api/v1/shoal/relays/"+id, nil, nil)
	start := time.Now()
	awaitBody(t, relay, "/api/v1/shoal/relay", `"state":"revoked"`)
	testenv.Within(t, "revoking", time.Since(start), 10*time.Second)
	if status, _, err := relay.Get(waitContext(t), relay.URL(part)); status != http.StatusNotFound {
		t.Errorf("a revoked relay answers with %d, %v", status, err)
	}
	if files, err := os.ReadDir(relay.Data); err != nil || len(files) > 0 {
		t.Errorf("the relay has stored %v, %v", files, err)
	}
}

// TestRelayPages follows an admin who invites a relay, and a volunteer who sets one up and stops it.
//
//shoal:test quick
func TestRelayPages(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	s, _ := startLiveWithClip(t, paint.Clip(t, 4*time.Second, 10, 20))
	b := browser.StartLowCPU(t)
	open := func(n *node.Node, path string, look browser.Emulation) *browser.Page {
		p := b.Open(t, look)
		p.Goto(n.URL("/healthz"))
		p.Do(fmt.Sprintf(`fetch('/api/v1/shoal/session', {method: 'POST', headers: {'Content-Type': 'application/json'},
			body: JSON.stringify({username: 'root', password: %q})}).then(r => r.text())`, node.RootPassword))
		p.Goto(n.URL(path))
		return p
	}
	enter := func(p *browser.Page, field, value string) {
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector(%q)?.checkVisibility()`, field))
		p.Do(fmt.Sprintf(`document.querySelector(%q).value = %q`, field, value))
	}
	shows := func(p *browser.Page, selector, text string) {
		p.Wait(playerTimeout, fmt.Sprintf(`document.querySelector(%q)?.textContent.includes(%q)`, selector, text))
	}

	admin := open(s.node, "/admin/internet#relays", browser.Emulation{})
	enter(admin, "#relays-name", "<Ada>")
	admin.Click("#relays-invite")
	shows(admin, "#relays-list", "<Ada>Offline")
	invitation := browser.Eval[string](admin, `document.querySelector('#relays-invitation code').textContent`)

	board := node.Start(t, node.Options{})
	p := open(board, "/setup", browser.Emulation{Width: 390, Height: 800})
	p.Wait(waitTimeout, `document.querySelector('#purposes-other')?.checkVisibility()`)
	p.Click("#purposes-other summary")
	p.Click("#purpose-relay")
	enter(p, "#relay-invitation", invitation[:80])
	p.Click("#relay-start")
	shows(p, "#relay-form", "This invitation is incomplete.")
	keepScreenshot(t, "relay-setup.png", p)
	enter(p, "#relay-invitation", invitation)
	p.Click("#relay-start")
	shows(p, "#state", "Connected to")
	p.Wait(waitTimeout, `document.querySelector('#streams a')`)
	keepScreenshot(t, "relay-status.png", p)
	p.Click("#streams a")
	p.Wait(playerTimeout, `document.querySelector('.player[data-phase=playing]')`)
	keepScreenshot(t, "relay-player.png", p)

	p.Goto(board.URL("/"))
	admin.Reload()
	shows(admin, "#relays-list", "Online since")
	shows(admin, "#relays-list", "Reachability has not been tested")
	admin.Do(`document.querySelector('#relays').scrollIntoView()`)
	keepScreenshot(t, "relay-admin.png", admin)
	admin.Click("#relays-list button")
	admin.Click("#confirm-yes")
	shows(p, "#state", "has revoked")

	enter(p, "#relay-invitation", invitation)
	p.Click("#relay-stop")
	p.Click("#confirm-yes")
	awaitBody(t, board, "/api/v1/shoal/node", `"version"`)
	board.Root(waitContext(t)) // the node's data has survived
}

// dialAsRelay connects to a node like a relay, and sends the first report.
func dialAsRelay(t *testing.T, socket net.PacketConn, i link.Invitation, address string, uploadLimit int64) (conn link.Conn, report, hangUp func()) {
	t.Helper()
	config, err := i.Secret.TLS(i.Cluster)
	assert.NoError(t, err)
	transport := &quic.Transport{Conn: socket}
	for range retry.Poll(waitContext(t), 50*time.Millisecond) {
		if conn, err = link.Dial(t.Context(), transport, config, "", []string{address}); err == nil {
			break
		}
	}
	assert.NoError(t, err)
	control, err := conn.Open(t.Context())
	assert.NoError(t, err)
	report = func() {
		_ = json.NewEncoder(control).Encode(link.Report{Version: "test", UploadLimit: uploadLimit, Dialed: address})
	}
	report()
	return conn, report, func() {
		conn.Close(link.CodeNoError, "")
		_ = transport.Close()
		_ = socket.Close()
	}
}

// probeRelay is an invited relay that ignores the node's list of streams. It requests the running
// broadcast, and the files that the video's owner has seen.
func probeRelay(c *probeClient) (found []*modelBroadcast) {
	if c.relay == nil {
		_, text := c.at(c.node).inviteRelay("Probe")
		invitation, err := link.ParseInvitation(text)
		assert.NoError(c.t, err)
		c.relay = &invitation
		c.awaitReplication()
	}
	socket, err := net.ListenPacket("udp4", "127.0.0.1:0")
	assert.NoError(c.t, err)
	conn, _, hangUp := dialAsRelay(c.t, socket, *c.relay, c.node.Cluster, link.MinUploadLimit)
	defer hangUp()

	text := func(b []byte, s string) []byte { return append(append(b, byte(len(s))), s...) }
	head := text([]byte{1}, c.video.uuid)
	requests := map[string]byte{
		string(append(text(append(bytes.Clone(head), 1), "probe"), 0)): 'Q',
		string(text(text(nil, c.video.uuid), "90p")):                   'V',
	}
	for _, b := range c.video.broadcasts {
		for _, file := range b.files {
			if name, ok := m3u8.ParseName(file); ok && name.Sort == m3u8.SegmentFile {
				request := text(bytes.Clone(head), string(name.Rendition))
				request = text(binary.AppendUvarint(binary.AppendUvarint(request, name.Epoch.N), uint64(name.Epoch.P)), name.Epoch.Node)
				requests[string(append(binary.AppendUvarint(request, name.Number), 0, 1, 0))] = 'F' // part 0
			}
		}
	}
	for request, kind := range requests {
		if kind == 'F' || c.video.running != nil { // otherwise nothing follows the index
			found = append(found, c.relayRequest(conn, kind, request)...)
		}
	}
	// Captions count only if they leak, so that they cannot stand in for missing media.
	found = append(found, slices.DeleteFunc(c.relayCaptions(conn), c.video.mayServe)...)
	if cause := context.Cause(conn.Context()); cause != nil {
		c.t.Logf("relay probe was disconnected: %v", cause)
	}
	return found
}

// relayRequest sends a frame of package peer, and reads the answer up to its first media.
func (c *probeClient) relayRequest(conn link.Conn, kind byte, request string) (found []*modelBroadcast) {
	stream, err := conn.Open(c.t.Context())
	if err != nil {
		return nil
	}
	defer stream.Close()
	_ = stream.SetDeadline(time.Now().Add(2 * time.Second))
	_, _ = stream.Write(append(append(binary.BigEndian.AppendUint32(nil, uint32(1+len(request))), kind), request...))
	for len(found) == 0 {
		var size uint32
		if binary.Read(stream, binary.BigEndian, &size) != nil {
			break
		}
		frame, _ := io.ReadAll(io.LimitReader(stream, int64(size)))
		found = c.watermarks(frame)
	}
	return found
}
