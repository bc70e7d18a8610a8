package app_test

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// authority is an ACME server (RFC 8555) that certifies any name without a challenge.
type authority struct {
	*httptest.Server
	roots      string // the file with the server's own certificate
	isRefusing atomic.Bool
	issued     atomic.Value // the latest certificate, as DER
}

func startAuthority(t *testing.T) *authority {
	a := &authority{roots: filepath.Join(t.TempDir(), "roots.pem")}
	a.Server = httptest.NewTLSServer(a)
	t.Cleanup(a.Close)
	assert.NoError(t, os.WriteFile(a.roots, certificatePEM(a.Certificate().Raw), 0o600))
	return a
}

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func (a *authority) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	base := "https://" + r.Host
	w.Header().Set("Replay-Nonce", rand.Text())
	w.Header().Set("Location", base+r.URL.Path)
	w.Header().Set("Content-Type", "application/json")
	switch r.URL.Path {
	case "/directory":
		fmt.Fprintf(w, `{"newNonce":"%[1]s/nonce","newAccount":"%[1]s/account","newOrder":"%[1]s/order"}`, base)
	case "/account":
		fmt.Fprint(w, `{"status":"valid"}`)
	case "/order":
		if a.isRefusing.Load() {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusTooManyRequests)
			fmt.Fprint(w, `{"type":"urn:ietf:params:acme:error:rateLimited","detail":"too many orders"}`)
			return
		}
		var order struct{ Identifiers json.RawMessage }
		if err := readPayload(r, &order); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"status":"ready","identifiers":%s,"finalize":"%s/finalize"}`, order.Identifiers, base)
	case "/finalize":
		if err := a.issue(r); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"status":"valid","certificate":"%s/certificate"}`, base)
	case "/certificate":
		w.Header().Set("Content-Type", "application/pem-certificate-chain")
		_, _ = w.Write(certificatePEM(a.issued.Load().([]byte)))
	}
}

// issue signs the certificate request in r.
func (a *authority) issue(r *http.Request) error {
	var payload struct{ CSR string }
	if err := readPayload(r, &payload); err != nil {
		return err
	}
	der, err := base64.RawURLEncoding.DecodeString(payload.CSR)
	if err != nil {
		return err
	}
	request, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return err
	}
	template := &x509.Certificate{DNSNames: request.DNSNames, NotBefore: time.Now(), NotAfter: time.Now().AddDate(0, 3, 0)}
	issued, err := x509.CreateCertificate(rand.Reader, template, a.Certificate(), request.PublicKey, a.TLS.Certificates[0].PrivateKey)
	if err != nil {
		return err
	}
	a.issued.Store(issued)
	return nil
}

// readPayload decodes the payload of a signed request, and ignores the signature.
func readPayload(r *http.Request, payload any) error {
	var signed struct{ Payload string }
	if err := json.NewDecoder(r.Body).Decode(&signed); err != nil {
		return err
	}
	text, err := base64.RawURLEncoding.DecodeString(signed.Payload)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, payload)
}
