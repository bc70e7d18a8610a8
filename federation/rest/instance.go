package rest

import (
	"time"

	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/live/audience"
	"shoal/internal/media/captions"
)

func (a *API) instanceOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{ID: "getConfig", Method: "GET", Path: "/config", Summary: "Get the instance's public configuration."}, a.getConfig),
		handle(api.Operation{ID: "getAbout", Method: "GET", Path: "/config/about", Summary: "Get the instance's description and terms."}, a.getAbout),
		handle(api.Operation{ID: "getStats", Method: "GET", Path: "/server/stats", Summary: "Get instance statistics."}, a.getStats),
	}
}

// compatibleVersion is the PeerTube version whose API is implemented. Clients use it to detect
// features.
const compatibleVersion = "6.3.3"

// maxChannels is the number of channels allowed per user. It equals the catalog's limit and
// PeerTube's default.
const maxChannels = 20

func (a *API) getConfig(c *call, _ *None, _ *None) (shape.Config, error) {
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return shape.Config{}, err
	}
	s := a.fixedConfig()
	s.Instance.Name, s.Instance.ShortDescription = settings.Name, settings.Short
	s.Instance.Avatars, s.Instance.Banners = c.instanceImages()
	s.Live.Enabled.Enabled = settings.Live.Enabled && a.RTMPPort != 0
	s.Live.AllowReplay = settings.Replays.Allowed
	s.Live.MaxDuration = -1
	if d := settings.Live.MaxDuration; d > 0 {
		s.Live.MaxDuration = d.Milliseconds()
	}
	s.Live.MaxInstanceLives, s.Live.MaxUserLives = settings.Live.MaxLives, settings.Live.MaxUser
	p2p := shape.Enabled{Enabled: settings.Sharing != catalog.SharingOff}
	s.Tracker, s.Defaults.P2P.Webapp, s.Defaults.P2P.Embed = p2p, p2p, p2p
	s.User.VideoQuota, s.User.VideoQuotaDaily = settings.Users.Quota, settings.Users.DailyQuota
	rules, err := a.Moderator.Moderation.Rules(c.Context())
	if err != nil {
		return s, err
	}
	full, err := c.userLimitReached(&rules)
	if err != nil {
		return s, err
	}
	s.Signup.Allowed.Allowed = rules.Registration != moderation.Closed && !full
	s.Signup.AllowedForCurrentIP, s.Signup.RequiresApproval = s.Signup.Allowed.Allowed, rules.Registration == moderation.Approval
	if s.Search.SearchIndex.URL, err = c.searchIndexURL(); err != nil {
		return s, err
	}
	s.Search.SearchIndex.Enabled.Enabled = s.Search.SearchIndex.URL != ""
	s.Shoal.DVRSeconds, s.Shoal.Language = int64(settings.Replays.DVR/time.Second), settings.Language
	return s, nil
}

// fixedConfig returns the part of the configuration that no setting changes. PeerTube features that
// Shoal lacks are disabled.
func (a *API) fixedConfig() (s shape.Config) {
	s.Defaults.Publish.DownloadEnabled = true
	s.Defaults.Publish.CommentsPolicy, s.Defaults.Publish.CommentsEnabled = commentsOn, true
	s.Defaults.Publish.Privacy = int64(catalog.Public)
	s.Webadmin.Configuration.Edition.Allowed = true
	s.Instance.DefaultNSFWPolicy = "blur"
	s.Instance.DefaultClientRoute = "/"
	s.Plugin.Registered, s.Plugin.RegisteredExternalAuths, s.Plugin.RegisteredIDAndPass = []string{}, []string{}, []string{}
	s.Theme.Registered, s.Theme.Default = []string{}, "default"
	s.ServerVersion = compatibleVersion
	s.Transcoding.Profiles = noTranscoding()
	s.Transcoding.HLS.Enabled = true // all playback uses HLS
	s.Live.LatencySetting.Enabled = true
	s.Live.Transcoding.Profiles = noTranscoding()
	s.Live.RTMP.Port = a.RTMPPort
	imageExts := []string{".png", ".jpg", ".jpeg"}
	s.Avatar.File.Extensions, s.Avatar.File.Size.Max = imageExts, api.MaxImage
	s.Banner.File = s.Avatar.File
	s.Video.Image.Extensions = imageExts
	s.Video.Image.Size.Max = api.MaxImage
	s.Video.File.Extensions = []string{}
	if a.Uploads != nil {
		s.Video.File.Extensions = []string{".mp4", ".m4v", ".mov", ".mkv", ".webm", ".avi", ".ts", ".mts", ".m2ts", ".flv", ".mp3", ".m4a", ".ogg", ".ogv", ".flac", ".wav"}
	}
	s.Client.Videos.ResumableUpload.MaxChunkSize = uploadChunkSize
	s.VideoCaption.File.Extensions = []string{".vtt", ".srt"}
	s.VideoCaption.File.Size.Max = captions.MaxText
	s.VideoChannels.MaxPerUser = maxChannels
	s.Trending.Videos.IntervalDays = 7
	s.Trending.Videos.Algorithms.Enabled, s.Trending.Videos.Algorithms.Default = []string{"most-viewed"}, "most-viewed"
	s.BroadcastMessage.Level = "info"
	s.Views.Videos.WatchingInterval.Anonymous = audience.HeartbeatInterval.Milliseconds()
	s.Views.Videos.WatchingInterval.Users = audience.HeartbeatInterval.Milliseconds()
	s.Signup.MinimumAge = 16
	s.Shoal.Version = a.Version
	return s
}

func (c *call) instanceImages() (avatar, banner []shape.Image) {
	return c.imageSizes(avatars.Slot{Kind: avatars.Avatar}, "", time.Time{}), c.imageSizes(avatars.Slot{Kind: avatars.Banner}, "", time.Time{})
}

func noTranscoding() shape.Profiles {
	return shape.Profiles{EnabledResolutions: []int{}, Profile: "default", AvailableProfiles: []string{"default"}}
}

func (a *API) getAbout(c *call, _ *None, _ *None) (s shape.About, err error) {
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return s, err
	}
	i := &s.Instance
	i.Name, i.ShortDescription, i.Description, i.Terms = settings.Name, settings.Short, settings.Description, settings.Terms
	i.Languages, i.Categories = []string{}, []int64{}
	if settings.Language != "" {
		i.Languages = append(i.Languages, settings.Language)
	}
	i.Avatars, i.Banners = c.instanceImages()
	return s, nil
}
