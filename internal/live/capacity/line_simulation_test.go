//shoal:test norace

package capacity

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/testkit/testenv"
)

// simulate runs a scenario on lines that the model generates from consecutive seeds.
func simulate(t *testing.T, lines int, variation float64, scenario func(*lineSite, *rand.Rand) error) {
	first := testenv.Seed(t, 1)
	for seed := first; seed < first+uint64(lines); seed++ {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			s, stop := newLineSite(t, randomStream(random, variation))
			defer stop()
			network := newModelNetwork(s, random)
			network.isFair = random.IntN(4) == 0
			network.bufferTime = time.Duration(uniform(random, 30, 400)) * time.Millisecond
			s.lineNetwork = network
			if err := scenario(s, random); err != nil {
				t.Errorf("seed %d (%.0f bit/s): %v", seed, s.stream.bitRate, err)
			}
		})
	}
}

func randomLink(random *rand.Rand, minMbits, maxMbits float64) ownLink {
	link := ownLink{
		rate:      logUniform(random, minMbits, maxMbits) * mbit,
		roundTrip: time.Duration(logUniform(random, 10, 250)) * time.Millisecond,
		isRough:   random.IntN(3) == 0,
	}
	if random.IntN(4) == 0 {
		link.loss = uniform(random, 0.002, 0.03)
	}
	return link
}

func randomPlayer(random *rand.Rand) player {
	if random.IntN(5) == 0 {
		return segmentPlayer
	}
	return pushPlayer
}

func randomDuration(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

// TestLinesWithRoomLimitNobody lets random audiences come and go on lines that never run short.
func TestLinesWithRoomLimitNobody(t *testing.T) {
	t.Parallel()
	simulate(t, 1000, 0.6, func(s *lineSite, random *rand.Rand) error {
		viewers, downloads := int(logUniform(random, 2, 30)), random.IntN(6)
		maxMbits := []float64{1, 4, 100, 100}[random.IntN(4)]
		// Keyframes and arrivals may fill the line for a moment.
		speed := logUniform(random, 2.5, 50) * s.stream.bitRate * float64(viewers)
		s.setSpeed(speed)
		kinds := slices.Concat(slices.Repeat([]bool{true}, viewers), make([]bool, downloads))
		random.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
		spacing := time.Duration(logUniform(random, 0.1, 60)*float64(time.Second)) / time.Duration(len(kinds))
		isMobile := random.IntN(5) == 0 // then all links are rough and lossy
		var present []client
		arrive := func(isViewer bool) {
			link := randomLink(random, 0.3, maxMbits)
			if isMobile {
				link.isRough = true
				link.loss = uniform(random, 0.01, 0.03)
			}
			if !isViewer {
				speed += 1.5 * link.rate
				s.setSpeed(speed)
				present = append(present, s.download(link))
			} else if c := s.join(link, randomPlayer(random)); c != nil {
				present = append(present, c)
			}
		}
		for _, isViewer := range kinds {
			arrive(isViewer)
			s.run(randomDuration(random, 2*spacing))
		}
		for range 4 {
			s.run(randomDuration(random, 30*time.Second))
			i := random.IntN(len(present))
			present[i].leave()
			present = slices.Delete(present, i, i+1)
			arrive(true)
		}
		if s.limited != "" {
			return fmt.Errorf("%d viewers and %d downloads on links of up to %v Mbit/s: %s", viewers, downloads, maxMbits, s.limited)
		}
		return nil
	})
}

// TestFullLinesProtectAndRecover overfills lines in three ways, and then makes them fast again.
func TestFullLinesProtectAndRecover(t *testing.T) {
	t.Parallel()
	simulate(t, 300, 0.05, func(s *lineSite, random *rand.Rand) error {
		goodLink := func() ownLink {
			link := linkOf(logUniform(random, 2, 20) * s.stream.bitRate / mbit)
			link.roundTrip = time.Duration(logUniform(random, 10, 100)) * time.Millisecond
			return link
		}
		count := 3 + random.IntN(10)
		copies := float64(count) / uniform(random, 0.5, 0.8)
		s.setSpeed(copies * s.stream.bitRate)
		var earlier []client
		for range count {
			c := s.join(goodLink(), pushPlayer)
			if c == nil {
				return fmt.Errorf("viewer %d of %d was refused on a line for %.1f", len(earlier)+1, count, copies)
			}
			earlier = append(earlier, c)
			s.run(time.Second + randomDuration(random, 4*time.Second))
		}
		s.run(10 * time.Second)

		overload := uniform(random, 1.1, 3)
		cause := []string{"newcomers", "downloads", "a slower line"}[random.IntN(3)]
		if cause == "downloads" {
			overload = uniform(random, 1.2, 1.6)
		}
		switch cause {
		case "newcomers":
			for i := count; float64(i) < overload*copies; i++ {
				s.join(goodLink(), randomPlayer(random))
			}
		case "downloads":
			for i := count; float64(i) < overload*copies; i++ {
				s.download(goodLink())
			}
		default:
			copies = max(1.5, float64(count)/overload)
			s.setSpeed(copies * s.stream.bitRate)
			earlier = earlier[:max(1, int(0.8*copies))]
		}
		// A protected viewer loses no media. One who fell further behind at first has 30 s to catch up.
		buffer := max(skipDelay, s.run(protectionTime, earlier...))
		for round := range 10 + random.IntN(10) {
			if round == 6 {
				buffer = skipDelay
			}
			s.join(goodLink(), pushPlayer)
			if worst := s.run(5*time.Second, earlier...); worst > buffer {
				return fmt.Errorf("%s on a line for %.1f delayed earlier viewers by %v in round %d", cause, copies, worst, round)
			}
		}
		s.setSpeed(1000 * s.stream.bitRate)
		if random.IntN(2) == 0 {
			// Neither the viewers who stay nor their unsteady links may confirm the old speed.
			s.lineNetwork.(*modelNetwork).keepOnlyRough(earlier)
		}
		if took := s.awaitAdmission(); took > maxRecoveryTime {
			return fmt.Errorf("after %s, the line was limited for %v after it had recovered", cause, took)
		}
		return nil
	})
}
