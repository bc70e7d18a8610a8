package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
)

// Lists are built from classes. A class is one combination of a video's privacy, state, is_live and
// nsfw columns, stored in video.class as privacy*256 + state*4 + is_live*2 + nsfw. The table tally
// holds the number of videos (n) in each class. Its column "kind" says whether a row counts all
// videos, an account's or a channel's, and its column "of" is that account's or channel's ID, or 0.

// Viewer identifies who is requesting a list. The zero Viewer is not logged in.
type Viewer struct {
	UserID   int64
	Role     Role
	LoggedIn bool
}

// moderates reports whether the viewer is a moderator or administrator, who may see everything.
func (v Viewer) moderates() bool { return v.LoggedIn && v.Role <= Moderator }

// VideoFilter selects the videos to list.
type VideoFilter struct {
	Viewer   Viewer
	Locality Locality
	Host     string // remote host, in lower case; "" for all

	Account string // account name; "" for all
	Channel string // channel name; "" for all
	OwnedBy int64  // user ID; 0 for all
	// OrCrew adds the videos of these channels to those of OwnedBy.
	OrCrew ChannelSet
	// Channels, if not nil, limits the list to the channels with these names. It overrides Account,
	// Channel and OwnedBy.
	Channels []string

	IsLive *bool
	NSFW   *bool
	// HasFile selects the videos that are, or are not, available as one file: local replays and
	// uploads, and remote videos with a RemoteFile.
	HasFile *bool
	// States lists the states to include. The default is Published only, which omits streams that
	// are waiting or have ended.
	States []VideoState
	// OnlyScheduled leaves out the waiting streams that have no upcoming start time.
	OnlyScheduled bool
	// ByNextStart overrides Sort and lists only live streams. Scheduled streams come first, in
	// order of start time. Unscheduled streams follow, newest first.
	ByNextStart bool
	// Privacies lists the privacy settings to include. By default, anonymous viewers get Public
	// videos, logged-in viewers also get Internal videos, and owners get all of their own videos.
	// Only moderators and administrators can list more than the default.
	Privacies []Privacy

	// Muted names the accounts and hosts whose videos are omitted. It is ignored if the list is for
	// one account, channel or owner.
	Muted Muted

	// Search matches word prefixes in the name, tags and description, ignoring case and accents.
	Search     string
	Tags       []string // videos with any of these tags
	AllTags    []string // videos with all of these tags
	Categories []int64
	Licences   []int64
	Languages  []string
	UUIDs      []string
	Except     []int64 // IDs of videos to omit
	// ExceptTracks omits private uploads without video, which the music library lists, except episodes.
	ExceptTracks bool
	// Published and Original filter by publication date and by original publication date.
	Published, Original TimeRange
	MinDuration         time.Duration
	MaxDuration         time.Duration // 0 for no limit

	Start int
	Count int // see Page
	// Sort is publishedAt, createdAt, name, duration, views or originallyPublishedAt, with a "-"
	// prefix for descending order. The default is -publishedAt. With -match, videos whose names
	// contain all the search words come first. PeerTube's other sort keys are mapped to the most
	// similar supported key.
	Sort string
}

// Muted lists the accounts and hosts that a viewer has muted.
type Muted struct {
	Accounts []string // names
	Hosts    []string // remote hosts, in lower case
}

// TimeRange is an inclusive time range. A zero time leaves that end open.
type TimeRange struct{ From, Until time.Time }

// videoSort describes a sort key.
type videoSort struct {
	column  string
	collate string
	index   string // index that covers all videos in this order
}

var (
	byPublished = videoSort{"v.published", "", "video_published"}
	byViews     = videoSort{"v.views", "", "video_views"}
	videoSorts  = map[string]videoSort{
		"publishedAt": byPublished,
		"createdAt":   {"v.id", "", "video_created"}, // IDs increase with creation time
		"name":        {"v.name", " COLLATE NOCASE", "video_name"},
		"duration":    {"v.duration", "", "video_duration"},
		"views":       byViews,
		"trending":    byViews, "hot": byViews, "best": byViews,
		"originallyPublishedAt": {"v.original", "", "video_original"},
		"likes":                 byPublished, "comments": byPublished, "match": byPublished,
	}
)

// Values of the kind column of the tally table, which counts videos overall, per account and per
// channel (see tables).
const (
	tallyAll     = 0
	tallyAccount = 1
	tallyChannel = 2
)

// scope is the set of candidate videos for a list: all videos, or the videos of one account, one
// channel or several channels.
type scope struct {
	kind       int     // tallyAll, tallyAccount or tallyChannel
	id         int64   // ID of the account or channel
	channelIDs []int64 // for several channels; nil to use id
}

// condition returns the scope's SQL condition, and the index that orders it by publication date.
func (s scope) condition() (sql, index string) {
	switch s.kind {
	case tallyAccount:
		return fmt.Sprintf(" AND v.account_id = %d", s.id), "video_account"
	case tallyChannel:
		if s.channelIDs != nil {
			return ` AND v.channel_id IN (` + sqlIntList(s.channelIDs) + `)`, "video_channel"
		}
		return fmt.Sprintf(" AND v.channel_id = %d", s.id), "video_channel"
	}
	return "", "video_published"
}

// class is a group of videos with the same privacy, state, is_live and nsfw columns. The id field
// is the value of the video.class column, which packs those four columns into one number (see
// tables). The count field is the number of the class's videos in the scope.
type class struct {
	id, count int64
}

func (c class) state() VideoState { return VideoState(c.id % 256 / 4) }
func (c class) isLive() bool      { return c.id&2 != 0 }
func (c class) nsfw() bool        { return c.id&1 != 0 }
func (c class) isRemote() bool    { return Privacy(c.id/256) == RemotePublic }

// privacy returns the privacy setting under which the class's videos are listed.
func (c class) privacy() Privacy {
	if c.isRemote() {
		return Public // the video is public on its origin instance
	}
	return Privacy(c.id / 256)
}

// Videos returns a page of the videos that match f, and the total number of matches. Ties are
// broken by ID, so in a descending sort the later video comes first. It returns ErrInvalid for an
// unknown sort key.
func (c *Catalog) Videos(ctx context.Context, f VideoFilter) (videos []Video, total int, err error) {
	direction := ""
	sortName := f.Sort
	if sortName == "" {
		sortName = "-publishedAt"
	}
	if rest, ok := strings.CutPrefix(sortName, "-"); ok {
		sortName, direction = rest, " DESC"
	}
	sortKey, ok := videoSorts[sortName]
	if !ok {
		return nil, 0, invalid("Videos cannot be sorted by %q.", sortName)
	}
	videos, err = state.Get(ctx, c.reader, func(q state.Querier) ([]Video, error) {
		l := lister{ctx: ctx, q: q, filter: f, sort: sortKey, direction: direction}
		ids, n, err := l.pageIDs()
		if err != nil {
			return nil, err
		}
		total = n
		return videosByID(ctx, q, ids)
	})
	return videos, total, err
}

// lister finds the video IDs for one list request.
type lister struct {
	ctx             context.Context
	q               state.Querier
	filter          VideoFilter
	sort            videoSort
	direction       string  // "" or " DESC"
	mutedAccountIDs []int64 // IDs of the accounts to omit
}

// pageIDs returns the video IDs of the requested page, and the total number of matches.
func (l *lister) pageIDs() ([]int64, int, error) {
	listScope, isOwner, err := l.resolveScope()
	if err != nil {
		return nil, 0, err
	}
	if listScope == nil {
		return nil, 0, nil
	}
	classes, err := l.classes(*listScope, isOwner)
	if err != nil {
		return nil, 0, err
	}
	if len(classes) == 0 {
		return nil, 0, nil
	}
	// Mutes do not apply to the list of one account or channel, and channelScope has already
	// applied them to a list of several channels.
	if listScope.kind == tallyAll {
		if l.mutedAccountIDs, err = l.mutedAccounts(); err != nil {
			return nil, 0, err
		}
	}
	// extra holds the conditions that classes cannot express, such as a search text or tags.
	extra, hasExtra, err := l.buildConditions(*listScope)
	if err != nil {
		return nil, 0, err
	}
	if hasExtra {
		return l.listMatching(*listScope, classes, extra)
	}
	return l.listClasses(*listScope, classes)
}

// resolveScope resolves the filter's scope, and reports whether the viewer owns it. The returned
// scope is nil if the filter's account or channel does not exist.
func (l *lister) resolveScope() (listScope *scope, isOwner bool, err error) {
	f := &l.filter
	if f.Channels != nil {
		return l.channelScope()
	}
	if f.Account == "" && f.Channel == "" && f.OwnedBy == 0 {
		return &scope{kind: tallyAll}, false, nil
	}
	if f.OrCrew != "" {
		return l.crewScope()
	}
	return l.singleOwnerScope()
}

// singleOwnerScope returns the scope of the one account or channel that matches all of the filter's
// Account, Channel and OwnedBy. The scope is nil if there is none.
func (l *lister) singleOwnerScope() (listScope *scope, isOwner bool, err error) {
	f := &l.filter
	// The query selects the scope's kind, its ID, and the ID of the user who owns it.
	from, args := ` FROM account a`, []any{}
	columns := `SELECT ?, a.id, COALESCE(a.user_id, 0)`
	args = append(args, tallyAccount)
	if f.Channel != "" {
		args[0] = tallyChannel
		columns = `SELECT ?, c.id, COALESCE(a.user_id, 0)`
		from += ` JOIN channel c ON c.account_id = a.id AND c.name = ?`
		args = append(args, f.Channel)
	}
	from += ` WHERE 1`
	if f.Account != "" {
		from += ` AND a.name = ?`
		args = append(args, f.Account)
	}
	if f.OwnedBy != 0 {
		from += ` AND a.user_id = ?`
		args = append(args, f.OwnedBy)
	}
	var ownerUserID int64
	found, err := list(l.ctx, l.q, "owner of video list", func(r scanner) (s scope, err error) {
		err = r.Scan(&s.kind, &s.id, &ownerUserID)
		return s, err
	}, columns+from, args...)
	if err != nil {
		return nil, false, err
	}
	if len(found) == 0 {
		return nil, false, nil
	}
	isOwner = f.OwnedBy != 0 && f.Viewer.LoggedIn && ownerUserID == f.Viewer.UserID
	return &found[0], isOwner, nil
}

// crewScope returns the scope for VideoFilter.OrCrew.
func (l *lister) crewScope() (listScope *scope, isOwner bool, err error) {
	f := &l.filter
	ids, err := list(l.ctx, l.q, "channels of video list", state.ScanColumn[int64], `SELECT id FROM channel
		WHERE (account_id = (SELECT id FROM account WHERE user_id = ?1) OR id IN (SELECT value FROM json_each(?2)))
			AND (?3 = '' OR name = ?3)`, f.OwnedBy, f.OrCrew.JSON(), f.Channel)
	if err != nil {
		return nil, false, err
	}
	if len(ids) == 0 {
		return nil, false, nil
	}
	return &scope{kind: tallyChannel, channelIDs: ids}, f.Viewer.LoggedIn && f.Viewer.UserID == f.OwnedBy, nil
}

// channelScope returns the scope for VideoFilter.Channels, without the channels of muted accounts.
func (l *lister) channelScope() (listScope *scope, isOwner bool, err error) {
	muted, err := l.mutedAccounts()
	if err != nil {
		return nil, false, err
	}
	names, err := json.Marshal(l.filter.Channels)
	if err != nil {
		return nil, false, fmt.Errorf("look up owner of video list: %w", err)
	}
	ids, err := list(l.ctx, l.q, "owner of video list", state.ScanColumn[int64],
		`SELECT id FROM channel WHERE name IN (SELECT value FROM json_each(?))
		AND account_id NOT IN (`+sqlIntList(muted)+`) ORDER BY id`,
		string(names))
	if err != nil {
		return nil, false, err
	}
	if len(ids) == 0 {
		return nil, false, nil
	}
	return &scope{kind: tallyChannel, channelIDs: ids}, false, nil
}

// classes returns the scope's classes that match the filter and that the viewer may list.
func (l *lister) classes(listScope scope, isOwner bool) ([]class, error) {
	scopeIDs := listScope.channelIDs
	if scopeIDs == nil {
		scopeIDs = []int64{listScope.id}
	}
	all, err := list(l.ctx, l.q, "video IDs", func(s scanner) (c class, err error) {
		err = s.Scan(&c.id, &c.count)
		return c, err
	}, `SELECT class, SUM(n) FROM tally WHERE kind = ? AND of IN (`+sqlIntList(scopeIDs)+`) GROUP BY class ORDER BY class`, listScope.kind)
	if err != nil {
		return nil, err
	}
	privacies := l.filter.listedPrivacies(isOwner)
	return slices.DeleteFunc(all, func(c class) bool {
		return !slices.Contains(privacies, c.privacy()) || !l.filter.matchesClass(c)
	}), nil
}

// listedPrivacies returns the privacy settings that the filter requests and the viewer may list.
func (f *VideoFilter) listedPrivacies(isOwner bool) []Privacy {
	listable := []Privacy{Public}
	if f.Viewer.LoggedIn {
		listable = append(listable, Internal)
	}
	if len(f.Privacies) == 0 {
		if isOwner {
			return []Privacy{Public, Unlisted, Private, Internal, PasswordProtected}
		}
		return listable
	}
	if f.Viewer.moderates() || isOwner {
		return f.Privacies
	}
	return slices.DeleteFunc(listable, func(p Privacy) bool { return !slices.Contains(f.Privacies, p) })
}

// matchesClass reports whether a class meets the filter's criteria other than privacy.
func (f *VideoFilter) matchesClass(c class) bool {
	onlyRemote := f.Locality == RemoteOnly || f.Host != ""
	switch {
	case f.Locality == LocalOnly && c.isRemote():
		return false
	case onlyRemote && !c.isRemote():
		return false
	case f.IsLive != nil && *f.IsLive != c.isLive():
		return false
	case f.NSFW != nil && *f.NSFW != c.nsfw():
		return false
	}
	if len(f.States) == 0 {
		return c.state() == Published
	}
	return slices.Contains(f.States, c.state())
}

// mutedAccounts returns the IDs of the muted accounts. For a muted host, it includes each of the
// host's accounts that has videos on this instance.
func (l *lister) mutedAccounts() ([]int64, error) {
	m := l.filter.Muted
	if len(m.Accounts)+len(m.Hosts) == 0 {
		return nil, nil
	}
	query, args := `SELECT id FROM account WHERE name IN (`+placeholders(len(m.Accounts))+`)`, toArgs(m.Accounts)
	hasRemote, err := hasRemoteVideos(l.ctx, l.q)
	if err != nil {
		return nil, err
	}
	if hasRemote && len(m.Hosts) > 0 {
		query += ` UNION SELECT v.account_id FROM elsewhere_video e CROSS JOIN video v ON v.id = e.video_id
			WHERE e.host IN (` + placeholders(len(m.Hosts)) + `)`
		args = append(args, toArgs(m.Hosts)...)
	}
	return list(l.ctx, l.q, "muted accounts", state.ScanColumn[int64], query+` ORDER BY 1`, args...)
}

// notMutedCondition returns the SQL condition that omits the videos of muted accounts.
func (l *lister) notMutedCondition() string {
	if len(l.mutedAccountIDs) == 0 {
		return ""
	}
	return ` AND v.account_id NOT IN (` + sqlIntList(l.mutedAccountIDs) + `)`
}
