package rest

import (
	"errors"
	"net/http"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
)

func (a *API) adminOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "getSettings",
			Method:  "GET",
			Path:    "/settings",
			Access:  api.Admin,
			Summary: "Get the instance's settings.",
		}, a.getSettings),
		handle(api.Operation{
			ID:       "updateSettings",
			Method:   "PUT",
			Path:     "/settings",
			Access:   api.Admin,
			Resource: settingsResource,
			Summary:  "Replace all instance settings.",
		}, a.putSettings),
		handle(api.Operation{
			ID:      "setUp",
			Method:  "PUT",
			Path:    "/setup",
			Access:  api.Admin,
			Summary: "Complete the initial setup.",
		}, a.putSetUp),
		handle(api.Operation{
			ID:      "getStorage",
			Method:  "GET",
			Path:    "/storage",
			Access:  api.Admin,
			Summary: "Get disk usage.",
		}, a.getStorage),
		handle(api.Operation{
			ID:      "getStatus",
			Method:  "GET",
			Path:    "/status",
			Access:  api.Admin,
			Summary: "Get the status of the node and its replicated state.",
		}, a.getStatus),
	}
}

func (a *API) getSettings(c *call, _ *None, _ *None) (shape.Settings, error) {
	s, err := a.catalog.Settings(c.Context())
	// Sharing is the mode of peer-to-peer sharing between viewers. The catalog's settings cannot
	// hold the mode "auto", so read the mode from the sharing store, which knows all modes.
	s.Sharing = a.sharing.Mode(c.Context())
	return settingsOf(&s), err
}

// settingsOf converts the instance's settings to their API form.
func settingsOf(s *catalog.Settings) shape.Settings {
	return shape.Settings{
		Name: s.Name, Short: s.Short, Description: s.Description, Terms: s.Terms, Language: s.Language, SetUp: s.SetUp,
		Live: shape.LiveSettings{
			Enabled: s.Live.Enabled, MaxLives: s.Live.MaxLives, MaxUser: s.Live.MaxUser,
			MaxDuration: seconds(s.Live.MaxDuration), MaxBitRate: s.Live.MaxBitRate,
		},
		Replays: shape.ReplayLimits{
			Allowed: s.Replays.Allowed, MaxBytes: s.Replays.MaxBytes, MaxAge: seconds(s.Replays.MaxAge), DVR: seconds(s.Replays.DVR),
		},
		Users:   shape.UserSettings{Quota: s.Users.Quota, DailyQuota: s.Users.DailyQuota},
		Follows: shape.FollowSettings{Approve: s.Follows.Approve, Back: s.Follows.Back},
		Sharing: string(s.Sharing),
	}
}

func seconds(d time.Duration) int64 { return int64(d / time.Second) }

func (a *API) putSettings(c *call, _ *None, b *shape.Settings) (shape.Settings, error) {
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return shape.Settings{}, err
	}
	settings.Name = b.Name
	settings.Short = b.Short
	settings.Description = b.Description
	settings.Terms = b.Terms
	settings.Language = b.Language
	settings.SetUp = b.SetUp
	settings.Live = catalog.LiveLimits{
		Enabled: b.Live.Enabled, MaxLives: b.Live.MaxLives, MaxUser: b.Live.MaxUser,
		MaxDuration: time.Duration(b.Live.MaxDuration) * time.Second, MaxBitRate: b.Live.MaxBitRate,
	}
	settings.Replays = catalog.ReplayLimits{
		Allowed: b.Replays.Allowed, MaxBytes: b.Replays.MaxBytes,
		MaxAge: time.Duration(b.Replays.MaxAge) * time.Second, DVR: time.Duration(b.Replays.DVR) * time.Second,
	}
	settings.Users = catalog.UserDefaults{Quota: b.Users.Quota, DailyQuota: b.Users.DailyQuota}
	settings.Follows = catalog.FollowRules{Approve: b.Follows.Approve, Back: b.Follows.Back}
	settings.Sharing = catalog.Sharing(b.Sharing)
	if err := a.sharing.UpdateSettings(c.Context(), settings); err != nil {
		return shape.Settings{}, err
	}
	return settingsOf(&settings), nil
}

// putSetUp completes the initial setup. It creates the first channel and sets the admin's password
// if the request has them, and then saves the instance's settings.
func (a *API) putSetUp(c *call, _ *None, b *shape.SetUp) (None, error) {
	settings, err := a.catalog.Settings(c.Context())
	if err != nil {
		return None{}, err
	}
	if settings.SetUp {
		return None{}, api.CodeErrorf(http.StatusConflict, api.CodeAlreadySetUp,
			"Setup is already complete. Make further changes in the settings.")
	}
	if b.Password != nil {
		// Refuse a caller with an API token now, before anything has been changed.
		if err := c.RequireLogin("set a password"); err != nil {
			return None{}, err
		}
	}
	if b.Channel != nil {
		if err := a.setUpFirstChannel(c, b.Channel); err != nil {
			return None{}, err
		}
	}
	if b.Password != nil {
		if err := c.setPassword(*b.Password); err != nil {
			return None{}, err
		}
	}
	// Keep the current sharing mode unless the request sets one. The mode "auto" is stored outside
	// the catalog's settings, so it must be read from the sharing store.
	settings.Sharing = a.sharing.Mode(c.Context())
	if b.Sharing != nil {
		settings.Sharing = catalog.Sharing(*b.Sharing)
	}
	// An event streams from several rooms at once, so lift the limits on simultaneous streams.
	if b.Events {
		settings.Live.MaxLives, settings.Live.MaxUser = catalog.Unlimited, catalog.Unlimited
	}
	settings.Name, settings.Short, settings.Replays.Allowed, settings.SetUp = b.InstanceName, b.Short, b.Replays, true
	return None{}, a.sharing.UpdateSettings(c.Context(), settings)
}

// setUpFirstChannel creates the admin's channel during setup, and makes it the default channel. If
// the admin already has a channel of that name, only its display name is updated.
func (a *API) setUpFirstChannel(c *call, ch *shape.SetUpChannel) error {
	existing, err := a.catalog.Channel(c.Context(), ch.Name)
	switch {
	case err == nil && existing.Account.ID == c.User.Account.ID:
		if _, err = a.catalog.UpdateChannel(c.Context(), ch.Name, catalog.ChannelChange{DisplayName: &ch.DisplayName}); err != nil {
			return err
		}
		return c.makeDefault(&existing)
	case err == nil:
		return catalog.ErrNameTaken
	case !errors.Is(err, catalog.ErrNotFound):
		return err
	}
	created, err := a.catalog.CreateChannel(c.Context(), catalog.NewChannel{
		AccountID:   c.User.Account.ID,
		Name:        ch.Name,
		DisplayName: ch.DisplayName,
	})
	if err != nil {
		return err
	}
	return c.makeDefault(&created)
}

func (a *API) getStorage(c *call, _ *None, _ *None) (shape.Storage, error) {
	disk := a.Storage.Disk()
	if disk.Err != nil {
		return shape.Storage{}, api.CodeErrorf(http.StatusInternalServerError, "disk_unavailable",
			"Cannot read the disk usage: %v.", disk.Err)
	}
	_, oldest, err := a.catalog.ReplayUsage(c.Context())
	if err != nil {
		return shape.Storage{}, err
	}
	s := shape.Storage{
		Recordings: a.Storage.Usage(), Free: disk.Free, Total: disk.Total, Reserve: disk.Reserve, Low: disk.Low,
		Videos: []shape.StoredVideo{},
	}
	for i := range oldest {
		v := &oldest[i]
		item := shape.StoredVideo{UUID: v.UUID, Name: v.Name, Published: v.Published}
		for _, r := range v.Recordings {
			item.Bytes += r.Bytes
		}
		s.Videos = append(s.Videos, item)
	}
	return s, nil
}

func (a *API) getStatus(c *call, _ *None, _ *None) (shape.Status, error) {
	status := a.Node.Status()
	return shape.Status{
		Node:     status.Node,
		Leader:   status.Leader,
		Term:     status.Term,
		Applied:  status.Applied,
		DiskFull: status.DiskFull,
		Error:    status.Error,
		Uptime:   c.Now.Sub(status.Started).Seconds(),
		Version:  a.Version,
	}, nil
}
