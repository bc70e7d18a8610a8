package webhooks

import (
	"errors"
	"net/http"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog/grants"
)

// newWebhook is the request body for creating a webhook.
type newWebhook struct {
	Name   string   `json:"name" rule:"required,line,min=1,max=100"`
	URL    string   `json:"url" rule:"required,max=2000" doc:"An http:// or https:// URL. It is never returned."`
	Events []string `json:"events" rule:"required,max=20" doc:"Any of stream.started, stream.ended, stream.dead_air, replay.ready, report.created and node.lost."`
}

// webhookChange is the request body for updating a webhook.
type webhookChange struct {
	Name    *string   `json:"name" rule:"line,min=1,max=100"`
	URL     *string   `json:"url" rule:"max=2000"`
	Events  *[]string `json:"events" rule:"max=20"`
	Enabled *bool     `json:"enabled" doc:"Disabling a webhook cancels its pending deliveries."`
}

type webhookSecret struct {
	ID     string `json:"id"`
	Secret string `json:"secret" doc:"The Standard Webhooks signing secret. It is returned only once."`
}

type webhookReply struct {
	ID         string            `json:"id"`
	Name       string            `json:"name"`
	Host       string            `json:"host" doc:"The URL's scheme and host. The rest may contain a token."`
	Events     []string          `json:"events"`
	Enabled    bool              `json:"enabled"`
	Deliveries []webhookDelivery `json:"deliveries" doc:"The latest 20, newest first."`
}

type webhookDelivery struct {
	ID       int64      `json:"id"`
	Event    string     `json:"event"`
	At       *time.Time `json:"at"`
	State    string     `json:"state" enum:"pending,delivered,failed"`
	Attempts int        `json:"attempts"`
	Next     *time.Time `json:"next" doc:"Time of the next retry."`
	Status   int        `json:"status" doc:"HTTP status of the last attempt; 0 if there was no response."`
	Reason   string     `json:"reason" doc:"Why there is no status: timeout, dns, tls, refused, connection or disabled."`
}

type webhookList struct {
	Webhooks []webhookReply `json:"webhooks"`
}

// Operations implements api.Routes.
func (s *Store) Operations() []api.Operation {
	const itemPath = "/webhooks/{webhook}"
	return []api.Operation{
		api.Handle(api.Operation{
			ID:       "listWebhooks",
			Method:   "GET",
			Path:     "/webhooks",
			Access:   api.Admin,
			Resource: resource,
			Summary:  "List webhooks and their latest deliveries.",
		}, s.listWebhooks),
		api.Handle(api.Operation{ID: "createWebhook", Method: "POST", Path: "/webhooks", Access: api.Admin, Summary: "Add a webhook."},
			func(c *api.Call, _ *api.None, b *newWebhook) (webhookSecret, error) {
				id, secret, err := s.Create(c.Context(), b.Name, b.URL, b.Events, c.Origin.String())
				c.Audit("webhook "+id, b.Name)
				if err != nil {
					return webhookSecret{}, asFieldError(err)
				}
				var before grants.Grant // a new webhook has no earlier state
				return webhookSecret{id, secret}, s.recordAuthor(c, id, before)
			}),
		api.Handle(api.Operation{
			ID:       "updateWebhook",
			Method:   "PUT",
			Path:     itemPath,
			Access:   api.Admin,
			Resource: resource,
			Summary:  "Change a webhook. Omitted fields keep their value.",
		}, func(c *api.Call, _ *api.None, b *webhookChange) (api.None, error) {
			change := Change{Name: b.Name, URL: b.URL, Enabled: b.Enabled}
			if b.Events != nil {
				change.Events = append([]string{}, *b.Events...) // not nil, which would mean "unchanged"
			}
			before, err := s.grant(c.Context(), webhookID(c))
			if err != nil {
				return api.None{}, err
			}
			if err := s.Update(c.Context(), webhookID(c), change); err != nil {
				return api.None{}, asFieldError(err)
			}
			return api.None{}, s.recordAuthor(c, webhookID(c), before)
		}),
		api.Handle(api.Operation{ID: "deleteWebhook", Method: "DELETE", Path: itemPath, Access: api.Admin, Summary: "Delete a webhook."},
			func(c *api.Call, _, _ *api.None) (api.None, error) {
				if err := s.Delete(c.Context(), webhookID(c)); err != nil {
					return api.None{}, err
				}
				// Also delete the instance-wide setting in which recordAuthor stored who added the
				// webhook.
				return api.None{}, c.Server.SiteConfig.Delete(c.Context(), authorPrefix+webhookID(c))
			}),
		api.Handle(api.Operation{
			ID:      "testWebhook",
			Method:  "POST",
			Path:    itemPath + "/test",
			Access:  api.Admin,
			Status:  http.StatusAccepted,
			Summary: "Queue a webhook.test event.",
		}, func(c *api.Call, _, _ *api.None) (api.None, error) {
			return api.None{}, s.SendTest(c.Context(), webhookID(c))
		}),
		api.Handle(api.Operation{
			ID:      "rotateWebhookSecret",
			Method:  "POST",
			Path:    itemPath + "/secret",
			Access:  api.Admin,
			Summary: "Replace a webhook's signing secret.",
		}, func(c *api.Call, _, _ *api.None) (webhookSecret, error) {
			secret, err := s.RotateSecret(c.Context(), webhookID(c))
			return webhookSecret{webhookID(c), secret}, err
		}),
	}
}

// webhookID returns the ID in the path, and makes it the subject of the audit log entry.
func webhookID(c *api.Call) string {
	c.AuditTarget = "webhook " + c.Request.PathValue("webhook")
	return c.Request.PathValue("webhook")
}

// listWebhooks returns all webhooks with their latest deliveries. Empty lists are encoded as [].
func (s *Store) listWebhooks(c *api.Call, _, _ *api.None) (webhookList, error) {
	all, err := s.List(c.Context())
	list := webhookList{Webhooks: []webhookReply{}}
	for _, w := range all {
		reply := webhookReply{w.ID, w.Name, w.Host, w.Events, w.Enabled, []webhookDelivery{}}
		for _, d := range w.Deliveries {
			reply.Deliveries = append(reply.Deliveries, webhookDelivery{
				d.ID, d.Event, api.OptionalTime(d.At), d.State, d.Attempts, api.OptionalTime(d.Next), d.Status, d.Reason,
			})
		}
		list.Webhooks = append(list.Webhooks, reply)
	}
	return list, err
}

// asFieldError converts the Store's validation errors to API errors that name the invalid field.
func asFieldError(err error) error {
	switch {
	case errors.Is(err, ErrURL):
		return api.Invalid("url", err.Error())
	case errors.Is(err, ErrEvents):
		return api.Invalid("events", err.Error())
	}
	return err
}

// resource has all webhooks, because clients read them as one list.
var resource = api.Table("webhook", "id name url events enabled")
