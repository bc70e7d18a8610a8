package doctor

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"shoal/internal/admin/hallcheck"
	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/simulate/viewer"
	"shoal/internal/sys/retry"
	"shoal/relay/hls"
	"shoal/relay/moq"
)

// testBitRate is the bit rate of the test stream, in bit/s.
const testBitRate = hallcheck.ReferenceBitRate

const scratchConfig = `
http: 127.0.0.1:0
rtmp: 127.0.0.1:0
cluster: {listen: ""}
log: {level: error}
lives: [{name: capacity, uuid: %q, key: %q}]
`

const scratchHTTPS = `
https: 127.0.0.1:0
tls: {local_ca: true, hosts: [127.0.0.1]}
`

// scratchNode is a temporary node with one stream. It is a separate process, so that its CPU time
// can be measured apart from the encoder and the viewers.
type scratchNode struct {
	pid       int
	streamURL string      // WebSocket URL of the stream
	tls       *tls.Config // for connecting to the stream's URL
	stop      func()
}

// startScratchNode starts a temporary node, publishes a test stream to it, and returns once the
// stream is playable.
func startScratchNode(ctx context.Context, program string, https bool) (_ *scratchNode, err error) {
	clip, err := paddedClip()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "shoal-doctor-")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	stop := func() {
		cancel(nil)
		wg.Wait()
		_ = os.RemoveAll(dir)
	}
	defer func() {
		if err != nil {
			stop()
		}
	}()
	id, key, file := media.NewLiveID(), rand.Text(), filepath.Join(dir, "shoal.yaml")
	config := fmt.Appendf(nil, scratchConfig, id, key)
	if https {
		config = append(config, scratchHTTPS...)
	}
	if err := os.WriteFile(file, config, 0o600); err != nil {
		return nil, err
	}
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, program, "serve", "--config", file, "--data", dir)
	// The empty environment keeps the real node's SHOAL_* settings away from this one.
	cmd.Env, cmd.Stderr = []string{}, &log
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	wg.Go(func() {
		err := cmd.Wait()
		cancel(fmt.Errorf("the node exited (%v): %s", err, &log))
	})
	startTimeout := time.AfterFunc(2*time.Minute, func() { cancel(errors.New("timed out")) })
	defer startTimeout.Stop()
	// The node writes its addresses to a file once it is listening.
	var addrs map[string]string
	for addrs == nil {
		if retry.Sleep(ctx, 50*time.Millisecond) != nil {
			return nil, context.Cause(ctx)
		}
		addrs, _ = readAddresses(dir)
	}
	publisher := &encoder.Publisher{URL: "rtmp://" + addrs["rtmp"] + "/live/" + key, Source: clip.Loop()}
	wg.Go(func() { cancel(publisher.Run(ctx)) })
	if _, err := viewer.WaitForMedia(ctx, addrs["http"], hls.Prefix+string(id)+"/master.m3u8"); err != nil {
		return nil, errors.Join(err, context.Cause(ctx))
	}
	origin := "ws://" + addrs["http"]
	if https {
		origin = "wss://" + addrs["https"]
	}
	// The node has just created its certificate, and sends only the test clip, so the certificate
	// is not verified.
	unverified := &tls.Config{InsecureSkipVerify: true}
	return &scratchNode{pid: cmd.Process.Pid, streamURL: origin + moq.Prefix + string(id), tls: unverified, stop: stop}, nil
}

// paddedClip returns the demo clip, with each video frame padded so that the clip has testBitRate.
// The padding is an H.264 NAL unit of type 30, which is unspecified (ITU-T H.264, table 7-1). The
// standard's filler data cannot be used, because the node drops it on ingest.
func paddedClip() (*encoder.Clip, error) {
	clip, err := encoder.Demo()
	if err != nil {
		return nil, err
	}
	missingBytes := int(clip.Duration.Seconds() * testBitRate / 8)
	for _, tag := range clip.Frames {
		missingBytes -= len(tag.Data)
	}
	const unspecified, trailingBits = 30, 0x80
	paddingPerFrame := missingBytes / len(clip.Only(encoder.Video).Frames)
	nal := slices.Concat([]byte{unspecified}, bytes.Repeat([]byte{0xff}, paddingPerFrame), []byte{trailingBits})
	length := binary.BigEndian.AppendUint32(nil, uint32(len(nal)))
	for i, tag := range clip.Frames {
		if tag.Type == encoder.Video {
			clip.Frames[i].Data = slices.Concat(tag.Data, length, nal)
		}
	}
	return clip, nil
}
