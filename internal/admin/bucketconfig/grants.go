package bucketconfig

import (
	"context"
	"fmt"
	"net/http"

	"shoal/internal/api"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
)

type storedSetting struct {
	setting
	AddedBy int64 `json:"addedBy,omitempty" narrow:"none"` // the ID of the user who saved the setting
}

// Declaration registers the setting. Its "narrow" tags say which value of each field publishes
// less, and so wins in a merge or a restore; see package narrow.
var Declaration = siteconfig.Declare[storedSetting](settingName)

var errStranded = api.CodeErrorf(http.StatusConflict, "bucket_test_failed",
	"The bucket was not removed, because some recordings are only there.")

// KindName names the kind that Service.Grants returns.
const KindName = "bucket"

// Grants declares the bucket that was chosen in the browser. It needs only s.Catalog and s.Replicas.
func (s *Service) Grants() *grants.Kind {
	return &grants.Kind{
		Name:         KindName,
		ActsByItself: true,
		List: grants.InSite(settingName, func(b storedSetting) []grants.Grant {
			return []grants.Grant{{
				Version: grants.Tuple(b.Endpoint, b.Bucket, b.Prefix),
				Label:   grants.Host(b.Endpoint) + "/" + b.Bucket,
				Author:  b.AddedBy,
				Off:     b.Endpoint == "",
			}}
		}),
		Revoke: s.revoke,

		CrewLeft:  grants.NotForCrew,
		AdminLeft: grants.AskAboutOwn, // it holds recordings and backups
		Theft:     grants.AskOwner,
		Restore:   grants.Revoke,
	}
}

// revoke removes the bucket, unless it has the only copy of a recording.
func (s *Service) revoke(ctx context.Context, r grants.Revocation) error {
	stored, err := siteconfig.Get[setting](ctx, r.SiteConfig, settingName)
	if err != nil {
		return err
	}
	// Check a change to no bucket, which finds the recordings that only the bucket has.
	result, err := s.check(ctx, orNone(stored).Location, setting{})
	if err != nil {
		return err
	}
	if result.Problem != "" {
		return fmt.Errorf("%w: %w", grants.ErrKept, errStranded)
	}
	return grants.DeleteSiteSetting(ctx, r)
}
