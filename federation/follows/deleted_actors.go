package follows

import "shoal/cluster/state"

// RegisterDepartures adds the triggers that remove the followers of a deleted local account or
// channel. The tables of catalog (with its former owners), delivery and this package must be
// registered first.
func RegisterDepartures(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "departures", Steps: []string{departureTables, movedSubjectsTriggers}})
}

// departureTables is schema version 1. Accepted followers of a deleted actor remain until their
// inbox has received the deletion from the change log (see catalog.News), while pending and
// rejected followers are removed at once. An actor that reuses the name starts without followers.
//
// In the follow table, ours = 0 is an incoming follow, state 1 is Accepted, "local" names the
// followed actor and "via" is the follower's inbox. A name without an @ is local.
// delivery_inbox.seen is the last change log entry that an inbox has received.
const departureTables = `
CREATE TRIGGER follow_account_departed AFTER DELETE ON account WHEN instr(OLD.name, '@') = 0 BEGIN
	DELETE FROM follow WHERE ours = 0 AND local = OLD.name AND state <> 1;
END;
CREATE TRIGGER follow_channel_departed AFTER DELETE ON channel WHEN instr(OLD.name, '@') = 0 BEGIN
	DELETE FROM follow WHERE ours = 0 AND local = OLD.name AND state <> 1;
END;
CREATE TRIGGER follow_account_named AFTER INSERT ON account WHEN instr(NEW.name, '@') = 0 BEGIN
	DELETE FROM follow WHERE ours = 0 AND local = NEW.name;
END;
CREATE TRIGGER follow_channel_named AFTER INSERT ON channel WHEN instr(NEW.name, '@') = 0 BEGIN
	DELETE FROM follow WHERE ours = 0 AND local = NEW.name;
END;
CREATE TRIGGER follow_inbox_joined AFTER INSERT ON delivery_inbox BEGIN` + removeDepartedSQL + `END;
CREATE TRIGGER follow_inbox_told AFTER UPDATE OF seen ON delivery_inbox WHEN NEW.seen > OLD.seen BEGIN` + removeDepartedSQL + `END;
`

// removeDepartedSQL removes the followers of a deleted local actor once their inbox has received
// the deletion. The news table is the change log. The range on its "video" column selects the
// entries about actors, whose keys start with "actor/", and gone = 1 marks a deletion. Such an
// entry sets either account or channel, so their concatenation is the actor's name.
const removeDepartedSQL = `
	DELETE FROM follow WHERE ours = 0 AND via = NEW.url AND local IN (
		SELECT account || channel FROM news WHERE video > 'actor/' AND video < 'actor0' AND gone = 1 AND seq <= NEW.seen);
`

// movedSubjectsTriggers is schema version 2. It covers a video or playlist that moved to another
// owner before the former owner was deleted. The followers of the former owner may still have a
// copy of that video or playlist. They are kept until their inbox has also received the deletion of
// the video or playlist.
const movedSubjectsTriggers = `
DROP TRIGGER follow_inbox_joined;
DROP TRIGGER follow_inbox_told;
CREATE TRIGGER follow_inbox_joined AFTER INSERT ON delivery_inbox BEGIN` + removeUnneededSQL + `END;
CREATE TRIGGER follow_inbox_told AFTER UPDATE OF seen ON delivery_inbox WHEN NEW.seen > OLD.seen BEGIN` + removeUnneededSQL + `END;
`

// removeUnneededSQL is like removeDepartedSQL, but keeps the followers that may still have a moved
// video or playlist. Here d is the entry of the actor's deletion, f lists the actor as a former
// owner of a video or playlist, and n is the entry of that video or playlist.
const removeUnneededSQL = `
	DELETE FROM follow WHERE ours = 0 AND via = NEW.url AND local IN (
		SELECT d.account || d.channel FROM news d
		WHERE d.video > 'actor/' AND d.video < 'actor0' AND d.gone = 1 AND d.seq <= NEW.seen AND NOT EXISTS (
			SELECT 1 FROM news_former f JOIN news n ON n.video = f.video
			WHERE (f.account = d.account OR f.channel = d.channel) AND (n.gone = 0 OR n.seq > NEW.seen)));
`
