package board

import (
	"context"
	"io/fs"
	"time"

	"shoal/internal/sys/health"
)

var undervoltage = &health.Reason{
	Code:         "undervoltage",
	Hold:         10 * time.Minute, // the sensor reports a dip for only two seconds
	Page:         "/admin/nodes?node={subject}#hardware",
	EmailedSince: health.Release030,
}

// PowerCheck reports a supply voltage that is too low, on a board that has a sensor for it.
func PowerCheck(root fs.FS) health.Check {
	observe := func(context.Context) ([]health.Result, error) {
		isLow := Undervoltage(root)
		if isLow == nil {
			return nil, nil
		}
		return undervoltage.If(*isLow), nil
	}
	return health.Check{Name: "power", Reasons: []*health.Reason{undervoltage}, Observe: observe}
}
