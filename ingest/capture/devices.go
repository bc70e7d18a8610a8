package capture

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Errors from looking up a device. They are wrapped with the device's name.
var (
	ErrNotConnected = errors.New("device is not connected")
	ErrAmbiguous    = errors.New("several identical devices are connected; choose the device again")
)

// Device is a sound card's input or output, or a camera.
type Device struct {
	// ID stays the same after a reboot or a move to another USB port. Only identical devices
	// without serial numbers are told apart by their ports.
	ID   string
	Name string

	model, port string   // the name with any serial number, and the bus port
	files       []string // the device files that ffmpeg opens; the first one carries the media
	card, pcm   int      // ALSA's card and device numbers
	modes       []cameraMode
}

// Devices are the capture devices of a machine.
type Devices struct {
	Audio []Device
	Video []Device
	// Outputs are the sound cards that can play.
	Outputs []Device
	// Denied lists the device files that the node has no permission to open.
	Denied []string
}

// portSeparator precedes the port in an ID.
const portSeparator = " @ "

// newDevice returns a Device with its name, model and port set. The input argument is the index of
// one of several inputs on the same hardware.
func newDevice(name, serial, port string, input int) Device {
	d := Device{Name: cmp.Or(name, "Unnamed device"), port: port}
	if input > 0 {
		d.Name += fmt.Sprintf(" #%d", input+1)
	}
	d.model = d.Name
	if serial != "" {
		d.model += " (" + serial + ")"
	}
	return d
}

// assignIDs gives each device the least specific ID that is unique.
func assignIDs(devices []Device) {
	models, names := map[string]int{}, map[string]int{}
	for _, d := range devices {
		models[d.model]++
		names[d.Name]++
	}
	for i := range devices {
		d := &devices[i]
		d.ID = d.model
		if models[d.model] > 1 {
			d.ID += portSeparator + d.port
		}
		// Show the ID instead of a name that several devices share, so that users can tell them
		// apart.
		if names[d.Name] > 1 {
			d.Name = d.ID
		}
	}
}

// find returns the connected device that matches a saved ID. It never substitutes an identical
// device on another port, which could be filming another room.
func (all Devices) find(devices []Device, id string) (*Device, error) {
	matches := slices.DeleteFunc(slices.Clone(devices), func(d Device) bool {
		return id != d.model && id != d.model+portSeparator+d.port
	})
	switch {
	case len(matches) > 1:
		return nil, fmt.Errorf("%s: %w", id, ErrAmbiguous)
	case len(matches) == 1:
		return &matches[0], nil
	case len(all.Denied) > 0:
		return nil, fmt.Errorf("%s: %w, or the server has no permission to open it (%s)",
			id, ErrNotConnected, strings.Join(all.Denied, ", "))
	}
	return nil, fmt.Errorf("%s: %w", id, ErrNotConnected)
}

// cameraMode is a format that a camera offers. Its size is 0 if the camera does not list any.
type cameraMode struct {
	format        string // ffmpeg's name for the pixel format or codec
	width, height int
	frameRate     int // the highest, or 0 if unknown
}

// bestMode returns the largest camera mode that does not exceed the given height. If all modes
// exceed it, bestMode returns the smallest. It prefers modes that reach the frame rate. Among
// formats, H.264 is best because it needs no encoding, followed by raw formats, which need no
// decoding.
func bestMode(modes []cameraMode, height, frameRate int) cameraMode {
	// The elements of a rank are compared in order, and higher is better.
	rank := func(m cameraMode) []int {
		const needsDecoding, raw, readyToSend = 0, 1, 2 // scores of the formats
		size, rate, format := m.height, frameRate, raw
		if m.height > height {
			// A negative size ranks below every mode that fits, and prefers the smallest.
			size = -m.height
		}
		if m.frameRate > 0 {
			rate = min(m.frameRate, frameRate)
		}
		switch m.format {
		case "h264":
			format = readyToSend
		case "mjpeg":
			format = needsDecoding
		}
		cappedRate := min(rate, 20) // up to 20 fps, frame rate matters more than size
		return []int{cappedRate, size, m.width, rate, format}
	}
	return slices.MaxFunc(modes, func(a, b cameraMode) int { return slices.Compare(rank(a), rank(b)) })
}
