package backup

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster"
	"shoal/cluster/fsm"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// write is a command that adds the next row.
type write struct{ Text string }

func (write) Kind() string { return "diary.line.write/1" }

func (w write) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`INSERT INTO line (text) VALUES (?)`, w.Text); err != nil {
		return nil, err
	}
	var n int64
	err := tx.QueryRow(`SELECT max(id) FROM line`).Scan(&n)
	return n, err
}

func registry() *state.Registry {
	r := state.NewRegistry()
	r.AddSchema(state.Schema{Package: "diary", Steps: []string{`CREATE TABLE line (id INTEGER PRIMARY KEY, text TEXT NOT NULL) STRICT`}})
	r.Add(write{})
	members.Register(r)
	return r
}

func waitContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// start runs a node until stop is called or the test ends.
func start(t *testing.T, data string) (n *cluster.Node, stop func()) {
	t.Helper()
	n, err := cluster.Open(cluster.Config{Data: data}, registry(), slog.New(slog.DiscardHandler), nil)
	assert.NoError(t, err)
	stop = func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	}
	t.Cleanup(stop)
	assert.NoError(t, n.Ready(waitContext(t)))
	return n, stop
}

func writeLine(t *testing.T, n *cluster.Node, text string) int64 {
	t.Helper()
	at, err := state.Do[int64](waitContext(t), n, write{text})
	assert.NoError(t, err)
	return at
}

// readLines returns the rows' texts in order.
func readLines(t *testing.T, n *cluster.Node) (all []string) {
	t.Helper()
	ctx := waitContext(t)
	err := n.Read(ctx, func(q state.Querier) error {
		all = nil
		rows, err := q.QueryContext(ctx, `SELECT text FROM line ORDER BY id`)
		if err != nil {
			return err
		}
		defer func() { _ = rows.Close() }()
		for rows.Next() {
			var s string
			if err := rows.Scan(&s); err != nil {
				return err
			}
			all = append(all, s)
		}
		return rows.Err()
	})
	assert.NoError(t, err)
	return all
}

// foundCluster founds a cluster on n, creates a join token, and returns the backup source.
func foundCluster(t *testing.T, n *cluster.Node, data string) Source {
	t.Helper()
	creds, err := join.Open(filepath.Join(data, "cluster"))
	assert.NoError(t, err)
	s := join.NewServer(members.New(n, n), creds, n.Generation, slog.New(slog.DiscardHandler))
	assert.NoError(t, s.CreateCluster(waitContext(t), members.Node{ID: n.Status().ID, Name: "old"}))
	_, _, err = s.Token(waitContext(t), members.Media, time.Hour, 3)
	assert.NoError(t, err)
	have, _ := creds.Have()
	return Source{
		Cluster: have.Cluster, Generation: n.Generation(), Program: "v1", Now: time.Now(), State: n.WriteCopy, Secret: have.Secret,
		Recordings: fstest.MapFS{
			"one/index":   {Data: []byte("the index")},
			"one/run.mp4": {Data: bytes.Repeat([]byte("media"), 300_000)},
			"two/index":   {Data: []byte{}},
		},
	}
}

func target(data string) Target {
	return Target{Data: data, Recordings: "recordings", Registry: registry(), Self: members.Node{Name: "new"}}
}

// TestBackupWhileWriting backs up a node during writes and restores the backup to another node.
func TestBackupWhileWriting(t *testing.T) {
	data := t.TempDir()
	n, stop := start(t, data)
	source := foundCluster(t, n, data)
	source.Include = true
	var acknowledged atomic.Int64
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	written := make(chan struct{}, 1)
	go func() {
		for i := 0; ; i++ {
			if ctx.Err() != nil {
				done <- nil
				return
			}
			if _, err := n.Propose(context.Background(), write{fmt.Sprint("line ", i)}); err != nil {
				done <- err
				return
			}
			acknowledged.Add(1)
			select {
			case written <- struct{}{}:
			default:
			}
		}
	}()
	for range 20 {
		<-written
	}
	before := acknowledged.Load()
	var file bytes.Buffer
	made, err := Write(t.Context(), &file, source)
	assert.NoError(t, err)
	for range 20 { // the node still accepts writes
		<-written
	}
	cancel()
	assert.NoError(t, <-done)
	if checked, err := Check(t.Context(), bytes.NewReader(file.Bytes())); err != nil || fmt.Sprint(checked) != fmt.Sprint(made) {
		t.Errorf("made %+v\nread %+v (%v)", made, checked, err)
	}
	if made.Index == 0 || made.State == 0 || !made.Secret || len(made.Recordings) != 3 || made.Included != 3 || made.Media != 1_500_009 {
		t.Errorf("%+v", made)
	}

	folder := filepath.Join(t.TempDir(), "fresh")
	var adopted []members.Node
	to := target(folder)
	to.Adopt = func(ctx context.Context, p state.Proposer, r state.Reader, gone []members.Node) error {
		adopted = gone
		_, err := p.Propose(ctx, write{"adopted"})
		return err
	}
	restored, err := Restore(t.Context(), bytes.NewReader(file.Bytes()), to)
	assert.NoError(t, err)
	if restored.Generation != 1 || restored.Node == n.Status().ID || restored.Index != made.Index || len(adopted) != 1 || adopted[0].Name != "old" || fmt.Sprint(adopted) != fmt.Sprint(restored.Gone) {
		t.Errorf("%+v, adopted %+v", restored, adopted)
	}
	all := names(t, folder)
	if want := "cluster lock recordings"; all != want {
		t.Errorf("the folder has %q, want %q", all, want)
	}
	if got, err := os.ReadFile(filepath.Join(folder, "recordings", "one", "run.mp4")); err != nil || !bytes.Equal(got, source.Recordings.(fstest.MapFS)["one/run.mp4"].Data) {
		t.Errorf("a recording has %d bytes (%v)", len(got), err)
	}

	for round := range 2 { // start and restart
		m, stop := start(t, folder)
		rows := readLines(t, m)
		if i := slices.Index(rows, "adopted"); int64(i) < before || round == 1 && len(rows) != i+2 {
			t.Errorf("%d lines were acknowledged before the backup, but only %d were restored", before, i)
		} else {
			for k, text := range rows[:i] {
				if text != fmt.Sprint("line ", k) {
					t.Fatalf("line %d is %q", k, text)
				}
			}
		}
		if round == 0 {
			writeLine(t, m, "after")
		}
		if s := m.Status(); s.ID != restored.Node || s.Leader != s.ID || s.Generation != 1 || len(s.Servers) != 1 {
			t.Errorf("%+v", s)
		}
		checkSoleMember(t, m, folder, restored.Node, source.Cluster)
		stop()
	}
	// The original node is unchanged.
	stop()
	old, _ := start(t, data)
	if got := int64(len(readLines(t, old))); got != acknowledged.Load() {
		t.Errorf("the old node has %d lines of %d", got, acknowledged.Load())
	}
}

// checkSoleMember checks that a node is its cluster's only member, has its own credentials, and can
// admit others.
func checkSoleMember(t *testing.T, n *cluster.Node, data, id, name string) {
	t.Helper()
	m := members.New(n, n)
	all, err := m.Nodes(waitContext(t))
	if err != nil || len(all) != 1 || all[0].ID != id || all[0].Name != "new" || all[0].Role != members.Media {
		t.Errorf("the members are %+v (%v)", all, err)
	}
	if tokens, err := m.Tokens(waitContext(t), time.Unix(0, 0)); err != nil || len(tokens) > 0 {
		t.Errorf("tokens are left: %+v (%v)", tokens, err)
	}
	creds, err := join.Open(filepath.Join(data, "cluster"))
	assert.NoError(t, err)
	have, ok := creds.Have()
	if !ok || have.Cluster != name || have.Joined || have.Generation != 1 {
		t.Errorf("the credentials are %+v", have)
	}
	leaf, err := creds.Certificate()
	assert.NoError(t, err)
	if _, err := leaf.Leaf.Verify(x509.VerifyOptions{Roots: creds.Roots(), CurrentTime: creds.Now()}); err != nil || leaf.Leaf.URIs[0].String() != "shoal://node/"+id {
		t.Errorf("the certificate is for %v (%v)", leaf.Leaf.URIs, err)
	}
	server := join.NewServer(m, creds, n.Generation, slog.New(slog.DiscardHandler))
	if err := server.RenewSelf(waitContext(t), id); err != nil {
		t.Errorf("the restored CA cannot sign: %v", err)
	}
}

func names(t *testing.T, folder string) string {
	t.Helper()
	all, err := os.ReadDir(folder)
	assert.NoError(t, err)
	var list []string
	for _, f := range all {
		list = append(list, f.Name())
	}
	return strings.Join(list, " ")
}

// newBackup returns a backup of a clustered or a standalone node.
func newBackup(t *testing.T, clustered, include bool) []byte {
	t.Helper()
	data := t.TempDir()
	n, _ := start(t, data)
	writeLine(t, n, "one")
	s := Source{Program: "v1", Now: time.Now(), State: n.WriteCopy}
	if clustered {
		s = foundCluster(t, n, data)
	}
	s.Include = include
	var b bytes.Buffer
	_, err := Write(t.Context(), &b, s)
	assert.NoError(t, err)
	return b.Bytes()
}

func TestStandaloneBackup(t *testing.T) {
	folder := t.TempDir()
	restored, err := Restore(t.Context(), bytes.NewReader(newBackup(t, false, false)), target(folder))
	if err != nil || restored.Secret || len(restored.Recordings) > 0 || len(restored.Gone) > 0 {
		t.Fatalf("%+v, %v", restored, err)
	}
	n, _ := start(t, folder)
	if got := readLines(t, n); !slices.Equal(got, []string{"one"}) {
		t.Errorf("lines = %q", got)
	}
	if writeLine(t, n, "two") != 2 {
		t.Error("row numbers do not continue after the restore")
	}
}

// TestRecordingsAreListedOnly checks that recordings are included only on request.
func TestRecordingsAreListedOnly(t *testing.T) {
	folder := t.TempDir()
	restored, err := Restore(t.Context(), bytes.NewReader(newBackup(t, true, false)), target(folder))
	if err != nil || restored.Included != 0 || len(restored.Recordings) != 3 || restored.Recordings[1] != (Recording{"one/run.mp4", 1_500_000}) {
		t.Fatalf("%+v, %v", restored, err)
	}
	if got := names(t, folder); got != "cluster lock" {
		t.Errorf("the folder has %q", got)
	}
	// A restore can also skip them.
	folder = t.TempDir()
	to := target(folder)
	to.Recordings = ""
	if restored, err = Restore(t.Context(), bytes.NewReader(newBackup(t, true, true)), to); err != nil || restored.Included != 3 {
		t.Fatalf("%+v, %v", restored, err)
	}
	if got := names(t, folder); got != "cluster lock" {
		t.Errorf("the folder has %q", got)
	}
}

// TestDamage checks that corrupt and truncated backups are refused with a readable error and leave
// no files.
func TestDamage(t *testing.T) {
	whole := newBackup(t, true, false)
	refused := func(b []byte, what string) {
		t.Helper()
		_, err := Check(t.Context(), bytes.NewReader(b))
		if !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotBackup) {
			t.Errorf("%s: %v", what, err)
		}
	}
	step := len(whole)/150 + 1
	for i := 0; i < len(whole); i += step {
		refused(whole[:i], fmt.Sprintf("cut off at %d of %d", i, len(whole)))
		b := slices.Clone(whole)
		b[i] ^= 0x10
		refused(b, fmt.Sprintf("a bit of byte %d of %d", i, len(whole)))
	}
	refused(whole[:len(whole)-1], "cut off at the end")
	refused(append(slices.Clone(whole), 0), "with trailing data")
	for what, b := range map[string][]byte{"cut off": whole[:len(whole)/2], "a bit": flipped(whole, len(whole)/2), "nothing": nil, "another file": []byte("PK\x03\x04 and so on")} {
		folder := t.TempDir()
		_, err := Restore(t.Context(), bytes.NewReader(b), target(folder))
		if err == nil || !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotBackup) {
			t.Errorf("%s: %v", what, err)
		}
		if got := names(t, folder); got != "lock" {
			t.Errorf("%s: the folder has %q", what, got)
		}
		// The restore can be retried.
		if _, err := Restore(t.Context(), bytes.NewReader(whole), target(folder)); err != nil {
			t.Errorf("%s: again: %v", what, err)
		}
	}
}

func flipped(b []byte, at int) []byte {
	b = slices.Clone(b)
	b[at] ^= 1
	return b
}

// TestInvalidDatabase restores a backup with valid checksums around an invalid database.
func TestInvalidDatabase(t *testing.T) {
	for what, content := range map[string]string{"nothing": "", "text": strings.Repeat("no database ", 1000)} {
		var b bytes.Buffer
		_, err := Write(t.Context(), &b, Source{Now: time.Now(), State: func(w io.Writer) (uint64, error) {
			_, err := io.WriteString(w, content)
			return 7, err
		}})
		assert.NoError(t, err)
		folder := t.TempDir()
		if _, err := Restore(t.Context(), &b, target(folder)); !errors.Is(err, fsm.ErrDamaged) {
			t.Errorf("%s: %v", what, err)
		}
		if got := names(t, folder); got != "lock" {
			t.Errorf("%s: the folder has %q", what, got)
		}
	}
}

// TestWithoutTheSecret checks that a backup is refused if its CA cannot be unsealed.
func TestWithoutTheSecret(t *testing.T) {
	data := t.TempDir()
	n, _ := start(t, data)
	s := foundCluster(t, n, data)
	for what, secret := range map[string][]byte{"none": nil, "another's": bytes.Repeat([]byte{1}, 32)} {
		s.Secret = secret
		var b bytes.Buffer
		_, err := Write(t.Context(), &b, s)
		assert.NoError(t, err)
		folder := t.TempDir()
		if _, err := Restore(t.Context(), &b, target(folder)); err == nil || !strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v", what, err)
		}
		if got := names(t, folder); got != "lock" {
			t.Errorf("%s: the folder has %q", what, got)
		}
	}
}

func TestRestoreRequiresEmptyFolder(t *testing.T) {
	whole := newBackup(t, false, false)
	folder := t.TempDir()
	assert.NoError(t, os.WriteFile(filepath.Join(folder, "shoal.yaml"), []byte("log: {}\n"), 0o600))
	if _, err := Restore(t.Context(), bytes.NewReader(whole), target(folder)); !errors.Is(err, ErrNotEmpty) || !strings.Contains(err.Error(), "shoal.yaml") {
		t.Errorf("got %v", err)
	}
	// Leftovers of an interrupted restore are ignored.
	folder = t.TempDir()
	assert.NoError(t, os.MkdirAll(filepath.Join(folder, stagingDir, "cluster"), 0o700))
	if _, err := Restore(t.Context(), bytes.NewReader(whole), target(folder)); err != nil {
		t.Error(err)
	}
	// A second restore is refused.
	if _, err := Restore(t.Context(), bytes.NewReader(whole), target(folder)); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("got %v", err)
	}
	n, _ := start(t, folder)
	if got := readLines(t, n); len(got) != 1 {
		t.Errorf("lines = %q", got)
	}
}

// TestWriteFails checks that a failed backup reports its cause and leaves no valid output.
func TestWriteFails(t *testing.T) {
	broken := errors.New("broken")
	for what, s := range map[string]Source{
		"the state":  {State: func(io.Writer) (uint64, error) { return 0, broken }},
		"the reader": {State: func(io.Writer) (uint64, error) { return 1, nil }, Recordings: brokenFS{}, Include: true},
	} {
		var b bytes.Buffer
		if _, err := Write(t.Context(), &b, s); !errors.Is(err, broken) && !errors.Is(err, os.ErrPermission) {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := Check(t.Context(), &b); !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotBackup) {
			t.Errorf("%s: %v", what, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Write(ctx, io.Discard, Source{State: func(io.Writer) (uint64, error) { return 1, nil }}); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled context: %v", err)
	}
}
