package encoder

import (
	"bytes"
	_ "embed"
	"fmt"
)

//go:embed demo.flv
var demoFLV []byte

// Demo returns the embedded clip, which demo.sh generates: 16 s of a 720p test card at 30 fps, with
// a clock and a chime every second. It is H.264 and AAC at about 0.27 Mbit/s, with a keyframe every
// 2 s.
func Demo() (*Clip, error) {
	c, err := LoadFLV(bytes.NewReader(demoFLV))
	if err != nil {
		return nil, fmt.Errorf("load the demo clip: %w", err)
	}
	return c, nil
}
