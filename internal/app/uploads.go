package app

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/cluster/members"
	"shoal/federation/rest"
	"shoal/ingest/file"
	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/network/forward"
	"shoal/internal/network/httpd"
	"shoal/internal/network/nodes"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/uploads"
	"shoal/segmenter/cutter"
	"shoal/segmenter/recorder"
)

// setUpUploads builds the part that receives files and turns them into videos.
func (n *Node) setUpUploads(context.Context) (err error) {
	n.uploads, err = uploads.New(uploads.Options{
		Folder: filepath.Join(n.cfg.Data, "uploads"), Self: n.agent.ID(), Catalog: n.catalog, Store: n.store, Sandbox: n.sandbox,
		Film:   film(func() bool { _, ok := n.store.Free(); return ok }),
		Alive:  n.agent.Alive,
		NameOf: n.board.NameOf,
		Busy:   func() bool { return len(n.hub.Streams()) > 0 && n.board.Strained() },
		Memory: n.board.Memory,
		Others: n.lenders,
		Open: func(ctx context.Context, node string) (net.Conn, error) {
			return n.agent.Open(ctx, node, uploads.Service)
		},
		Cover: n.gallery.SetDefault,
		Made: func(video string) {
			n.copies.Wake()
			n.gallery.Want(video)
		},
		Now: time.Now, Log: n.log,
	})
	if err == nil {
		n.agent.Handle(uploads.Service, n.uploads.Handle)
	}
	return err
}

// runUploads processes uploads once the state is current. After a power cut, the local state can lack
// the video of a recent upload, whose file would then be removed as if the video had been deleted.
func (n *Node) runUploads(ctx context.Context) error {
	if n.setupPending && retrySetup(ctx, n.cluster.Consistent) != nil {
		<-ctx.Done()
		return nil
	}
	return n.uploads.Run(ctx)
}

// lenders returns the nodes that can store a replica of an upload, least loaded first. It returns
// nil if replication is off.
func (n *Node) lenders() (all []string) {
	if n.cfg.Copies.Copies < 2 {
		return nil
	}
	ways := n.board.Ways()
	slices.SortStableFunc(ways, func(a, b nodes.Way) int { return cmp.Compare(a.Load, b.Load) })
	for _, w := range ways {
		if !w.Self && w.Alive && !w.Draining {
			all = append(all, w.Node)
		}
	}
	return all
}

// film returns a function that stores ffmpeg's output for an upload in the same format as a live
// recording.
func film(room func() bool) func(context.Context, io.Reader, string, func(time.Duration)) (recording.Summary, error) {
	return func(ctx context.Context, r io.Reader, dir string, at func(time.Duration)) (recording.Summary, error) {
		epoch := media.Epoch{N: 1}
		tape, err := recorder.NewTape(dir, epoch, recorder.Config{Room: room})
		if err != nil {
			return recording.Summary{}, err
		}
		c := cutter.New(tape.Live(), epoch, tape.Position(), tape, cutter.DefaultConfig())
		err = file.Play(ctx, r, at, normalize.New(c, normalize.Config{}))
		if uneven, ok := errors.AsType[*file.UnevenError](err); ok {
			err = &uploads.Uneven{End: uneven.End}
		}
		err = errors.Join(err, c.Close())
		sum, closeErr := tape.Close()
		if err = errors.Join(err, closeErr); errors.Is(err, recorder.ErrNoRoom) {
			err = errors.Join(uploads.ErrRoom, err)
		}
		return sum, err
	}
}

// homeward forwards an upload request to the node that stores the file. An upload's ID ends in that
// node's ID, and the catalog has it for a video. If the node is unreachable, status queries are
// answered locally and other requests get 503 with Retry-After.
func (n *Node) homeward(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, at, ok := strings.Cut(r.URL.Query().Get(rest.UploadKey), ".")
		about := r.PathValue("id") // of rest.MakingPath
		if about != "" {
			at, ok = n.fileOf(r.Context(), about)
		}
		if !ok || at == n.agent.ID() || forward.IsForwarded(r) || !n.knows(r.Context(), at) {
			api.ServeHTTP(w, r)
			return
		}
		err := n.proxy.Pass(w, r, at)
		switch {
		case err == nil:
		case about != "" && r.Method == http.MethodGet:
			api.ServeHTTP(w, r)
		default:
			w.Header().Set("Retry-After", "5")
			httpd.WriteError(w, &httpd.Error{
				Status: http.StatusServiceUnavailable, Message: "The server that holds this file is unreachable. Try again in a moment.", Cause: err,
			})
		}
	})
}

// fileOf returns the node that stores an uploaded video's file.
func (n *Node) fileOf(ctx context.Context, video string) (id string, ok bool) {
	v, err := n.catalog.Video(ctx, video)
	if err != nil {
		return "", false
	}
	u, err := n.catalog.Upload(ctx, v.UUID)
	return u.Node, err == nil
}

// knows reports whether id is a cluster member, reading the state rather than a cached list. It
// returns true if the read fails.
func (n *Node) knows(ctx context.Context, id string) bool {
	all, err := n.agent.Members(ctx)
	return err != nil || slices.ContainsFunc(all, func(n members.Node) bool { return n.ID == id })
}
