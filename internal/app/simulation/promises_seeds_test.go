//go:build linux

package simulation_test

// regressions lists seeds with which release 0.5.0 breaks a promise, and last one with a promotion.
// Each fault has the steps of the seed's first episode that lead to it.
var regressions = []struct {
	seed   uint64
	faults map[string]string
}{
	{seed: 173976, faults: map[string]string{
		"an unrecorded talk is published": "full queue, next talk, unrecorded talk, next talk, recovery",
		"withdrawals are refused":         "full queue, replace link, restrict replay, break, recovery",
	}},
	{seed: 108507, faults: map[string]string{
		"the only copy of a replay is deleted":  "restore, storage limit, recovery",
		"a camera without a schedule goes live": "restore, remove schedule, recovery",
		"a marked talk is recorded":             "restore, mark talk, recovery",
	}},
	{seed: 1085911, faults: map[string]string{
		"captions and a comment return":   "restore, delete captions, server: delete comment, recovery",
		"a deleted replay keeps its copy": "restore, publish, recovery, delete copied replay",
	}},
	{seed: 185817, faults: map[string]string{
		"the board's replays are erased": "outage, server: delete room, next talk, recovery",
		"a second broadcast is missing":  "outage, server: make one-time, concerts, recovery",
	}},
	{seed: 650001, faults: map[string]string{
		"a paused restream and an old link work": "outage, server: restrict room, replace link, pause restream, recovery",
		"an added unrecorded talk vanishes":      "outage, add unrecorded talk, server: edit program, recovery",
	}},
	// This seed is also the only test of Break on a running node with a full card.
	{seed: 9356, faults: map[string]string{
		"a private replay is public again":                   "full card in an outage, restrict replay, break, recovery",
		"a blocked administrator keeps a link and a webhook": "server: block administrator",
	}},
	{seed: 146, faults: map[string]string{
		"the rest of an unrecorded talk is written to disk": "overrun",
	}},
	{seed: 2222, faults: map[string]string{
		"the board's withdrawals are forgotten": "restore in an outage, delete copied replay, restrict replay, recovery",
	}},
	{seed: 2686, faults: map[string]string{
		"a promotion forgets a withdrawal": "promotion, unrecorded talk, restrict replay, delete copied replay, pause restream, recovery",
	}},
}
