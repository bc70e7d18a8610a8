//go:build linux

package acceptance

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"github.com/quic-go/quic-go"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// TestFloatingIPProtocols uses clients that accept datagrams only from the address they contacted.
func TestFloatingIPProtocols(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 15*time.Second)
	c := newEthernetCluster(t, 1, node.Options{Lives: []string{"stage"}, Args: strings.Fields(
		"--srt :8890 --rtsp :8554 --webrtc :8189 --webtransport :8080 --moq.max-connections 4 --https :8443 --tls.local-ca --http3")})
	awaitStatus := func(want string) {
		t.Helper()
		c.await(c.within(20*time.Second), "the status says "+want, func() error {
			if out, err := c.nodes[0].Shoal(c.within(10*time.Second), "cluster", "status"); !strings.Contains(out, want) {
				return fmt.Errorf("%s (%v)", out, err)
			}
			return nil
		})
	}
	c.setFloatingIP("10.98.9.50")
	awaitStatus("not a host address of any network")
	c.setFloatingIP(c.client.Addr.String())
	awaitStatus("another device (")
	c.setFloatingIP(floatingAddr.String())
	c.holder(0)
	dial := func(port uint16) net.Conn {
		conn, err := c.client.Dial(waitContext(t), "udp", netip.AddrPortFrom(floatingAddr, port).String())
		assert.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}

	conn := dial(8189)
	c.await(c.within(10*time.Second), "STUN answers", func() error {
		_, _ = conn.Write(stun.MustBuild(stun.TransactionID, stun.BindingRequest).Raw)
		_ = conn.SetReadDeadline(time.Now().Add(time.Second))
		_, err := conn.Read(make([]byte, 1500))
		return err
	})
	for _, port := range []uint16{4433, 8080} { // HTTP/3 and WebTransport
		c.await(c.within(10*time.Second), fmt.Sprint("QUIC answers on port ", port), func() error {
			udp := connectedUDP{dial(port)}
			q, err := quic.Dial(waitContext(t), udp, udp.RemoteAddr(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h3"}}, nil)
			if err == nil {
				_ = q.CloseWithError(0, "")
			}
			return err
		})
	}

	c.encodeInLoop("mpegts", "srt://"+floatingAddr.String()+":8890?streamid="+c.keys["stage"])
	c.awaitMedia()
	out, err := c.runOnClient(waitContext(t), testenv.Program(t, "ffprobe"), "-v", "warning", "-read_intervals", "%+#1", "-show_packets",
		"-analyzeduration", "100000", "rtsp://"+floatingAddr.String()+":8554/play/"+c.id("stage"))
	if err != nil || !strings.Contains(out, "[PACKET]") || strings.Contains(out, "UDP timeout") {
		t.Errorf("RTSP playback: %v\n%s", err, out)
	}

	ca, err := c.fetch(floatingOrigin+"/ca.pem", waitTimeout)
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(ca)) {
		t.Fatalf("get the local CA: %v", err)
	}
	for _, name := range []string{floatingAddr.String(), "shoal-cluster.local"} {
		c.await(c.within(20*time.Second), "the certificate covers "+name, func() error {
			conn, err := c.client.Dial(waitContext(t), "tcp", floatingAddr.String()+":8443")
			if err != nil {
				return err
			}
			defer conn.Close()
			return tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: name}).HandshakeContext(waitContext(t))
		})
	}

	assert.NoError(t, c.admin(0, http.MethodDelete, "/settings/floating", nil, nil))
	c.awaitReleased(0)
}

// connectedUDP lets QUIC use a connected socket.
type connectedUDP struct{ net.Conn }

func (c connectedUDP) WriteTo(b []byte, _ net.Addr) (int, error) { return c.Write(b) }
func (c connectedUDP) ReadFrom(b []byte) (int, net.Addr, error) {
	n, err := c.Read(b)
	return n, c.RemoteAddr(), err
}

// TestFloatingIPPages sets the address in Admin > Servers and finds it in the studio.
//
//shoal:test studio
func TestFloatingIPPages(t *testing.T) {
	testenv.SoakOnly(t)
	c := newEthernetCluster(t, 2, node.Options{Lives: []string{"stage"}})
	chromium := browser.StartInNamespace(t, c.client.Namespace(), "no-proxy-server")
	for name, look := range map[string]browser.Emulation{"desktop": {}, "phone": {Width: 375, Height: 800, Phone: true, Language: "fr"}} {
		p := chromium.Open(t, look)
		p.Goto(c.url(0, "/login"))
		p.Wait(waitTimeout, `document.querySelector("input[type=password]")`)
		p.Do(`document.querySelector("[autocomplete=username]").value = "root"; document.querySelector("input[type=password]").value = "` + node.RootPassword + `"`)
		p.Click("main button[type=submit]")
		p.Wait(waitTimeout, `location.pathname !== "/login"`)
		p.Goto(c.url(0, "/admin/nodes"))
		p.Wait(waitTimeout, `document.querySelector("#floating")?.hidden === false`)
		submit := func(address, condition string) {
			replaces := browser.Eval[bool](p, `document.querySelector("#floating-summary").textContent !== ""`)
			p.Do(`document.querySelector("#floating-address").value = "` + address + `"`)
			p.Click("#floating-form button[type=submit]")
			if replaces {
				p.Wait(waitTimeout, `document.querySelector("dialog[open]")`)
				p.Do(`[...document.querySelectorAll("dialog[open] button")].find((b) => b.dataset.t === "floating.change").click()`)
			}
			p.Wait(waitTimeout, condition)
		}
		submit("10.98.0.50:80", `document.querySelector("#floating-address[aria-invalid]")`)
		submit(c.client.Addr.String(), `document.querySelector('#floating-nodes [data-t="floating.problem.in_use"]')`)
		keepScreenshot(t, "floating-conflict-"+name+".png", p)
		submit(floatingAddr.String(), `document.querySelector('#floating-summary[data-t="floating.held"]')`)
		keepScreenshot(t, "floating-"+name+".png", p)

		p.Goto(c.url(0, "/studio/"+c.id("stage")))
		p.Wait(waitTimeout, `document.querySelector("#encoder-fields code")?.textContent === "`+floatingServer+`"`)
		p.Wait(waitTimeout, `document.querySelector("#encoder-fields").textContent.includes("rtmp://`+c.hosts[1].Addr.String()+`:1935/live")`)
		p.Wait(waitTimeout, `document.body.textContent.includes("`+floatingOrigin+`/")`)
		keepScreenshot(t, "floating-studio-"+name+".png", p)
	}
}
