package catalog

import (
	"context"
	"errors"

	"shoal/cluster/state"
)

// EndReason says why a session ended. The values are stored, so they must not change.
type EndReason string

// The reasons for the end of a session.
const (
	// EndUnknown is the reason of an open session, and of most sessions that 0.4.0 or older ended.
	EndUnknown         EndReason = ""
	EndByOrganizer     EndReason = "organizer"
	EndAutomatic       EndReason = "automatic"       // a calendar or another setting ended it
	EndEncoderStopped  EndReason = "encoder-stopped" // the encoder disconnected cleanly
	EndSourceLost      EndReason = "source-lost"     // the source disappeared and did not return
	EndDurationLimit   EndReason = "duration-limit"
	EndNodeUnreachable EndReason = "node-unreachable" // the broadcast may still run on its node
	EndRollover        EndReason = "rollover"         // the broadcast continues in the next session
	EndRestore         EndReason = "restore"          // a backup with the open session was restored
	EndPromotion       EndReason = "promotion"        // a standby was promoted during the session
)

// ReplayFault says why a session's replay is missing or incomplete. The values are stored, so they
// must not change.
type ReplayFault string

// The faults of a replay.
const (
	NoFault              ReplayFault = ""
	FaultQuota           ReplayFault = "quota"            // the owner's quota was used up throughout
	FaultDisk            ReplayFault = "disk"             // media could not be written or finalized
	FaultEncoderRejected ReplayFault = "encoder-rejected" // the server disconnected the last encoder
	FaultUntracked       ReplayFault = "untracked"        // the catalog missed the session's real end
	FaultRecovered       ReplayFault = "recovered"        // the replay was created after a failure
	FaultDeleted         ReplayFault = "deleted"          // a user or retention deleted the replay
)

// Outcome is the result of a session. Decisions depend on it, and never on Session.Error, which is
// a message for people.
type Outcome struct {
	Reason EndReason   `json:"reason,omitempty"`
	Fault  ReplayFault `json:"fault,omitempty"`
}

// outcomeTable has a row for every session. Older commands carry no Outcome, only an error text.
// For those, the triggers derive the outcome from that text, with the subquery releasedOutcomes.
// They also set the fault to "deleted" when a session loses its replay.
const outcomeTable = `
CREATE TABLE session_outcome (
	session TEXT PRIMARY KEY REFERENCES session (uuid) ON DELETE CASCADE,
	reason TEXT NOT NULL, -- EndReason
	fault TEXT NOT NULL, -- ReplayFault
	overrun INTEGER NOT NULL DEFAULT 0 -- ms for which an unreachable node continued after end_at
) STRICT, WITHOUT ROWID;

INSERT INTO session_outcome (session, reason, fault) SELECT * FROM ` + releasedOutcomes + `;
UPDATE session_outcome SET reason = 'rollover' WHERE session IN (SELECT previous FROM session_continuation);

CREATE TRIGGER outcome_begun AFTER INSERT ON session BEGIN
	INSERT INTO session_outcome (session, reason, fault) SELECT * FROM ` + releasedOutcomes + ` WHERE session = NEW.uuid;
END;
CREATE TRIGGER outcome_changed AFTER UPDATE OF error, replay ON session
WHEN NEW.error <> OLD.error OR OLD.replay <> '' AND NEW.replay = '' BEGIN
	UPDATE session_outcome SET fault = iif(OLD.replay <> '' AND NEW.replay = '', 'deleted',
		(SELECT fault FROM ` + releasedOutcomes + ` WHERE session = NEW.uuid))
	WHERE session = NEW.uuid;
END;`

// RegisterOutcomes adds the table of outcomes and the commands that carry one. Register must be
// called first.
func RegisterOutcomes(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "outcomes", Steps: []string{outcomeTable}})
	reg.AddSince(state.CommandSet050, endSessionV3{}, endEmptySessionV2{}, abandonSessionV2{}, rollOverV2{})
}

// Outcome returns a session's outcome so far, or the zero value for an unknown session.
func (c *Catalog) Outcome(ctx context.Context, session string) (Outcome, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Outcome, error) { return ReadOutcome(ctx, q, session) })
}

// ReadOutcome is like Catalog.Outcome, within a read of the replicated state.
func ReadOutcome(ctx context.Context, q state.Querier, session string) (Outcome, error) {
	outcomes, err := outcomeSource(ctx, q)
	if err != nil {
		return Outcome{}, err
	}
	var o Outcome
	err = q.QueryRowContext(ctx, `SELECT reason, fault FROM `+outcomes+` WHERE session = ?`, session).Scan(&o.Reason, &o.Fault)
	return o, state.RowError(err, "the outcome of a broadcast", nil)
}

// outcomeSource returns a table or subquery with the columns session, reason and fault. The table
// does not exist until every node has been upgraded.
func outcomeSource(ctx context.Context, q state.Querier) (string, error) {
	migrated, err := state.HasTable(ctx, q, "session_outcome")
	if migrated {
		return "session_outcome", err
	}
	return releasedOutcomes, err
}

// proposeEnd proposes a command that carries an Outcome. During a rolling upgrade, it falls back to
// the older versions of that command, which must be ordered from newest to oldest.
func (c *Catalog) proposeEnd(ctx context.Context, cmd state.Command, older ...state.Command) (*Video, error) {
	replay, err := state.Do[*Video](ctx, state.TableProposer(c.proposer, c.reader, "session_outcome"), cmd)
	for _, fallback := range older {
		if !errors.Is(err, state.ErrNotYet) {
			break
		}
		replay, err = state.Do[*Video](ctx, c.proposer, fallback)
	}
	return replay, err
}

// applyWith applies cmd, which ends a session as described by end, and stores the outcome.
func (o Outcome) applyWith(tx *state.Tx, cmd state.Command, end endSession) (any, error) {
	if err := tx.RequireTable("session_outcome"); err != nil {
		return nil, err
	}
	before, err := sessionBy(context.Background(), tx, `s.uuid = ?`, end.UUID)
	if err != nil {
		return nil, err
	}
	replay, err := cmd.Apply(tx)
	if err != nil {
		return nil, err
	}
	// The session had already ended before this command, so at most its reason changes.
	if !before.End.IsZero() {
		return replay, o.correctReason(tx, &before, end.At)
	}
	_, err = tx.Exec(`UPDATE session_outcome SET reason = ?1, fault = iif(?2 = '', fault, ?2) WHERE session = ?3`,
		string(o.Reason), string(o.Fault), end.UUID)
	return replay, err
}

// correctReason handles a second end of a session, at the given Unix milliseconds. When a
// broadcast's node is unreachable, another node ends the session and can only guess the reason. o
// is the outcome that is reported later.
//
// If the stored reason is one of the three that can be a guess, o.Reason replaces it, and the
// overrun is stored too. The overrun is how long the broadcast continued after its recorded end.
func (o Outcome) correctReason(tx *state.Tx, s *Session, at int64) error {
	if o.Reason == EndUnknown || o.Reason == EndNodeUnreachable {
		return nil // the later report knows no better
	}
	overrun := max(at-state.Millis(s.End), 0)
	_, err := tx.Exec(`UPDATE session_outcome SET reason = ?, overrun = max(overrun, ?) WHERE session = ? AND reason IN (?, ?, ?)`,
		string(o.Reason), overrun, s.UUID, string(EndUnknown), string(EndSourceLost), string(EndNodeUnreachable))
	return err
}

// endSessionV3 is like endSessionV2, and also stores the outcome.
type endSessionV3 struct {
	endSessionV2
	Outcome Outcome `json:"outcome"`
}

func (endSessionV3) Kind() string { return "catalog.session.end/3" }

func (e endSessionV3) Apply(tx *state.Tx) (any, error) {
	return e.Outcome.applyWith(tx, e.endSessionV2, e.endSession)
}

// endEmptySessionV2 is like endEmptySession, and also stores the outcome.
type endEmptySessionV2 struct {
	endEmptySession
	Outcome Outcome `json:"outcome"`
}

func (endEmptySessionV2) Kind() string { return "catalog.session.end-empty/2" }

func (e endEmptySessionV2) Apply(tx *state.Tx) (any, error) {
	return e.Outcome.applyWith(tx, e.endEmptySession, e.endSession)
}

// abandonSessionV2 is like abandonSession, and also stores the outcome.
type abandonSessionV2 struct {
	abandonSession
	Outcome Outcome `json:"outcome"`
}

func (abandonSessionV2) Kind() string { return "catalog.session.abandon/2" }

func (a abandonSessionV2) Apply(tx *state.Tx) (any, error) {
	return a.Outcome.applyWith(tx, a.abandonSession, a.endSession)
}

// rollOverV2 is like rollOver, and also stores the outcome of the session that ends.
type rollOverV2 struct {
	rollOver
	Fault ReplayFault `json:"fault,omitempty"`
}

func (rollOverV2) Kind() string { return "catalog.session.rollover/2" }

func (r rollOverV2) Apply(tx *state.Tx) (any, error) {
	outcome := Outcome{Reason: EndRollover, Fault: r.Fault}
	return outcome.applyWith(tx, r.rollOver, r.End)
}
