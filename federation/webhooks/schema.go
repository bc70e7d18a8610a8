package webhooks

import (
	"fmt"

	"shoal/cluster/state"
)

// Register adds the tables and commands. The catalog and moderation must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "webhooks", Steps: []string{tables + triggers}})
	reg.AddSince(state.CommandSetSecondRelease,
		createWebhook{}, updateWebhook{}, removeWebhook{}, sendTest{}, reportDeadAir{}, setNodeState{}, attempt{})
}

// tables is schema version 1. Times are Unix milliseconds.
// The webhook_delivery table is both the queue and the history of events. Its trigger saves the
// highest ID, so that IDs are not reused, and keeps only the newest 500 deliveries of each webhook.
// The webhook_lost_node table lists the nodes whose current outage has been reported.
const tables = `
CREATE TABLE webhook (
	id TEXT PRIMARY KEY,
	name TEXT NOT NULL,
	url TEXT NOT NULL,
	secret TEXT NOT NULL,
	events TEXT NOT NULL, -- separated by spaces
	enabled INTEGER NOT NULL,
	origin TEXT NOT NULL, -- of the links in payloads
	created INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TABLE webhook_delivery (
	id INTEGER PRIMARY KEY,
	webhook TEXT NOT NULL REFERENCES webhook ON DELETE CASCADE,
	event TEXT NOT NULL,
	data TEXT NOT NULL, -- JSON
	at INTEGER NOT NULL, -- 0 if the trigger cannot know the time; the first attempt sets it
	version INTEGER NOT NULL, -- the value of at when the row was added, for the message ID
	state TEXT NOT NULL DEFAULT 'pending',
	attempts INTEGER NOT NULL DEFAULT 0,
	next_at INTEGER NOT NULL DEFAULT 0,
	status INTEGER NOT NULL DEFAULT 0, -- HTTP status of the last attempt
	reason TEXT NOT NULL DEFAULT '' -- why it has none
) STRICT;
CREATE INDEX webhook_delivery_webhook ON webhook_delivery (webhook, id);
CREATE INDEX webhook_delivery_due ON webhook_delivery (webhook, next_at) WHERE state = 'pending';
CREATE TRIGGER webhook_delivery_added AFTER INSERT ON webhook_delivery BEGIN
	INSERT INTO counter (series, last) VALUES ('webhook_delivery', NEW.id) ON CONFLICT (series) DO UPDATE SET last = excluded.last;
	DELETE FROM webhook_delivery WHERE id IN (SELECT id FROM webhook_delivery WHERE webhook = NEW.webhook
		ORDER BY id DESC LIMIT -1 OFFSET 500);
END;

CREATE TABLE webhook_lost_node (id TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
`

// triggers queue an event in the transaction that causes it, so no event is lost or queued twice.
//
// A stream starts and ends when its video enters and leaves state 1 (published), which is also when
// followers are notified. The state does not change when an encoder reconnects or rehearses, or
// when a long broadcast continues in a new recording.
//
// In the replay trigger, v is the replay, s its session, and stream the stream that was recorded.
// The division converts the duration from nanoseconds to seconds. The trigger for a deleted stream
// cannot know the time and passes 0, which the first delivery attempt replaces.
// A report of kind 1 (moderation.OfVideo) names its video in the column ref.
//
// The arguments of enqueueSQL are the event, its time, its payload, extra tables and extra
// conditions. The last two are empty except in the replay trigger.
var triggers = triggerSQL("started", `AFTER UPDATE OF state ON video WHEN `+onAirSQL("NEW")+` AND OLD.state <> 1`,
	enqueueSQL(StreamStarted, `NEW.updated`, videoDataSQL("NEW", ``), ``, ``)) +
	triggerSQL("ended", `AFTER UPDATE OF state, is_live ON video WHEN `+onAirSQL("OLD")+` AND NOT (`+onAirSQL("NEW")+`)`,
		enqueueSQL(StreamEnded, `NEW.updated`, videoDataSQL("OLD", ``), ``, ``)) +
	triggerSQL("deleted", `BEFORE DELETE ON video WHEN `+onAirSQL("OLD"),
		enqueueSQL(StreamEnded, `0`, videoDataSQL("OLD", ``), ``, ``)) +
	triggerSQL("replay", `AFTER INSERT ON recording`,
		enqueueSQL(ReplayReady, `v.updated`, videoDataSQL("v", `, 'duration', v.duration / 1000000000, 'stream', stream.uuid`),
			`, video v, session s, video stream`,
			` AND v.id = NEW.video_id AND s.uuid = NEW.session AND s.replay = v.uuid AND stream.id = s.video_id`)) +
	triggerSQL("report", `AFTER INSERT ON moderation_report`,
		enqueueSQL(ReportCreated, `NEW.created`,
			`json_object('id', NEW.id, 'title', NEW.title, 'url', '/moderation/reports',
				'video', CASE NEW.kind WHEN 1 THEN NEW.ref ELSE nullif(NEW.video, '') END)`, ``, ``))

// RegisterReviews repeats the event for a replay when it is published after it has waited for a review,
// because it was private the first time. talks.RegisterReviews must be called too.
func RegisterReviews(reg *state.Registry) {
	const stream = `(SELECT uuid FROM video WHERE id = (SELECT room FROM replay_suspicion WHERE recording = OLD.recording))`
	reg.AddStep(state.StepReviewWebhook, triggerSQL("review",
		`AFTER DELETE ON withheld_audience WHEN OLD.recording IN (SELECT recording FROM replay_review)`,
		enqueueSQL(ReplayReady, `v.updated`, videoDataSQL("v", `, 'duration', v.duration / 1000000000, 'stream', `+stream),
			`, recording r, video v`, ` AND r.session = OLD.recording AND v.id = r.video_id AND v.privacy <> 3`)))
}

func triggerSQL(name, event, statement string) string {
	return fmt.Sprintf("CREATE TRIGGER webhook_of_%s %s BEGIN\n\t%s;\nEND;\n", name, event, statement)
}

// onAirSQL returns the condition that a video row is a local stream that is live now. Privacy 9
// marks the videos of remote instances.
func onAirSQL(row string) string {
	return fmt.Sprintf(`%[1]s.is_live AND %[1]s.state = 1 AND %[1]s.privacy <> 9`, row)
}

// videoDataSQL returns an expression for the JSON payload about a video row. The second argument
// holds extra arguments for json_object, and starts with a comma.
func videoDataSQL(row, extraArgs string) string {
	return fmt.Sprintf(`json_object('uuid', %[1]s.uuid, 'name', %[1]s.name, 'url', '/w/' || %[1]s.uuid,
		'channel', (SELECT name FROM channel WHERE id = %[1]s.channel_id),
		'privacy', CASE %[1]s.privacy WHEN 1 THEN 'public' WHEN 2 THEN 'unlisted' `+
		`WHEN 4 THEN 'internal' WHEN 5 THEN 'password' ELSE 'private' END%[2]s)`,
		row, extraArgs)
}

// lastDeliveryID is an expression for the highest delivery ID used so far, including deleted rows.
const lastDeliveryID = `coalesce((SELECT last FROM counter WHERE series = 'webhook_delivery'), 0)`

// enqueueSQL returns a statement that adds a delivery for each webhook that subscribes to an event.
// The remaining arguments are SQL fragments for the event's time, its JSON payload, extra tables
// and extra conditions. They can refer to the webhook as "w".
func enqueueSQL(event, at, data, join, where string) string {
	return fmt.Sprintf(`INSERT INTO webhook_delivery (id, webhook, event, data, at, version)
		SELECT row_number() OVER (ORDER BY w.id) + %[1]s, w.id, '%[2]s', %[3]s, %[4]s, %[4]s FROM webhook w%[5]s
		WHERE w.enabled AND instr(' ' || w.events || ' ', ' %[2]s ')%[6]s ORDER BY w.id`, lastDeliveryID, event, data, at, join, where)
}
