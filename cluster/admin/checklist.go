package admin

import (
	"context"
	"slices"

	"shoal/internal/catalog/grants"
	"shoal/internal/network/control"
)

// Names of the optional items in the checklist that follows a revocation; see grants.Advice.
const (
	ItemRelays     = "relays"
	ItemPresenters = "presenters"
	ItemEmail      = "email"
	ItemRestream   = "restream"
	ItemPublishing = "publishing"
	ItemLanguages  = "languages"
	ItemCaptions   = "captions"
	ItemControl    = "control"
	ItemHeartbeat  = "heartbeat"
	ItemCameras    = "cameras"
	ItemWebhooks   = "webhooks"
	ItemLocalCA    = "localCa"
	ItemFederation = "federation"
)

// checklist lists the stolen secrets that Shoal cannot replace by itself, and the new ones that
// must be handed out. Most entries come from r.Grants, the registry of everything that gives
// access, such as keys and tokens. The admin page translates each entry by its Name.
func (r *Revoker) checklist(ctx context.Context, keptStreamKeys bool) (items []control.ChecklistItem) {
	grantAdvice := r.Grants.Advise(ctx, grants.Event{Type: grants.Theft, KeepStreamKeys: keptStreamKeys})
	for _, advice := range slices.Concat(firstAdvice, grantAdvice, lastAdvice) {
		items = append(items, control.ChecklistItem{Name: advice.Item, Text: advice.Text})
	}
	return items
}

// These entries apply to every instance. The checklist shows firstAdvice before the entries about
// grants, and lastAdvice after them. lastAdvice covers secrets outside the replicated state.
var (
	firstAdvice = []grants.Advice{
		{Item: "passwords", Text: "Change all passwords, the administrators' first. The node held their hashes."},
		{Item: "accounts", Text: "Check the nodes, relays, administrators, plugins and webhooks for any that you did not add."},
		{
			Item: "links",
			Text: "Change the passwords of protected videos, and share their new access links. Subscription feeds have new URLs.",
		},
		{Item: "apiTokens", Text: "If scripts use API tokens, create new ones after changing the passwords."},
	}
	lastAdvice = []grants.Advice{
		{
			Item: "configuration",
			Text: "Change the secrets in the node's settings: S3 keys, SRT passphrase, " +
				"configured stream keys and the passwords of its Wi-Fi network and access point.",
		},
		{Item: "dns", Text: "If the node kept a DNS name up to date, replace its token or update URL at the DNS service."},
		{Item: "certificate", Text: "If the instance has a public HTTPS certificate, have it revoked. The node may have held its key."},
		{Item: "backup", Text: "Make a new backup. Restoring an older one can bring the stolen secrets back."},
	}
)
