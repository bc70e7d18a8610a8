//go:build linux

package acceptance

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/transport/v5/stdnet"
	"github.com/pion/webrtc/v4"

	benchviewer "shoal/internal/simulate/viewer"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/dnshost"
	testnet "shoal/internal/testkit/net"
	meshpeer "shoal/relay/mesh/peer"
	"shoal/relay/mesh/scheduler"
	"shoal/relay/mesh/wire"
)

// goViewer is an outside viewer who agrees to share when asked. It makes the same requests as the
// watch page, and decodes nothing.
type goViewer struct {
	*homeAudience
	playerModel
	host      *testnet.Host
	upload    bool
	http      *http.Client
	isPlaying atomic.Bool
}

// viewerStatus is the part of a stream's status that decides how a viewer plays.
type viewerStatus struct {
	Full bool
	Mesh *struct{ Ask, Full, Prefill bool }
}

// watch downloads the page's files, and plays the stream until ctx ends.
func (v *goViewer) watch(ctx context.Context, files []string) {
	v.http = &http.Client{Transport: &http.Transport{DialTLSContext: v.dialer("h2"), ForceAttemptHTTP2: true, DisableCompression: true}, Timeout: responseTimeout}
	defer v.http.CloseIdleConnections()
	for _, path := range files {
		v.get(ctx, path, io.Discard)
	}
	var polling sync.WaitGroup
	defer polling.Wait()
	polling.Go(func() { v.poll(ctx, "/api/v1/shoal/lives/"+v.stream, statusInterval) })
	if v.isStation {
		polling.Go(func() { v.poll(ctx, v.titlesPath(), titlesInterval) })
		v.get(ctx, "/api/v1/shoal/lives/"+v.stream+"/program", io.Discard)
	}
	for range retry.Poll(ctx, 2*time.Second) {
		status := v.status(ctx)
		switch {
		case status.Mesh != nil && (status.Full || v.start != 0):
			v.share(ctx, status)
		case !status.Full:
			v.push(ctx)
		}
	}
}

// poll repeats a request that the page makes while it plays.
func (v *goViewer) poll(ctx context.Context, path string, interval time.Duration) {
	for range retry.Poll(ctx, interval) {
		v.get(ctx, path, io.Discard)
	}
}

func (a *homeAudience) titlesPath() string { return "/listen/" + a.stream + ".json" }

// push plays by push until the viewer is asked to share and has a buffer from the mesh.
func (v *goViewer) push(ctx context.Context) {
	pushCtx, stop := context.WithCancel(ctx)
	defer stop()
	changed, ended := make(chan struct{}, 1), make(chan struct{})
	client := benchviewer.Push{
		URL:    "ws://" + dnshost.Domain + "/moq/" + v.stream + "?heartbeat=1&start=1",
		Dial:   v.dialer("http/1.1"),
		Counts: &benchviewer.Counters{},
		OnData: func(data []byte) {
			v.start = cmp.Or(v.start, v.record(data))
			v.isPlaying.Store(v.start != 0)
			if bytes.Contains(data, []byte(`"line":"`)) && len(changed) == 0 {
				changed <- struct{}{}
			}
		},
	}
	v.holdBacks = append(v.holdBacks, holdBackChange{time.Now(), v.pushHoldBack})
	go func() {
		defer close(ended)
		_ = client.Run(pushCtx) // a refused viewer asks again
	}()
	for {
		select {
		case <-ended:
			return
		case <-changed:
		}
		if status := v.status(ctx); status.Mesh != nil && status.Mesh.Ask {
			v.get(ctx, v.playlists+"master.m3u8?resume=1", io.Discard)
			timeout := time.AfterFunc(prefillTimeout, stop)
			v.joinMesh(ctx, status.Mesh.Prefill, func() {
				stop()
				<-ended
			})
			timeout.Stop()
		}
	}
}

// share plays from the mesh, if the board admits the viewer.
func (v *goViewer) share(ctx context.Context, status viewerStatus) {
	if !status.Mesh.Full && v.get(ctx, v.playlists+"master.m3u8?share=1", io.Discard) {
		v.joinMesh(ctx, status.Mesh.Prefill, func() {})
	}
}

// joinMesh runs a peer, and calls ready when playback can start from its parts.
func (v *goViewer) joinMesh(ctx context.Context, prefill bool, ready func()) {
	var std *stdnet.Net
	var listErr error
	if err := v.host.Do(func() { std, listErr = stdnet.NewNet() }); err != nil || listErr != nil {
		v.Errorf("%s: list the interfaces: %v, %v", v.host.Name, err, listErr)
		return
	}
	// By default, pion recovers from a lost packet much more slowly than a browser.
	settings := meshpeer.RelaySettings()
	settings.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	settings.SetNet(boardNet{hostNet{std, v.host}, v.router.ExternalAddr.AsSlice()})

	var keyframe chunkID
	var keyframeAt time.Time
	var keyframeSeq uint32
	received, started := map[uint32]bool{}, false
	onPart := func(part wire.Part, data []byte, _ wire.PeerID) {
		first := v.record(data)
		received[part.Seq] = true
		if keyframeAt.IsZero() && (v.isStation || strings.HasSuffix(part.Name, ".0.mp4")) {
			keyframe, keyframeAt, keyframeSeq = first, time.Now(), part.Seq
		}
		if started || keyframeAt.IsZero() || time.Since(keyframeAt) < meshBufferTime {
			return
		}
		for seq := keyframeSeq; seq < keyframeSeq+wire.Trees; seq++ {
			if !received[seq] && seq < part.Seq { // skipped while the peer was joining
				keyframeAt = time.Time{}
				return
			}
		}
		ready()
		if v.start == 0 {
			v.start, v.holdBacks = keyframe, nil
		}
		v.holdBacks = append(v.holdBacks, holdBackChange{time.Now(), v.meshHoldBack})
		started = true
		v.isPlaying.Store(true)
	}
	counter := &countingHost{counts: &v.counts}
	defer counter.setSlots(0)
	err := meshpeer.Run(ctx, meshpeer.Options{
		Playlist:   "http://" + dnshost.Domain + v.playlists + "main.m3u8",
		Upload:     v.upload,
		SpareNode:  prefill,
		IsListener: prefill && v.isStation,
		Intercept:  func(h scheduler.Host) scheduler.Host { counter.Host = h; return counter },
		OnPart:     onPart,
		Dial:       v.dialer("http/1.1"),
		WebRTC:     webrtc.NewAPI(webrtc.WithSettingEngine(settings), webrtc.WithMediaEngine(&webrtc.MediaEngine{})),
	})
	if ctx.Err() == nil {
		v.Logf("%s left the mesh: %v", v.host.Name, err)
	}
}

// meshCounts explain a run. They are sums over the Go viewers.
type meshCounts struct {
	slots, fetches, connects, drops atomic.Int64
}

// take describes the counts, and resets all but the slots.
func (c *meshCounts) take() string {
	return fmt.Sprintf("%d slots, %d fetches, %d new links, %d drops", c.slots.Load(), c.fetches.Swap(0), c.connects.Swap(0), c.drops.Swap(0))
}

type countingHost struct {
	scheduler.Host
	counts *meshCounts
	slots  int
}

func (h *countingHost) Connect(id wire.PeerID) {
	h.counts.connects.Add(1)
	h.Host.Connect(id)
}

func (h *countingHost) Fetch(part wire.Part) {
	h.counts.fetches.Add(1)
	h.Host.Fetch(part)
}

func (h *countingHost) Request(r wire.Request) {
	if r.Drop != nil {
		h.counts.drops.Add(1)
	}
	if r.Report != nil {
		h.setSlots(r.Report.Slots)
	}
	h.Host.Request(r)
}

func (h *countingHost) setSlots(slots int) {
	h.counts.slots.Add(int64(slots - h.slots))
	h.slots = slots
}

const (
	// responseTimeout is about how long a browser waits for a page.
	responseTimeout = 5 * time.Minute
	// meshBufferTime is how long the page collects parts from a keyframe before it plays.
	meshBufferTime = 2 * time.Second
	// prefillTimeout is the longest that it stays on push meanwhile.
	prefillTimeout = 8 * time.Second
	// The page polls at these intervals while the line is filling.
	statusInterval = 30 * time.Second
	titlesInterval = 20 * time.Second
)

func (v *goViewer) status(ctx context.Context) viewerStatus {
	var body bytes.Buffer
	var status viewerStatus
	if !v.get(ctx, "/api/v1/shoal/lives/"+v.stream, &body) || json.Unmarshal(body.Bytes(), &status) != nil {
		return viewerStatus{Full: true}
	}
	return status
}

// get downloads a path from the board, and reports whether that succeeded.
func (v *goViewer) get(ctx context.Context, path string, body io.Writer) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, homePublicOrigin+path, nil)
	if err != nil {
		return false
	}
	if !strings.HasPrefix(path, "/api/") {
		req.Header.Set("Accept-Encoding", "gzip, deflate, br, zstd") // these bodies are not read
	}
	res, err := v.http.Do(req)
	if err != nil {
		return false
	}
	defer res.Body.Close()
	_, err = io.Copy(body, res.Body)
	return err == nil && res.StatusCode == http.StatusOK
}

// dialer returns a function that opens a TLS connection to the board, whatever the address.
func (v *goViewer) dialer(protocol string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		conn, err := v.host.Dial(ctx, network, v.router.ExternalAddr.String()+":443")
		if err != nil {
			return nil, err
		}
		client := tls.Client(conn, &tls.Config{RootCAs: v.roots, ServerName: dnshost.Domain, NextProtos: []string{protocol}})
		if err := client.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return client, nil
	}
}

// boardNet resolves every name to the board's public address. Go's resolver would run outside the
// viewer's network namespace.
type boardNet struct {
	hostNet
	board net.IP
}

func (n boardNet) ResolveUDPAddr(network, address string) (*net.UDPAddr, error) {
	host, port, err := net.SplitHostPort(address)
	if err == nil && net.ParseIP(host) == nil {
		address = net.JoinHostPort(n.board.String(), port)
	}
	return net.ResolveUDPAddr(network, address)
}
