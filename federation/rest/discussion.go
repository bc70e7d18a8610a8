package rest

import "shoal/federation/rest/shape"

// discussion returns the comment and rating counts of c.Video. Playback does not depend on them, so
// an error only leaves them out.
func (c *call) discussion() *shape.Discussion {
	tallies, err := c.api.Remarks.Tallies(c.Context(), c.Video.UUID)
	if err != nil {
		return nil
	}
	tally := tallies[c.Video.UUID]
	return &shape.Discussion{
		Likes:           tally.Likes,
		Dislikes:        tally.Dislikes,
		Comments:        tally.Comments,
		CommentsEnabled: c.Video.Comments != commentsOff,
	}
}
