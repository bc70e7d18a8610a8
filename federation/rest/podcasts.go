package rest

import (
	"errors"

	"shoal/internal/api"
	"shoal/internal/catalog/podcasts"
)

func (a *API) podcastCalls() []api.Operation {
	const path = "/video-channels/{id}/podcast"
	return []api.Operation{
		handle(api.Operation{ID: "getPodcast", Method: "GET", Path: path, Subject: api.ChannelSubject, Access: api.Owner, Summary: "Get a channel's podcast settings."}, a.getPodcast),
		handle(api.Operation{ID: "updatePodcast", Method: "PUT", Path: path, Subject: api.ChannelSubject, Access: api.Owner, Summary: "Set a channel's podcast settings."}, a.putPodcast),
	}
}

type podcastSettings struct {
	Category    string `json:"category" rule:"required,line,max=100" doc:"An Apple Podcasts category, in English."`
	Subcategory string `json:"subcategory" rule:"line,max=100" doc:"One of the category's subcategories, or empty."`
	AudioOnly   bool   `json:"audioOnly" doc:"Offer only the audio of videos."`
}

// podcastChange is a type of its own, because requests and replies have different schemas.
type podcastChange podcastSettings

type podcastCategory struct {
	Name          string   `json:"name"`
	Subcategories []string `json:"subcategories"`
}

type podcastReply struct {
	Settings   podcastSettings   `json:"settings"`
	Categories []podcastCategory `json:"categories" doc:"The categories to choose from."`
}

func (a *API) getPodcast(c *call, _, _ *None) (podcastReply, error) {
	s, err := a.Podcasts.Get(c.Context(), c.Channel.ID)
	reply := podcastReply{Settings: podcastSettings(s)}
	for _, category := range podcasts.Categories {
		reply.Categories = append(reply.Categories, podcastCategory{category.Name, append([]string{}, category.Subcategories...)})
	}
	return reply, err
}

func (a *API) putPodcast(c *call, _ *None, b *podcastChange) (None, error) {
	err := a.Podcasts.Set(c.Context(), c.Channel.ID, podcasts.Settings(*b))
	switch {
	case errors.Is(err, podcasts.ErrCategory):
		err = api.Invalid("category", `must be an Apple Podcasts category, such as "Music"`)
	case errors.Is(err, podcasts.ErrSubcategory):
		err = api.Invalid("subcategory", "must be empty or belong to the category")
	}
	return None{}, err
}
