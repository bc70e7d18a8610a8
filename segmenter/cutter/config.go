package cutter

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// Config sets the part durations.
type Config struct {
	// PartTarget is the PART-TARGET of a stream with video.
	PartTarget time.Duration `yaml:"part_target"`
	// AudioPartTarget is the PART-TARGET of the audio-only rendition and of streams without video.
	AudioPartTarget time.Duration `yaml:"audio_part_target"`
	// SingleAudioFrames gives each frame of a stream without video its own chunk. That saves up to
	// 80 ms of latency, and adds about 100 bytes to each frame.
	SingleAudioFrames bool `yaml:"-"`
	// File is set for media that is never played live. Each video sample then has the exact duration
	// of its frame, even if that exceeds the part target.
	File bool `yaml:"-"`
}

// DefaultConfig returns a part target of 0.21 s and an audio part target of 1.05 s. Video at 15,
// 20, 24, 25, 30, 50 or 60 fps fills a part to at least 95%. Chunks of 4 AAC frames fill an audio
// part to 97% (12 chunks at 48 kHz, or 11 at 44.1 kHz).
func DefaultConfig() Config {
	return Config{PartTarget: 210 * time.Millisecond, AudioPartTarget: 1050 * time.Millisecond}
}

// Validate reports all invalid fields at once.
func (c Config) Validate() error {
	var errs []error
	if c.PartTarget < 100*time.Millisecond || c.PartTarget > time.Second {
		errs = append(errs, fmt.Errorf("part_target is %v: must be between 100ms and 1s", c.PartTarget))
	}
	if c.AudioPartTarget < 200*time.Millisecond || c.AudioPartTarget > 2*time.Second {
		errs = append(errs, fmt.Errorf("audio_part_target is %v: must be between 200ms and 2s", c.AudioPartTarget))
	}
	return errors.Join(errs...)
}

// withDefaults replaces zero fields with their defaults.
func (c Config) withDefaults() Config {
	d := DefaultConfig()
	return Config{
		PartTarget:        cmp.Or(c.PartTarget, d.PartTarget),
		AudioPartTarget:   cmp.Or(c.AudioPartTarget, d.AudioPartTarget),
		SingleAudioFrames: c.SingleAudioFrames,
		File:              c.File,
	}
}
