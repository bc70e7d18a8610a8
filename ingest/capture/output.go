package capture

import (
	"context"
	"errors"

	"shoal/internal/live/jobs"
	"shoal/internal/sys/alsa"
	"shoal/internal/sys/retry"
)

// OpenOutput opens the playback device with the given ID, from this node's Devices.Outputs.
//
// If the sound card is unplugged, the first call fails. The job then shows the reason
// "not_connected", and retries. A call that finds this reason in the job's status does not fail
// again. It polls until the card is back, which is quicker than waiting for the job's next retry.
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
