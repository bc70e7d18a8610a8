//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"shoal/internal/network/rtmp"
	"shoal/internal/simulate/encoder"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// faultKinds is the number of different faults that injectFault supports.
const faultKinds = 6

// TestFaultsChaos injects faults into three nodes in random order: kills, suspensions, full and
// one-way partitions, and bad links. Every node has a writer and a viewer, and the encoder moves to
// the next node when it is disconnected. The cluster must recover fully.
func TestFaultsChaos(t *testing.T) {
	parallel(t, testenv.Scale(50*time.Second, 9*time.Minute))
	seed := testenv.Seed(t, 1)
	n := testnet.New(t, seed)
	a := startNetCluster(t, n, node.Options{Lives: []string{"stage"}, Replay: true}, n.Host(t, "n0"), n.Host(t, "n1"), n.Host(t, "n2"))
	link := testnet.Rule{Delay: 3 * time.Millisecond, Jitter: 2 * time.Millisecond}
	n.All(link)
	r := a.startFaultRun("stage")
	r.start = func(i int) { a.nodes[i] = a.start(i, a.restartOptions(i)) }
	stop := a.startRoamingEncoder(r)
	var all []*viewer
	for i := range a.nodes {
		all = append(all, r.watch(i))
	}
	a.awaitSequence("all viewers receive the stream", 30*time.Second, func(top uint64, _ string) bool { return top >= 2 }, all...)
	rng := rand.New(rand.NewPCG(seed, 1))
	for _, k := range rng.Perm(faultKinds * testenv.Scale(1, 10)) {
		a.injectFault(r, k%faultKinds, rng, link)
		pause(t.Context(), time.Duration(rng.IntN(3000))*time.Millisecond)
		if t.Failed() {
			break
		}
	}
	r.awaitConverged()
	top, _, _ := all[0].progress()
	a.awaitSequence("the stream continues for all viewers", 40*time.Second, func(now uint64, _ string) bool { return now >= top+3 }, all...)
	stop()
	r.finish()
	if t.Failed() {
		for _, i := range a.running() {
			t.Logf("log of n%d:\n%s", i, a.nodes[i].Log())
		}
	}
}

// injectFault injects one fault for a few seconds and then removes it.
func (a *netCluster) injectFault(r *faultRun, kind int, rng *rand.Rand, link testnet.Rule) {
	i := rng.IntN(len(a.nodes))
	j := (i + 1 + rng.IntN(len(a.nodes)-1)) % len(a.nodes)
	duration := time.Second + time.Duration(rng.IntN(testenv.Scale(3000, 5000)))*time.Millisecond
	what := ""
	heal := func() {}
	switch kind {
	case 0:
		i = rng.IntN(len(a.nodes) - 1) // spare the last node, whose resource usage is checked
		what = fmt.Sprintf("n%d is killed", i)
		r.kill(i)
		heal = func() { r.restart(i) }
	case 1:
		what = fmt.Sprintf("n%d is suspended", i)
		a.nodes[i].Signal(syscall.SIGSTOP)
		heal = func() { a.nodes[i].Signal(syscall.SIGCONT) }
	case 2:
		what = fmt.Sprintf("n%d is isolated", i)
		a.net.Isolate(a.hosts[i])
		heal = a.net.Heal
	case 3:
		what = fmt.Sprintf("n%d receives nothing from n%d", i, j)
		a.net.Cut(a.hosts[j], a.hosts[i])
		heal = a.net.Heal
	case 4:
		what = "all links drop a fifth of the packets and duplicate some"
		bad := link
		bad.Loss, bad.Duplicate, bad.Jitter = 0.2, 0.05, 30*time.Millisecond
		a.net.All(bad)
		heal = func() { a.net.All(link) }
	case 5:
		what = fmt.Sprintf("n%d and n%d have 300 kbit/s", i, j)
		slow := link
		slow.Rate = 300_000
		a.net.SetBetween(a.hosts[i], a.hosts[j], slow)
		heal = func() { a.net.All(link) }
	}
	a.t.Logf("%s for %v", what, duration)
	pause(a.t.Context(), duration)
	heal()
}

// startRoamingEncoder starts an encoder that tries the next node whenever it is refused or
// disconnected. stop ends it cleanly.
func (a *netCluster) startRoamingEncoder(r *faultRun) (stop func()) {
	ctx, cancel := context.WithCancel(a.t.Context())
	done := make(chan struct{})
	source := clip(a.t, "25")
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil; i = (i + 1) % len(a.hosts) {
			n := r.at[i].Load()
			if n == nil {
				continue
			}
			p := &encoder.Publisher{
				URL: "rtmp://" + n.RTMP + "/live/" + a.keys[r.live], Source: source.Loop(),
				Client: rtmp.Options{Timeout: 3 * time.Second, WriteTimeout: 3 * time.Second},
			}
			_ = a.hosts[i].Do(func() { _ = p.Run(ctx) }) // disconnections are expected
			pause(ctx, 500*time.Millisecond)
		}
	}()
	stop = func() { cancel(); <-done }
	a.t.Cleanup(stop)
	return stop
}
