package subscriptions

import "shoal/cluster/state"

// Register adds the tables and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "subscriptions", Steps: []string{tables}})
	reg.Add(putSubscription{}, dropSubscription{}, forgetChannel{}, putFeed{})
}

// tables is schema version 1.
const tables = `
CREATE TABLE subscription (
	user INTEGER NOT NULL REFERENCES user ON DELETE CASCADE,
	channel TEXT NOT NULL COLLATE NOCASE, -- "name", or "name@host"
	since INTEGER NOT NULL, -- Unix milliseconds
	PRIMARY KEY (user, channel)
) STRICT, WITHOUT ROWID;
CREATE INDEX subscription_channel ON subscription (channel);

-- Where the channels of other instances are.
CREATE TABLE subscription_elsewhere (
	channel TEXT PRIMARY KEY COLLATE NOCASE,
	url TEXT NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX subscription_elsewhere_url ON subscription_elsewhere (url);

CREATE TRIGGER subscription_last AFTER DELETE ON subscription
WHEN instr(OLD.channel, '@') > 0 AND NOT EXISTS (SELECT 1 FROM subscription WHERE channel = OLD.channel) BEGIN
	DELETE FROM subscription_elsewhere WHERE channel = OLD.channel;
END;
-- A channel of another instance has a row in the catalog only while it has videos here.
CREATE TRIGGER subscription_channel_gone AFTER DELETE ON channel WHEN instr(OLD.name, '@') = 0 BEGIN
	DELETE FROM subscription WHERE channel = OLD.name;
END;

-- Feed readers cannot log in: who has a user's token may read what is new in their subscriptions, and nothing else.
CREATE TABLE subscription_feed (
	user INTEGER PRIMARY KEY REFERENCES user ON DELETE CASCADE,
	token TEXT NOT NULL UNIQUE
) STRICT;
`
