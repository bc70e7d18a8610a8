package catalog

import (
	"context"
	"slices"
	"strings"

	"shoal/cluster/state"
)

// formerOwnersTable keeps the accounts and channels that a change log entry has named before. Their
// followers may still have the video or playlist.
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

// formerOwnersColumns returns the SQL for News.formerAccounts and News.formerChannels.
func formerOwnersColumns(ctx context.Context, q state.Querier) (string, error) {
	migrated, err := state.HasTable(ctx, q, "news_former")
	if err != nil || !migrated {
		return `'', ''`, err
	}
	const rows = ` FROM news_former f WHERE f.video = news.video)`
	return `(SELECT coalesce(group_concat(f.account, ' '), '')` + rows + `, (SELECT coalesce(group_concat(f.channel, ' '), '')` + rows, nil
}

// Accounts returns n.Account, followed by the other accounts that have published the subject.
func (n *News) Accounts() []string { return withFormer(n.Account, n.formerAccounts) }

// Channels returns n.Channel, followed by the other channels that have published the subject.
func (n *News) Channels() []string { return withFormer(n.Channel, n.formerChannels) }

func withFormer(current, former string) []string {
	names := []string{current}
	for name := range strings.FieldsSeq(former) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
