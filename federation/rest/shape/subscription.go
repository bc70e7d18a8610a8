package shape

// Subscription is a channel that somebody follows.
type Subscription struct {
	Channel
	Shoal SubscriptionExtra `json:"shoal"`
}

// SubscriptionExtra is what Shoal tells of a subscription beside.
type SubscriptionExtra struct {
	State string `json:"state" enum:"pending,accepted,rejected" doc:"State of the follow request: pending until the channel's instance responds."`
}

// NewSubscription follows a channel.
type NewSubscription struct {
	URI string `json:"uri" rule:"required,line,min=1,max=500" doc:"Channel handle (name or name@host) or URL."`
}

// SubscriptionsAsked are channels of which somebody asks whether they follow them.
type SubscriptionsAsked struct {
	URIs []string `json:"uris" rule:"max=100" item:"line,max=500" doc:"Channel handles: name or name@host."`
}

// ScopedTokens are for programs that cannot log in.
type ScopedTokens struct {
	FeedToken string `json:"feedToken" doc:"Secret token that grants read access to your subscription feed."`
}
