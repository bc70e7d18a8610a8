//go:build linux

package acceptance

import (
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"shoal/internal/network/rtmp"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// cutPower turns all nodes off for a while. It returns a function that waits until they have started.
func (c *ethernetCluster) cutPower(length time.Duration) (started func()) {
	for _, h := range c.hosts {
		c.lan.Unplug(h)
	}
	for i := range c.nodes {
		c.kill(i)
	}
	time.Sleep(length)
	for i, h := range c.hosts { // the old kernel state would still end the connections
		c.hosts[i] = c.lan.Replace(h)
	}
	var wg sync.WaitGroup
	for i := range c.nodes {
		wg.Go(func() { c.start(i) })
	}
	return wg.Wait
}

// TestFloatingIPResetsEncoder uses an encoder that sends nothing, not even keep-alive probes, so
// that only the node can end its connection.
func TestFloatingIPResetsEncoder(t *testing.T) {
	parallel(t, 10*time.Second)
	c := newEthernetCluster(t, 1, node.Options{Lives: []string{"stage"}, Args: []string{
		"--cluster.virtual-ip", floatingAddr.String(), "--ingest.idle-timeout", "10m", "--log.level", "debug",
	}})
	c.awaitFloatingIP(time.Now())
	var encoder *rtmp.Client
	var err error
	if failed := c.client.Do(func() {
		encoder, err = rtmp.Dial(waitContext(t), floatingServer+"/"+c.keys["stage"], rtmp.Options{Dialer: &net.Dialer{KeepAlive: -1}})
	}); failed != nil || err != nil {
		t.Fatal(failed, err)
	}
	defer encoder.Abort() //nolint:errcheck // it has been reset
	if _, err := c.nodes[0].AwaitLog(c.within(time.Minute), "floating IP's encoders replicated"); err != nil {
		t.Fatal(err)
	}
	c.cutPower(0)()
	c.awaitFloatingIP(time.Now())
	answered := time.Now()
	select {
	case <-encoder.Done():
		testenv.Within(t, "the reset", time.Since(answered), time.Second)
	case <-c.within(time.Minute).Done():
		t.Fatal("the encoder's connection was not reset")
	}
}

// TestFloatingIPPowerCut measures how soon a viewer resumes after all nodes were off for 10 s.
// ffmpeg has no timeout.
//
//shoal:test delivery
func TestFloatingIPPowerCut(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	parallelHeavy(t, time.Minute)
	c := newEthernetCluster(t, 3, node.Options{Lives: []string{"stage"}, Replay: true})
	c.setFloatingIP(floatingAddr.String())
	c.holder(0, 1, 2)
	stop := c.encodeInLoop("flv", floatingServer+"/"+c.keys["stage"])
	c.awaitMedia()
	page := c.openViewer()

	cut := time.Now()
	started := c.cutPower(10 * time.Second)
	defer started()
	// The buffer has run out, so any progress from here on is new media.
	page.Do(`meter.steady = 0`)
	answered := cut.Add(c.awaitFloatingIP(cut))
	c.await(c.within(time.Minute), "the playlist has media", func() error {
		playlist, err := c.fetch(floatingOrigin+"/static/streaming-playlists/hls/"+c.id("stage")+"/main.m3u8", 5*time.Second)
		if !segmentName.MatchString(playlist) {
			return fmt.Errorf("the playlist has no segments (%v)", err)
		}
		return nil
	})
	listed := time.Since(answered)
	page.Wait(waitTimeout, `meter.steady > 0`)
	resumed := time.Since(answered)
	t.Logf("%s: the address answered %v after the cut; after that, media was listed in %v and the viewer resumed in %v",
		answered.Format("15:04:05.000"), answered.Sub(cut).Round(time.Millisecond), listed.Round(time.Millisecond), resumed.Round(time.Millisecond))
	testenv.Within(t, "the viewer's return", resumed, 4*time.Second)
	page.Wait(waitTimeout, `meter.steady > 4000`)
	started()
	c.endWithOneReplay(stop)
}
