package pull

import (
	"crypto/md5"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/bluenviron/gortsplib/v4/pkg/auth"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/conn"

	"shoal/internal/live/jobs"
	"shoal/internal/network/fetch"
	"shoal/internal/testkit/assert"
)

const testSDP = "v=0\r\ns=x\r\nt=0 0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\na=control:track1\r\n"

// startCamera returns the address of a server that describes a stream unless refuse has a response.
func startCamera(t *testing.T, host string, config *tls.Config, refuse func(*base.Request) *base.Response) string {
	l, err := net.Listen("tcp", host+":0")
	assert.NoError(t, err)
	if config != nil {
		l = tls.NewListener(l, config)
	}
	var running sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); running.Wait() })
	serve := func(c net.Conn) {
		defer c.Close()
		for rtsp := conn.NewConn(c); ; {
			request, err := rtsp.ReadRequest()
			if err != nil {
				return
			}
			response := &base.Response{StatusCode: base.StatusOK, Header: base.Header{}}
			if request.Method == base.Describe {
				response.Header["Content-Type"], response.Body = base.HeaderValue{"application/sdp"}, []byte(testSDP)
				if refusal := refuse(request); refusal != nil {
					response = refusal
				}
			}
			response.Header["CSeq"] = request.Header["CSeq"]
			_ = rtsp.WriteResponse(response)
		}
	}
	running.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			running.Go(func() { serve(c) })
		}
	})
	return l.Addr().String()
}

func challenge(values ...string) *base.Response {
	return &base.Response{StatusCode: base.StatusUnauthorized, Header: base.Header{"WWW-Authenticate": values}}
}

func requires(method auth.VerifyMethod, password string) func(*base.Request) *base.Response {
	methods := []auth.VerifyMethod{method}
	return func(r *base.Request) *base.Response {
		if auth.Verify(r, "admin", password, methods, "cam", "abc") != nil {
			return challenge(auth.GenerateWWWAuthenticate(methods, "cam", "abc")...)
		}
		return nil
	}
}

// requiresQOP checks the response as in RFC 7616, section 3.4.1.
func requiresQOP(r *base.Request) *base.Response {
	fields := map[string]string{}
	for _, m := range regexp.MustCompile(`(\w+)="?([^",]*)`).FindAllStringSubmatch(strings.Join(r.Header["Authorization"], ""), -1) {
		fields[m[1]] = m[2]
	}
	text := fmt.Sprintf("%x:abc:%s:%s:auth:%x", md5.Sum([]byte("admin:cam:secret")), fields["nc"], fields["cnonce"], md5.Sum([]byte("DESCRIBE:"+r.URL.String())))
	if fields["response"] != fmt.Sprintf("%x", md5.Sum([]byte(text))) || fields["opaque"] != "xyz" {
		return challenge(`Digest realm="cam", qop="auth,auth-int", nonce="abc", opaque="xyz"`)
	}
	return nil
}

func redirect(to string) func(*base.Request) *base.Response {
	return func(*base.Request) *base.Response {
		return &base.Response{StatusCode: base.StatusFound, Header: base.Header{"Location": {to}}}
	}
}

func TestConnect(t *testing.T) {
	https := httptest.NewTLSServer(nil)
	https.Close()
	fingerprint := fmt.Sprintf("%X", sha256.Sum256(https.Certificate().Raw))
	selfSigned := &tls.Config{Certificates: https.TLS.Certificates}
	basic := requires(auth.VerifyMethodBasic, "secret")
	sameHost, otherHost := startCamera(t, "127.0.0.1", nil, basic), startCamera(t, "127.0.0.2", nil, basic)

	for name, tc := range map[string]struct {
		camera      func(*base.Request) *base.Response
		password    string // as pasted into the URL
		tls         bool
		fingerprint string
		user        bool // not an administrator
		reason      string
	}{
		"basic":              {camera: requires(auth.VerifyMethodBasic, "s@c/r#t?"), password: "s@c/r#t?"},
		"digest":             {camera: requires(auth.VerifyMethodDigestMD5, "s@c:ret"), password: "s%40c:ret"},
		"literal percent":    {camera: requires(auth.VerifyMethodDigestSHA256, "s%40cret"), password: "s%40cret"},
		"digest with qop":    {camera: requiresQOP, password: "secret"},
		"wrong password":     {camera: basic, password: "secret2", reason: "unauthorized"},
		"private address":    {camera: basic, password: "secret", user: true, reason: "private_address"},
		"redirect":           {camera: redirect("rtsp://" + sameHost + "/b"), password: "secret"},
		"redirect elsewhere": {camera: redirect("rtsp://" + otherHost + "/b"), password: "secret", reason: "unauthorized"},
		"redirect loop":      {camera: redirect("/secret"), password: "secret", reason: "protocol"},
		"downgrade":          {camera: redirect("rtsp://" + sameHost), password: "secret", tls: true, fingerprint: fingerprint, reason: "protocol"},
		"self-signed":        {camera: basic, password: "secret", tls: true, reason: "certificate"},
		"pinned":             {camera: basic, password: "secret", tls: true, fingerprint: "sha256 Fingerprint=" + fingerprint},
		"other certificate":  {camera: basic, password: "secret", tls: true, fingerprint: strings.Repeat("0", 64), reason: "certificate"},
		"echoing error": {password: "secret", reason: "protocol", camera: func(r *base.Request) *base.Response {
			return &base.Response{StatusCode: base.StatusBadRequest, StatusMessage: r.URL.String(), Header: base.Header{}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			scheme, config := "rtsp", (*tls.Config)(nil)
			if tc.tls {
				scheme, config = "rtsps", selfSigned
			}
			url := fmt.Sprintf("%s://admin:%s@%s/a?token=secret", scheme, tc.password, startCamera(t, "127.0.0.1", config, tc.camera))
			s, err := Request{URL: url, Fingerprint: tc.fingerprint}.Apply(nil)
			assert.NoError(t, err)
			c, err := connect(t.Context(), fetch.Dialer(!tc.user), s)
			if err == nil {
				c.close()
			} else if err = userError(err); strings.Contains(err.Error(), "secret") {
				t.Errorf("the error has a secret: %v", err)
			}
			if jobs.Reason(err) != tc.reason {
				t.Errorf("got %q (%v), want %q", jobs.Reason(err), err, tc.reason)
			}
		})
	}
}
