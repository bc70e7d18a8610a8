package intake

import (
	"context"
	"slices"

	"shoal/internal/catalog/comments"
)

// dropUncommented removes the videos of a host that are no longer followed. If actor is not "", it
// removes only that actor's videos. The followed argument lists the accounts and channels whose
// videos are kept.
//
// Videos with a local user's comment are kept too. Deleting such a video would delete the comment,
// and PeerTube would then delete its copy of the comment as well.
//
// If the host is blocked or none of its videos has a local comment, there is nothing to protect.
// dropUncommented then does nothing and returns false, and the caller must remove the videos.
func (i *Intake) dropUncommented(ctx context.Context, host, actor string, followed []string) (done bool, err error) {
	admitted, err := i.admits(ctx, host)
	if err != nil {
		return false, err
	}
	if !admitted || i.o.Comments == nil {
		return false, nil
	}
	videos, err := i.o.Comments.RemoteVideos(ctx, host)
	if err != nil {
		return false, err
	}
	if !slices.ContainsFunc(videos, func(v comments.RemoteVideo) bool { return v.HasLocalComment }) {
		return false, nil
	}
	var urls []string
	for _, v := range videos {
		isAffected := actor == "" || actor == v.Channel || actor == v.Account
		isFollowed := slices.Contains(followed, v.Channel) || slices.Contains(followed, v.Account)
		if isAffected && !isFollowed && !v.HasLocalComment {
			urls = append(urls, v.URL)
		}
	}
	_, err = i.o.Shelf.DropElsewhere(ctx, urls...) // delete these remote videos
	return true, err
}

func (i *Intake) hasLocalComment(ctx context.Context, video string) (bool, error) {
	if i.o.Comments == nil {
		return false, nil
	}
	return i.o.Comments.HasLocalComment(ctx, video)
}
