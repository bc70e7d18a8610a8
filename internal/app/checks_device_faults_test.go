package app_test

import (
	"fmt"
	"os"
	"path/filepath"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// These faults choose a sound card that is not connected. Only the tests of the appliance's image have
// a kernel with cards to unplug.
var deviceFaults = []fault{
	{check: "capture", name: "no card", reason: "capture_failed", grants: []string{"capture"}, arrange: absentInput},
	{check: "language_input", name: "no card", reason: "capture_failed", grants: []string{"interpreter input"}, arrange: absentBooth},
	{check: "sound_output", name: "no card", reason: "sound_output_failed", grants: []string{"sound output"}, arrange: absentOutput},
	{check: "power", name: "voltage is too low", reason: "undervoltage", arrange: weakPowerSupply},
}

// absentInput switches a stream from its encoder to a sound card, and back.
func absentInput(s *checkSite) scene {
	stream, key := s.newPermanentStream(catalog.Public)
	c := s.newCable(s.node.Addr("rtmp").String())
	s.encoderOn(c.address, key)
	path := "/lives/" + stream + "/capture"
	return scene{
		stream:  stream,
		finding: "source_lost",
		alarm:   "source_lost",
		breakIt: func() {
			c.isCut.Store(true)
			s.must("PUT", path, `{"audio":"absent"}`, nil)
		},
		repair: func() {
			s.must("DELETE", path, "", nil)
			c.isCut.Store(false)
		},
	}
}

func absentBooth(s *checkSite) scene {
	stream := s.onAir()
	path := "/lives/" + stream + "/languages"
	body := fmt.Sprintf(`{"languages":[{"code":"de","input":{"node":%q,"audio":"absent","channels":"mono"}}]}`, s.node.ClusterID())
	return scene{
		stream:  stream,
		finding: "interpreter_lost",
		alarm:   "interpreter_lost",
		breakIt: func() { s.must("PUT", path, body, nil) },
		repair:  func() { s.must("DELETE", path, "", nil) },
	}
}

func absentOutput(s *checkSite) scene {
	testenv.Program(s.T, "ffmpeg") // otherwise the job fails before it looks for the card
	stream := s.onAir()
	path := "/lives/" + stream + "/soundout"
	return scene{
		stream:  stream,
		breakIt: func() { s.must("PUT", path, `{"device":"absent"}`, nil) },
		repair:  func() { s.must("DELETE", path, "", nil) },
	}
}

// weakPowerSupply gives the node the files of a Raspberry Pi's sensor. Replacing the power supply
// restarts the board.
func weakPowerSupply(s *checkSite) scene {
	root := s.TempDir()
	sensor := filepath.Join(root, "sys/class/hwmon/hwmon0")
	assert.NoError(s, os.MkdirAll(sensor, 0o750))
	write := func(name, value string) {
		assert.NoError(s, os.WriteFile(filepath.Join(sensor, name), []byte(value+"\n"), 0o600))
	}
	write("name", "rpi_volt")
	write("in0_lcrit_alarm", "0")
	s.whileOff(func() { s.sensors = os.DirFS(root) })
	return scene{
		breakIt: func() { write("in0_lcrit_alarm", "1") },
		repair:  func() { s.whileOff(func() { write("in0_lcrit_alarm", "0") }) },
	}
}
