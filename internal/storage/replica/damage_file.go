package replica

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"

	"shoal/internal/sys/atomicfile"
)

// damagePlace says where a recording was found to be damaged. Options.DamageFile holds one for each
// such session, so that a restart does not make a damaged replay look healthy.
type damagePlace struct {
	Stamp    uint64 `json:"stamp"`    // checksum of the files' names, sizes and modification times
	Position int    `json:"position"` // the segment at which verification continues, counted over all runs
}

// saveDamage writes the places of all known damage.
func (m *Manager) saveDamage() {
	if m.damageFile == "" {
		return
	}
	places := map[string]damagePlace{}
	for session, found := range m.verifier.allDamaged() {
		places[session] = damagePlace{Stamp: found.stamp, Position: found.position}
	}
	text, err := json.Marshal(places)
	if err == nil {
		err = atomicfile.Write(m.damageFile, text, 0o600)
	}
	if err != nil {
		m.log.Warn("failed to save the list of damaged recordings", "error", err)
	}
}

// recheckDamage loads the file that saveDamage wrote before a restart, and asks the verifier to
// check those recordings again, from the saved positions. A recording does not count as damaged
// until then, because its files may have been repaired meanwhile.
func (m *Manager) recheckDamage() {
	text, err := os.ReadFile(m.damageFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var places map[string]damagePlace
	if err == nil {
		err = json.Unmarshal(text, &places)
	}
	if err != nil {
		m.log.Warn("failed to read the list of damaged recordings", "error", err)
		return
	}
	for session, place := range places {
		m.verifier.setResult(session, verification{stamp: place.Stamp, position: place.Position})
		m.verifier.request(session)
	}
}
