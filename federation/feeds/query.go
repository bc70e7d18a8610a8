package feeds

import (
	"net/http"
	"net/url"
	"strconv"

	"shoal/internal/catalog"
	"shoal/internal/network/httpd"
)

// query holds a feed's parameters, which use PeerTube's names.
type query struct {
	account, channel     string // names
	accountID, channelID int64
	sort                 string
	local, nsfw          string // "true", "false", or "" for both
	podcast              bool
	token                string // for a subscriptions feed; otherwise ""
}

// errTooLong rejects a parameter that is too long to be valid.
var errTooLong = &httpd.Error{Status: http.StatusBadRequest, Message: "query parameter is too long"}

// parseQuery parses a feed's query. Like PeerTube, it ignores unknown parameters.
func parseQuery(v url.Values, kind feedKind) (q query, err error) {
	for _, values := range v {
		if len(values[0]) > 300 {
			return q, errTooLong
		}
	}
	q = query{account: v.Get("accountName"), channel: v.Get("videoChannelName")}
	if q.accountID, err = parseID(v.Get("accountId")); err != nil {
		return q, err
	}
	if q.channelID, err = parseID(v.Get("videoChannelId")); err != nil {
		return q, err
	}
	if kind == podcastFeed {
		if q.channel == "" && q.channelID == 0 {
			return q, errChannel
		}
		// A podcast lists the local videos of one channel and ignores all other parameters.
		return query{channel: q.channel, channelID: q.channelID, podcast: true, local: "true"}, nil
	}
	q.sort = v.Get("sort")
	q.local, q.nsfw = boolOrEmpty(v.Get("isLocal")), boolOrEmpty(v.Get("nsfw"))
	if kind == subscriptionsFeed {
		// A subscriptions feed is selected only by the account's ID and the token.
		q.account, q.channel, q.channelID, q.token = "", "", 0, v.Get("token")
		if q.token == "" || q.accountID == 0 {
			return q, errNoToken
		}
	}
	return q, nil
}

// parseID parses an optional positive ID. It returns 0 for "".
func parseID(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	invalid := &httpd.Error{Status: http.StatusBadRequest, Message: "accountId and videoChannelId must be positive integers"}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, invalid
	}
	if n <= 0 {
		return 0, invalid
	}
	return n, nil
}

// boolOrEmpty returns text if it is "true" or "false", and "" otherwise.
func boolOrEmpty(text string) string {
	if text == "true" || text == "false" {
		return text
	}
	return ""
}

// String returns the canonical query string, including the "?", or "". It is used in the feed's
// self URL.
func (q query) String() string {
	v := url.Values{}
	set := func(name, text string) {
		if text != "" {
			v.Set(name, text)
		}
	}
	set("accountName", q.account)
	set("token", q.token)
	set("videoChannelName", q.channel)
	if q.accountID != 0 {
		set("accountId", strconv.FormatInt(q.accountID, 10))
	}
	if q.channelID != 0 {
		set("videoChannelId", strconv.FormatInt(q.channelID, 10))
	}
	if !q.podcast {
		set("sort", q.sort)
		set("isLocal", q.local)
		set("nsfw", q.nsfw)
	}
	if len(v) == 0 {
		return ""
	}
	return "?" + v.Encode()
}

// filter returns the catalog filter for q, without the account or channel.
func (q query) filter() catalog.VideoFilter {
	f := catalog.VideoFilter{Locality: catalog.LocalAndRemote, Sort: q.sort, Count: maxVideos}
	switch q.local {
	case "true":
		f.Locality = catalog.LocalOnly
	case "false":
		f.Locality = catalog.RemoteOnly
	}
	if q.nsfw != "" {
		nsfw := q.nsfw == "true"
		f.NSFW = &nsfw
	}
	if q.podcast {
		f.Count, f.States = maxEpisodes, []catalog.VideoState{catalog.Published, catalog.WaitingForLive, catalog.LiveEnded}
	}
	return f
}
