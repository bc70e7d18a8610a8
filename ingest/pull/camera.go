package pull

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/headers"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"shoal/ingest/rtsp"
	"shoal/internal/live/jobs"
)

const (
	// cameraTimeout bounds each request, and the time without packets.
	cameraTimeout = 10 * time.Second
	// closeTimeout is how long a camera may take to read the TEARDOWN request.
	closeTimeout = time.Second
	maxRedirects = 3
	// maxSessionTimeoutSeconds caps the session timeout that a camera announces. With a huge
	// timeout, the RTSP library would compute a negative keep-alive interval.
	maxSessionTimeoutSeconds = 3600
)

var (
	defaultPorts       = map[string]string{"rtsp": "554", "rtsps": "322"}
	interleavedChannel = regexp.MustCompile(`interleaved=\s*(\d{1,3})`)
)

type dialer interface {
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
}

// camera is an RTSP connection to a camera that has described its stream.
type camera struct {
	*gortsplib.Client
	description  *description.Session
	conn         *cameraConn
	diversions   []func()           // pending calls of rtsp.Reader.Divert; see startDiverting
	stopWatching func() bool        // stops the context from disconnecting the camera
	abort        context.CancelFunc // closes conn

	// Set by the client's goroutine during a request.
	scheme        string           // the URL's real scheme; the library's Scheme starts as "rtsp"
	request       *base.Request    // the last one sent
	cseq          base.HeaderValue // the sequence number (CSeq) that the library gave that request
	requestCount  int              // number of requests, including repeats; the CSeq on the wire
	redirect      string           // Location of a redirect response
	sdpError      error
	authenticator authenticator
}

// cameraConn is the library's view of the connection: decrypted, and read through an rtsp.Reader.
type cameraConn struct {
	net.Conn
	batch *rtsp.BatchConn
	in    *rtsp.Reader
}

func newCameraConn(conn net.Conn, u *url.URL, fingerprint string) *cameraConn {
	c := &cameraConn{batch: &rtsp.BatchConn{Conn: conn}}
	c.Conn = c.batch
	if u.Scheme == "rtsps" {
		c.Conn = tls.Client(c.batch, tlsConfig(u.Hostname(), fingerprint))
	}
	c.in = rtsp.NewReader(c.Conn)
	c.in.Heartbeat = true
	return c
}

func (c *cameraConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// connect opens the camera's stream. If the camera rejects Setting.Password, it tries
// Setting.LiteralPassword.
func connect(ctx context.Context, dialer dialer, s Setting) (*camera, error) {
	c, err := describeWithRedirects(ctx, dialer, s, s.Password)
	if statusOf(err) == base.StatusUnauthorized && s.LiteralPassword != s.Password {
		return describeWithRedirects(ctx, dialer, s, s.LiteralPassword)
	}
	return c, err
}

// describeWithRedirects sends DESCRIBE and follows up to maxRedirects redirects. The library would
// follow any number, and send the password to other hosts.
func describeWithRedirects(ctx context.Context, dialer dialer, s Setting, password string) (*camera, error) {
	original := s.url()
	target := s.url()
	for range maxRedirects + 1 {
		if s.Username != "" && target.Hostname() == original.Hostname() {
			target.User = url.UserPassword(s.Username, password)
		}
		c, err := describe(ctx, dialer, target, s.Fingerprint)
		if err == nil {
			return c, nil
		}
		if c.redirect == "" {
			return nil, err
		}
		next, err := target.Parse(c.redirect)
		if err != nil {
			return nil, errRedirect
		}
		// A redirect may keep the scheme or upgrade to TLS, but never downgrade.
		if next.Scheme != "rtsps" && next.Scheme != target.Scheme {
			return nil, errRedirect
		}
		target = next
	}
	return nil, errRedirect
}

// describe connects to u and sends DESCRIBE. On an error it returns the closed camera too, so that
// the caller can check for a redirect.
func describe(ctx context.Context, dialer dialer, u *url.URL, fingerprint string) (*camera, error) {
	abortCtx, abort := context.WithCancel(context.Background())
	c := &camera{scheme: u.Scheme, authenticator: authenticator{user: u.User}, abort: abort}
	host := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), defaultPorts[u.Scheme]))
	c.Client = &gortsplib.Client{
		// With this scheme, the library leaves TLS to cameraConn. onRequest sets the real scheme.
		Scheme: "rtsp",
		Host:   host, UserAgent: "Shoal", ReadTimeout: cameraTimeout, WriteTimeout: cameraTimeout,
		// Over UDP, the camera could choose where our packets go, and so bypass the dialer's
		// address check.
		Transport: new(gortsplib.TransportTCP),
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := dialer.DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			// The library neither times out nor interrupts a TLS handshake.
			_ = conn.SetReadDeadline(time.Now().Add(cameraTimeout))
			context.AfterFunc(abortCtx, func() { _ = conn.Close() })
			c.conn = newCameraConn(conn, u, fingerprint)
			return c.conn, nil
		},
		OnRequest: c.onRequest, OnResponse: c.onResponse,
		// The defaults write to the standard logger.
		OnPacketsLost: func(uint64) {}, OnDecodeError: func(error) {}, OnTransportSwitch: func(error) {},
	}
	if err := c.Start2(); err != nil {
		return c, err
	}
	c.stopWatching = context.AfterFunc(ctx, c.disconnect)
	var err error
	if c.description, _, err = c.Describe((*base.URL)(u)); err == nil {
		err = checkControls(c.description)
	}
	if err != nil {
		c.close()
		return c, errors.Join(c.sdpError, err)
	}
	return c, nil
}

// onRequest is called by the library before it sends each request.
func (c *camera) onRequest(r *base.Request) {
	c.Scheme = c.scheme // the library uses SRTP only with rtsps
	c.request, c.cseq = r, r.Header["CSeq"]
	c.prepareRequest(r)
}

// prepareRequest numbers and authorizes a request.
func (c *camera) prepareRequest(r *base.Request) {
	c.requestCount++
	r.Header["CSeq"] = base.HeaderValue{strconv.Itoa(c.requestCount)}
	c.authenticator.authorize(r)
}

// resend repeats the last request to answer a new authentication challenge. The library repeats a
// request only after the first challenge, and it never reads the response to a keep-alive.
func (c *camera) resend() {
	c.prepareRequest(c.request)
	data, _ := c.request.Marshal() // it has been sent before
	_ = c.conn.SetWriteDeadline(time.Now().Add(cameraTimeout))
	_, _ = c.conn.Write(data) // a failure shows as a missing response
}

// onResponse is called by the library for each response, before it acts on it.
//
// CSeq is the number that pairs a response with its request. Requests are renumbered on the wire,
// because resend adds requests that the library does not know about. onResponse restores the number
// that the library expects.
func (c *camera) onResponse(r *base.Response) {
	_ = c.conn.SetReadDeadline(time.Time{}) // ends the deadline that describe set for the TLS handshake
	if c.request == nil {
		return
	}
	cseq := r.Header["CSeq"]
	isCurrent := len(cseq) != 1 || strings.TrimSpace(cseq[0]) == strconv.Itoa(c.requestCount)
	nonceExpired := c.authenticator.observe(r)
	if nonceExpired {
		c.resend()
	}
	// Hide responses to earlier requests and responses that report an expired nonce. The library
	// ignores a response with the wrong CSeq.
	if nonceExpired || !isCurrent {
		r.Header["CSeq"] = base.HeaderValue{"0"} // the library keeps waiting
		return
	}
	r.Header["CSeq"] = c.cseq
	c.repairResponse(r)
}

// repairResponse edits the parts of the current request's response that the library would mishandle.
func (c *camera) repairResponse(r *base.Response) {
	if c.request.Method == base.Setup && r.StatusCode == base.StatusOK {
		r.Header["Transport"] = repairTransport(c.request.Header["Transport"], r.Header["Transport"])
	}
	// Some cameras do not implement OPTIONS. The library would repeat it before every request,
	// which fails during PLAY and panics once the connection has ended.
	if c.request.Method == base.Options && r.StatusCode == base.StatusNotFound {
		r.StatusCode = base.StatusOK
	}
	var session headers.Session
	if session.Unmarshal(r.Header["Session"]) == nil && session.Timeout != nil {
		*session.Timeout = min(*session.Timeout, maxSessionTimeoutSeconds)
		r.Header["Session"] = session.Marshal()
	}
	// Hide a redirect from the library, so that describeWithRedirects can check and follow it.
	if location := r.Header["Location"]; r.StatusCode/100 == 3 && len(location) > 0 {
		c.redirect = location[0]
		delete(r.Header, "Location")
	}
	if kind := r.Header["Content-Type"]; len(kind) > 0 && strings.HasPrefix(kind[0], "application/sdp") {
		r.Body, c.sdpError = rtsp.RepairSDP(r.Body)
	}
}

// repairTransport reduces the Transport field of a response to the parameters that Shoal uses. If
// the camera names no channels, the channels of the request apply.
func repairTransport(request, response base.HeaderValue) base.HeaderValue {
	answer := strings.Join(response, ",")
	channel := interleavedChannel.FindStringSubmatch(answer)
	switch {
	case channel != nil:
		n, _ := strconv.Atoi(channel[1])
		return headers.Transport{
			Protocol: headers.TransportProtocolTCP, Secure: strings.Contains(answer, "SAVP"), InterleavedIDs: &[2]int{n, n + 1},
		}.Marshal()
	case strings.Contains(answer, "port=") && !strings.Contains(answer, "/TCP"):
		return base.HeaderValue{"RTP/AVP"} // UDP, which the library refuses
	}
	return request
}

// checkControls returns an error for a control URL on which the library would crash during SETUP.
func checkControls(d *description.Session) error {
	for _, m := range d.Medias {
		u, err := m.URL(d.BaseURL)
		if err != nil {
			return rtsp.ErrSDP
		}
		if u == nil {
			return rtsp.ErrSDP
		}
	}
	return nil
}

// routeTrack routes the packets of a track, given the response to its SETUP request. The callbacks
// run on the goroutine that reads the connection.
func (c *camera) routeTrack(m *description.Media, setup *base.Response, onRTP func(*rtp.Packet), onRTCP func(rtcp.Packet)) {
	var t headers.Transport
	if t.Unmarshal(setup.Header["Transport"]) == nil && !t.Secure {
		c.diversions = append(c.diversions, func() { c.conn.in.Divert(t.InterleavedIDs[0], onRTP, onRTCP) })
		return
	}
	c.OnPacketRTCP(m, onRTCP) // only the library can decrypt SRTP
	for _, f := range m.Formats {
		c.OnPacketRTP(m, f, onRTP)
	}
}

// startDiverting starts to route the tracks' packets past the library (see rtsp.Reader.Divert). It
// is called once all tracks are set up, so that no packet arrives earlier.
func (c *camera) startDiverting() {
	for _, divert := range c.diversions {
		divert()
	}
}

func (c *camera) close() {
	c.stopWatching()
	c.disconnect()
}

// disconnect stops the client, even if it is blocked on the connection.
func (c *camera) disconnect() {
	defer c.abort()
	defer time.AfterFunc(closeTimeout, c.abort).Stop()
	c.Close()
}

// certificateError reports a certificate that tlsConfig does not accept.
type certificateError struct{ fingerprint string }

func (e *certificateError) Error() string {
	return "the certificate is not trusted; its SHA-256 fingerprint is " + e.fingerprint
}

// tlsConfig accepts only the certificate with the given fingerprint. If the fingerprint is empty,
// it accepts any certificate that is valid for the host.
func tlsConfig(host, fingerprint string) *tls.Config {
	return &tls.Config{
		ServerName:         host,
		InsecureSkipVerify: true, // replaced by VerifyConnection
		VerifyConnection: func(state tls.ConnectionState) error {
			leaf, intermediates := state.PeerCertificates[0], x509.NewCertPool()
			sum := sha256.Sum256(leaf.Raw)
			got := hex.EncodeToString(sum[:])
			if got == fingerprint {
				return nil
			}
			for _, c := range state.PeerCertificates[1:] {
				intermediates.AddCert(c)
			}
			if _, err := leaf.Verify(x509.VerifyOptions{DNSName: host, Intermediates: intermediates}); err != nil {
				return jobs.NewError("certificate", &certificateError{got})
			}
			// The certificate is valid for the host, but is not the one that was pinned.
			if fingerprint != "" {
				return jobs.NewError("certificate", &certificateError{got})
			}
			return nil
		},
	}
}
