// Package edge is a pull-through cache for the videos of other instances that have more viewers
// than they can serve. Each file is fetched once for all waiting requests and kept in memory for a
// while.
//
// Package federation/mirrors decides which videos are mirrored. Only files that such a video's
// playlists list, in the playlists' directory, can be fetched. A request for a file that a live
// stream does not list yet is held, because players abandon a server after one miss.
//
// Each fetch has a goroutine, which Close waits for. The number of waiting requests bounds the
// fetches, and each host may use only a part of the Cache, so a slow host cannot delay others. A
// mirror sends the origin nothing about viewers, follows no redirects to other places, and serves
// what it fetched only as media.
//
// Proxy implements edge mode, in which an allow-listed origin redirects all of its players here.
// Unlike a mirror, it is not told which videos exist or have been removed, so it revalidates what
// it caches. A node's Proxy and its mirror, Edge, share one Cache.
package edge
