package talks

import (
	"shoal/cluster/state"
	"shoal/internal/sys/effect"
)

var _ effect.Restrictor = saveProgram{}

// Restrict implements effect.Restrictor. It applies only the command's Do not record flags to the
// stored program. It is needed when a venue's node has edited the program offline, and the cluster
// rejects that edit because its own program has changed too. A speaker's wish not to be recorded must
// apply even then.
func (c saveProgram) Restrict(tx *state.Tx) error {
	p, err := loadProgram(tx, c.Stream)
	if err != nil {
		return err
	}
	changed := false
	for _, t := range c.Talks {
		i := p.index(t.ID)
		if t.DoNotRecord && i >= 0 && !p.Talks[i].DoNotRecord {
			p.Talks[i].DoNotRecord, changed = true, true
		}
	}
	if !changed {
		return nil
	}
	_, err = saveProgram{Stream: c.Stream, Revision: p.Revision, Talks: p.Talks}.Apply(tx)
	return err
}
