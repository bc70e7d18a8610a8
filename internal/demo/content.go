package demo

import (
	_ "embed"
	"fmt"
	"strings"
	"time"

	"shoal/internal/event/talks"
)

// media.sh generates the clips and the images from the transcripts.
var (
	//go:embed media/stage.flv
	stageClip string
	//go:embed media/stage.jpg
	stageImage string
	//go:embed media/stage.txt
	stageTranscript string

	//go:embed media/opening.flv
	openingClip string
	//go:embed media/opening.jpg
	openingImage string
	//go:embed media/opening.txt
	openingTranscript string

	//go:embed media/radio.flv
	radioClip string
	//go:embed media/radio.jpg
	radioImage string

	//go:embed media/logo.png
	logo string
)

const (
	eventName   = "Shoal Days"
	openingTalk = "opening"
	liveTalk    = "live"
)

var radioTitles = []string{"Synthesizer - High Tide", "Synthesizer - Low Tide"}

// program returns the main stage's talks. The second one is scheduled for now.
func program(now time.Time) []talks.Talk {
	all := []talks.Talk{{
		ID:       openingTalk,
		Title:    "Welcome to Shoal Days",
		Speakers: "The organizers",
		Abstract: "This talk was streamed and recorded while the demo started. You can trim it, download it and turn on its captions.",
	}, {
		ID:       liveTalk,
		Title:    "Live in about a second",
		Speakers: "The video team",
		Abstract: "How a talk gets from the stage to every phone in the hall, with live captions.",
	}, {
		Title:    "A conference on one small board",
		Speakers: "The network team",
		Abstract: "Press Next talk in the studio to start this talk. The previous one becomes a replay.",
	}, {
		Title:    "Questions and answers",
		Speakers: "The whole crew",
	}}
	const length = 30 * time.Minute
	// The first talk ends, and the second starts, at the last multiple of five minutes.
	start := now.Truncate(5 * time.Minute).Add(-length)
	for i := range all {
		all[i].Start = start
		start = start.Add(length)
		all[i].End = start
	}
	return all
}

func lines(transcript string) []string {
	return strings.Split(strings.TrimSpace(transcript), "\n")
}

// webVTT spreads captions evenly over a duration.
func webVTT(captions []string, duration time.Duration) string {
	timestamp := func(i int) string {
		offset := duration * time.Duration(i) / time.Duration(len(captions))
		return time.Time{}.Add(offset).Format("15:04:05.000")
	}
	var text strings.Builder
	text.WriteString("WEBVTT\n")
	for i, caption := range captions {
		fmt.Fprintf(&text, "\n%s --> %s\n%s\n", timestamp(i), timestamp(i+1), caption)
	}
	return text.String()
}
