package podcasts

import (
	"cmp"
	"errors"

	"shoal/internal/api"
)

// Operations implements api.Routes.
func (s *Store) Operations() []api.Operation {
	const path = "/video-channels/{id}/podcast"
	return []api.Operation{
		api.Handle(api.Operation{
			ID:      "getPodcast",
			Method:  "GET",
			Path:    path,
			Subject: api.ChannelSubject,
			Access:  api.Owner,
			Summary: "Get a channel's podcast settings.",
		}, s.getPodcast),
		api.Handle(api.Operation{
			ID:       "updatePodcast",
			Method:   "PUT",
			Path:     path,
			Subject:  api.ChannelSubject,
			Access:   api.Owner,
			Resource: resource,
			Summary:  "Set a channel's podcast settings.",
		}, s.putPodcast),
	}
}

type podcastSettings struct {
	Category    string  `json:"category" rule:"required,line,max=100" doc:"An Apple Podcasts category, in English."`
	Subcategory string  `json:"subcategory" rule:"line,max=100" doc:"One of the category's subcategories, or empty."`
	AudioOnly   bool    `json:"audioOnly" doc:"Offer only the audio of videos."`
	OwnerEmail  *string `json:"ownerEmail" rule:"line,max=254" doc:"Published in the feed, where directories use it to verify the owner. Empty for none. If a request omits it, it stays as it is."`
}

// podcastChange is a separate type, because requests and replies have different schemas.
type podcastChange podcastSettings

type podcastCategory struct {
	Name          string   `json:"name"`
	Subcategories []string `json:"subcategories"`
}

type podcastReply struct {
	Settings   podcastSettings   `json:"settings"`
	Categories []podcastCategory `json:"categories" doc:"The categories to choose from."`
}

func (s *Store) getPodcast(c *api.Call, _, _ *api.None) (podcastReply, error) {
	settings, err := s.Get(c.Context(), c.Channel.ID)
	reply := podcastReply{Settings: podcastSettings{settings.Category, settings.Subcategory, settings.AudioOnly, &settings.OwnerEmail}}
	for _, category := range Categories {
		reply.Categories = append(reply.Categories, podcastCategory{category.Name, append([]string{}, category.Subcategories...)})
	}
	return reply, err
}

func (s *Store) putPodcast(c *api.Call, _ *api.None, b *podcastChange) (api.None, error) {
	old, err := s.Get(c.Context(), c.Channel.ID)
	if err != nil {
		return api.None{}, err
	}
	err = s.Set(c.Context(), c.Channel.ID, Settings{b.Category, b.Subcategory, b.AudioOnly, *cmp.Or(b.OwnerEmail, &old.OwnerEmail)})
	switch {
	case errors.Is(err, ErrCategory):
		err = api.Invalid("category", `must be an Apple Podcasts category, such as "Music"`)
	case errors.Is(err, ErrSubcategory):
		err = api.Invalid("subcategory", "must be empty or belong to the category")
	case errors.Is(err, ErrEmail):
		err = api.Invalid("ownerEmail", "must be empty or an address such as name@example.org")
	}
	return api.None{}, err
}

func resource(c *api.Call) []api.Rows {
	return []api.Rows{
		{Table: "podcast", Columns: "category subcategory audio_only", Where: "channel_id", Value: c.Channel.ID},
		{Table: "podcast_owner", Columns: "email", Where: "channel_id", Value: c.Channel.ID},
	}
}
