package rest

import (
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
)

// setUpChannelSetting is the key of the site setting that holds the default channel's ID. The admin
// names that channel during the initial setup.
const setUpChannelSetting = "setupChannel"

// DefaultChannelDeclaration declares the setting that holds the default channel's ID.
var DefaultChannelDeclaration = siteconfig.PublishesNothing(setUpChannelSetting)

// makeDefault makes a channel its owner's default. channelsOf then lists it first, because clients
// treat the first channel as the default.
func (c *call) makeDefault(ch *catalog.Channel) error {
	if c.api.SiteConfig == nil {
		return nil
	}
	err := c.api.SiteConfig.Set(c.Context(), setUpChannelSetting, ch.ID)
	if errors.Is(err, state.ErrNotYet) {
		return nil // some nodes do not support the setting yet, but setup must still work
	}
	return err
}

// channelsOf lists a user's channels. The default channel comes first, and the others follow,
// oldest first.
func (c *call) channelsOf(u *catalog.User) ([]catalog.Channel, error) {
	filter := catalog.ChannelFilter{Account: u.Account.Name, Count: maxChannels, Sort: "createdAt"}
	channels, _, err := c.api.catalog.Channels(c.Context(), filter)
	if err != nil {
		return channels, err
	}
	if len(channels) < 2 || c.api.SiteConfig == nil {
		return channels, nil
	}
	id, err := siteconfig.Get[int64](c.Context(), c.api.SiteConfig, setUpChannelSetting)
	// Move the default channel to the front. id is nil if there is no default.
	if i := slices.IndexFunc(channels, func(ch catalog.Channel) bool { return id != nil && ch.ID == *id }); i > 0 {
		channels = slices.Concat(channels[i:i+1], channels[:i], channels[i+1:])
	}
	return channels, err
}
