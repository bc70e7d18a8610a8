package replica

import (
	"context"
	"fmt"
	"io/fs"

	"shoal/internal/storage/recording"
)

// source is a holder from which a recording can be read, such as another node or the bucket. It is
// not safe for concurrent use.
type source interface {
	// listings returns the indexes of the holder's runs. It may skip downloading the indexes that
	// match the local listings.
	listings(session string, local []recording.Listing) ([]recording.Listing, error)
	// media reads size bytes of a run's media file, starting at offset, and passes them to the
	// consume function in blocks.
	media(session, run string, offset, size int64, consume func([]byte) error) error
	close()
}

// openHolderSource connects to a holder. The connection ends with ctx.
func (m *Manager) openHolderSource(ctx context.Context, holder string) (source, error) {
	if holder != ArchiveNodeID {
		return m.dial(ctx, holder)
	}
	if m.archive == nil {
		return nil, errNotFound
	}
	return &bucketSource{ctx: ctx, archive: m.archive}, nil
}

// media implements source.
func (p *peer) media(session, run string, offset, size int64, consume func([]byte) error) error {
	return p.request(request{Type: requestBytes, Session: session, Run: run, Offset: offset, Size: size}, size, consume)
}

// bucketSource implements source for the S3 bucket.
type bucketSource struct {
	ctx     context.Context
	archive *archive
	cached  *manifest
	last    struct { // the last downloaded block, because a slow fetch reads it in several calls
		run  string
		i    int64
		data []byte
	}
}

func (s *bucketSource) close() {}

// manifest downloads and caches a session's manifest.
func (s *bucketSource) manifest(session string) (*manifest, error) {
	if s.cached != nil && s.cached.Session == session {
		return s.cached, nil
	}
	b, err := s.archive.read(s.ctx, recordingPrefix(session)+manifestName, maxManifest)
	if err != nil {
		return nil, err
	}
	s.cached, err = parseManifest(session, b)
	return s.cached, err
}

// listings implements source.
func (s *bucketSource) listings(session string, local []recording.Listing) ([]recording.Listing, error) {
	m, err := s.manifest(session)
	if err != nil {
		return nil, err
	}
	outlines := outlineOf(local)
	all := make([]recording.Listing, 0, len(m.Runs))
	for i := range m.Runs {
		l, err := s.listing(session, &m.Runs[i], local, outlines)
		if err != nil {
			return nil, fmt.Errorf("read from S3: %w", err)
		}
		all = append(all, l)
	}
	return all, nil
}

// listing returns the index of one run (media file) in the bucket. It downloads the index only if no
// local listing has the same outline: name, segment count and checksum. outlines[i] is that of
// local[i].
func (s *bucketSource) listing(
	session string,
	r *manifestRun,
	local []recording.Listing,
	outlines []runOutline,
) (recording.Listing, error) {
	for i := range outlines {
		if outlines[i] == r.runOutline {
			return local[i], nil
		}
	}
	b, err := s.archive.read(s.ctx, indexObject(session, r.Run), recording.MaxListingSize)
	if err != nil {
		return recording.Listing{}, err
	}
	l, err := recording.ParseListing(r.Run, b)
	if err == nil && (l.Sum() != r.Sum || l.Bytes() != r.Bytes) {
		err = fmt.Errorf("index of run %s does not match the manifest: %w", r.Run, recording.ErrDamaged)
	}
	return l, err
}

// media implements source. It downloads whole blocks of blockSize bytes, which the manifest's
// checksums cover, and passes the requested range on in pieces of at most maxBlock bytes.
func (s *bucketSource) media(session, run string, offset, size int64, consume func([]byte) error) error {
	m, err := s.manifest(session)
	if err != nil {
		return err
	}
	r, ok := m.findRun(run)
	if !ok || offset < 0 || size < 0 || offset > r.Bytes-size {
		return fmt.Errorf("run %s in the bucket: %w", run, fs.ErrNotExist)
	}
	for size > 0 {
		i := offset / blockSize
		block, err := s.block(session, r, i)
		if err != nil {
			return err
		}
		b := block[offset-i*blockSize:]
		b = b[:min(int64(len(b)), size)]
		offset += int64(len(b))
		size -= int64(len(b))
		for len(b) > 0 {
			n := min(len(b), maxBlock)
			if err := consume(b[:n]); err != nil {
				return err
			}
			b = b[n:]
		}
	}
	return nil
}

// block returns block i of a run. It downloads the block unless it was also the last one.
func (s *bucketSource) block(session string, r *manifestRun, i int64) ([]byte, error) {
	last := &s.last
	if last.data != nil && last.run == r.Run && last.i == i {
		return last.data, nil
	}
	data, err := s.archive.downloadBlock(s.ctx, session, r, i)
	if err != nil {
		last.data = nil
		return nil, err
	}
	last.run, last.i, last.data = r.Run, i, data
	return data, nil
}

// downloadBlock downloads and verifies block i of a run.
func (a *archive) downloadBlock(ctx context.Context, session string, r *manifestRun, i int64) (b []byte, err error) {
	at := i * blockSize
	err = a.do(ctx, opRead, func(ctx context.Context) error {
		b, err = a.bucket.Get(ctx, mediaObject(session, r.Run), at, min(blockSize, r.Bytes-at))
		return err
	})
	if err != nil {
		return nil, err
	}
	return b, r.check(i, b)
}
