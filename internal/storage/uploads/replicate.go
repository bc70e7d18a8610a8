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

// Service is the node-to-node service that replicates an upload. The sender writes the Note as a
// line of JSON, reads a response, writes the file and reads another response.
const Service = "upload"

const (
	// Responses. Any other line is an error message.
	goOn, hasIt = "go on", "has it"

	// lendAfter is how long after its arrival a file is replicated. Most are processed before that.
	lendAfter = time.Minute
	// lendAgain is the interval at which the replica is checked, because its node may have deleted
	// it to free space.
	lendAgain = 10 * time.Minute
	// lendRate limits replication, in bytes per second, because live streams share the network and
	// disks.
	lendRate = 4 << 20
)

// The largest message is a Note, most of which is the video's description.
var replication = rpc.Service{Timeout: 30 * time.Second, Streaming: true, MaxSize: 256 << 10}

// lend replicates the file that has gone longest without a confirmed replica.
func (u *Uploads) lend(ctx context.Context) {
	nodes := u.Others()
	f, note := u.lonely()
	if f == nil || len(nodes) == 0 {
		return
	}
	if i := slices.Index(nodes, f.lent); i > 0 {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	for _, node := range nodes {
		err := u.give(ctx, node, f, note)
		if err == nil {
			f.lent, f.sure = node, u.Now()
			return
		}
		if ctx.Err() != nil || errors.Is(err, errGone) {
			return
		}
		u.Log.Debug("failed to replicate upload", "node", node, "error", err)
	}
	f.sure = u.Now() // let other files go first
}

// lonely returns the next file to replicate, or nil.
func (u *Uploads) lonely() (f *file, n Note) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, o := range u.files {
		if o.Whole && o.Film == nil && o.Failed.IsZero() && u.Now().Sub(o.last) >= lendAfter && u.Now().Sub(o.sure) >= lendAgain &&
			(f == nil || cmp.Or(o.sure.Compare(f.sure), o.last.Compare(f.last)) < 0) {
			f, n = o, o.Note
		}
	}
	return f, n
}

// give sends a replica to node. It returns errGone if the file is removed meanwhile, as when its
// video is ready.
func (u *Uploads) give(ctx context.Context, node string, f *file, n Note) error {
	from, err := os.Open(f.path + fileExt)
	if err != nil {
		return fmt.Errorf("open upload: %w", err)
	}
	defer from.Close()
	stream, err := u.Open(ctx, node)
	if err != nil {
		return err
	}
	c := replication.Attach(ctx, stream)
	defer c.Close()
	n.Of = u.Self
	if err := c.Send(&n); err != nil {
		return fmt.Errorf("send upload: %w", err)
	}
	var reply rpc.Line
	if err := c.Receive(&reply); err != nil || reply == hasIt {
		return err
	} else if reply != goOn {
		return errors.New(string(reply))
	}
	b := make([]byte, piece)
	for began, sent := time.Now(), int64(0); sent < n.Size; {
		u.mu.Lock()
		there := u.files[n.Video.UUID] == f
		u.mu.Unlock()
		if !there {
			return errGone
		}
		some := b[:min(piece, n.Size-sent)]
		if _, err := io.ReadFull(from, some); err != nil {
			return fmt.Errorf("read upload: %w", err)
		}
		if _, err := c.Write(some); err != nil {
			return err
		}
		sent += int64(len(some))
		_ = retry.Sleep(ctx, time.Duration(sent)*time.Second/lendRate-time.Since(began))
	}
	if err = c.Receive(&reply); err == nil && reply != hasIt {
		err = errors.New(string(reply))
	}
	return err
}

// Handle receives a replica from another node.
func (u *Uploads) Handle(_ string, stream net.Conn) {
	c := replication.Attach(context.Background(), stream)
	defer c.Close()
	reply := hasIt
	if err := u.take(c); err != nil {
		u.Log.Debug("failed to receive upload replica", "error", err)
		reply = err.Error()
	}
	_ = c.Send(rpc.Line(reply)) // the sender treats no response as a failure
}

func (u *Uploads) take(c *rpc.Conn) error {
	var n Note
	if err := c.Receive(&n); err != nil {
		return fmt.Errorf("read upload metadata: %w", err)
	}
	if err := n.Video.Check(); err != nil {
		return err
	}
	u.mu.Lock()
	here := u.files[n.Video.UUID] != nil || u.doubles[n.Video.UUID] != nil
	full := len(u.files)+len(u.doubles) >= most
	u.mu.Unlock()
	free, ok := u.Store.Free()
	switch {
	case here:
		return nil
	case n.Of == "" || !n.Whole || n.Size < leastSize || n.Size > MaxSize:
		return ErrKind
	case !installed():
		return ErrNoFFmpeg
	case full:
		return ErrMany
	case !ok || free < 2*n.Size:
		return ErrRoom
	}
	if err := c.Send(rpc.Line(goOn)); err != nil {
		return err
	}
	f := &file{Note: n, path: filepath.Join(u.Folder, n.Video.UUID), have: n.Size, last: u.Now()}
	to, err := os.OpenFile(f.path+fileExt, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		// it may already be arriving on another stream
		return fmt.Errorf("receive upload replica: %w", err)
	}
	_, err = io.CopyN(to, c, n.Size)
	if err = errors.Join(err, to.Sync(), to.Close()); err == nil {
		err = write(f.path, &n)
	}
	if err != nil {
		f.remove()
		return fmt.Errorf("receive upload replica: %w", err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.doubles[n.Video.UUID] = f
	return nil
}

// inherit takes over the uploads of lost nodes from their replicas, and deletes replicas that are
// no longer needed.
func (u *Uploads) inherit(ctx context.Context) error {
	u.mu.Lock()
	all := slices.SortedFunc(maps.Values(u.doubles), func(a, b *file) int { return a.last.Compare(b.last) })
	u.mu.Unlock()
	for _, f := range all {
		if err := u.inheritOne(ctx, f); err != nil {
			return err
		}
	}
	return nil
}

func (u *Uploads) inheritOne(ctx context.Context, f *file) error {
	n, lost := f.Note, u.lost(f.Of)
	v, err := u.Catalog.Video(ctx, n.Video.UUID)
	var of catalog.Upload
	if err == nil {
		of, err = u.Catalog.Upload(ctx, n.Video.UUID)
	}
	if err == nil && of.Node == n.Of && lost && v.State != catalog.Published {
		of, err = u.Catalog.TakeUpload(ctx, n.Video.UUID, n.Of, u.Self)
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound) || err == nil && (v.State == catalog.Published || of.Node != n.Of && of.Node != u.Self || v.State == catalog.Unmade && !lost):
		u.mu.Lock()
		delete(u.doubles, n.Video.UUID)
		u.mu.Unlock()
		f.remove()
		return nil
	case err != nil || of.Node != u.Self:
		return err
	}
	u.Log.Info("taking over upload from unreachable node", "video", n.Video.UUID, "node", n.Of)
	n.Of, n.Video.Node, n.Video.Session = "", u.Self, of.Session
	if err := write(f.path, &n); err != nil {
		return err // the next check sees that this node owns it
	}
	u.mu.Lock()
	f.Note = n
	delete(u.doubles, n.Video.UUID)
	u.files[n.Video.UUID] = f
	u.mu.Unlock()
	u.stir()
	return nil
}
