package activitypub

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Mastodon asks for consent before a user quotes a post (FEP-044f), or adds an actor to a public
// collection (FEP-7aa9). The post's or actor's policy says who may ask. The Accept of a request
// names an Authorization, which other instances fetch as proof.

// The types of the requests for consent, and of their authorizations.
const (
	TypeQuoteRequest         = "QuoteRequest"
	TypeQuoteAuthorization   = "QuoteAuthorization"
	TypeFeatureRequest       = "FeatureRequest"
	TypeFeatureAuthorization = "FeatureAuthorization"
)

// InteractionPolicy lists who may do what with an object, by the name of the action.
type InteractionPolicy map[string]PolicyRule

// PolicyRule lists the actors or collections that need no approval.
type PolicyRule struct {
	Automatic []string `json:"automaticApproval"`
	Always    []string `json:"always"` // the same, for GoToSocial before 0.20
}

var (
	everyone    = PolicyRule{Automatic: []string{Public}, Always: []string{Public}}
	actorPolicy = &InteractionPolicy{"canFeature": everyone}
	// GoToSocial forbids the actions that a policy omits.
	postPolicy = &InteractionPolicy{"canQuote": everyone, "canLike": everyone, "canReply": everyone, "canAnnounce": everyone}
)

// consentTerms is the inline @context that defines the terms of this file.
const consentTerms = `{"gts":"https://gotosocial.org/ns#",` +
	`"interactionPolicy":{"@id":"gts:interactionPolicy","@type":"@id"},` +
	`"canQuote":{"@id":"gts:canQuote","@type":"@id"},` +
	`"canLike":{"@id":"gts:canLike","@type":"@id"},` +
	`"canReply":{"@id":"gts:canReply","@type":"@id"},` +
	`"canAnnounce":{"@id":"gts:canAnnounce","@type":"@id"},` +
	`"canFeature":{"@id":"https://w3id.org/fep/7aa9#canFeature","@type":"@id"},` +
	`"automaticApproval":{"@id":"gts:automaticApproval","@type":"@id"},` +
	`"always":{"@id":"gts:always","@type":"@id"},` +
	`"interactingObject":{"@id":"gts:interactingObject","@type":"@id"},` +
	`"interactionTarget":{"@id":"gts:interactionTarget","@type":"@id"},` +
	`"QuoteRequest":"https://w3id.org/fep/044f#QuoteRequest",` +
	`"QuoteAuthorization":"https://w3id.org/fep/044f#QuoteAuthorization",` +
	`"FeatureRequest":"https://w3id.org/fep/7aa9#FeatureRequest",` +
	`"FeatureAuthorization":"https://w3id.org/fep/7aa9#FeatureAuthorization"}`

// withConsentTerms appends consentTerms to a @context, which is a JSON array. An embedded object has
// no @context, and gets none.
func withConsentTerms(context json.RawMessage) json.RawMessage {
	entries, isArray := bytes.CutSuffix(context, []byte("]"))
	if !isArray {
		return context
	}
	return slices.Concat(entries, []byte(","+consentTerms+"]"))
}

// Authorization proves that a local actor has consented to a quote or to a place in a collection.
type Authorization struct {
	Context      json.RawMessage `json:"@context,omitempty"`
	Type         string          `json:"type"`
	ID           string          `json:"id"`
	AttributedTo string          `json:"attributedTo"`      // the local actor
	Target       string          `json:"interactionTarget"` // the local post or actor
	Interaction  string          `json:"interactingObject"` // the remote post or collection
}

// ObjectType implements Object.
func (a *Authorization) ObjectType() string { return a.Type }

// ObjectID implements Object.
func (a *Authorization) ObjectID() string { return a.ID }

// Authorization builds a local actor's consent. For a quote, target is the actor's post and
// interaction is the remote post that quotes it. For a place in a collection, target is the actor
// itself and interaction is the remote collection.
func (b Builder) Authorization(id, actor, target, interaction string) *Authorization {
	kind := TypeQuoteAuthorization
	if target == actor {
		kind = TypeFeatureAuthorization
	}
	return &Authorization{
		Context:      withConsentTerms(contextPlain),
		Type:         kind,
		ID:           id,
		AttributedTo: actor,
		Target:       target,
		Interaction:  interaction,
	}
}

// Consent is the Accept of a request for consent. It cannot use the Activity struct, because its
// "result" is a URL, whereas Activity.Result is a Counter.
type Consent struct {
	Context json.RawMessage `json:"@context"`
	Type    string          `json:"type"`
	ID      string          `json:"id"`
	Actor   string          `json:"actor"`
	To      []string        `json:"to"`
	Object  *Activity       `json:"object"`
	Result  string          `json:"result"` // the Authorization's ID
}

// Consent builds the answer to a request for consent.
func (b Builder) Consent(request *Activity, a *Authorization) *Consent {
	embedded := &Activity{Type: request.Type, ID: request.ID, Actor: request.Actor, Object: URL(a.Target), Instrument: a.Interaction}
	return &Consent{
		Context: a.Context,
		Type:    TypeAccept,
		ID:      a.ID + "#accept",
		Actor:   a.AttributedTo,
		To:      []string{request.Actor},
		Object:  embedded,
		Result:  a.ID,
	}
}
