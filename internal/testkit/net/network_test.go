//go:build linux

package testnet

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// roleEnv makes this test binary act as one of the helper programs.
const roleEnv = "TESTNET_ROLE"

func TestMain(m *testing.M) {
	switch os.Getenv(roleEnv) {
	case "server":
		serve(os.Args[len(os.Args)-1])
	case "owner":
		runNetworkOwner()
	default:
		goleak.VerifyTestMain(m)
	}
}

// serve responds with the program's view of its network.
func serve(address string) {
	err := http.ListenAndServe(address, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		all, _ := net.InterfaceAddrs()
		fmt.Fprint(w, r.RemoteAddr, " asks ", os.Getpid(), " at ", all)
	}))
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}

// runNetworkOwner creates a network, starts a program in it, prints the program's PID, and waits to
// be killed.
func runNetworkOwner() {
	h := &Host{Addr: netip.MustParseAddr("10.99.0.1"), number: 1}
	cmd := exec.Command("sleep", "600")
	if err := errors.Join(h.open(), h.Start(cmd)); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println(cmd.Process.Pid)
	select {}
}

func waitContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

var eventually = assert.Poller{Timeout: 20 * time.Second, Interval: time.Millisecond}

// socket opens a UDP socket on a host until the test ends.
func socket(t *testing.T, h *Host) *net.UDPConn {
	t.Helper()
	c, err := h.ListenUDP(0)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	assert.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
	return c
}

func port16(a net.Addr) uint16 { return netip.MustParseAddrPort(a.String()).Port() }

// send sends a datagram to another host's external address.
func send(t *testing.T, from *net.UDPConn, to *Host, port uint16, content string) {
	t.Helper()
	_, err := from.WriteToUDPAddrPort([]byte(content), netip.AddrPortFrom(to.ExternalAddr, port))
	assert.NoError(t, err)
}

func receive(t *testing.T, c *net.UDPConn) (content string, from netip.AddrPort) {
	t.Helper()
	b := make([]byte, 2048)
	n, from, err := c.ReadFromUDPAddrPort(b)
	assert.NoError(t, err)
	return string(b[:n]), from
}

func TestDelayOfEachDirection(t *testing.T) {
	n := New(t, 1)
	a, b := n.Host(t, "a"), n.Host(t, "b")
	ca, cb := socket(t, a), socket(t, b)
	trip := func() (forward, back time.Duration) {
		began := time.Now()
		send(t, ca, b, port16(cb.LocalAddr()), "ping")
		receive(t, cb)
		forward = time.Since(began)
		send(t, cb, a, port16(ca.LocalAddr()), "pong")
		receive(t, ca)
		return forward, time.Since(began) - forward
	}
	// Take the fastest of several round trips, because the machine may be busy.
	best := func() (forward, back time.Duration) {
		forward, back = trip()
		for range 5 {
			t, b := trip()
			forward, back = min(forward, t), min(back, b)
		}
		return forward, back
	}
	forward, back := best()
	testenv.Within(t, "delivery without a rule", max(forward, back), 20*time.Millisecond)
	n.Set(a, b, Rule{Delay: 60 * time.Millisecond})
	n.Set(b, a, Rule{Delay: 30 * time.Millisecond})
	forward, back = best()
	if forward < 60*time.Millisecond || back < 30*time.Millisecond {
		t.Errorf("%v forward, %v back", forward, back)
	}
	testenv.Within(t, "delivery with a 60 ms delay", forward, 80*time.Millisecond)
	testenv.Within(t, "delivery with a 30 ms delay", back, 50*time.Millisecond)
}

func TestOneWayCut(t *testing.T) {
	n := New(t, 1)
	a, b, c := n.Host(t, "a"), n.Host(t, "b"), n.Host(t, "c")
	ca, cb, cc := socket(t, a), socket(t, b), socket(t, c)
	n.Cut(b, a)
	send(t, ca, b, port16(cb.LocalAddr()), "heard")
	if s, _ := receive(t, cb); s != "heard" {
		t.Errorf("got %q", s)
	}
	send(t, cb, a, port16(ca.LocalAddr()), "lost")
	eventually.True(t, "the packet is dropped", func() bool { return n.Traffic(b, a).Lost == 1 })
	n.Uncut(b, a)
	send(t, cb, a, port16(ca.LocalAddr()), "mended")
	if s, _ := receive(t, ca); s != "mended" {
		t.Errorf("got %q", s)
	}
	n.Isolate(a)
	send(t, ca, b, port16(cb.LocalAddr()), "lost")
	send(t, cc, a, port16(ca.LocalAddr()), "lost")
	eventually.True(t, "both are lost", func() bool { return n.Traffic(a, b).Lost == 1 && n.Traffic(c, a).Lost == 1 })
	send(t, cc, b, port16(cb.LocalAddr()), "the others hear each other")
	if s, _ := receive(t, cb); !strings.HasPrefix(s, "the others") {
		t.Errorf("got %q", s)
	}
	n.Heal()
	send(t, ca, b, port16(cb.LocalAddr()), "healed")
	if s, _ := receive(t, cb); s != "healed" {
		t.Errorf("got %q", s)
	}
}

func TestLossAndDuplicates(t *testing.T) {
	n := New(t, 7)
	a, b := n.Host(t, "a"), n.Host(t, "b")
	n.All(Rule{Loss: 0.3, Duplicate: 0.2})
	ca, cb := socket(t, a), socket(t, b)
	const packets = 500
	var s Traffic
	for i := range int64(packets) {
		before := s
		send(t, ca, b, port16(cb.LocalAddr()), "x")
		eventually.True(t, "the packets are in flight", func() bool { return n.Traffic(a, b).Packets == i+1 })
		s = n.Traffic(a, b)
		for range 1 - (s.Lost - before.Lost) + s.Duplicated - before.Duplicated {
			receive(t, cb)
		}
	}
	if s.Lost < packets*2/10 || s.Lost > packets*4/10 || s.Duplicated < packets/20 || s.Duplicated > packets*3/10 {
		t.Errorf("%+v", s)
	}
}

// TestThroughput sends more than a multi-rendition stream's bit rate over one connection.
func TestThroughput(t *testing.T) {
	n := New(t, 1)
	a, b := n.Host(t, "a"), n.Host(t, "b")
	n.All(Rule{Delay: 2 * time.Millisecond})
	l, err := b.Listen(0)
	assert.NoError(t, err)
	const size = 8 << 20
	done := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			_, err = io.CopyN(c, zeros{}, size)
			err = errors.Join(err, c.Close())
		}
		done <- errors.Join(err, l.Close())
	}()
	began := time.Now()
	c, err := a.Dial(waitContext(t), "tcp", l.Addr().String())
	assert.NoError(t, err)
	got, err := io.Copy(io.Discard, c)
	if err := errors.Join(err, c.Close(), <-done); err != nil || got != size {
		t.Fatalf("%d bytes, %v", got, err)
	}
	t.Logf("%.0f Mbit/s", float64(got)*8/1e6/time.Since(began).Seconds())
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func TestMulticast(t *testing.T) {
	n := New(t, 1)
	a, b := n.Host(t, "a"), n.Host(t, "b")
	group := &net.UDPAddr{IP: net.IPv4(224, 0, 0, 251), Port: 5353}
	var listener *net.UDPConn
	var err error
	if derr := b.Do(func() {
		var on *net.Interface
		if on, err = net.InterfaceByName("eth0"); err == nil {
			listener, err = net.ListenMulticastUDP("udp4", on, group)
		}
	}); errors.Join(err, derr) != nil {
		t.Fatal(err, derr)
	}
	defer listener.Close()
	assert.NoError(t, listener.SetDeadline(time.Now().Add(20*time.Second)))
	c := socket(t, a)
	if _, err := c.WriteTo([]byte("who is there"), group); err != nil {
		t.Fatal(err)
	}
	if s, from := receive(t, listener); s != "who is there" || from.Addr().Unmap() != a.Addr {
		t.Errorf("%q from %v", s, from)
	}
}

func TestBehindNAT(t *testing.T) {
	n := New(t, 1)
	a, b, c := n.Host(t, "a"), n.NAT(t, "b"), n.Host(t, "c")
	ca, cb, cc := socket(t, a), socket(t, b), socket(t, c)
	send(t, ca, b, port16(cb.LocalAddr()), "nobody asked")
	eventually.True(t, "the NAT drops the packet", func() bool { return n.NATDrops() == 1 })
	send(t, cb, a, port16(ca.LocalAddr()), "from inside")
	s, from := receive(t, ca)
	if s != "from inside" || from.Addr().Unmap() != b.ExternalAddr || b.ExternalAddr == b.Addr || from.Port() == port16(cb.LocalAddr()) {
		t.Errorf("%q from %v", s, from)
	}
	send(t, ca, b, from.Port(), "answer")
	if s, at := receive(t, cb); s != "answer" || at.Addr().Unmap() != a.Addr {
		t.Errorf("%q from %v", s, at)
	}
	send(t, cc, b, from.Port(), "by a stranger")
	eventually.True(t, "the NAT drops the packet", func() bool { return n.NATDrops() == 2 })
	n.Rebind(b)
	send(t, cb, a, port16(ca.LocalAddr()), "again")
	if _, again := receive(t, ca); again.Port() == from.Port() {
		t.Error("the port is still the same")
	}

	// Outbound TCP works, but inbound TCP does not.
	l, err := a.Listen(0)
	assert.NoError(t, err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.RemoteAddr) })}
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	if got := httpGet(t, b, "http://"+l.Addr().String()); !strings.HasPrefix(got, b.ExternalAddr.String()+":") {
		t.Errorf("source address = %s", got)
	}
	if err := server.Close(); err != nil {
		t.Error(err)
	}
	<-served
	inside, err := b.Listen(0)
	assert.NoError(t, err)
	defer inside.Close()
	before := n.NATDrops()
	ctx, cancel := context.WithCancel(t.Context())
	dialed := make(chan error, 1)
	go func() {
		_, err := a.Dial(ctx, "tcp", netip.AddrPortFrom(b.ExternalAddr, port16(inside.Addr())).String())
		dialed <- err
	}()
	eventually.True(t, "the NAT drops the connection attempt", func() bool { return n.NATDrops() > before })
	cancel()
	if err := <-dialed; err == nil {
		t.Error("an inbound connection succeeded")
	}
}

// httpGet fetches a URL from a host.
func httpGet(t *testing.T, h *Host, url string) string {
	t.Helper()
	client := h.HTTP()
	defer client.CloseIdleConnections()
	q, err := http.NewRequestWithContext(waitContext(t), http.MethodGet, url, nil)
	assert.NoError(t, err)
	res, err := client.Do(q)
	assert.NoError(t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	assert.NoError(t, err)
	return string(body)
}

// TestPrograms starts a program on a host, suspends and resumes it, and checks that closing the
// network kills it.
func TestPrograms(t *testing.T) {
	n := New(t, 1)
	a, b := n.Host(t, "a"), n.Host(t, "b")
	self, err := os.Executable()
	assert.NoError(t, err)
	at := netip.AddrPortFrom(a.Addr, 8080).String()
	cmd := exec.Command(self, at)
	cmd.Env = append(os.Environ(), roleEnv+"=server")
	assert.NoError(t, a.Start(cmd))
	eventually.True(t, "the program listens", func() bool {
		c, err := b.Dial(t.Context(), "tcp", at)
		if err == nil {
			_ = c.Close()
		}
		return err == nil
	})
	got := httpGet(t, b, "http://"+at)
	if !strings.HasPrefix(got, b.Addr.String()) || !strings.Contains(got, fmt.Sprint("asks ", cmd.Process.Pid)) || !strings.Contains(got, a.Addr.String()+"/24") {
		t.Errorf("response = %q", got)
	}
	// An isolated program is still reachable from its own host.
	n.Isolate(a)
	if got := httpGet(t, a, "http://"+at); !strings.HasPrefix(got, a.Addr.String()) {
		t.Errorf("response = %q", got)
	}
	assert.NoError(t, cmd.Process.Signal(syscall.SIGSTOP))
	eventually.True(t, "the program is suspended", func() bool { return processState(cmd.Process.Pid) == "T" })
	answer := make(chan string, 1)
	go func() { answer <- httpGet(t, a, "http://"+at) }()
	select {
	case got := <-answer:
		t.Errorf("the suspended program responded with %q", got)
	case <-time.After(50 * time.Millisecond):
	}
	assert.NoError(t, cmd.Process.Signal(syscall.SIGCONT))
	if got := <-answer; got == "" {
		t.Error("the program did not resume")
	}
	assert.NoError(t, n.Close())
	if err := cmd.Wait(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("exit error = %v, want killed", err)
	}
	if err := a.Start(exec.Command("true")); !errors.Is(err, errClosed) {
		t.Errorf("Start on a closed host: %v", err)
	}
}

// processState returns a process's state as in proc(5), or "" if it does not exist.
func processState(pid int) string {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return ""
	}
	_, rest, _ := strings.Cut(string(text), ") ")
	return rest[:1]
}

// TestCloseReleasesNamespaces checks that the process holds only its own namespace after Close.
func TestCloseReleasesNamespaces(t *testing.T) {
	own, err := os.Readlink("/proc/self/ns/net")
	assert.NoError(t, err)
	n := New(t, 1)
	a := n.Host(t, "a")
	holdsOtherNamespace := func() bool {
		threads, err := os.ReadDir("/proc/self/task")
		assert.NoError(t, err)
		for _, f := range threads {
			in, err := os.Readlink("/proc/self/task/" + f.Name() + "/ns/net")
			if err == nil && in != own {
				return true
			} else if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ESRCH) {
				t.Fatal(err)
			}
		}
		files, err := os.ReadDir("/proc/self/fd")
		assert.NoError(t, err)
		for _, f := range files {
			if in, err := os.Readlink("/proc/self/fd/" + f.Name()); err == nil && strings.HasPrefix(in, "net:") {
				return true
			}
		}
		return false
	}
	if !holdsOtherNamespace() {
		t.Fatal("there is no namespace to look for")
	}
	assert.NoError(t, a.Do(func() {}))
	assert.NoError(t, n.Close())
	eventually.True(t, "all threads and files of the namespaces are gone", func() bool { return !holdsOtherNamespace() })
}

// TestKilledTestLeavesNothing checks that killing a test ends the programs on its hosts, and so
// their namespaces.
func TestKilledTestLeavesNothing(t *testing.T) {
	testenv.Root(t, "network namespaces", testenv.TUN)
	self, err := os.Executable()
	assert.NoError(t, err)
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), roleEnv+"=owner")
	stdout, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, cmd.Start())
	line, err := bufio.NewReader(stdout).ReadString('\n')
	pid, perr := strconv.Atoi(strings.TrimSpace(line))
	if err := errors.Join(err, perr); err != nil || processState(pid) == "" {
		t.Fatalf("output = %q (%v), process state = %q", line, err, processState(pid))
	}
	assert.NoError(t, cmd.Process.Kill())
	_ = cmd.Wait() // killed
	// The new parent may be slow to reap it.
	eventually.True(t, "the program in the host has ended", func() bool { s := processState(pid); return s == "" || s == "Z" || s == "X" })
}
