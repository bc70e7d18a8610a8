package admin

import (
	"context"

	"shoal/internal/network/control"
)

// Names of the optional items in the checklist that follows a revocation. The checklist lists the
// stolen secrets that the operator must replace manually. Each item applies only to some instances;
// see Revoker.Uses.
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

// checklist lists the stolen secrets that Shoal cannot replace by itself, and the new ones that must
// be handed out. The admin page has a translation for each name.
func (r *Revoker) checklist(ctx context.Context, keptStreamKeys bool) (items []control.ChecklistItem) {
	add := func(applies bool, name, text string) {
		if applies {
			items = append(items, control.ChecklistItem{Name: name, Text: text})
		}
	}
	addIfUsed := func(name, text string) { add(r.Uses(ctx, name), name, text) }
	hasNewLinks := false
	addIfKept := func(name, text string) {
		if keptStreamKeys {
			addIfUsed(name, text)
		} else if r.Uses(ctx, name) {
			hasNewLinks = true
		}
	}
	add(true, "passwords", "Change all passwords, the administrators' first. The node held their hashes.")
	add(true, "accounts", "Check the nodes, relays, administrators, plugins and webhooks for any that you did not add.")
	add(!keptStreamKeys, "encoders", "Give the encoders their new stream keys.")
	add(keptStreamKeys, "streamKeys", "Reset each stream key. Until then, the thief can broadcast.")
	addIfKept(ItemPresenters, "Remove the radio presenters and add them again, which gives them new passwords. Until then, the thief can broadcast.")
	add(true, "links", "Change the passwords of protected videos, and share their new access links. Subscription feeds have new URLs.")
	// The name "relays" remains for checklists stored by 0.4.0, which did not revoke the relays.
	add(r.Uses(ctx, ItemRelays), "invitations", "All relays are revoked. Send their volunteers new invitations. A relay trusts the stolen node until it has a new one.")
	addIfUsed(ItemRestream, "Reset the keys of the restream targets at their services.")
	addIfUsed(ItemPublishing, "On the servers that users publish to, end their sessions, and replace their app passwords and live keys.")
	addIfKept(ItemLanguages, "Reset the interpreters' links. Until then, the thief can speak on their channels.")
	addIfKept(ItemCaptions, "Revoke the streams' caption links. Until then, the thief can post captions.")
	addIfKept(ItemControl, "Replace the streams' control links. Until then, the thief can start and end broadcasts.")
	add(hasNewLinks, "newLinks", "Send out the new links and passwords for presenters, interpreters and captioners, and update any buttons that use a control link.")
	add(true, "apiTokens", "If scripts use API tokens, create new ones after changing the passwords.")
	addIfUsed(ItemHeartbeat, "Get a new heartbeat URL from your monitor. Until then, the stolen node can report that all is well.")
	addIfUsed(ItemCameras, "Change the passwords of cameras and of other servers' streams, including those in radio schedules.")
	addIfUsed(ItemWebhooks, "Replace the webhooks' secrets and any secret URLs.")
	addIfUsed(ItemEmail, "Change the password of the email account that sends alerts.")
	add(true, "configuration", "Change the secrets in the node's settings: S3 keys, SRT passphrase, configured stream keys and the passwords of its Wi-Fi network and access point.")
	add(true, "dns", "If the node kept a DNS name up to date, replace its token or update URL at the DNS service.")
	add(true, "certificate", "If the instance has a public HTTPS certificate, have it revoked. The node may have held its key.")
	addIfUsed(ItemLocalCA, "Remove the old local CA certificate from all devices, and install the new one.")
	addIfUsed(ItemFederation, "Followers are sent the new signing key. Other instances may trust the old one for two days, so ask those that you follow to refresh your accounts and channels.")
	add(true, "backup", "Make a new backup. Restoring an older one brings the stolen secrets back.")
	return items
}
