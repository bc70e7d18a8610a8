package restrictions

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// grant is something that gives access to media, such as a stream key or a place in a crew.
type grant struct {
	kind *grantKind
	// The subject has the grant, and the item tells it from the subject's others. The version
	// changes when the grant is replaced. Item and version may be secret.
	subject, item, version string
}

type grantKind struct {
	name   string // part of the stored fingerprints
	table  string // the newest table that the query needs
	query  string // selects subject, item and version
	revoke func(Target, context.Context, grant) error
}

// currentStreams defines the tables from which the queries read the streams' grants.
const currentStreams = `WITH stream AS (SELECT video_id, key FROM live),
	setting AS (SELECT video_id, name, value FROM stream_config)`

// resumableStreams is like currentStreams, and adds the one-time streams that have become replays but
// can continue. Their grants are not revoked: a board that is cut off may still be using them.
func resumableStreams(ctx context.Context, q state.Querier) (string, error) {
	with, err := catalog.WithSavedStreams(ctx, q)
	return with + `, stream AS (SELECT video_id, key FROM live UNION SELECT video_id, key FROM saved_stream),
		setting AS (SELECT video_id, name, value FROM stream_config UNION ALL SELECT video_id, name, value FROM saved_setting)`, err
}

const fromSettings = ` FROM setting c CROSS JOIN video v ON v.id = c.video_id`

// grantKinds is in the order of revocation. People come last, because that replaces links too. The
// last administrator stays, so blocks come before demotions, and newer accounts before older ones.
var grantKinds = []*grantKind{
	{
		name:   "stream key",
		table:  "live",
		query:  `SELECT v.uuid, '', l.key FROM stream l CROSS JOIN video v ON v.id = l.video_id WHERE l.key <> ''`,
		revoke: Target.replaceStreamKey,
	},
	{
		name:   "link",
		table:  "stream_config",
		query:  `SELECT v.uuid, c.name, c.value ->> 'key'` + fromSettings + ` WHERE c.name IN ('control', 'captions')`,
		revoke: Target.replaceLink,
	},
	{
		name:   "interpreter",
		table:  "stream_config",
		query:  `SELECT v.uuid, '', l.value ->> 'key'` + fromSettings + `, json_each(c.value, '$.languages') l WHERE c.name = 'languages'`,
		revoke: Target.replaceInterpreterLinks,
	},
	{
		name:   "presenter",
		table:  "stream_config",
		query:  `SELECT v.uuid, c.value ->> 'name', c.value ->> 'password'` + fromSettings + ` WHERE c.name GLOB 'presenter/*'`,
		revoke: Target.replacePresenterPassword,
	},
	{
		name:  "restream",
		table: "stream_config",
		query: `SELECT v.uuid, t.value ->> 'id', json_extract(t.value, '$.url', '$.key')` + fromSettings + `, json_each(c.value, '$.targets') t
			WHERE c.name IN ('restream', 'restream-accounts') AND NOT t.value ->> 'paused'`,
		revoke: Target.stopRestream,
	},
	{
		name:  "source",
		table: "stream_config",
		query: `SELECT v.uuid, c.name, json_extract(c.value, '$.url', '$.audio', '$.video')` + fromSettings + `
			WHERE c.name IN ('pull', 'capture')`,
		revoke: Target.removeSource,
	},
	{
		name:  "source audio",
		table: "stream_config",
		query: `SELECT v.uuid, '', json_extract(c.value, '$.url', '$.sound.device')` + fromSettings + `
			WHERE c.name = 'pull' AND c.value ->> 'mute' IS NOT TRUE`,
		revoke: Target.muteSource,
	},
	{
		name:   "webhook",
		table:  "webhook",
		query:  `SELECT id, url, secret FROM webhook WHERE enabled`,
		revoke: Target.disableWebhook,
	},
	{
		name:   "relay",
		table:  "site_config",
		query:  `SELECT c.name, r.value ->> 'id', '' FROM site_config c, json_each(c.value, '$.relays') r WHERE c.name = 'relays'`,
		revoke: Target.revokeRelay,
	},
	{
		name:   "publishing account",
		table:  "publishing_destination",
		query:  `SELECT id, '', '' FROM publishing_destination WHERE value ->> 'disconnected' IS NULL`,
		revoke: Target.disconnectAccount,
	},
	{
		name:   "API token",
		table:  "api_token",
		query:  `SELECT user_id, access, '' FROM api_token CROSS JOIN token USING (id)`,
		revoke: Target.revokeToken,
	},
	{
		name:   "invitation",
		table:  "site_config",
		query:  `SELECT c.name, l.value ->> 'id', '' FROM site_config c, json_each(c.value) l WHERE c.name GLOB 'crew-links/*'`,
		revoke: Target.withdrawInvitation,
	},
	{
		name:   "crew",
		table:  "crew",
		query:  `SELECT u.name, m.channel_id, m.id FROM crew m JOIN user u ON u.id = m.user_id`,
		revoke: Target.removeFromCrew,
	},
	{
		name:   "user",
		table:  "user",
		query:  `SELECT name, '', id FROM user WHERE NOT blocked ORDER BY id DESC`,
		revoke: Target.blockUser,
	},
	{
		name:   "administrator",
		table:  "user",
		query:  `SELECT name, '', id FROM user WHERE role = 0 ORDER BY id DESC`,
		revoke: demoteTo(catalog.Moderator),
	},
	{
		name:   "moderator",
		table:  "user",
		query:  `SELECT name, '', id FROM user WHERE role <= 1`,
		revoke: demoteTo(catalog.RegularUser),
	},
	{
		name:   "password",
		table:  "user",
		query:  `SELECT name, '', password FROM user`,
		revoke: Target.revokePassword,
	},
}

func eachGrant(ctx context.Context, q state.Querier, streams string, visit func(grant) error) error {
	for _, kind := range grantKinds {
		// An empty list may be stored as null, for which json_each returns a row.
		query := streams + `, g (subject, item, version) AS (` + kind.query + `) SELECT * FROM g WHERE item || version NOT NULL`
		err := eachRow(ctx, q, kind.table, query, func(row state.Row) error {
			g := grant{kind: kind}
			if err := row.Scan(&g.subject, &g.item, &g.version); err != nil {
				return err
			}
			return visit(g)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// siteKey is a secret that a site has had since its first start. A list does not contain it, so its
// fingerprints cannot be used to guess a password.
type siteKey []byte

func readSiteKey(ctx context.Context, q state.Querier) (siteKey, error) {
	return state.Value[[]byte](ctx, q, "the site's namespace", `SELECT (SELECT value FROM secret WHERE name = 'lives.namespace')`)
}

func (k siteKey) fingerprint(fields ...string) string {
	mac := hmac.New(sha256.New, k)
	fmt.Fprintf(mac, "%q", fields)
	return fmt.Sprintf("%.12x", mac.Sum(nil))
}

func (g grant) fingerprint(k siteKey) string {
	return k.fingerprint(g.kind.name, g.subject, g.item, g.version)
}
