package capture

import (
	"context"
	"errors"

	"shoal/internal/live/jobs"
	"shoal/internal/sys/alsa"
	"shoal/internal/sys/retry"
)

// OpenOutput opens the playback device with the given ID, from this node's Devices.Outputs. If the
// sound card is unplugged, the first call fails, so that the job reports the problem. Later calls
// poll until the card returns, which notices it sooner than the job's next retry would.
func (svc *Service) OpenOutput(ctx context.Context, job *jobs.Job, id string) (alsa.Output, error) {
	for {
		all := List()
		device, err := all.find(all.Outputs, id)
		if err == nil {
			return alsa.Open(device.files[0])
		}
		isReportedAsUnplugged := errors.Is(err, ErrNotConnected) && job.Status().Reason == "not_connected"
		if !isReportedAsUnplugged {
			return nil, withReason(err)
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return nil, err
		}
	}
}
