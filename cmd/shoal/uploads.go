package main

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

	"shoal/federation/rest"
	"shoal/ingest/flv"
	"shoal/ingest/normalize"
	"shoal/internal/live/encoder"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/network/nodes"
	"shoal/internal/network/passon"
	"shoal/internal/storage/recording"
	"shoal/internal/storage/uploads"
	"shoal/segmenter/cutter"
	"shoal/segmenter/recorder"
)

// takeUploads makes what takes files and makes videos of them.
func (n *node) takeUploads() (err error) {
	n.uploads, err = uploads.New(uploads.Options{
		Folder: filepath.Join(n.cfg.Data, "uploads"), Self: n.cluster.Status().ID, Catalog: n.catalog, Store: n.store, Sandbox: n.sandbox,
		Film:   film(func() bool { _, ok := n.store.Free(); return ok }),
		Alive:  func(node string) bool { return n.fleet != nil && n.fleet.Alive(node) },
		NameOf: func(node string) string { return n.board.NameOf(node) }, // which is made later
		Busy:   func() bool { return len(n.hub.Streams()) > 0 && n.board.Strained() },
		Memory: func() int64 { return n.board.Memory() },
		Others: n.lenders,
		Open: func(ctx context.Context, node string) (net.Conn, error) {
			return n.fleet.Open(ctx, node, uploads.Service)
		},
		Made: func(video string) {
			n.copies.Wake()
			n.gallery.Want(video)
		},
		Now: time.Now, Log: n.log,
	})
	if err == nil && n.fleet != nil {
		n.fleet.Handle(uploads.Service, n.uploads.Handle)
	}
	return err
}

// lenders are the nodes that can keep the double of a file, those with the least to do first: none where recordings are on one node alone, too.
func (n *node) lenders() (all []string) {
	if n.fleet == nil || n.cfg.Copies.Copies < 2 {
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

// film records what ffmpeg makes of a file in the way in which a live is recorded.
func film(room func() bool) func(context.Context, io.Reader, string, func(time.Duration)) (recording.Summary, error) {
	return func(ctx context.Context, file io.Reader, dir string, at func(time.Duration)) (recording.Summary, error) {
		epoch := media.Epoch{N: 1}
		tape, err := recorder.NewTape(dir, epoch, recorder.Config{Room: room})
		if err != nil {
			return recording.Summary{}, err
		}
		c := cutter.New(tape.Live(), epoch, tape.Position(), tape, cutter.DefaultConfig())
		err = errors.Join(play(ctx, file, at, normalize.New(c, normalize.Config{})), c.Close())
		sum, closeErr := tape.Close()
		if err = errors.Join(err, closeErr); errors.Is(err, recorder.ErrNoRoom) {
			err = errors.Join(uploads.ErrRoom, err)
		}
		return sum, err
	}
}

// still is how long the last picture of a film may stay while its sound goes on: players stop less than a second before such an end.
const still = 3 * time.Second

// play has an FLV file come in as if it were sent in its own time. One that is uneven is read to its end all the same, to know when that is.
func play(ctx context.Context, file io.Reader, at func(time.Duration), to *normalize.Normalizer) error {
	var parser flv.Parser
	var picture, sound time.Duration // the last ones
	began, uneven := time.Now(), false
	err := encoder.ReadFLV(file, func(t encoder.Tag) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		now := time.Duration(t.Time) * time.Millisecond
		at(now)
		read := parser.Audio
		switch t.Type {
		case encoder.Script:
			if said, ok, err := flv.Metadata(t.Data); err == nil && ok {
				to.Announce(said)
			}
			return nil
		case encoder.Video:
			read = parser.Video
		}
		p, ok, err := read(t.Data, uint32(t.Time), began.Add(now))
		if err != nil || !ok {
			return err
		}
		switch {
		case p.Codec != nil:
		case p.Kind == media.Video:
			picture = now
		default:
			sound = now
		}
		if uneven {
			return nil
		}
		err = to.Packet(p)
		uneven = to.Stats().Runs > 1
		return err
	})
	if stays := to.Stats().Video.Units > 0 && sound-picture > still; err == nil && (uneven || stays) {
		err = &uploads.Uneven{End: max(picture, sound)}
	}
	return err
}

// homeward has the node answer that a file is on: an upload's name ends with that node's, and a video's is in the catalog. While that is out
// of reach, the upload waits; how it goes with a video's file, this node can say as far as it knows.
func (n *node) homeward(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, at, ok := strings.Cut(r.URL.Query().Get(rest.UploadKey), ".")
		about := r.PathValue("id") // of rest.MakingPath
		if about != "" && n.fleet != nil {
			at, ok = n.fileOf(r.Context(), about)
		}
		if !ok || n.fleet == nil || at == n.fleet.id || passon.Passed(r) || !n.fleet.knows(r.Context(), at) {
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
				Status: http.StatusServiceUnavailable, Message: "The node that has the file cannot be reached now: go on in a moment.", Cause: err,
			})
		}
	})
}

// fileOf says which node has the file of an uploaded video.
func (n *node) fileOf(ctx context.Context, video string) (id string, ok bool) {
	v, err := n.catalog.Video(ctx, video)
	if err != nil {
		return "", false
	}
	u, err := n.catalog.Upload(ctx, v.UUID)
	return u.Node, err == nil
}
