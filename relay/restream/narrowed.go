package restream

import "shoal/cluster/state"

// pauseTrigger pauses a stream's own targets in the transaction that narrows its audience, whichever
// command does that. Its condition is catalog.Privacy.MorePublicThan, in which 1 is Public, 2 is
// Unlisted and 3 is Private. The targets of Accounts have Target.Privacy instead.
const pauseTrigger = `
CREATE TRIGGER audience_narrowed AFTER UPDATE OF privacy ON video
WHEN OLD.is_live AND NEW.is_live AND OLD.privacy NOT IN (NEW.privacy, 3) AND NEW.privacy <> 1
	AND (NEW.privacy <> 2 OR OLD.privacy = 1) BEGIN
	UPDATE stream_config SET value = json_set(value, '$.targets', json((
		SELECT json_group_array(json(iif(t.value ->> 'paused', t.value,
			json_set(t.value, '$.paused', json('true'), '$.narrowed', json('true')))) ORDER BY t.key)
		FROM json_each(stream_config.value, '$.targets') t)))
	WHERE video_id = NEW.id AND name = 'restream' AND json_type(value, '$.targets') = 'array';
END;`

// RegisterPause makes the replicated state pause a stream's targets when its audience is narrowed.
// streamconfig.Register must be called too.
func RegisterPause(reg *state.Registry) { reg.AddStep(state.StepRestreamPause, pauseTrigger) }
