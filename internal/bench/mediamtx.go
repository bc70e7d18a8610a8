package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"
)

// mediaMTXConf keeps the default low-latency HLS settings, with parts of 0.2 s like Shoal's.
const mediaMTXConf = `logLevel: warn
rtsp: false
webrtc: false
srt: false
rtmpAddress: %s
hlsAddress: %s
hlsEncryption: true
hlsServerCert: %[3]s
hlsServerKey: %[3]s
hlsAlwaysRemux: true
paths:
  all_others:
`

// startMediaMTX runs MediaMTX on the servers' CPU, with a PEM file that holds a certificate and its key.
func (b *bench) startMediaMTX(ctx context.Context, pemFile string) (*node, error) {
	n := &node{log: filepath.Join(b.dir, "mediamtx.log"), lives: []live{{name: "mediamtx"}}, done: make(chan struct{})}
	if err := freeAddresses(&n.rtmp, &n.https); err != nil {
		return nil, err
	}
	conf := filepath.Join(b.dir, "mediamtx.yml")
	if err := os.WriteFile(conf, fmt.Appendf(nil, mediaMTXConf, n.rtmp, n.https, pemFile), 0o600); err != nil {
		return nil, fmt.Errorf("write MediaMTX's configuration: %w", err)
	}
	ctx, n.cancel = context.WithCancel(ctx)
	if err := n.exec(b.server(ctx, "mediamtx", conf), b); err != nil {
		n.cancel()
		return nil, err
	}
	for deadline := time.Now().Add(patience); !dial(n.rtmp) || !dial(n.https); {
		if rest(ctx, 5*time.Millisecond) != nil || time.Now().After(deadline) {
			return nil, errors.Join(errors.New("MediaMTX is not listening"), n.stop(), n.logs())
		}
	}
	return n, nil
}

// freeAddresses finds distinct loopback ports that are free now.
func freeAddresses(addrs ...*string) error {
	for _, addr := range addrs {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return fmt.Errorf("find a free port: %w", err)
		}
		defer l.Close()
		*addr = l.Addr().String()
	}
	return nil
}
