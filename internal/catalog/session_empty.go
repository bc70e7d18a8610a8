package catalog

import (
	"context"

	"shoal/cluster/state"
)

// endEmptySession ends a broadcast that carried no media. Its stream waits for an encoder again,
// even if it is not permanent.
type endEmptySession struct {
	endSessionV2
}

func (endEmptySession) Kind() string { return "catalog.session.end-empty/1" }

func (e endEmptySession) Apply(tx *state.Tx) (any, error) {
	s, err := sessionBy(context.Background(), tx, `s.uuid = ?`, e.UUID)
	if err != nil {
		return nil, err
	}
	replay, err := e.endSessionV2.Apply(tx)
	if err != nil {
		return replay, err
	}
	alreadyEnded := !s.End.IsZero() // s was read before this command's changes
	if alreadyEnded {
		return replay, nil // a repeated command must not undo the end of a later broadcast
	}
	_, err = tx.Exec(`UPDATE video SET state = ? WHERE uuid = ? AND state = ?`, WaitingForLive, s.Video, LiveEnded)
	return replay, err
}
