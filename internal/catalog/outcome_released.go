package catalog

// Up to 0.4.0, a session's outcome was stored only as the text in session.error. This file is the
// only place that interprets such texts. Released commands write them and released schema steps
// match them, so nothing here may change.
const (
	storedQuotaError     = "The quota is used up: delete replays that are not needed, switch replays off, or ask an admin for more."
	recoveredReplayError = "The replay was recovered after a disk or server failure, and may be incomplete."
	restoredSessionError = "The server was restored from a backup that was made during this broadcast."
	promotedSessionError = "A standby server was promoted during this broadcast."

	untrackedErrors = `('` + restoredSessionError + `', '` + promotedSessionError + `')`
)

// releasedOutcomes is a subquery that derives each session's Outcome from its text. The texts of
// disk errors and of rejected encoders vary between releases. Only a disk error contains "record"
// or "replay", so the last two cases tell them apart by those words.
const releasedOutcomes = `(SELECT uuid AS session,
	CASE error WHEN '` + restoredSessionError + `' THEN 'restore' ` +
	`WHEN '` + promotedSessionError + `' THEN 'promotion' ELSE '' END AS reason,
	CASE
		WHEN error = '' THEN ''
		WHEN error = '` + storedQuotaError + `' THEN 'quota'
		WHEN error = '` + recoveredReplayError + `' THEN 'recovered'
		WHEN error IN ` + untrackedErrors + ` THEN 'untracked'
		WHEN error LIKE 'the replay was older than%' OR error LIKE 'the replays of this instance%'
			OR error LIKE 'replays exceeded%' OR error = 'the disk was nearly full' THEN 'deleted'
		WHEN error LIKE '%record%' OR error LIKE '%replay%' THEN 'disk'
		ELSE 'encoder-rejected'
	END AS fault FROM session)`

// IsOverQuota reports whether the session gets no replay only because of its owner's quota. See ResumeSaving.
func (s *Session) IsOverQuota() bool { return s.Error == storedQuotaError }

// ErrorMessage returns s.Error as it is shown to users.
func (s *Session) ErrorMessage() string {
	if s.IsOverQuota() {
		return ErrQuota.Text
	}
	return s.Error
}
