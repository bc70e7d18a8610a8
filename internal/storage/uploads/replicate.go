package uploads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/network/rpc"
	"shoal/internal/sys/retry"
)

// Service is the node-to-node service that replicates an upload. The sender writes the Metadata as
// a line of JSON, reads a response, writes the file and reads another response.
const Service = "upload"

const (
	// The receiver's responses. replySend requests the file, and replyStored confirms that the
	// receiver has it. Any other line is an error message.
	replySend, replyStored = "go on", "has it"

	// replicateDelay is how long after its arrival a file is replicated. Most files are processed
	// sooner and never need a replica.
	replicateDelay = time.Minute
	// replicaCheckInterval is the interval at which the replica is checked, because its node may
	// have deleted it to free space.
	replicaCheckInterval = 10 * time.Minute
	// replicationRate limits replication, in bytes per second, because live streams share the
	// network and disks.
	replicationRate = 4 << 20
)

// replication holds the protocol limits of Service. The largest message is an upload's Metadata,
// which is mostly the video's description.
var replication = rpc.Service{Timeout: 30 * time.Second, Streaming: true, MaxSize: 256 << 10}

// replicateNext replicates the file that has gone longest without a confirmed replica.
func (u *Uploads) replicateNext(ctx context.Context) {
	nodes := u.ReplicaCandidates()
	f, meta := u.nextUnreplicated()
	if f == nil || len(nodes) == 0 {
		return
	}
	// Try the node that already has the replica first, because it only has to confirm that.
	if i := slices.Index(nodes, f.replicaNode); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	for _, node := range nodes {
		err := u.sendReplica(ctx, node, f, meta)
		if err == nil {
			f.replicaNode, f.replicaCheckedAt = node, u.Now()
			return
		}
		if ctx.Err() != nil || errors.Is(err, errRemoved) {
			return
		}
		u.Log.Debug("failed to replicate upload", "node", node, "error", err)
	}
	f.replicaCheckedAt = u.Now() // let other files go first
}

// nextUnreplicated returns the next file to replicate, or nil.
func (u *Uploads) nextUnreplicated() (next *file, meta Metadata) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, candidate := range u.files {
		// Consider complete files that still await conversion and are due for replication. Prefer
		// the file that was checked longest ago, and then the oldest file.
		// Whole means fully received, and Film is the result of the conversion.
		awaitsConversion := candidate.Whole && candidate.Video.Session != "" && candidate.Film == nil && candidate.Failed.IsZero()
		isDue := u.Now().Sub(candidate.lastDataAt) >= replicateDelay && u.Now().Sub(candidate.replicaCheckedAt) >= replicaCheckInterval
		if !awaitsConversion || !isDue {
			continue
		}
		if next == nil || compareReplicaPriority(candidate, next) < 0 {
			next, meta = candidate, candidate.Metadata
		}
	}
	return next, meta
}

// compareReplicaPriority orders files by their last replica check, and then by age.
func compareReplicaPriority(a, b *file) int {
	return cmp.Or(a.replicaCheckedAt.Compare(b.replicaCheckedAt), a.lastDataAt.Compare(b.lastDataAt))
}

// sendReplica sends a replica to node. It returns errRemoved if the file is removed meanwhile, for
// example because its video is ready.
func (u *Uploads) sendReplica(ctx context.Context, node string, f *file, meta Metadata) error {
	source, err := os.Open(f.path + fileExt)
	if err != nil {
		return fmt.Errorf("open upload: %w", err)
	}
	defer source.Close()
	stream, err := u.Open(ctx, node)
	if err != nil {
		return err
	}
	conn := replication.Attach(ctx, stream)
	defer conn.Close()
	meta.Of = u.Self // a replica names the node that owns the original file
	if err := conn.Send(&meta); err != nil {
		return fmt.Errorf("send upload: %w", err)
	}
	var reply rpc.Line
	if err := conn.Receive(&reply); err != nil {
		return err
	}
	if reply == replyStored {
		return nil
	}
	if reply != replySend {
		return errors.New(string(reply))
	}
	if err := u.sendContent(ctx, conn, source, f, &meta); err != nil {
		return err
	}
	if err := conn.Receive(&reply); err != nil {
		return err
	}
	if reply != replyStored {
		return errors.New(string(reply))
	}
	return nil
}

// sendContent copies the bytes of f from source to conn, at replicationRate. It returns errRemoved if f
// is removed meanwhile.
func (u *Uploads) sendContent(ctx context.Context, conn io.Writer, source io.Reader, f *file, meta *Metadata) error {
	b := make([]byte, bufferSize)
	for start, sent := time.Now(), int64(0); sent < meta.Size; {
		u.mu.Lock()
		exists := u.files[meta.Video.UUID] == f
		u.mu.Unlock()
		if !exists {
			return errRemoved
		}
		chunk := b[:min(bufferSize, meta.Size-sent)]
		if _, err := io.ReadFull(source, chunk); err != nil {
			return fmt.Errorf("read upload: %w", err)
		}
		if _, err := conn.Write(chunk); err != nil {
			return err
		}
		sent += int64(len(chunk))
		// Wait until the time that the bytes sent so far should take at replicationRate.
		_ = retry.Sleep(ctx, time.Duration(sent)*time.Second/replicationRate-time.Since(start))
	}
	return nil
}

// Handle receives a replica from another node.
func (u *Uploads) Handle(_ string, stream net.Conn) {
	c := replication.Attach(context.Background(), stream)
	defer c.Close()
	reply := replyStored
	if err := u.receiveReplica(c); err != nil {
		u.Log.Debug("failed to receive upload replica", "error", err)
		reply = err.Error()
	}
	_ = c.Send(rpc.Line(reply)) // the sender treats no response as a failure
}

// receiveReplica reads an upload's Metadata from the connection, and then requests and stores its
// file. It returns nil at once if this node already has the file.
func (u *Uploads) receiveReplica(c *rpc.Conn) error {
	var meta Metadata
	if err := c.Receive(&meta); err != nil {
		return fmt.Errorf("read upload metadata: %w", err)
	}
	if err := meta.Video.Check(); err != nil {
		return err
	}
	u.mu.Lock()
	alreadyStored := u.files[meta.Video.UUID] != nil || u.replicas[meta.Video.UUID] != nil
	tooManyFiles := len(u.files)+len(u.replicas) >= maxUploads
	u.mu.Unlock()
	free, hasSpace := u.Store.Free()
	switch {
	case alreadyStored:
		return nil
	case meta.Of == "" || !meta.Whole || meta.Size < minFileSize || meta.Size > MaxSize:
		return ErrFormat
	case !ffmpegInstalled():
		return ErrNoFFmpeg
	case tooManyFiles:
		return ErrTooMany
	case !hasSpace || free < 2*meta.Size: // room for the file and its recording
		return ErrNoSpace
	}
	if err := c.Send(rpc.Line(replySend)); err != nil {
		return err
	}
	return u.storeReplica(c, meta)
}

// storeReplica reads a replica's file from the connection, saves it with its Metadata, and registers it.
func (u *Uploads) storeReplica(c *rpc.Conn, meta Metadata) error {
	f := &file{Metadata: meta, path: filepath.Join(u.Folder, meta.Video.UUID), received: meta.Size, lastDataAt: u.Now()}
	out, err := os.OpenFile(f.path+fileExt, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		// The file exists if the same replica is already arriving on another stream.
		return fmt.Errorf("receive upload replica: %w", err)
	}
	_, err = io.CopyN(out, c, meta.Size)
	if err = errors.Join(err, out.Sync(), out.Close()); err == nil {
		err = saveMetadata(f.path, &meta)
	}
	if err != nil {
		f.remove()
		return fmt.Errorf("receive upload replica: %w", err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.replicas[meta.Video.UUID] = f
	return nil
}

// takeOverLost continues the uploads of lost nodes, using this node's replicas of their files. It
// also deletes replicas that are no longer needed.
func (u *Uploads) takeOverLost(ctx context.Context) error {
	u.mu.Lock()
	all := slices.SortedFunc(maps.Values(u.replicas), func(a, b *file) int { return a.lastDataAt.Compare(b.lastDataAt) })
	u.mu.Unlock()
	for _, f := range all {
		if err := u.takeOver(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

// takeOver decides what to do with one replica of another node's upload. If the owning node is
// lost, this node takes the upload over and queues the file. If the replica is obsolete, it is
// deleted. Otherwise it is kept.
func (u *Uploads) takeOver(ctx context.Context, f *file) error {
	meta, isOwnerLost := f.Metadata, u.isNodeLost(f.Of) // f.Of is the node that owns the upload
	// If the catalog does not know the upload, keep the replica, and adopt it once its owner is
	// lost.
	switch untracked, err := u.Lifecycle.IsUntracked(ctx, meta.Video.Session); {
	case err != nil:
		return err
	case untracked && !isOwnerLost:
		return nil
	case untracked:
		return u.adopt(f, meta.Video.Session)
	}
	v, upload, err := u.claimIfOwnerLost(ctx, &meta, isOwnerLost)
	if errors.Is(err, catalog.ErrNotFound) { // the video was deleted
		u.discardReplica(f)
		return nil
	}
	if err != nil {
		return err
	}
	// Trust a failed state only if the owner is reachable. Otherwise another node may have set that
	// state just because it declared the owner lost first, and the replica is still needed.
	failedOnOwner := v.State == catalog.ProcessingFailed && upload.Node == meta.Of && u.Alive(meta.Of)
	isOnThirdNode := upload.Node != meta.Of && upload.Node != u.Self
	switch {
	case failedOnOwner, isOnThirdNode, v.State == catalog.Published:
		u.discardReplica(f)
		return nil
	case upload.Node != u.Self: // the owner still has the upload, so keep the replica
		return nil
	}
	return u.adopt(f, upload.Session)
}

// claimIfOwnerLost returns a replica's video and upload. If the upload is unfinished and still belongs
// to a lost node, it first assigns the upload to this node.
func (u *Uploads) claimIfOwnerLost(ctx context.Context, meta *Metadata, isOwnerLost bool) (catalog.Video, catalog.Upload, error) {
	v, err := u.Catalog.Video(ctx, meta.Video.UUID)
	if err != nil {
		return v, catalog.Upload{}, err
	}
	upload, err := u.Catalog.Upload(ctx, meta.Video.UUID)
	if err != nil {
		return v, upload, err
	}
	if isOwnerLost && upload.Node == meta.Of && v.State != catalog.Published {
		upload, err = u.Catalog.TakeOverUpload(ctx, meta.Video.UUID, meta.Of, u.Self)
	}
	return v, upload, err
}

func (u *Uploads) discardReplica(f *file) {
	u.mu.Lock()
	delete(u.replicas, f.Video.UUID)
	u.mu.Unlock()
	f.remove()
}

// adopt queues a replica for processing under the given session.
func (u *Uploads) adopt(f *file, session string) error {
	meta := f.Metadata
	u.Log.Info("taking over upload from unreachable node", "video", meta.Video.UUID, "node", meta.Of)
	meta.Of, meta.Video.Node, meta.Video.Session = "", u.Self, session
	if err := saveMetadata(f.path, &meta); err != nil {
		return err // the next check sees that this node owns the upload, and retries
	}
	u.mu.Lock()
	f.Metadata = meta
	delete(u.replicas, meta.Video.UUID)
	u.files[meta.Video.UUID] = f
	u.mu.Unlock()
	u.wakeUp()
	return nil
}
