package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"shoal/cluster"
	"shoal/cluster/ca"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/session"
	"shoal/cluster/state"
)

// ErrNotEmpty says that the folder to restore into has something in it.
var ErrNotEmpty = errors.New("restore requires an empty data directory")

// Target is what a backup becomes.
type Target struct {
	// Data is the data folder: it is made, or is empty.
	Data string
	// Recordings and Pictures are the folders in Data that these belong into, with slashes; "" leaves them out.
	Recordings, Pictures string
	// Registry has all commands and schemas, as for cluster.Open.
	Registry *state.Registry
	// Self is what the node says of itself among the members; its ID is made here.
	Self members.Node
	// Adopt changes more of the state than who is a member, before anybody uses it: gone are the nodes of the old cluster. May
	// be nil.
	Adopt func(ctx context.Context, p state.Proposer, r state.Reader, gone []members.Node) error
	Log   *slog.Logger
}

// Restored is what has become of a backup.
type Restored struct {
	Summary
	Node       string // the new node's ID
	Generation uint64 // that of the new cluster
	Gone       []members.Node
}

// staging is the folder in which all is made before it is moved to where a node would find it.
const staging = "restoring"

// Restore makes a new cluster of one node out of a backup. Nodes of the old one are no members any more, and its tokens let
// nobody in. Errors are ErrNotEmpty, those of Check, of fsm (the state is damaged, or too new for this program), and those of
// the file system; what was begun is removed then, so that it can be tried again.
func Restore(ctx context.Context, from io.Reader, t Target) (done Restored, err error) {
	if err := os.MkdirAll(t.Data, 0o700); err != nil {
		return done, fmt.Errorf("restore backup: %w", err)
	}
	unlock, err := session.Lock(t.Data)
	if err != nil {
		return done, err
	}
	defer unlock()
	if err := empty(t.Data); err != nil {
		return done, err
	}
	stage := filepath.Join(t.Data, staging)
	// What is there is what a process before this one has not finished.
	if err := errors.Join(os.RemoveAll(stage), os.Mkdir(stage, 0o700)); err != nil {
		return done, fmt.Errorf("restore backup: %w", err)
	}
	defer func() {
		if rerr := os.RemoveAll(stage); rerr != nil {
			err = errors.Join(err, fmt.Errorf("restore backup: %w", rerr))
		}
	}()
	u := unpacker{stage: stage, media: t.Recordings != "", pictures: t.Pictures != ""}
	if done.Summary, err = read(ctx, from, u.open); err != nil {
		return done, err
	}
	done.Generation = done.Header.Generation + 1
	if done.Node, _, err = cluster.Restore(stage, filepath.Join(stage, stateFile), done.Generation, t.Registry); err != nil {
		return done, err
	}
	if done.Gone, err = t.settle(ctx, stage, done, u.secret.Bytes()); err != nil {
		return done, err
	}
	return done, t.move(stage)
}

// empty says whether a folder has nothing of a node's in it. A new file system has lost+found.
func empty(folder string) error {
	all, err := os.ReadDir(folder)
	if err != nil {
		return fmt.Errorf("restore backup: %w", err)
	}
	for _, f := range all {
		switch f.Name() {
		case "lost+found", "lock", staging:
		default:
			return fmt.Errorf("%w; %s contains %s. Stop the node and move its contents, or choose another directory with --data", ErrNotEmpty, folder, f.Name())
		}
	}
	return nil
}

// The names in the staging folder.
const (
	stateFile     = "state.copy"
	mediaFolder   = "media"
	pictureFolder = "pictures"
)

// unpacker puts a backup's sections into files.
type unpacker struct {
	stage           string
	media, pictures bool // they are wanted
	secret          secret
}

func (u *unpacker) open(s section) (io.WriteCloser, error) {
	var path string
	switch s.What {
	case secretSection:
		return &u.secret, nil
	case stateSection:
		path = filepath.Join(u.stage, stateFile)
	default:
		folder, wanted := mediaFolder, u.media
		if s.What == pictureSection {
			folder, wanted = pictureFolder, u.pictures
		}
		if !wanted {
			return discard{}, nil
		}
		path = filepath.Join(u.stage, folder, filepath.FromSlash(s.Name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, fmt.Errorf("restore backup: %w", err)
		}
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil, damaged("duplicate entry %s", s.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("restore backup: %w", err)
	}
	if s.What == pictureSection {
		return f, nil // there may be very many: move has the disk write them all
	}
	return synced{f}, nil
}

// synced is on the disk when it is closed.
type synced struct{ *os.File }

// Close closes it.
func (s synced) Close() error { return errors.Join(s.Sync(), s.File.Close()) }

// longestSecret bounds a cluster's secret, in bytes.
const longestSecret = 4 << 10

// secret takes a cluster's.
type secret struct{ bytes.Buffer }

// Write takes a piece.
func (s *secret) Write(p []byte) (int, error) {
	if s.Len()+len(p) > longestSecret {
		return 0, damaged("cluster secret is too large")
	}
	return s.Buffer.Write(p)
}

// Close has nothing to close.
func (*secret) Close() error { return nil }

// settle starts the node for a moment, and makes it the only one of its cluster.
func (t Target) settle(ctx context.Context, stage string, done Restored, secret []byte) (gone []members.Node, err error) {
	log := t.Log
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	n, err := cluster.Open(cluster.Config{Data: stage}, t.Registry, log, nil)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	ctx = cluster.WaitForDisk(ctx)
	if err := n.Ready(ctx); err != nil {
		return nil, err
	}
	m := members.New(n, n)
	if gone, err = m.Nodes(ctx); err != nil {
		return nil, err
	}
	for _, old := range gone {
		if err := m.Remove(ctx, old.ID); err != nil {
			return nil, fmt.Errorf("remove node %s from the cluster: %w", old.ID, err)
		}
	}
	// They may have kept the state from going on to what this program knows.
	if err := n.Raise(ctx); err != nil {
		return nil, err
	}
	tokens, err := m.Tokens(ctx, time.Unix(0, 0))
	if err != nil {
		return nil, err
	}
	for _, k := range tokens {
		if err := m.RevokeToken(ctx, k.ID); err != nil {
			return nil, fmt.Errorf("revoke join token: %w", err)
		}
	}
	if t.Adopt != nil {
		if err := t.Adopt(ctx, n, n, gone); err != nil {
			return nil, err
		}
	}
	a, ok, err := m.Authority(ctx)
	switch {
	case err != nil:
		return nil, err
	case ok && len(secret) == 0:
		return nil, damaged("missing the secret that decrypts the cluster CA key")
	case ok:
		err = t.enter(ctx, m, a, filepath.Join(stage, "cluster"), done, secret)
	}
	return gone, err
}

// enter makes the node a member, with credentials of its own.
func (t Target) enter(ctx context.Context, m *members.Members, a members.Authority, folder string, done Restored, secret []byte) error {
	authority, err := ca.Open(a.Certificate, a.Sealed, secret)
	if err != nil {
		return err
	}
	store, err := join.Open(folder)
	if err != nil {
		return err
	}
	c := join.Credentials{
		Cluster: a.Cluster, Generation: done.Generation, Now: later(store.Now(), done.Made),
		Authority: a.Certificate, Secret: secret,
	}
	var csr []byte
	if c.Key, csr, err = ca.Request(); err != nil {
		return err
	}
	request, err := ca.RequestKey(csr)
	if err != nil {
		return err
	}
	if c.Leaf, err = authority.Issue(csr, done.Node, c.Now); err != nil {
		return err
	}
	if err := store.Save(c); err != nil {
		return err
	}
	self := t.Self
	self.ID, self.Name = done.Node, cmp.Or(self.Name, done.Node[:8])
	k := ca.NewToken(ca.Digest(authority.Certificate))
	if _, err := m.CreateToken(ctx, k.ID, k.Key(), members.Media, time.Hour, 1); err != nil {
		return fmt.Errorf("register node as a cluster member: %w", err)
	}
	if err := m.Admit(ctx, k.ID, k.Key(), request, self); err != nil {
		return fmt.Errorf("register node as a cluster member: %w", err)
	}
	if err := m.Update(ctx, self); err != nil { // it is there already
		return fmt.Errorf("register node as a cluster member: %w", err)
	}
	return nil
}

// later is the later of two times: a board without a clock learns at least when the backup was made.
func later(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// move puts all where a node finds it. The folder cluster comes last: it is what makes a node of a folder.
func (t Target) move(stage string) error {
	for staged, folder := range map[string]string{mediaFolder: t.Recordings, pictureFolder: t.Pictures} {
		from, into := filepath.Join(stage, staged), filepath.Join(t.Data, filepath.FromSlash(folder))
		if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(into), 0o700), os.Rename(from, into)); err != nil {
			return fmt.Errorf("restore %s: %w", folder, err)
		}
	}
	if err := sync(t.Data); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(stage, "cluster"), filepath.Join(t.Data, "cluster")); err != nil {
		return fmt.Errorf("restore backup: %w", err)
	}
	return sync(t.Data)
}

// sync makes all of a folder's file system durable: what was made has more folders than is worth visiting.
func sync(folder string) error {
	f, err := os.Open(folder)
	if err == nil {
		err = errors.Join(unix.Syncfs(int(f.Fd())), f.Close())
	}
	if err != nil {
		return fmt.Errorf("sync %s: %w", folder, err)
	}
	return nil
}
