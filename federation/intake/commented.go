package intake

import (
	"context"
	"slices"

	"shoal/internal/catalog/comments"
)

// dropUncommented removes the unfollowed videos of a host, or of one of its actors, except those
// with a local user's comment. A comment is deleted with its video, and PeerTube then deletes its
// copy too. If the host is blocked or has no such video, dropUncommented does nothing and returns
// false.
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
	_, err = i.o.Shelf.DropElsewhere(ctx, urls...)
	return true, err
}

func (i *Intake) hasLocalComment(ctx context.Context, video string) (bool, error) {
	if i.o.Comments == nil {
		return false, nil
	}
	return i.o.Comments.HasLocalComment(ctx, video)
}
