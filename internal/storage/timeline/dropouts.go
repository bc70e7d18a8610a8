package timeline

import (
	"context"
	"time"

	"shoal/internal/storage/aircheck"
)

// dropoutTolerance is how far the archive's times may be from the timeline's.
const dropoutTolerance = 4 * time.Second

// separateDropouts divides gaps into those without any media, and dropouts. In a dropout, a radio
// station's music replaced a lost presenter. No part has that music, but the station's archive
// does.
func (s *Service) separateDropouts(ctx context.Context, stream int64, all []Period) (gaps, dropouts []Period, err error) {
	if s.Archive == nil || len(all) == 0 {
		return all, []Period{}, nil
	}
	music, err := s.Archive.Dropouts(ctx, stream, aircheck.Period{Start: all[0].Start, End: all[len(all)-1].End})
	if err != nil {
		return nil, nil, err
	}
	gaps, dropouts = divideGaps(all, music)
	return gaps, dropouts, nil
}

// divideGaps returns the times in all that music does not cover, and those that it covers. Both
// arguments must be in order. If music starts or ends within dropoutTolerance of a gap's edge, it
// counts as reaching that edge.
func divideGaps(all []Period, music []aircheck.Period) (gaps, dropouts []Period) {
	gaps, dropouts = []Period{}, []Period{}
	// rest is what is left of a gap after the music so far.
	for _, rest := range all {
		for _, m := range music {
			if rest.overlap(Period(m)) == 0 {
				continue
			}
			filled := rest
			if m.Start.Sub(rest.Start) > dropoutTolerance {
				filled.Start = m.Start
				gaps = append(gaps, Period{Start: rest.Start, End: m.Start})
			}
			if rest.End.Sub(m.End) > dropoutTolerance {
				filled.End = m.End
			}
			rest.Start = filled.End
			dropouts = appendOrExtend(dropouts, filled)
		}
		if rest.length() > 0 {
			gaps = append(gaps, rest)
		}
	}
	return gaps, dropouts
}

// appendOrExtend appends p, or extends the last period if p starts at its end.
func appendOrExtend(periods []Period, p Period) []Period {
	if last := len(periods) - 1; last >= 0 && periods[last].End.Equal(p.Start) {
		periods[last].End = p.End
		return periods
	}
	return append(periods, p)
}
