package stations

import (
	"context"
	"math"

	"shoal/cluster/state"
)

const (
	// targetLoudness is the playback loudness of a station's tracks, in LUFS.
	targetLoudness = -16
	// maxPeak, in dBFS, limits how far a quiet track is amplified. It leaves some headroom, because
	// the gain applied to an MP3 is rounded.
	maxPeak = -1
	// maxGain, in dB, keeps a track that is nearly silent from becoming noise.
	maxGain = 24
)

// SetLoudness computes and stores the gain that brings an upload to the target loudness. The
// arguments are the upload's integrated loudness in LUFS and its peak in dBFS.
func (s *Store) SetLoudness(ctx context.Context, video string, loudness, peak float64) error {
	// A high peak limits amplification, but is no reason to turn a track down.
	headroom := max(maxPeak-peak, 0)
	gain := min(targetLoudness-loudness, headroom, maxGain)
	_, err := s.proposer.Propose(ctx, setGain{Video: video, Millibels: int(math.Round(gain * 100))})
	return err
}

// Gain returns the gain in dB that a station must apply to a video. It returns 0 if the video's
// loudness was not measured.
func (s *Store) Gain(ctx context.Context, video int64) (float64, error) {
	return state.Get(ctx, state.TableReader(s.reader, "gain"), func(q state.Querier) (float64, error) {
		return state.Value[float64](ctx, q, "gain", `SELECT total(millibels) / 100 FROM gain WHERE video_id = ?`, video)
	})
}
