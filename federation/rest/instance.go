package rest

import (
	"time"

	"shoal/federation/moderation"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/branding"
	"shoal/internal/live/audience"
	"shoal/internal/media/captions"
)

func (a *API) instanceOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "getConfig",
			Method:  "GET",
			Path:    "/config",
			Summary: "Get the instance's public configuration.",
		}, a.getConfig),
		handle(api.Operation{
			ID:      "getAbout",
			Method:  "GET",
			Path:    "/config/about",
			Summary: "Get the instance's description and terms.",
		}, a.getAbout),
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
	config := a.fixedConfig()
	config.Instance.Name, config.Instance.ShortDescription = settings.Name, branding.Tagline(settings)
	config.Instance.Avatars, config.Instance.Banners = c.instanceImages()
	config.Live.Enabled.Enabled = settings.Live.Enabled && a.RTMPPort != 0
	config.Live.AllowReplay = settings.Replays.Allowed
	config.Live.MaxDuration = -1 // no limit
	if d := settings.Live.MaxDuration; d > 0 {
		config.Live.MaxDuration = d.Milliseconds()
	}
	config.Live.MaxInstanceLives, config.Live.MaxUserLives = settings.Live.MaxLives, settings.Live.MaxUser
	p2p := shape.Enabled{Enabled: settings.Sharing != catalog.SharingOff}
	config.Tracker, config.Defaults.P2P.Webapp, config.Defaults.P2P.Embed = p2p, p2p, p2p
	config.User.VideoQuota, config.User.VideoQuotaDaily = settings.Users.Quota, settings.Users.DailyQuota
	rules, err := a.Moderator.Moderation.Rules(c.Context())
	if err != nil {
		return config, err
	}
	atUserLimit, err := c.userLimitReached(&rules)
	if err != nil {
		return config, err
	}
	config.Signup.Allowed.Allowed = rules.Registration != moderation.Closed && !atUserLimit
	config.Signup.AllowedForCurrentIP = config.Signup.Allowed.Allowed
	config.Signup.RequiresApproval = rules.Registration == moderation.Approval
	if config.Search.SearchIndex.URL, err = c.searchIndexURL(); err != nil {
		return config, err
	}
	config.Search.SearchIndex.Enabled.Enabled = config.Search.SearchIndex.URL != ""
	config.Shoal.DVRSeconds, config.Shoal.Language = int64(settings.Replays.DVR/time.Second), settings.Language
	return config, nil
}

// fixedConfig returns the part of the configuration that no setting changes. PeerTube features that
// Shoal lacks are disabled.
func (a *API) fixedConfig() (config shape.Config) {
	config.Defaults.Publish.DownloadEnabled = true
	config.Defaults.Publish.CommentsPolicy, config.Defaults.Publish.CommentsEnabled = commentsOn, true
	config.Defaults.Publish.Privacy = int64(catalog.Public)
	config.Webadmin.Configuration.Edition.Allowed = true
	config.Instance.DefaultNSFWPolicy = "blur"
	config.Instance.DefaultClientRoute = "/"
	config.Plugin.Registered, config.Plugin.RegisteredExternalAuths, config.Plugin.RegisteredIDAndPass = []string{}, []string{}, []string{}
	config.Theme.Registered, config.Theme.Default = []string{}, "default"
	config.ServerVersion = compatibleVersion
	config.Transcoding.Profiles = noTranscoding()
	config.Transcoding.HLS.Enabled = true // all playback uses HLS
	config.Live.LatencySetting.Enabled = true
	config.Live.Transcoding.Profiles = noTranscoding()
	config.Live.RTMP.Port = a.RTMPPort
	imageExts := []string{".png", ".jpg", ".jpeg"}
	config.Avatar.File.Extensions, config.Avatar.File.Size.Max = imageExts, api.MaxImageBytes
	config.Banner.File = config.Avatar.File
	config.Video.Image.Extensions = imageExts
	config.Video.Image.Size.Max = api.MaxImageBytes
	config.Video.File.Extensions = []string{}
	if a.Uploads != nil {
		config.Video.File.Extensions = []string{
			".mp4", ".m4v", ".mov", ".mkv", ".webm", ".avi", ".ts", ".mts", ".m2ts", ".flv",
			".mp3", ".m4a", ".ogg", ".ogv", ".flac", ".wav", ".aac", ".aif", ".aiff", ".mp2", ".wma",
		}
	}
	config.Client.Videos.ResumableUpload.MaxChunkSize = uploadChunkSize
	config.VideoCaption.File.Extensions = []string{".vtt", ".srt"}
	config.VideoCaption.File.Size.Max = captions.MaxFileSize
	config.VideoChannels.MaxPerUser = maxChannels
	config.Trending.Videos.IntervalDays = 7
	config.Trending.Videos.Algorithms.Enabled, config.Trending.Videos.Algorithms.Default = []string{"most-viewed"}, "most-viewed"
	config.BroadcastMessage.Level = "info"
	config.Views.Videos.WatchingInterval.Anonymous = audience.HeartbeatInterval.Milliseconds()
	config.Views.Videos.WatchingInterval.Users = audience.HeartbeatInterval.Milliseconds()
	config.Signup.MinimumAge = 16
	config.Shoal.Version = a.Version
	return config
}

// instanceImages returns all sizes of the instance's avatar and banner. A slot without an owner
// belongs to the instance. The empty URL and the zero time are used only for remote images.
func (c *call) instanceImages() (avatar, banner []shape.Image) {
	avatar = c.imageSizes(avatars.Slot{Kind: avatars.Avatar}, "", time.Time{})
	banner = c.imageSizes(avatars.Slot{Kind: avatars.Banner}, "", time.Time{})
	return avatar, banner
}

func noTranscoding() shape.Profiles {
	return shape.Profiles{EnabledResolutions: []int{}, Profile: "default", AvailableProfiles: []string{"default"}}
}

func (a *API) getAbout(c *call, _ *None, _ *None) (s shape.About, err error) {
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return s, err
	}
	instance := &s.Instance
	instance.Name = settings.Name
	instance.ShortDescription = branding.Tagline(settings)
	instance.Description = settings.Description
	instance.Terms = settings.Terms
	instance.Languages, instance.Categories = []string{}, []int64{}
	if settings.Language != "" {
		instance.Languages = append(instance.Languages, settings.Language)
	}
	instance.Avatars, instance.Banners = c.instanceImages()
	return s, nil
}
