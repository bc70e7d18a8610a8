package lifecycle

import (
	"context"
	"errors"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
)

// readyTimeout limits how long recovery waits for quorum.
const readyTimeout = 3 * time.Second

// checkReady returns errLater, which makes the next sweep try again, unless the catalog is up to
// date and may gain videos.
func (m *Manager) checkReady(ctx context.Context) error {
	if m.Recovery == nil {
		return errLater
	}
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	ok, err := m.Recovery.Ready(ctx)
	if err != nil {
		return errors.Join(errLater, err)
	}
	if !ok {
		return errLater
	}
	return nil
}

// CanRecover reports whether RecoverRemote may be called.
func (m *Manager) CanRecover(ctx context.Context) bool { return m.checkReady(ctx) == nil }

// RecoverRemote gives a video to a recording that is only in the bucket, unless it has one or was
// deleted. It reports whether a video uses the recording afterwards.
func (m *Manager) RecoverRemote(ctx context.Context, session string, runs []recording.Listing) (bool, error) {
	// A mere reason to wait, such as errLater, is not an error here. The status gives the answer.
	if err := m.createVideo(ctx, session, runs); isFailure(err) {
		return false, err
	}
	status, err := m.Status(ctx, session)
	return status.State == catalog.RecordingSaved, err
}

// createVideo asks the catalog for a video with the given media. It returns errLater if the
// recording's status does not allow one.
func (m *Manager) createVideo(ctx context.Context, session string, runs []recording.Listing) error {
	summary := recording.SummaryOf(runs)
	if summary.Duration == 0 {
		return nil
	}
	// RecoverRecording checks the status too, but it cannot see the deletions that old releases
	// recorded outside the catalog (tombstones). m.Status includes those.
	status, err := m.Status(ctx, session)
	if err != nil {
		return err
	}
	if status.State == catalog.RecordingDiscarded || status.State == catalog.RecordingSaved {
		return errLater
	}
	// A dropout is a period in which a show's source was lost and the stream's fallback played. If
	// this recording holds such periods, show is the session of that show.
	if show := runs[0].Run.DropoutOf; show != "" {
		showStatus, err := m.Status(ctx, show)
		if err != nil {
			return err
		}
		if showStatus.State == catalog.RecordingOpen {
			return errLater // there may be further dropouts
		}
		err = m.saveDropouts(ctx, show, CatalogEntry(session, summary))
		// If the show's stream is gone, the recording is recovered like any other.
		if !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
	}
	v, err := m.opts.Catalog.RecoverRecording(ctx, catalog.FoundRecording{
		Recording:  CatalogEntry(session, summary),
		Node:       m.opts.Self,
		Start:      runs[0].Run.Date,
		ReplayName: m.Recovery.ReplayName(ctx, session),
	})
	if err != nil {
		return err
	}
	if v == nil { // the catalog has created no video
		return errLater
	}
	m.opts.Log.Warn("recording recovered",
		"session", session, "video", v.UUID, "length", summary.Duration.Round(time.Second), "private", v.Privacy == catalog.Private)
	m.Recovery.OnVideo(v.UUID)
	return nil
}

// saveDropouts gives a video to the fallback that filled a show's dropouts.
func (m *Manager) saveDropouts(ctx context.Context, show string, r catalog.Recording) error {
	v, err := m.opts.Catalog.SaveDropouts(ctx, show, r)
	if err != nil {
		return err
	}
	if v == nil {
		return errLater
	}
	m.Recovery.OnVideo(v.UUID)
	return nil
}
