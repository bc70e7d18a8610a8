//go:build linux

package listen

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
)

func TestResetStale(t *testing.T) {
	for _, prefix := range []string{"10.98.0.50/32", "fd98::50/128"} {
		t.Run(prefix, func(t *testing.T) {
			t.Parallel()
			addr, lan := netip.MustParsePrefix(prefix).Addr(), testnet.NewLAN(t)
			old, next, client := lan.Host("old"), lan.Host("next"), lan.Host("client")
			on := func(h *testnet.Host, f func() error) (err error) {
				failed := h.Do(func() { err = f() })
				return errors.Join(failed, err)
			}
			// serve gives a host the address, and connects the client to it.
			serve := func(h *testnet.Host) (l *TCP, c net.Conn) {
				lan.IP(h, "address add "+prefix+" dev eth0 nodad preferred_lft 0")
				lan.IP(client, "neighbor flush dev eth0")
				err := on(h, func() (err error) {
					l, err = ListenTCP(t.Context(), "rtmp", ":1935", 10, NewMetrics(prometheus.NewRegistry()))
					return err
				})
				if err == nil {
					t.Cleanup(func() { _ = l.Close() })
					c, err = client.Dial(t.Context(), "tcp", netip.AddrPortFrom(addr, 1935).String())
				}
				assert.NoError(t, err)
				t.Cleanup(func() { _ = c.Close() })
				return l, c
			}
			_, stale := serve(old)
			lan.Unplug(old)
			l, current := serve(next)
			accepted, err := l.Accept()
			assert.NoError(t, err)
			defer accepted.Close()
			reset := func(c net.Conn) error {
				return on(next, func() error { return l.ResetStale(addr, netip.MustParseAddrPort(c.LocalAddr().String())) })
			}

			if err := reset(current); !errors.Is(err, syscall.EADDRNOTAVAIL) {
				t.Errorf("resetting a current connection: got %v, want EADDRNOTAVAIL", err)
			}
			// The client sends nothing, and would find out only by its keep-alive probes.
			_ = stale.(*net.TCPConn).SetKeepAlive(false)
			err = os.ErrDeadlineExceeded
			for deadline := time.Now().Add(time.Minute); errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(deadline); {
				assert.NoError(t, reset(stale))
				_ = stale.SetReadDeadline(time.Now().Add(time.Second))
				_, err = stale.Read(make([]byte, 1))
			}
			if !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("stale connection: got %v, want a reset", err)
			}
			_, _ = accepted.Write([]byte{1})
			if _, err := current.Read(make([]byte, 1)); err != nil {
				t.Errorf("current connection: %v", err)
			}
		})
	}
}
