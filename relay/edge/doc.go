// Package edge is a pull-through cache for remote videos. It takes load off their origin instances.
// Each file is fetched once for all waiting requests, and is then cached in memory for a while.
//
// Package federation/mirrors decides which videos are mirrored. A file can be fetched only if a
// playlist of such a video lists it and is in the same directory. If a live stream's playlist does
// not list a file yet, the request waits for it, because players abandon a server after one miss.
//
// Each fetch has a goroutine, which Close waits for. The number of waiting requests bounds the
// fetches, and each host may use only a part of the Cache, so a slow host cannot delay others. A
// mirror sends the origin nothing about viewers, follows no redirects to other places, and serves
// the fetched files only with media content types.
//
// Proxy implements edge mode, in which an allow-listed origin redirects all of its players here.
// Unlike a mirror, it is not told which videos exist or have been removed, so it revalidates what
// it caches. A node's Proxy and its mirror, Edge, share one Cache.
package edge
