package main

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
)

// publicHost is the node's public hostname. It is never resolved, because peers connect to the
// node's address.
const publicHost = "shoal.test"

// peers simulates remote instances. Each has its own loopback address, an actor and an inbox that
// accepts everything.
type peers struct {
	hosts        []string        // host:port
	certFile     string          // path of the TLS certificate, which the node must trust
	key          *rsa.PrivateKey // signs the requests of all peers
	publicKeyPEM string

	server  *http.Server
	serving sync.WaitGroup

	mu         sync.Mutex
	deliveries map[string]int    // delivery counts by activity type and object
	updates    map[string]update // the first arrival of each Update, by its id
}

// An update is the arrival of a video's Update activity.
type update struct {
	delay   time.Duration // time from the reported change to the arrival
	isStart bool          // it announces a running stream
}

// newPeers starts count peers.
func newPeers(dir string, count int) (*peers, error) {
	p := &peers{certFile: filepath.Join(dir, "peers.pem"), deliveries: map[string]int{}, updates: map[string]update{}}
	var err error
	if p.key, err = rsa.GenerateKey(rand.Reader, 2048); err != nil {
		return nil, err
	}
	if p.publicKeyPEM, err = httpsig.MarshalPublicKey(&p.key.PublicKey); err != nil {
		return nil, err
	}
	var listeners []net.Listener
	var ips []net.IP
	// The system chooses a port for the first peer, and the others use the same port.
	port := "0"
	for i := range count {
		// Each peer gets its own loopback address, counting from 127.1.0.1 with 250 per subnet.
		l, err := net.Listen("tcp", fmt.Sprintf("127.1.%d.%d:%s", i/250, 1+i%250, port))
		if err != nil {
			for _, l := range listeners {
				_ = l.Close()
			}
			return nil, fmt.Errorf("start a remote instance: %w", err)
		}
		_, port, _ = net.SplitHostPort(l.Addr().String())
		listeners, p.hosts = append(listeners, l), append(p.hosts, l.Addr().String())
		ips = append(ips, l.Addr().(*net.TCPAddr).IP)
	}
	if _, err := writeCertificate(p.certFile, ips...); err != nil {
		return nil, err
	}
	cert, err := tls.LoadX509KeyPair(p.certFile, p.certFile)
	if err != nil {
		return nil, err
	}
	p.server = &http.Server{
		Handler:           p,
		TLSConfig:         &tls.Config{Certificates: []tls.Certificate{cert}},
		ReadHeaderTimeout: nodeTimeout,
		ErrorLog:          log.New(io.Discard, "", 0),
	}
	for _, l := range listeners {
		p.serving.Go(func() { _ = p.server.ServeTLS(l, "", "") })
	}
	return p, nil
}

// stop shuts the peers down.
func (p *peers) stop() {
	_ = p.server.Close()
	p.serving.Wait()
}

// builder returns the activity builder of peer i.
func (p *peers) builder(i int) (activitypub.Builder, error) {
	addresses, err := activitypub.NewAddresses("https://" + p.hosts[i])
	return activitypub.Builder{At: addresses}, err
}

// ServeHTTP serves a peer's actor and inbox.
func (p *peers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	addresses, err := activitypub.NewAddresses("https://" + r.Host)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if r.Method == http.MethodPost {
		text, err := io.ReadAll(r.Body)
		if err == nil {
			err = p.receive(text, time.Now())
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.WriteHeader(http.StatusNoContent)
		return
	}
	text, err := activitypub.Encode(activitypub.Builder{At: addresses}.Application(activitypub.ActorFacts{PublicKey: p.publicKeyPEM}))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", activitypub.MediaActivity)
	_, _ = w.Write(text)
}

// receive counts an activity that arrived in a peer's inbox, and times it if it updates a video.
func (p *peers) receive(text []byte, now time.Time) error {
	a, err := activitypub.DecodeActivity(text)
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deliveries[a.Type+" "+a.Object.ID()]++
	// For a video's Update, record how long after the change it first arrived. An Update for a
	// running stream counts as its start, and is timed from its publication.
	if v, ok := a.Object.Object.(*activitypub.Video); ok && a.Type == activitypub.TypeUpdate {
		if _, known := p.updates[a.ID]; !known {
			u := update{delay: now.Sub(v.Updated.Time)}
			if v.IsLiveBroadcast && v.State == activitypub.StatePublished {
				// Updated would be too late here, because it changes with each new thumbnail.
				u = update{delay: now.Sub(v.Published.Time), isStart: true}
			}
			p.updates[a.ID] = u
		}
	}
	return nil
}

// delivered returns the number of deliveries whose activity type and object start with the given
// prefix.
func (p *peers) delivered(prefix string) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for k, times := range p.deliveries {
		if strings.HasPrefix(k, prefix) {
			n += times
		}
	}
	return n
}

// awaitDeliveries waits until the deliveries that match a prefix (see delivered) reach the given
// count.
func (p *peers) awaitDeliveries(ctx context.Context, prefix string, count int, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for p.delivered(prefix) < count {
		if err := sleep(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("%q was delivered %d times, want %d: %w", prefix, p.delivered(prefix), count, err)
		}
	}
	return nil
}

// signedRequest builds a peer's signed request to the node's inbox. Each sender index gets its own
// source address, to avoid the per-address rate limit.
func (p *peers) signedRequest(ctx context.Context, n *node, senderIndex int, a *activitypub.Activity) (*http.Request, error) {
	text, err := activitypub.Encode(a)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.http+"/inbox", strings.NewReader(string(text)))
	if err != nil {
		return nil, err
	}
	r.Host = publicHost
	r.Header.Set("Content-Type", activitypub.MediaActivity)
	r.Header.Set("X-Forwarded-For", fmt.Sprintf("198.18.%d.%d", senderIndex/250, senderIndex%250))
	return r, httpsig.Sign(r, text, a.Actor, p.key, time.Now())
}

// postActivity sends an inbox request and checks that it is accepted.
func postActivity(r *http.Request) error {
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusNoContent {
		err = errors.Join(err, fmt.Errorf("an activity was answered with status %d: %s", res.StatusCode, text))
	}
	return errors.Join(err, res.Body.Close())
}

// follow makes the peers in [from, to) follow the node's channel, and waits until they are
// accepted.
func (p *peers) follow(ctx context.Context, n *node, from, to int) error {
	for i := from; i < to; i++ {
		b, err := p.builder(i)
		if err != nil {
			return err
		}
		r, err := p.signedRequest(ctx, n, i, b.Follow(b.At.Instance(), "https://"+publicHost+"/video-channels/root_channel", "1"))
		if err != nil {
			return err
		}
		if err := postActivity(r); err != nil {
			return err
		}
	}
	// The count includes the peers before from, which earlier calls have made followers.
	return p.awaitDeliveries(ctx, activitypub.TypeAccept+" ", to, time.Minute)
}
