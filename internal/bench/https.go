package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/simulate/viewer"
)

const (
	// firstViewerDelay is the time from the start of a stream to its first viewer. It keeps
	// MediaMTX's track detection and the node's thumbnail out of the measurement.
	firstViewerDelay = 10 * time.Second
	// A comparison is invalid if a process uses more than maxLoad of its core, or if the viewers
	// receive less than minDelivered of the stream.
	maxLoad, minDelivered = 0.9, 0.95
)

// https measures LL-HLS over HTTP/2, then MediaMTX with the same stream, certificate and viewers.
func (b *bench) https(ctx context.Context) error {
	viewers := b.viewerCount(120) // 200 would saturate MediaMTX's core
	pemFile := filepath.Join(b.dir, "https.pem")
	client, err := writeCertificate(pemFile, net.IP{127, 0, 0, 1})
	if err != nil {
		return fmt.Errorf("create certificate: %w", err)
	}
	n, err := b.launch(ctx, nodeSpec{streamCount: 1, args: []string{"--https", "127.0.0.1:0", "--tls.cert", pemFile, "--tls.key", pemFile}})
	if err != nil {
		return err
	}
	shoal, err := b.watchHTTPS(ctx, n, n.lives[0].playlist(), client, viewers)
	if err := errors.Join(err, n.stop()); err != nil {
		return err
	}
	if err := b.report.add(shoal.httpsFigures("node", viewers)...); err != nil {
		return err
	}
	if _, err := exec.LookPath("mediamtx"); err != nil {
		b.progress("https: skipping the comparison because mediamtx is not in PATH")
		return nil
	}
	if n, err = b.startMediaMTX(ctx, pemFile); err != nil {
		return err
	}
	mediaMTX, err := b.watchHTTPS(ctx, n, "/live/"+streamKey(n.lives[0])+"/index.m3u8", client, viewers)
	_ = n.stop() // its exit status does not affect the measurement
	if err != nil {
		return fmt.Errorf("measure MediaMTX: %w", err)
	}
	if err := b.report.add(mediaMTX.httpsFigures("MediaMTX", viewers)...); err != nil {
		return err
	}
	for _, s := range []*observation{shoal, mediaMTX} {
		if !s.keptUp(float64(viewers) * b.clipMbit()) {
			return fmt.Errorf("cannot compare a saturated or failing run; lower -viewers: %s", s.note())
		}
	}
	// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
	return b.report.add(figure{
		"https", "CPU ratio of node to MediaMTX", shoal.server.Cores() / mediaMTX.server.Cores(), "times", 1.0 / 3,
		"HTTP/2; same stream, certificate and viewers, one run",
	})
}

func (o *observation) httpsFigures(server string, viewers int) []figure {
	return []figure{
		{"https", "CPU, " + server, 100 * o.server.Cores(), "% of a core", 0, fmt.Sprintf("%d viewers, %s", viewers, o.note())},
		{"https", "frame sent to part received, p95, " + server, o.frameLatency.P95, "ms", 0, o.stallNote()},
		{"https", "peak RssAnon, " + server, mb(o.server.AnonPeak), "MB", 0, ""},
	}
}

// keptUp reports whether the viewers together received the given bit rate, in Mbit/s, without
// errors and without saturating a CPU core.
func (o *observation) keptUp(mbit float64) bool {
	// got is the bit rate of the media alone, without playlists.
	got := float64(o.counts.Bytes.Load()-o.counts.PlaylistBytes.Load()) * 8 / 1e6 / o.server.Wall.Seconds()
	return got >= minDelivered*mbit && o.counts.Errors.Load() == 0 && max(o.server.Cores(), o.generator.Cores()) <= maxLoad
}

// watchHTTPS publishes to a server and measures it for a window while viewers watch over HTTP/2,
// or over plain HTTP if client is nil.
func (b *bench) watchHTTPS(
	ctx context.Context,
	n *node,
	playlist string,
	client *tls.Config,
	viewers int,
) (result *observation, err error) {
	pub := b.publish(ctx, n, n.lives[0])
	defer func() { err = errors.Join(err, pub.stop()) }()
	result = &observation{counts: &viewer.Counters{}}
	ctx, end := context.WithCancel(ctx)
	defer end()
	group, ctx := errgroup.WithContext(ctx)
	for i := range viewers {
		group.Go(func() error {
			if err := sleep(ctx, firstViewerDelay+time.Duration(i)*time.Second/joinRate); err != nil {
				return err
			}
			// Only about timingViewers of the viewers read the send times embedded in the frames.
			o := viewer.Options{
				Addr:           n.https,
				Playlist:       playlist,
				UsePreloadHint: b.opt.hint,
				ReadMarks:      i%max(1, viewers/timingViewers) == 0,
			}
			return viewer.RunHTTPS(ctx, o, client, result.counts)
		})
	}
	// This goroutine measures once all viewers have joined and warmed up, and then stops them.
	group.Go(func() error {
		defer end()
		err := sleep(ctx, firstViewerDelay+time.Duration(viewers)*time.Second/joinRate+warmupDelay)
		if err == nil {
			result.server, result.generator, err = b.measureWindow(ctx, n.pid, result.counts)
		}
		return err
	})
	if err := group.Wait(); err != nil {
		return nil, err
	}
	if result.counts.Requests.Load() == 0 {
		return nil, fmt.Errorf("no request succeeded: %v", result.counts.ErrorCauses())
	}
	result.frameLatency = result.counts.FrameLatency.Summary()
	return result, nil
}

// writeCertificate writes a self-signed certificate for ips and its key to one PEM file, and
// returns a client configuration that trusts it.
func writeCertificate(path string, ips ...net.IP) (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: ips,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	return &tls.Config{RootCAs: roots}, os.WriteFile(path, text, 0o600)
}
