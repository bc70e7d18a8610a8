package gallery

import (
	"fmt"

	"shoal/internal/media/poster"
)

// titleCard returns the placeholder thumbnail that shows a video's name and channel.
func (g *Gallery) titleCard(name, channel string) (poster.Set, error) {
	key, render := name+"\x00"+channel, poster.Card
	if accent, ok := g.accent(); ok {
		key += fmt.Sprint("\x00", accent)
		render = func(name, channel string) (poster.Set, error) { return poster.CardWithAccent(accent, name, channel) }
	}
	if set, ok := g.cachedCard(key); ok {
		return set, nil
	}
	// When a stream starts, all viewers request its card at once. Draw it only once.
	g.renderMu.Lock()
	defer g.renderMu.Unlock()
	if set, ok := g.cachedCard(key); ok {
		return set, nil
	}
	set, err := render(name, channel)
	if err != nil {
		return poster.Set{}, fmt.Errorf("draw placeholder thumbnail: %w", err)
	}
	g.cacheCard(key, set)
	return set, nil
}

func (g *Gallery) cachedCard(key string) (poster.Set, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	set, ok := g.cardCache[key]
	return set, ok
}

func (g *Gallery) cacheCard(key string, set poster.Set) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for cachedKey := range g.cardCache {
		if len(g.cardCache) < cardCacheSize {
			break
		}
		delete(g.cardCache, cachedKey) // evict an arbitrary card
	}
	g.cardCache[key] = set
}
