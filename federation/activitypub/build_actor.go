package activitypub

// Builder builds the objects and activities that an instance sends. At supplies the instance's
// URLs.
type Builder struct{ At Addresses }

// Application builds the instance actor. Its username is InstanceName, regardless of the name in
// the input.
func (b Builder) Application(input ActorFacts) *Actor {
	input.Name = InstanceName
	return b.actor(TypeApplication, b.At.Instance(), input)
}

// Person builds an account's actor.
func (b Builder) Person(input ActorFacts) *Actor {
	return b.actor(TypePerson, b.At.Account(input.Name), input)
}

// Group builds a channel's actor.
func (b Builder) Group(input ActorFacts) *Actor {
	a := b.actor(TypeGroup, b.At.Channel(input.Name), input)
	a.RestrictedToMods = true
	a.AttributedTo = []Attribution{{Type: TypePerson, ID: b.At.Account(input.Account)}}
	return a
}

func (b Builder) actor(kind, id string, input ActorFacts) *Actor {
	return &Actor{
		Context:           contextActor,
		Type:              kind,
		ID:                id,
		Following:         Following(id),
		Followers:         Followers(id),
		Playlists:         Playlists(id),
		Inbox:             Inbox(id),
		Outbox:            Outbox(id),
		PreferredUsername: input.Name,
		URL:               id,
		Name:              input.DisplayName,
		Endpoints:         &Endpoints{SharedInbox: b.At.SharedInbox()},
		PublicKey:         PublicKey{ID: KeyID(id), Owner: id, PEM: input.PublicKey},
		Published:         toTime(input.Created),
		Summary:           input.Description,
		Support:           omitIfShort(input.Support),
		Icon:              withImageType(input.Avatar),
		Image:             withImageType(input.Banner),
		Discoverable:      kind != TypeApplication,
		Indexable:         kind != TypeApplication,
	}
}

// withImageType returns a copy of the images with Type set.
func withImageType(images []Image) []Image {
	out := make([]Image, 0, len(images))
	for _, image := range images {
		image.Type = TypeImage
		out = append(out, image)
	}
	return out
}

// Collection builds a collection with the given total number of items. If hasPages is set, it links
// to "?page=1".
func (b Builder) Collection(id string, total int64, hasPages bool) *Collection {
	c := &Collection{Context: contextPlain, ID: id, Type: TypeCollection, TotalItems: &total}
	if hasPages {
		c.First = pageURL(id, 1)
	}
	return c
}

// Page builds a page of a collection. The page number starts at 1, and hasNext reports whether
// another page follows. Embedded activities lose their @context, so they must use only terms that
// the page's context defines.
func (b Builder) Page(collection string, number int, total int64, items []Item, hasNext bool) *Collection {
	c := &Collection{
		Context: contextPlain, ID: pageURL(collection, number), Type: TypePage, PartOf: collection, TotalItems: &total,
		Items: append([]Item{}, items...),
	}
	for i, item := range c.Items {
		if a, ok := item.Object.(*Activity); ok {
			// Remove the @context from a copy, so that the caller's activity is not changed.
			inner := *a
			inner.Context = nil
			c.Items[i].Object = &inner
		}
	}
	if hasNext {
		c.Next = pageURL(collection, number+1)
	}
	if number > 1 {
		c.Prev = pageURL(collection, number-1)
	}
	return c
}

// Tombstone builds the placeholder for a deleted object.
func (b Builder) Tombstone(id string) *Tombstone {
	return &Tombstone{Context: contextPlain, Type: TypeTombstone, ID: id}
}
