package catalog

import (
	"context"
	"slices"
	"strings"

	"shoal/cluster/state"
)

// formerOwnersTable remembers the earlier owners of a video or playlist that has moved to another
// channel or account, because their followers may still have it. The table news is the change log
// from which remote instances are notified (see News). Its column "video" is an entry's key.
const formerOwnersTable = `
CREATE TABLE news_former (
	video TEXT NOT NULL REFERENCES news (video) ON DELETE CASCADE,
	account TEXT NOT NULL,
	channel TEXT NOT NULL,
	PRIMARY KEY (video, account, channel)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER news_moved AFTER UPDATE OF account, channel ON news
WHEN (OLD.account, OLD.channel) <> (NEW.account, NEW.channel) BEGIN
	INSERT INTO news_former VALUES (OLD.video, OLD.account, OLD.channel) ON CONFLICT DO NOTHING;
END;`

// RegisterFormerOwners makes the change log remember moves between channels. Register must be called
// first.
func RegisterFormerOwners(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "former_owners", Steps: []string{formerOwnersTable}})
}

// formerOwnersColumns returns the SQL for News.formerAccounts and News.formerChannels. An entry
// whose key starts with a video's UUID, such as a comment, also gets all owners of that video.
func formerOwnersColumns(ctx context.Context, q state.Querier) (string, error) {
	migrated, err := state.HasTable(ctx, q, "news_former")
	if err != nil {
		return `'', ''`, err
	}
	if !migrated {
		return `'', ''`, nil
	}
	// The first 36 characters of an entry's key (news.video) are the video's UUID.
	const rows = ` FROM (SELECT account, channel FROM news_former WHERE video IN (news.video, substr(news.video, 1, 36))
		UNION ALL SELECT account, channel FROM news parent WHERE parent.video = substr(news.video, 1, 36)) f)`
	return `(SELECT coalesce(group_concat(f.account, ' '), '')` + rows + `, (SELECT coalesce(group_concat(f.channel, ' '), '')` + rows, nil
}

// Accounts returns n.Account, followed by the accounts that owned the entry's item before.
func (n *News) Accounts() []string { return withFormer(n.Account, n.formerAccounts) }

// Channels returns n.Channel, followed by the channels that owned the entry's item before.
func (n *News) Channels() []string { return withFormer(n.Channel, n.formerChannels) }

// Owners returns the channels and accounts whose followers may have the entry's item.
func (n *News) Owners() []string { return append(n.Channels(), n.Accounts()...) }

func withFormer(current, former string) []string {
	names := []string{current}
	for name := range strings.FieldsSeq(former) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
