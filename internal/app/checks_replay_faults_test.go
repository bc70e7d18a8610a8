package app_test

import (
	"bytes"
	"os"
	"path/filepath"

	"shoal/internal/testkit/assert"
	"shoal/relay/hls"
	"shoal/relay/vod"
)

var replayFaults = []fault{
	{check: "replays", name: "its directory is gone", reason: "replay_missing", arrange: func(s *checkSite) scene {
		s.replay()
		dir, away := filepath.Dir(s.replayFile()), filepath.Join(s.TempDir(), "away")
		return scene{
			breakIt: func() { assert.NoError(s, os.Rename(dir, away)) },
			repair:  func() { assert.NoError(s, os.Rename(away, dir)) },
		}
	}},
	{check: "edits", name: "its media is damaged", reason: "edit_failed", arrange: unreadableEdit},
	replayDamage("a file is missing", func(path string, _ []byte) error { return os.Remove(path) }),
	replayDamage("a file is cut short", func(path string, content []byte) error { return os.Truncate(path, int64(len(content)/2)) }),
	replayDamage("a byte is wrong", func(path string, content []byte) error {
		content[len(content)-10]++
		return os.WriteFile(path, content, 0o640)
	}),
}

// replayDamage returns a fault that damages a replay's media file, after which a viewer opens it.
func replayDamage(name string, damage func(path string, content []byte) error) fault {
	return fault{check: "replays", name: name, reason: "replay_damaged", arrange: func(s *checkSite) scene {
		playlist := hls.Prefix + s.replay() + "/" + vod.MasterFile(s.replay())
		path := s.replayFile()
		content, err := os.ReadFile(path)
		assert.NoError(s, err)
		return scene{
			breakIt: func() {
				assert.NoError(s, damage(path, bytes.Clone(content)))
				assert.NoError(s, s.get(playlist, "#EXTM3U"))
			},
			repair: func() { assert.NoError(s, os.WriteFile(path, content, 0o640)) },
		}
	}}
}

// replayFile returns a media file of the site's only replay.
func (s *checkSite) replayFile() string {
	files, err := filepath.Glob(filepath.Join(s.disk, "*", "main*.mp4"))
	assert.NoError(s, err)
	if len(files) == 0 {
		s.Fatal("the replay has no file")
	}
	return files[0]
}
