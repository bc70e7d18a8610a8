package cea608

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const speech = `good morning and welcome to the hall it is very very good to see so many of you here today
thank you thank you we know that that is a long way to come so we will keep this short no no no
really we will the first talk starts at nine and the second talk starts at ten and the third talk
starts at eleven after that there is lunch in the garden if the weather holds and in the foyer if not`

// lastRows wraps words to the screen's width, and returns the last rows.
func lastRows(words []string, count int) string {
	var rows []string
	for _, w := range words {
		if last := len(rows) - 1; last >= 0 && len(rows[last])+1+len(w) <= screenWidth {
			rows[last] += " " + w
		} else {
			rows = append(rows, w)
		}
	}
	return strings.Join(rows[max(0, len(rows)-count):], "/")
}

// TestRecognizer imitates a plugin for OBS. It shows the last rows of all that was said, gets one of
// its last words wrong, and at times adds a word that it withdraws.
func TestRecognizer(t *testing.T) {
	said := strings.Fields(speech)
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		rows := 2 + int(seed%3)
		var screens []string
		for n := 3; n < len(said); n += random.IntN(4) {
			heard := slices.Clone(said[:n])
			switch i := n - 1 - random.IntN(3); random.IntN(5) {
			case 0:
				heard[i] += "s"
			case 1:
				heard[i] = "e" + heard[i][1:]
			case 2:
				if n > 8 {
					heard[i] = "something"
				}
			case 3:
				if n > 8 {
					heard = append(heard, "um")
				}
			}
			screens = append(screens, lastRows(heard, rows))
		}
		screens = append(screens, lastRows(said, rows))
		if got, want := transcribe(t, screens, ""), strings.Join(said, " "); got != want {
			t.Errorf("seed %d, %d rows: got %q", seed, rows, got)
		}
	}
}
