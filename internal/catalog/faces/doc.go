// Package faces owns the pictures by which accounts, channels and the instance are known: avatars, and banners above a page. They
// are small and belong to who shows them, so the replicated state has them: each node gives them out, whichever node took them.
//
// Each is kept as the files that are asked for, made when it comes (see internal/media/poster), so that no node computes when somebody
// looks. A picture goes with its owner, and a changed one is news for others (see catalog.News), as is a changed name or text; the
// news's subject is the path of the actor. Triggers see to that, whoever changes the catalog's rows: the package's tables come after
// the catalog's.
//
// It starts no goroutine. It never knows of other instances' pictures, which are addresses in the catalog, and never judges who may
// change what.
package faces
