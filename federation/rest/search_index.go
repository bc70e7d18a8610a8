package rest

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"slices"
	"strings"

	"shoal/federation/rest/shape"
	"shoal/federation/search/sepia"
	"shoal/internal/api"
	"shoal/internal/network/cachecontrol"
)

// SearchIndex searches the fediverse through an external index, such as Sepia Search.
// *search.Service provides IndexURL and Search, and *assets.Assets provides Picture.
type SearchIndex interface {
	// IndexURL returns the URL of the index, or "" if fediverse search is off. The origin argument
	// is the URL of this instance.
	IndexURL(ctx context.Context, origin string) (string, error)
	Search(context.Context, sepia.Kind, *sepia.Query) (sepia.Page, error)
	// Picture downloads a thumbnail or an avatar.
	Picture(ctx context.Context, url string) (data []byte, contentType string, err error)
}

const (
	targetLocal = "local"
	targetIndex = "search-index"

	searchImagePath = "/lazy-static/search/"
)

var errNoSearchIndex = errors.New("no search index")

// searchTarget is the query parameter that selects local or fediverse search.
type searchTarget struct {
	SearchTarget string `json:"searchTarget" enum:",local,search-index" doc:"search-index searches the fediverse, and falls back to local results if the index is off or unavailable."`
}

// channelSearchQuery is PeerTube's channel search query.
type channelSearchQuery struct {
	channelsQuery
	searchTarget
	Host    string   `json:"host" rule:"line,max=255" doc:"Only with searchTarget=search-index."`
	Handles []string `json:"handles" rule:"max=100" item:"line,max=400" doc:"Only with searchTarget=search-index."`
}

// playlistSearchQuery is PeerTube's playlist search query.
type playlistSearchQuery struct {
	playlistsQuery
	searchTarget
	Host  string   `json:"host" rule:"line,max=255" doc:"Only with searchTarget=search-index."`
	UUIDs []string `json:"uuids" rule:"max=100" item:"line,max=36" doc:"Only with searchTarget=search-index."`
}

// searchIndexOrLocal returns results from the search index if the caller asked for them and the
// index answers. Otherwise it returns the results of searchLocal. A search for a URL or for a
// channel's handle (name@host) always uses searchLocal, which can fetch the item from its instance.
func searchIndexOrLocal[T any](c *call, target searchTarget, kind sepia.Kind, q sepia.Query,
	convert func(imageSigner, sepia.Item) T, searchLocal func() (shape.Page[T], error),
) (shape.Page[T], error) {
	if target.SearchTarget != targetIndex || isHTTPURL(q.Search) || kind == sepia.Channels && isHandle(q.Search) {
		return searchLocal()
	}
	signer, items, total, err := c.searchIndex(kind, &q)
	if err != nil {
		// The index is off or unavailable. Drop its error, and mark the results as local instead.
		page, err := searchLocal()
		page.SearchTarget = targetLocal
		return page, err
	}
	page := shape.Page[T]{Total: &total, Data: make([]T, len(items)), SearchTarget: targetIndex}
	for i, item := range items {
		page.Data[i] = convert(signer, item)
	}
	return page, nil
}

// searchIndex queries the search index, and returns the valid results that neither the instance nor
// the caller has blocked. The returned signer builds the proxy paths of their images.
func (c *call) searchIndex(kind sepia.Kind, q *sepia.Query) (signer imageSigner, items []sepia.Item, total int, err error) {
	indexURL, err := c.searchIndexURL()
	if err != nil {
		return nil, nil, 0, err
	}
	if indexURL == "" {
		return nil, nil, 0, errNoSearchIndex
	}
	blockedAccounts, blockedHosts, err := c.api.Moderator.Moderation.InstanceBlocks(c.Context())
	if err != nil {
		return nil, nil, 0, err
	}
	muted, err := c.mutes()
	if err != nil {
		return nil, nil, 0, err
	}
	// Send only the instance's blocks to the index, because a user's mutes are private. The loop
	// below filters the results by both.
	q.BlockedAccounts, q.BlockedHosts = c.fullHandles(blockedAccounts), blockedHosts
	hiddenAccounts := c.fullHandles(slices.Concat(blockedAccounts, muted.Accounts))
	hiddenHosts := slices.Concat(blockedHosts, muted.Hosts)
	page, err := c.api.SearchIndex.Search(c.Context(), kind, q)
	if err != nil {
		return nil, nil, 0, err
	}
	for _, data := range page.Data {
		item, err := sepia.Parse(kind, data)
		if err != nil {
			continue
		}
		isOwner := func(account string) bool { return strings.EqualFold(account, item.Owner().Handle()) }
		if slices.Contains(hiddenHosts, item.Owner().Host) || slices.ContainsFunc(hiddenAccounts, isOwner) {
			continue
		}
		video, isVideo := item.(*sepia.Video)
		isUnwantedNSFW := isVideo && video.NSFW && q.NSFW == "false"
		if !isUnwantedNSFW {
			items = append(items, item)
		}
	}
	signer, err = c.imageSigner()
	// The index's total includes the results that were filtered out above, so subtract them.
	dropped := len(page.Data) - len(items)
	return signer, items, page.Total - dropped, err
}

// searchIndexURL returns the URL of the search index, or "" if fediverse search is off.
func (c *call) searchIndexURL() (string, error) {
	if c.api.SearchIndex == nil {
		return "", nil
	}
	return c.api.SearchIndex.IndexURL(c.Context(), c.Origin.String())
}

// fullHandles adds this instance's host to the names of local accounts.
func (c *call) fullHandles(names []string) []string {
	names = slices.Clone(names)
	for i, name := range names {
		if !strings.Contains(name, "@") {
			names[i] = name + "@" + c.Origin.Host
		}
	}
	return names
}

// imageSigner is an HMAC key that signs the URLs of images in search results. The image proxy
// fetches only signed URLs, so clients cannot make it fetch arbitrary URLs.
type imageSigner []byte

func (c *call) imageSigner() (imageSigner, error) {
	key, err := c.api.catalog.Secret(c.Context(), "search.image", rand.Text)
	return imageSigner(key), err
}

// path returns the signed path at which this node proxies a remote image, or "" for no image. The
// path ends with the Base64 encoding of the signature followed by the URL.
func (key imageSigner) path(url string) string {
	if url == "" {
		return ""
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(url))
	return searchImagePath + base64.RawURLEncoding.EncodeToString(append(mac.Sum(nil)[:imageMACSize], url...))
}

// imageMACSize is the length in bytes of the truncated signature in an image's path.
const imageMACSize = 16

func (a *API) searchImageOperations() []api.Operation {
	return []api.Operation{handle(api.Operation{
		ID: "getSearchImage", Method: "GET", Path: searchImagePath + "{file}", CORS: true, ReplyType: api.TypeJPEG,
		Summary: "Get a thumbnail or an avatar of a fediverse search result.",
	}, a.getSearchImage)}
}

// getSearchImage is the image proxy. It verifies the signature in the path, and serves the remote
// image.
func (a *API) getSearchImage(c *call, _, _ *None) (api.Raw, error) {
	file := c.Request.PathValue("file")
	signed, err := base64.RawURLEncoding.DecodeString(file)
	if err != nil {
		return api.Raw{}, errNoImage
	}
	if indexURL, _ := c.searchIndexURL(); indexURL == "" || len(signed) <= imageMACSize {
		return api.Raw{}, errNoImage
	}
	key, err := c.imageSigner()
	if err != nil {
		return api.Raw{}, err
	}
	url := string(signed[imageMACSize:])
	if !hmac.Equal([]byte(key.path(url)), []byte(searchImagePath+file)) {
		return api.Raw{}, errNoImage
	}
	data, contentType, err := a.SearchIndex.Picture(c.Context(), url)
	if err != nil {
		return api.Raw{}, errNoImage
	}
	return api.Raw{Data: data, Type: contentType, Cache: cachecontrol.OneDay}, nil
}
