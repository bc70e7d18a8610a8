package publishing

import (
	"context"
	"errors"
	"io"

	"shoal/internal/network/uplink"
	"shoal/internal/storage/publishing/remote"
)

// upload sends a video's file. A refusal is stored, because another attempt could cost gigabytes.
func (q *Queue) upload(ctx context.Context, t task, it *item) error {
	refusal, err := splitRefusal(q.send(ctx, t, it))
	if refusal == "" {
		return err // nil, or a failure that the queue retries
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Refusal = refusal })
}

// send begins or resumes the upload of an item's file, and saves the finished copy's Ref. It first
// checks, by pacing zero bytes, that the current Internet line may be used for transfers.
func (q *Queue) send(ctx context.Context, t task, it *item) error {
	if _, err := q.pace(ctx, 0); err != nil {
		return err
	}
	v, err := q.video(ctx, it)
	if err != nil {
		return err
	}
	file, err := openDownload(ctx, q.Media, &v.Video)
	if err != nil {
		return err
	}
	if !it.hasUpload() {
		if q.hasStaleMark(ctx, it, &v.Video) {
			return errStaleMark // the replay is marked as partial, but its missing part is about to arrive
		}
		if err := q.checkChannel(ctx, it.to); err != nil {
			return err
		}
		upload, err := q.begin(ctx, it, v, file)
		if err != nil {
			return err
		}
		begun := transfer{
			Media:       it.source.media,
			Excerpt:     it.source.excerpt,
			Extent:      extent{Length: it.source.length, Size: file.Size, Partial: it.source.partial},
			Fingerprint: file.Fingerprint,
			Upload:      upload,
		}
		if err := q.save(ctx, it, func(c *videoCopy) { c.Name, c.transfer = v.Name, begun }); err != nil {
			return err
		}
	}
	// Saving also reads the record again, which may show that the user no longer wants the upload.
	if it.nextStep() != stepUpload {
		return nil
	}
	// The file has changed since the upload began, so discard what was sent.
	if it.Fingerprint != file.Fingerprint {
		return q.save(ctx, it, func(c *videoCopy) { c.Discard = true })
	}
	ref, err := q.server(it.to).Send(ctx, it.Upload, q.paced(ctx, t, file))
	if errors.Is(err, remote.ErrGone) {
		expired := &remote.Error{Reason: remote.ServerError, Detail: "The server has discarded the unfinished upload."}
		return errors.Join(expired, q.save(ctx, it, func(c *videoCopy) { c.transfer = transfer{} }))
	}
	if err != nil {
		return err
	}
	if it.Upload.Overwrites != "" {
		return q.finishOverwrite(ctx, it)
	}
	return q.save(ctx, it, func(c *videoCopy) { c.transfer = c.arrived(ref) })
}

// pace waits until some of size bytes may be sent, and returns their number. It fails while the
// node uses its spare Internet line, so a size of 0 tests whether a transfer may begin.
func (q *Queue) pace(ctx context.Context, size int) (int, error) {
	size, err := q.Uplink.Wait(ctx, size)
	if errors.Is(err, uplink.ErrHeld) {
		err = &remote.Error{Reason: reasonSpareLine}
	}
	return size, err
}

// paced returns a file whose readers yield to live streams and report their progress.
func (q *Queue) paced(ctx context.Context, t task, f remote.File) remote.File {
	open := f.Open
	f.Open = func(offset, length int64) (io.ReadCloser, error) {
		content, err := open(offset, length)
		read := func(p []byte) (int, error) {
			size, err := q.pace(ctx, len(p))
			if err != nil {
				return 0, err
			}
			n, err := content.Read(p[:size])
			offset += int64(n)
			q.progress.advance(t, int(100*offset/f.Size))
			return n, err
		}
		return readCloser{Closer: content, read: read}, err
	}
	return f
}

type readCloser struct {
	io.Closer
	read func([]byte) (int, error)
}

func (r readCloser) Read(p []byte) (int, error) { return r.read(p) }
