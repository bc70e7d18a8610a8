package restream

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"shoal/internal/live/jobs"
	"shoal/internal/network/bbr"
	"shoal/internal/network/fetch"
	"shoal/relay/icecast"
)

const (
	icecastTimeout = 10 * time.Second
	// finalStatusTimeout is how long to wait for a final status after "100 Continue". If none comes,
	// the audio is sent anyway.
	finalStatusTimeout = time.Second
	maxReplyBytes      = 16 << 10
)

// icecastClient speaks Icecast's source protocol. It writes its own requests, because the audio
// follows the reply, with neither a length nor chunked encoding.
type icecastClient struct {
	url          *url.URL
	password     string
	allowPrivate bool
}

// statusError is an HTTP status other than success. The server's own text is left out, because it
// could quote the credentials.
type statusError int

func (s statusError) Error() string {
	return fmt.Sprintf("the server answered %d %s", int(s), http.StatusText(int(s)))
}

// refusal converts the status with which a server has refused the audio into a job error. Status
// 401 means a wrong password, and any other status is blamed on the mount point.
func (s statusError) refusal() error {
	if s == http.StatusUnauthorized {
		return jobs.NewError(reasonPassword, s)
	}
	return jobs.NewError(reasonMount, s)
}

// openSource returns a connection that accepts the audio. tap describes that audio, and d watches the
// connection to measure how far the server is behind.
func (c icecastClient) openSource(ctx context.Context, tap *icecast.Tap, d *delivery) (*icecastConn, error) {
	dialer := d.watch(fetch.Dialer(c.allowPrivate))
	header := http.Header{
		"Content-Type": {tap.ContentType}, "Ice-Public": {"0"},
		// Icecast reads at most 4 KiB of headers.
		"Ice-Name": {fmt.Sprintf("%.120s", tap.Station.Name)}, "Ice-Description": {fmt.Sprintf("%.250s", tap.Station.Description)},
	}
	if tap.BitRate > 0 {
		header.Set("Ice-Bitrate", strconv.Itoa(tap.BitRate))
	}
	conn, err := c.request(ctx, dialer, http.MethodPut, c.url.EscapedPath(), header)
	status, _ := errors.AsType[statusError](err)
	if status == http.StatusBadRequest || status == http.StatusMethodNotAllowed || status == http.StatusNotImplemented {
		conn, err = c.request(ctx, dialer, "SOURCE", c.url.EscapedPath(), header) // before Icecast 2.4
		status, _ = errors.AsType[statusError](err)
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case err == nil:
		return conn, nil
	case untrusted:
		return nil, jobs.NewError(reasonCertificate, err)
	case status == 0: // the request failed without an HTTP status
		return nil, jobs.NewError(reasonUnreachable, err)
	}
	return nil, status.refusal()
}

func (c icecastClient) setTitle(ctx context.Context, title string) error {
	query := url.Values{"mode": {"updinfo"}, "mount": {c.url.Path}, "charset": {"UTF-8"}, "song": {title}}
	uri := "/admin/metadata?" + strings.ReplaceAll(query.Encode(), "+", "%20")
	conn, err := c.request(ctx, fetch.Dialer(c.allowPrivate), http.MethodGet, uri, http.Header{})
	if err == nil {
		_ = conn.Close()
	}
	return err
}

// request opens a connection, sends a request's header and waits for a successful status.
func (c icecastClient) request(ctx context.Context, dialer *net.Dialer, method, uri string, header http.Header) (*icecastConn, error) {
	ctx, cancel := context.WithTimeout(ctx, icecastTimeout)
	defer cancel()
	socket, err := dialer.DialContext(ctx, "tcp", hostPort(c.url))
	if err != nil {
		return nil, fmt.Errorf("connect to Icecast server: %w", err)
	}
	bbr.EnableIfRemote(socket)
	conn := &icecastConn{Conn: socket}
	if c.url.Scheme == "icecasts" {
		conn.Conn = tls.Client(socket, &tls.Config{ServerName: c.url.Hostname(), MinVersion: tls.VersionTLS12})
	}
	conn.replies = bufio.NewReader(io.LimitReader(conn.Conn, maxReplyBytes))
	credentials := base64.StdEncoding.EncodeToString([]byte(cmp.Or(c.url.User.Username(), "source") + ":" + c.password))
	head := bytes.NewBufferString(fmt.Sprintf("%s %s HTTP/1.1\r\nHost: %s\r\nAuthorization: Basic %s\r\nUser-Agent: Shoal\r\n",
		method, uri, hostPort(c.url), credentials))
	if method == http.MethodPut {
		head.WriteString("Expect: 100-continue\r\n")
	}
	_ = header.Write(head) // replaces line breaks in the values
	head.WriteString("\r\n")

	stop := context.AfterFunc(ctx, func() { _ = socket.Close() })
	_, err = head.WriteTo(conn)
	if err == nil {
		err = conn.awaitAcceptance()
	}
	if !stop() { // ctx has ended and closed the socket, so any I/O error is only a consequence
		err = errors.New("the server did not answer in time")
	}
	if err != nil {
		_ = socket.Close()
		return nil, err
	}
	return conn, nil
}

// icecastConn is a connection on which a request has been sent.
type icecastConn struct {
	net.Conn
	replies  *bufio.Reader
	accepted bool // a final, successful status has arrived
}

// awaitAcceptance reads the first replies. "100 Continue" is not final: Icecast-KH sends it before
// it checks the password. Other servers send their final status only after the audio.
func (c *icecastConn) awaitAcceptance() error {
	for {
		if err := c.readStatus(); err != nil {
			return err
		}
		if c.accepted {
			return nil
		}
		_ = c.SetReadDeadline(time.Now().Add(finalStatusTimeout))
		_, err := c.replies.Peek(1)
		_ = c.SetReadDeadline(time.Time{})
		if err != nil {
			return nil // awaitClose reports whatever follows
		}
	}
}

// awaitClose returns the server's late refusal, or nil if the connection ends without one.
func (c *icecastConn) awaitClose() error {
	var err error
	for err == nil && !c.accepted {
		err = c.readStatus()
	}
	if status, ok := errors.AsType[statusError](err); ok {
		return status.refusal()
	}
	_, _ = io.Copy(io.Discard, c.replies)
	return nil
}

func (c *icecastConn) readStatus() error {
	reply, err := http.ReadResponse(c.replies, nil)
	if err != nil {
		return errors.New("the server did not answer in HTTP; check the port, and whether it needs icecasts://")
	}
	if reply.StatusCode >= http.StatusMultipleChoices {
		return statusError(reply.StatusCode)
	}
	c.accepted = reply.StatusCode >= http.StatusOK
	return nil
}
