package auth

import "github.com/hashicorp/golang-lru/v2/simplelru"

// newLRU returns a cache of at most size entries. It is not safe for concurrent use.
func newLRU[K comparable, V any](size int) simplelru.LRUCache[K, V] {
	cache, _ := simplelru.NewLRU[K, V](size, nil) // fails only if size is not positive
	return cache
}
