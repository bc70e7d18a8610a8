package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// mediaMTXConf keeps the default low-latency HLS settings, with parts of 0.2 s like Shoal's.
const mediaMTXConf = `logLevel: warn
rtsp: false
webrtc: false
srt: false
rtmpAddress: %s
hlsAddress: %s
hlsEncryption: %[4]t
hlsServerCert: %[3]s
hlsServerKey: %[3]s
hlsAlwaysRemux: true
paths:
  all_others:
`

// startMediaMTX runs MediaMTX on the servers' CPU, with a PEM file that holds a certificate and its
// key. If pemFile is "", MediaMTX serves plain HTTP on the address in the returned node's https
// field.
func (b *bench) startMediaMTX(ctx context.Context, pemFile string, env ...string) (*node, error) {
	n := &node{log: filepath.Join(b.dir, "mediamtx.log"), lives: []live{{name: "mediamtx"}}}
	if err := freeAddresses(&n.rtmp, &n.https); err != nil {
		return nil, err
	}
	// The last argument turns TLS on. Without TLS, "unused" fills the place of the certificate's
	// path.
	config := fmt.Sprintf(mediaMTXConf, n.rtmp, n.https, cmp.Or(pemFile, "unused"), pemFile != "")
	command := slices.Concat([]string{"env"}, env, []string{"mediamtx"})
	return n, b.startServer(ctx, n, command, filepath.Join(b.dir, "mediamtx.yml"), config, n.rtmp, n.https)
}

// startServer writes a configuration file, and runs the command on the servers' CPU with that file
// as its last argument. It waits until all the given addresses accept connections.
func (b *bench) startServer(ctx context.Context, n *node, command []string, file, config string, addrs ...string) error {
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		return fmt.Errorf("write the configuration of %s: %w", command[0], err)
	}
	ctx, n.cancel = context.WithCancel(ctx)
	if err := n.exec(b.pinnedCommand(ctx, command[0], append(command[1:], file)...), b); err != nil {
		n.cancel()
		return err
	}
	deadline := time.Now().Add(nodeTimeout)
	isClosed := func(addr string) bool { return !acceptsTCP(addr) }
	for slices.ContainsFunc(addrs, isClosed) {
		if sleep(ctx, 5*time.Millisecond) != nil || time.Now().After(deadline) {
			return errors.Join(fmt.Errorf("%s is not listening", command[0]), n.stop(), n.logTail())
		}
	}
	return nil
}

// freeAddresses finds distinct loopback ports that are free now.
func freeAddresses(addrs ...*string) error {
	for _, addr := range addrs {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return fmt.Errorf("find a free port: %w", err)
		}
		// Each listener stays open until all ports are chosen, so that no port is chosen twice.
		defer l.Close()
		*addr = l.Addr().String()
	}
	return nil
}
