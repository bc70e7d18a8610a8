//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/sys/damage"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// dataImage holds the files of a data directory by their relative paths.
type dataImage map[string][]byte

func readDataImage(t *testing.T, dir string) dataImage {
	files, root := dataImage{}, os.DirFS(dir)
	assert.NoError(t, fs.WalkDir(root, ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() && name != "cluster/ballast" {
			files[name], err = fs.ReadFile(root, name)
		}
		return err
	}))
	return files
}

func (files dataImage) write(t *testing.T) (dir string) {
	dir = t.TempDir()
	for name, content := range files {
		assert.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700))
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return dir
}

// pickSector returns a sector that holds data, from a state file whose name has the given suffix.
func (files dataImage) pickSector(random *rand.Rand, suffix string) (name string, start, end int) {
	var names []string
	for name, content := range files {
		if dir := filepath.Dir(name); (dir == "." || dir == "cluster") && holdsData(content) && strings.HasSuffix(name, suffix) {
			names = append(names, name)
		}
	}
	if len(names) == 0 { // a clean stop leaves no WAL
		return files.pickSector(random, "")
	}
	slices.Sort(names)
	name = names[random.IntN(len(names))]
	content, size := files[name], []int{512, 4096}[random.IntN(2)]
	head := content[:min(len(content), 8192)] // headers and meta pages
	if random.IntN(5) == 0 && holdsData(head) {
		content = head
	}
	for {
		start = random.IntN(len(content)) / size * size
		if end = min(len(content), start+size); holdsData(content[start:end]) {
			return name, start, end
		}
	}
}

// holdsData is false for space that is only reserved, such as an empty journal.
func holdsData(content []byte) bool { return len(bytes.Trim(content, "\x00")) > 0 }

// damageFixture is a lone node with users, videos, recordings and cluster credentials.
type damageFixture struct {
	killed, stopped dataImage
	original        *fixtureNode
	id              string
	responses       []fixtureResponse
}

func newDamageFixture(t *testing.T) *damageFixture {
	dir, manifest := unpackFixture(t, releases[len(releases)-1])
	data := filepath.Join(dir, "data")
	f := startFixture(t, "", data, manifest.IDs)
	_, err := f.node.Shoal(waitContext(t), "cluster", "token")
	assert.NoError(t, err)
	f.call(fixtureUser, "POST /api/v1/videos/{upload}/comment-threads", `{"text": "The last change"}`)
	f.node.Kill()
	d := &damageFixture{killed: readDataImage(t, data), original: f}
	f = d.start(t, data)
	status, err := f.node.ClusterStatus(waitContext(t))
	assert.NoError(t, err)
	d.id = status.Node
	for _, r := range manifest.Responses {
		d.responses = append(d.responses, f.fetch(r.fixtureRequest))
	}
	f.node.Stop()
	d.stopped = readDataImage(t, data)
	return d
}

// start runs a node on a copy of the data. It reuses the logins, which must have survived too.
func (d *damageFixture) start(t *testing.T, data string) *fixtureNode {
	n := node.Start(t, node.Options{Data: data, Args: []string{"--public-url", "https://" + fixtureHost, "--cluster.name", "fixture"}})
	users := map[string]*node.Account{}
	for name, account := range d.original.users {
		users[name] = account.At(n)
	}
	return &fixtureNode{&site{T: t, Account: users["root"], node: n}, users, d.original.ids}
}

const outcomeRecovery = "recovery page"

// check starts a node on damaged data, and returns what it did.
func (d *damageFixture) check(t *testing.T, data string) (outcome string) {
	f := d.start(t, data)
	if res, page := f.request(http.MethodGet, fixtureRequest{Path: "/", Accept: "text/html"}); res.StatusCode == http.StatusServiceUnavailable {
		if outcome = outcomeRecovery; !bytes.Contains(page, []byte(`id="recovery"`)) {
			t.Errorf("the page is not the recovery page:\n%s", page)
		}
	} else {
		outcome = "whole without a repair"
		for _, want := range d.responses {
			got := f.fetch(want.fixtureRequest)
			if losses := jsonLosses("body", want.Body, got.Body); got.Status != want.Status || len(losses) > 0 {
				t.Errorf("%+v: status %d, want %d; %v", want.fixtureRequest, got.Status, want.Status, losses)
			}
		}
		if status, err := f.node.ClusterStatus(waitContext(t)); err != nil || status.Node != d.id {
			t.Errorf("node ID is %s (%v), want %s", status.Node, err, d.id)
		}
		f.call(fixtureUser, "POST /api/v1/videos/{upload}/comment-threads", `{"text": "After the damage"}`)
	}
	f.node.Stop()
	for _, r := range damage.Repairs(data) {
		outcome = fmt.Sprintf("%s repaired from %s", r.Part, r.Source)
	}
	after, recordings := readDataImage(t, data), 0
	for name, content := range d.killed {
		isList := strings.HasSuffix(name, ".restrictions") // a node replaces it with a newer one
		if strings.HasPrefix(name, "recordings/") && !isList && bytes.Equal(content, d.stopped[name]) {
			if recordings++; !bytes.Equal(content, after[name]) {
				t.Errorf("%s was lost or changed", name)
			}
		}
	}
	if recordings == 0 {
		t.Error("the fixture has no recordings")
	}
	return outcome
}

// TestDamagedSector overwrites one sector of a lone node's state files with zeros or garbage, after
// a clean stop or a kill. The node must serve all of its data, and keep its recordings.
func TestDamagedSector(t *testing.T) {
	parallel(t, testenv.Scale(10*time.Second, 3*time.Minute))
	d, seed, outcomes := newDamageFixture(t), testenv.Seed(t, 1), map[string]int{}
	for round := range testenv.Scale(8, 200) {
		random := rand.New(rand.NewPCG(seed, uint64(round)))
		files := []dataImage{d.killed, d.stopped}[round/4%2]
		name, start, end := files.pickSector(random, []string{"log.db", "state.db", "-wal", ""}[round%4])
		t.Run(fmt.Sprintf("%d %s %d-%d", round, filepath.Base(name), start, end), func(t *testing.T) {
			data, content, garbage := files.write(t), bytes.Clone(files[name]), random.IntN(2)
			for i := start; i < end; i++ {
				content[i] = byte(garbage * random.IntN(256))
			}
			assert.NoError(t, os.WriteFile(filepath.Join(data, name), content, 0o600))
			outcomes[d.check(t, data)]++
		})
	}
	t.Logf("outcomes: %v", outcomes)
	if outcomes[outcomeRecovery] > 0 {
		t.Error("the node asked for help, although every change was stored twice")
	}
	for _, lost := range [][]string{{"cluster"}, {"cluster/log.db", "cluster/state.db"}} {
		t.Run(fmt.Sprint("without ", lost), func(t *testing.T) {
			data := d.stopped.write(t)
			for _, name := range lost {
				assert.NoError(t, os.RemoveAll(filepath.Join(data, name)))
			}
			if got := d.check(t, data); got != outcomeRecovery {
				t.Errorf("outcome is %q, want the recovery page", got)
			}
		})
	}
}
