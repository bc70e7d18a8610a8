package shape

// Subscription is one of the caller's subscribed channels.
type Subscription struct {
	Channel
	Shoal SubscriptionExtra `json:"shoal"`
}

// SubscriptionExtra holds Shoal's additions to a subscription.
type SubscriptionExtra struct {
	State string `json:"state" enum:"pending,accepted,rejected" doc:"State of the follow request: pending until the channel's instance responds."`
}

// NewSubscription is the request to subscribe to a channel.
type NewSubscription struct {
	URI string `json:"uri" rule:"required,line,min=1,max=500" doc:"Channel handle (name or name@host) or URL."`
}

// SubscriptionsAsked is the query that checks whether the caller subscribes to the listed channels.
type SubscriptionsAsked struct {
	URIs []string `json:"uris" rule:"max=100" item:"line,max=500" doc:"Channel handles: name or name@host."`
}

// ScopedTokens holds tokens for clients that cannot log in, such as feed readers.
type ScopedTokens struct {
	FeedToken string `json:"feedToken" doc:"Secret token that grants read access to your subscription feed."`
}
