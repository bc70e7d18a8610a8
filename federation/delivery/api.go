package delivery

import (
	"cmp"
	"context"
	"slices"

	"shoal/federation/rest/shape"
	"shoal/internal/api"
)

// Reporter lists the status of all inboxes. Delivery implements it.
type Reporter interface {
	// Health returns the delivery status of every remote inbox.
	Health(context.Context) ([]Inbox, error)
}

// Routes describes the routes that show and retry unreachable inboxes.
type Routes struct {
	Federated  bool     // federation is enabled
	Stranded   string   // the reason why federation is suspended, or ""
	Deliveries Reporter // may be nil; only a *Delivery can retry
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return []api.Operation{
		api.Handle(api.Operation{
			ID:      "getFederation",
			Method:  "GET",
			Path:    "/federation",
			Access:  api.Admin,
			Summary: "Get the federation status and the list of unreachable inboxes.",
		}, r.getFederation),
		api.Handle(api.Operation{
			ID:      "retryDeliveries",
			Method:  "POST",
			Path:    "/federation/retry",
			Access:  api.Admin,
			Summary: "Try the unreachable inboxes again now.",
		}, r.postRetry),
	}
}

// maxListedInboxes limits the list of unreachable inboxes.
const maxListedInboxes = 1000

func (r Routes) getFederation(c *api.Call, _ *api.None, _ *api.None) (shape.Federation, error) {
	status := shape.Federation{On: r.Federated, Trouble: r.Stranded, Inboxes: []shape.Inbox{}}
	if status.On {
		status.Host = c.Origin.Host
	}
	if r.Deliveries == nil {
		return status, nil
	}
	all, err := r.Deliveries.Health(c.Context())
	if err != nil {
		return status, err
	}
	all = slices.DeleteFunc(slices.Clone(all), func(in Inbox) bool { return in.Failures == 0 })
	slices.SortStableFunc(all, func(x, y Inbox) int { return cmp.Compare(x.Host, y.Host) })
	for _, in := range all[:min(len(all), maxListedInboxes)] {
		status.Inboxes = append(status.Inboxes, shape.Inbox{
			Host:     in.Host,
			Failures: in.Failures,
			Since:    shape.Time(in.Since),
			Next:     shape.Time(in.Next),
			Error:    in.Error,
		})
	}
	return status, nil
}

func (r Routes) postRetry(c *api.Call, _ *api.None, _ *api.None) (api.None, error) {
	d, ok := r.Deliveries.(*Delivery)
	if !ok {
		return api.None{}, api.ErrNotFederated
	}
	return api.None{}, d.Retry(c.Context(), "") // "" selects all failing hosts
}
