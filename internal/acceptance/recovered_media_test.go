//go:build linux

package acceptance

import (
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/smalldisk"
)

// diskSite is a node whose recordings are on a removable ext4 disk.
type diskSite struct {
	*site
	disk *smalldisk.Disk
}

// TestMediaRecovery loses access to recordings in several ways, and checks that they come back.
func TestMediaRecovery(t *testing.T) {
	parallel(t, time.Minute)
	if !smalldisk.Isolate(t) {
		return
	}
	for name, test := range map[string]func(*diskSite){
		"disk fails on air":    (*diskSite).testDiskFailure,
		"boot without disk":    (*diskSite).testBootWithoutDisk,
		"recording node away":  (*diskSite).testRecorderAway,
		"older backup":         (*diskSite).testOlderBackup,
		"backup taken on air":  (*diskSite).testBackupOnAir,
		"join with old disk":   (*diskSite).testJoinWithOldDisk,
		"promotion on air":     (*diskSite).testPromotionOnAir,
		"promotion in upgrade": (*diskSite).testPromotionInUpgrade,
		"deleted without disk": (*diskSite).testDeletedWithoutDisk,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, data := &diskSite{disk: smalldisk.NewDisk(t, 1<<30)}, t.TempDir()
			s.disk.Plug(filepath.Join(data, "recordings"))
			s.site = bootWithShortGrace(t, data)
			test(s)
		})
	}
}

func bootWithShortGrace(t *testing.T, data string) *site {
	return newSite(t, node.Options{Data: data, Args: []string{"--broadcast.grace", "1s"}})
}

func (s *diskSite) mountPoint() string { return filepath.Join(s.node.Data, "recordings") }

// onDisk returns the total duration of the recordings on the disk.
func (s *diskSite) onDisk() (total time.Duration) {
	dirs, _ := filepath.Glob(filepath.Join(s.mountPoint(), "[0-9a-f]*"))
	for _, dir := range dirs {
		if rec, err := recording.Open(dir); err == nil {
			total += rec.Summary().Duration
		}
	}
	return total
}

// record starts an encoder, and returns how much of its media has been synced to the disk.
func (s *diskSite) record(in ingestEndpoint) (synced time.Duration, stop func()) {
	before := s.onDisk()
	stop = transmit(s.T, in.address(), radioClip(s.T, "sine"), 4)
	s.waitFor("media on the disk", func() bool { synced = s.onDisk() - before; return synced >= 6*time.Second })
	if out, err := exec.Command("sync", "--file-system", s.mountPoint()).CombinedOutput(); err != nil {
		s.Fatalf("sync: %v\n%s", err, out)
	}
	return synced, stop
}

// recordReplay records a public one-time stream to its end.
func (s *diskSite) recordReplay() (video, time.Duration) {
	v, in := s.createLive("Concert", nil)
	synced, stop := s.record(in)
	stop()
	s.awaitVideo(v.UUID, "a replay", isReplay)
	return v, synced
}

// awaitFailure waits until a stream's broadcast has ended with an error and without a replay.
func (h *site) awaitFailure(stream string) {
	h.Helper()
	err := assert.Await(longContext(h.T), "the broadcast has failed", func() error {
		if all := h.sessions(stream); len(all) != 1 || all[0].Replay != nil || all[0].Error == nil {
			return fmt.Errorf("sessions: %+v", all)
		}
		return nil
	})
	assert.NoError(h, err)
}

// checkPublicReplay waits for a replay, and has ffmpeg decode an anonymous download of it.
func (h *site) checkPublicReplay(uuid string, atLeast time.Duration) {
	h.Helper()
	v, _ := h.awaitVideo(uuid, "a replay", isReplay)
	var file []byte
	h.waitFor("the download", func() bool {
		status, body, _ := h.node.Get(waitContext(h.T), v.StreamingPlaylists[0].Files[0].URL)
		file = body
		return status == http.StatusOK
	})
	const rate = 8000
	samples := encodeFile(h.T, "replay.raw", file, fmt.Sprint("-xerror -i FROM -f u8 -ac 1 -ar ", rate))
	if got := time.Duration(len(samples)) * time.Second / rate; got < atLeast-100*time.Millisecond {
		h.Errorf("the replay has %v of audio, want at least %v", got, atLeast)
	}
}

// checkPrivateVideos waits until the admin has the given number of playable videos, and checks their
// total duration and that visitors cannot see them.
func (h *site) checkPrivateVideos(count int, duration time.Duration) {
	h.Helper()
	var list struct {
		Data []struct {
			UUID     string
			Duration float64
		}
	}
	h.waitFor(fmt.Sprint(count, " videos"), func() bool {
		h.mustCall(http.MethodGet, "/api/v1/users/me/videos?isLive=false", nil, &list)
		return len(list.Data) == count
	})
	var seconds float64
	for _, v := range list.Data {
		seconds += v.Duration
		h.expectStatus(h.node.Anonymous(), http.StatusUnauthorized, http.MethodGet, "/api/v1/videos/"+v.UUID, nil)
	}
	if math.Abs(seconds-duration.Seconds()) > float64(count) {
		h.Errorf("the videos last %v s, want %v", seconds, duration)
	}
}

func (s *diskSite) testDiskFailure() {
	v, in := s.createLive("Concert", nil)
	synced, stop := s.record(in)
	s.disk.Fail()
	stop()
	s.awaitFailure(v.UUID)
	s.disk.Plug(s.mountPoint())
	s.checkPublicReplay(v.UUID, synced)
	s.node.Stop()
	bootWithShortGrace(s.T, s.node.Data).checkPublicReplay(v.UUID, synced)
}

func (s *diskSite) testBootWithoutDisk() {
	v, in := s.createLive("Concert", nil)
	synced, _ := s.record(in)
	s.node.Kill()
	s.disk.Unplug()
	s.site = bootWithShortGrace(s.T, s.node.Data)
	s.awaitFailure(v.UUID)
	s.node.Stop()
	s.disk.Plug(s.mountPoint())
	bootWithShortGrace(s.T, s.node.Data).checkPublicReplay(v.UUID, synced)
}

func (s *diskSite) testRecorderAway() {
	leader := bootWithShortGrace(s.T, s.TempDir())
	s.node.Join(waitContext(s.T), leader.node, "media")
	s.site = logInAsRoot(s.T, s.node)
	v, in := s.createLive("Concert", nil)
	in.URL = s.node.Server()
	synced, _ := s.record(in)
	s.node.Kill()
	// The leader was the standby. Without its copy, no reachable node has recorded the stream.
	leader.node.Kill()
	assert.NoError(s, os.RemoveAll(filepath.Join(leader.node.Data, "recordings")))
	leader = newSite(s.T, node.Options{Data: leader.node.Data, Args: []string{"--broadcast.grace", "1s", "--cluster.listen", leader.node.Cluster}})
	leader.awaitFailure(v.UUID)
	node.Start(s.T, node.Options{Data: s.node.Data, Args: []string{"--cluster.listen", s.node.Cluster}})
	leader.checkPublicReplay(v.UUID, synced)
}

func (s *diskSite) backUp() (file string) {
	file = filepath.Join(s.TempDir(), "shoal.backup")
	_, err := s.node.Shoal(waitContext(s.T), "backup", file)
	assert.NoError(s, err)
	return file
}

// replaceCard moves the disk to a new node, which is restored from the backup if there is one.
func (s *diskSite) replaceCard(backup string) {
	s.node.Stop()
	card := node.NeverStarted(s.T)
	if backup != "" {
		_, err := card.Shoal(waitContext(s.T), "restore", backup)
		assert.NoError(s, err)
	}
	s.disk.Plug(filepath.Join(card.Data, "recordings"))
	s.site = bootWithShortGrace(s.T, card.Data)
}

func (s *diskSite) testOlderBackup() {
	s.createLive("Earlier stream", nil)
	backup := s.backUp()
	s.recordReplay()
	saved := s.onDisk()
	_, in := s.createLive("Not to be saved", map[string]any{"saveReplay": false})
	s.record(in)
	s.replaceCard(backup)
	s.waitFor("the unsaved broadcast's deletion", func() bool { return s.onDisk() == saved })
	s.checkPrivateVideos(1, saved)
}

func (s *diskSite) testBackupOnAir() {
	v, in := s.createLive("Radio", map[string]any{"permanentLive": true})
	s.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/rollover", map[string]any{"minutes": 1}, nil)
	_, stop := s.record(in)
	backup := s.backUp()
	s.waitFor("a rollover", func() bool { return len(s.sessions(v.UUID)) > 1 })
	s.mustCall(http.MethodPut, "/api/v1/videos/"+v.UUID, map[string]any{"privacy": 3}, nil)
	stop()
	s.waitFor("the last replay", func() bool {
		return !slices.ContainsFunc(s.sessions(v.UUID), func(s session) bool { return s.Replay == nil })
	})
	count, recorded := len(s.sessions(v.UUID)), s.onDisk()
	s.replaceCard(backup)
	s.checkPrivateVideos(count, recorded)
}

func (s *diskSite) testJoinWithOldDisk() {
	s.recordReplay()
	recorded := s.onDisk()
	s.replaceCard("")
	leader := newSite(s.T, node.Options{})
	token, err := leader.node.Shoal(waitContext(s.T), "cluster", "token")
	assert.NoError(s, err)
	// The setup page sends this request.
	s.mustCall(http.MethodPost, "/api/v1/shoal/cluster/join", map[string]any{"token": strings.TrimSpace(token), "address": leader.node.Cluster}, nil)
	leader.checkPrivateVideos(1, recorded)
}

func (s *diskSite) testDeletedWithoutDisk() {
	s.createLive("Another stream", nil)
	v, _ := s.recordReplay()
	s.disk.Unplug()
	s.mustCall(http.MethodDelete, "/api/v1/videos/"+v.UUID, nil, nil)
	s.disk.Plug(s.mountPoint())
	s.waitFor("the deletion of the files", func() bool { return s.onDisk() == 0 })
	s.checkPrivateVideos(0, 0)
}

func (s *diskSite) testPromotionOnAir() { s.promoteOnAir(node.Start(s.T, node.Options{}), func() {}) }

// testPromotionInUpgrade must manage with the commands of the lost voter's release.
func (s *diskSite) testPromotionInUpgrade() {
	voter := node.Start(s.T, node.Options{Binary: lastRelease.binary(s.T)})
	status, err := voter.ClusterStatus(waitContext(s.T))
	assert.NoError(s.T, err)
	s.promoteOnAir(voter, func() {
		_, err := s.node.Shoal(longContext(s.T), "cluster", "remove", status.Node)
		assert.NoError(s.T, err)
	})
}

// promoteOnAir loses the only voter during a break. The one-time stream then continues with its key,
// but not before Go live.
func (s *diskSite) promoteOnAir(voter *node.Node, afterPromotion func()) {
	s.node.Join(longContext(s.T), voter, "media")
	s.site = logInAsRoot(s.T, s.node)
	v, in := s.createLive("Concert", map[string]any{"absenceTimeout": 600})
	in.URL = s.node.Server()
	_, stop := s.record(in)
	s.pause(v.UUID)
	stop()
	voter.Kill()
	assert.NoError(s.T, assert.Await(longContext(s.T), "the promotion", func() error { return s.node.PromoteAlone(longContext(s.T)) }))
	afterPromotion()
	s.site = logInAsRoot(s.T, s.node)
	s.checkPrivateVideos(1, s.onDisk())

	in.URL = s.node.Server()
	stop = transmit(s.T, in.address(), radioClip(s.T, "sine"), 1)
	s.awaitEvent(v.UUID, "a rehearsal", isRehearsing)
	s.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/release", nil, nil)
	stop()
	synced, stop := s.record(in)
	stop()
	s.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	s.checkPublicReplay(v.UUID, synced)
}
