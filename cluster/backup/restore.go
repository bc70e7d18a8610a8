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

	"shoal/cluster"
	"shoal/cluster/ca"
	"shoal/cluster/join"
	"shoal/cluster/members"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/internal/sys/diskio"
	"shoal/internal/sys/effect/precondition"
)

// ErrNotEmpty means that the directory to restore into is not empty.
var ErrNotEmpty = errors.New("restore requires an empty data directory")

// Target describes the node that Restore creates.
type Target struct {
	// Data is the data directory. It is created if necessary, and must be empty except for the
	// recordings directory, whose contents are kept.
	Data string
	// Recordings and Pictures name the directories for recordings and thumbnails, as
	// slash-separated paths within Data. An empty name skips those files.
	Recordings, Pictures string
	// Registry must contain all commands and schemas, as for cluster.Open.
	Registry *state.Registry
	// Self is the node's member record. Restore sets its ID.
	Self members.Node
	// Adopt, if set, makes further changes to the state before it is used. Its last argument lists
	// the nodes of the old cluster.
	Adopt func(ctx context.Context, p state.Proposer, r state.Reader, removed []members.Node) error
	// Inherit, if set, is called after Adopt, but only if the old cluster had at most one node. It lets
	// the new node, whose ID is the last argument, take the place of that node in the state.
	Inherit func(ctx context.Context, p state.Proposer, r state.Reader, node string) error
	// Staged, if set, can add files to the cluster directory in dataDir before it is moved into place.
	Staged func(dataDir string, s Summary) error
	Log    *slog.Logger

	mediaDir string // where the recordings are unpacked; "" for the staging directory
}

// Restored is the result of Restore. Gone lists the old cluster's members, which were removed.
type Restored struct {
	Summary
	Node       string // the new node's ID
	Generation uint64 // generation of the new cluster
	Gone       []members.Node
}

// stagingDir is the directory in which the node is assembled before it is moved into place.
const stagingDir = "restoring"

// Restore creates a single-node cluster from a backup. It removes the old cluster's members and
// revokes its join tokens.
//
// It can return ErrNotEmpty, any error of Check, or a file system error. If the database is corrupt
// or too new, it returns an error from package fsm. After an error it removes the staged files, so
// that it can be retried.
func Restore(ctx context.Context, in io.Reader, t Target) (result Restored, err error) {
	if err := os.MkdirAll(t.Data, 0o700); err != nil {
		return result, fmt.Errorf("restore backup: %w", err)
	}
	unlock, err := session.Lock(t.Data)
	if err != nil {
		return result, err
	}
	defer unlock()
	if err := checkEmpty(t.Data, t.Recordings); err != nil {
		return result, err
	}
	stage := filepath.Join(t.Data, stagingDir)
	// Discard what an interrupted restore left behind.
	if err := errors.Join(os.RemoveAll(stage), os.Mkdir(stage, 0o700)); err != nil {
		return result, fmt.Errorf("restore backup: %w", err)
	}
	defer func() {
		if rerr := os.RemoveAll(stage); rerr != nil {
			err = errors.Join(err, fmt.Errorf("restore backup: %w", rerr))
		}
	}()
	recordingsDir := filepath.Join(t.Data, t.Recordings)
	hasRecordingsDir := t.Recordings != "" && exists(recordingsDir)
	if hasRecordingsDir {
		// Unpack the recordings inside the existing directory. It may be on another disk, to which
		// files could not be renamed from the staging directory.
		t.mediaDir = filepath.Join(recordingsDir, preparedMediaDir)
		_ = os.RemoveAll(t.mediaDir) // a failed disk matters only if the backup has media
		defer os.RemoveAll(t.mediaDir)
	}
	u := unpacker{
		stage:             stage,
		mediaDir:          cmp.Or(t.mediaDir, filepath.Join(stage, mediaDirName)),
		restoreRecordings: t.Recordings != "",
		restoreThumbnails: t.Pictures != "",
	}
	if result.Summary, err = readBackup(ctx, in, u.open); err != nil {
		return result, err
	}
	// Nodes connect only to nodes with the same generation number. Use a higher one than the backup's
	// header has, so that any surviving nodes of the old cluster are rejected.
	result.Generation = result.Header.Generation + 1
	if result.Node, _, err = cluster.Restore(stage, filepath.Join(stage, stateFile), result.Generation, t.Registry); err != nil {
		return result, err
	}
	if result.Gone, err = t.resetMembership(ctx, stage, result, u.secret.Bytes()); err != nil {
		return result, err
	}
	if t.Staged != nil {
		if err := t.Staged(stage, result.Summary); err != nil {
			return result, fmt.Errorf("restore backup: %w", err)
		}
	}
	if hasRecordingsDir {
		if err := t.addRecordings(t.mediaDir, recordingsDir); err != nil {
			return result, fmt.Errorf("restore recordings: %w", err)
		}
	}
	return result, t.moveIntoPlace(stage)
}

// checkEmpty returns ErrNotEmpty if dir contains anything but the lock, the staging directory, the
// recordings directory and the lost+found of a new file system.
func checkEmpty(dir, recordings string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("restore backup: %w", err)
	}
	for _, f := range entries {
		switch f.Name() {
		case "lost+found", "lock", stagingDir, recordings:
		default:
			return fmt.Errorf("%w; %s contains %s. Stop the node and move its contents, or choose another directory with --data",
				ErrNotEmpty, dir, f.Name())
		}
	}
	return nil
}

// Names in the staging directory.
const (
	stateFile        = "state.copy"
	mediaDirName     = "media"
	thumbnailDirName = "pictures"
)

// unpacker writes a backup's sections to files.
type unpacker struct {
	stage, mediaDir                      string
	restoreRecordings, restoreThumbnails bool // whether to restore recordings and thumbnails
	secret                               secretBuffer
}

// open returns the destination for a section's data.
func (u *unpacker) open(s section) (io.WriteCloser, error) {
	var path string
	switch s.What {
	case secretSection:
		return &u.secret, nil
	case stateSection:
		path = filepath.Join(u.stage, stateFile)
	default:
		dir, wanted := u.mediaDir, u.restoreRecordings
		if s.What == thumbnailSection {
			dir, wanted = filepath.Join(u.stage, thumbnailDirName), u.restoreThumbnails
		}
		if !wanted {
			return discard{}, nil
		}
		path = filepath.Join(dir, filepath.FromSlash(s.Name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return nil, fmt.Errorf("restore backup: %w", err)
		}
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil, damagedError("duplicate entry %s", s.Name)
	}
	if err != nil {
		return nil, fmt.Errorf("restore backup: %w", err)
	}
	if s.What == thumbnailSection {
		return f, nil // thumbnails are too many to sync individually; moveIntoPlace syncs them
	}
	return syncedFile{f}, nil
}

// syncedFile is a file that is flushed to disk on Close.
type syncedFile struct{ *os.File }

func (s syncedFile) Close() error { return errors.Join(s.Sync(), s.File.Close()) }

// maxSecretSize is the maximum size of the cluster's secret in bytes.
const maxSecretSize = 4 << 10

// secretBuffer buffers the cluster's secret.
type secretBuffer struct{ bytes.Buffer }

func (s *secretBuffer) Write(p []byte) (int, error) {
	if s.Len()+len(p) > maxSecretSize {
		return 0, damagedError("cluster secret is too large")
	}
	return s.Buffer.Write(p)
}

func (*secretBuffer) Close() error { return nil }

// resetMembership starts the staged node briefly and makes it the only member of its cluster. It
// removes the old members, runs pending migrations, revokes all join tokens, and calls t.Adopt and
// t.Inherit. If the cluster has a certificate authority (CA), it also issues credentials to the
// node. It returns the removed members.
func (t Target) resetMembership(ctx context.Context, stage string, result Restored, secret []byte) (removed []members.Node, err error) {
	log := t.Log
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	node, err := cluster.Open(cluster.Config{Data: stage}, t.Registry, log, nil)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, node.Close()) }()
	// The caller's preconditions, such as a valid login, are about the running node's state. They mean
	// nothing in the restored one.
	ctx = cluster.WithoutDiskTimeout(precondition.Without(ctx))
	if err := node.Ready(ctx); err != nil {
		return nil, err
	}
	membership := members.New(node, node)
	if removed, err = membership.Nodes(ctx); err != nil {
		return nil, err
	}
	for _, old := range removed {
		if err := membership.Remove(ctx, old.ID); err != nil {
			return nil, fmt.Errorf("remove node %s from the cluster: %w", old.ID, err)
		}
	}
	// Run pending migrations, which the old members' versions may have been blocking.
	if err := node.Migrate(ctx); err != nil {
		return nil, err
	}
	// Pass 1970 as the current time, so that the list includes expired tokens.
	tokens, err := membership.Tokens(ctx, time.Unix(0, 0))
	if err != nil {
		return nil, err
	}
	for _, token := range tokens {
		if err := membership.RevokeToken(ctx, token.ID); err != nil {
			return nil, fmt.Errorf("revoke join token: %w", err)
		}
	}
	if t.Adopt != nil {
		if err := t.Adopt(ctx, node, node, removed); err != nil {
			return nil, err
		}
	}
	if t.Inherit != nil && len(removed) <= 1 {
		if err := t.Inherit(ctx, node, node, result.Node); err != nil {
			return nil, err
		}
	}
	// A node that never created or joined a cluster has no CA, and needs no credentials.
	authority, hasCA, err := membership.Authority(ctx)
	switch {
	case err != nil:
		return nil, err
	case hasCA && len(secret) == 0:
		return nil, damagedError("missing the secret that decrypts the cluster CA key")
	case hasCA:
		err = t.registerSelf(ctx, membership, authority, filepath.Join(stage, "cluster"), result, secret)
	}
	return removed, err
}

// registerSelf registers the node as a member and stores new credentials for it. It follows the
// normal admission procedure, using a join token that it creates for itself.
func (t Target) registerSelf(
	ctx context.Context,
	membership *members.Members,
	authority members.Authority,
	dir string,
	result Restored,
	secret []byte,
) error {
	issuer, err := ca.Open(authority.Certificate, authority.Sealed, secret)
	if err != nil {
		return err
	}
	store, err := join.Open(dir)
	if err != nil {
		return err
	}
	creds := join.Credentials{
		Cluster: authority.Cluster, Generation: result.Generation, Now: laterOf(store.Now(), result.Made),
		Authority: authority.Certificate, Secret: secret,
	}
	var csr []byte
	if creds.Key, csr, err = ca.Request(); err != nil {
		return err
	}
	keyFingerprint, err := ca.RequestKey(csr) // fingerprint of the public key
	if err != nil {
		return err
	}
	if creds.Leaf, err = issuer.Issue(csr, result.Node, creds.Now); err != nil {
		return err
	}
	if err := store.Save(creds); err != nil {
		return err
	}
	self := t.Self
	self.ID, self.Name = result.Node, cmp.Or(self.Name, result.Node[:8])
	token := ca.NewToken(ca.Digest(issuer.Certificate))
	const tokenTTL, tokenUses = time.Hour, 1
	if _, err := membership.CreateToken(ctx, token.ID, token.Key(), members.Media, tokenTTL, tokenUses); err != nil {
		return fmt.Errorf("register node as a cluster member: %w", err)
	}
	if err := membership.Admit(ctx, token.ID, token.Key(), keyFingerprint, self); err != nil {
		return fmt.Errorf("register node as a cluster member: %w", err)
	}
	if err := membership.Update(ctx, self); err != nil { // mark it as having connected
		return fmt.Errorf("register node as a cluster member: %w", err)
	}
	return nil
}

// laterOf returns the later of two times. The caller uses it so that a computer without a real-time
// clock never uses a time before the backup's creation.
func laterOf(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// moveIntoPlace moves the staged files into place. The cluster directory goes last, because its
// presence marks the data directory as belonging to a node.
func (t Target) moveIntoPlace(stage string) error {
	for staged, dir := range map[string]string{mediaDirName: t.Recordings, thumbnailDirName: t.Pictures} {
		from, dst := filepath.Join(stage, staged), filepath.Join(t.Data, filepath.FromSlash(dir))
		if _, err := os.Stat(from); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(dst), 0o700), os.Rename(from, dst)); err != nil {
			return fmt.Errorf("restore %s: %w", dir, err)
		}
	}
	if err := syncFileSystem(t.Data); err != nil {
		return err
	}
	if err := os.Rename(filepath.Join(stage, "cluster"), filepath.Join(t.Data, "cluster")); err != nil {
		return fmt.Errorf("restore backup: %w", err)
	}
	return syncFileSystem(t.Data)
}

// syncFileSystem flushes the whole file system that contains dir, which is cheaper than syncing
// each new directory.
func syncFileSystem(dir string) error {
	f, err := os.Open(dir)
	if err == nil {
		err = errors.Join(diskio.SyncFileSystem(f), f.Close())
	}
	if err != nil {
		return fmt.Errorf("sync %s: %w", dir, err)
	}
	return nil
}
