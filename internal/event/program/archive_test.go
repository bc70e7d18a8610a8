package program

import (
	"archive/zip"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// zipped returns an archive of files, each given by its name and its content.
func zipped(tb testing.TB, files ...string) string {
	var out strings.Builder
	archive := zip.NewWriter(&out)
	for file := range slices.Chunk(files, 2) {
		w, err := archive.Create(file[0])
		if err == nil {
			_, err = io.WriteString(w, file[1])
		}
		assert.NoError(tb, err)
	}
	assert.NoError(tb, archive.Close())
	return out.String()
}

func TestArchives(t *testing.T) {
	one := icsFile(series)
	for _, tt := range []struct{ file, want string }{
		{zipped(t, "a.ics", one, "b.ICS", strings.Replace(one, ":A", ":B", 1), "c.xml", "<other/>"), "|A||false\n|17 07:00|0|B|"},
		{zipped(t, "a.ics", one, "a.xml", sample(t, "frab.xml")), "Quiz||true\nassumed_zone"},
		{zipped(t, "a.ics", one[:40]), "a.ics: the calendar is incomplete"},
		{zipped(t, "a.ics", one)[:60], "damaged"},
		{zipped(t, "a.zip", zipped(t, "a.ics", one)), "has no .csv"},
		{zipped(t, "xl/workbook.xml", "<workbook/>"), "select CSV"},
		{xlsSignature, "select CSV"},
	} {
		if got := describe(tt.file); !strings.Contains(got, tt.want) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// TestLargeFiles limits the allocated bytes, which unlike the time do not depend on the machine.
//
//shoal:test norace
func TestLargeFiles(t *testing.T) {
	const head, size = "Date,Start,Title\n", 4 << 20
	fill := func(text string) string { return strings.Repeat(text, size/len(text)) }
	var rooms strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&rooms, "2030-05-17,9:00,%d,A\n", i)
	}
	for _, tt := range []struct{ name, file, want string }{
		{"parameters", fill(icsFile("SUMMARY" + strings.Repeat(";A=b", 2000) + ":B\n" + series)), "|B|"},
		{"deleted dates", icsFile(series + fill("EXDATE:1\n")), "deleted dates"},
		{"series", strings.Repeat(icsFile(series+"RRULE:FREQ=DAILY;COUNT=30"), 2000), "recurring"},
		{"cells", head + fill(","), "line 2: the row is longer"},
		{"cells on many lines", head + fill("\"\n\","), "line 2: the row is longer"},
		{"rows", head + fill("2030-05-17,9:00,A\n"), "more than 5000"},
		{"empty rows", head + fill(",,,,,,,\n") + "2030-05-17,9:00,A", "|A|"},
		{"grid", "Time" + strings.Repeat(",Hall", 200) + "\n" + fill("9:00"+strings.Repeat(",", 200)+"\n"), "more than 5000"},
		{"shared breaks", "Date,Time,Room,Title\n" + rooms.String() + strings.Repeat("2030-05-17,10:00,,Tea\n", 2000), "more than 5000"},
		{"no headings", fill("a,"), "neither"},
		{"unzipped size", zipped(t, "a.ics", strings.Repeat(" ", maxFileBytes+1)), "larger than 8 MiB"},
		{"zipped files", zipSignature + fill(zipEntrySignature), "more than 1000 files"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		start := time.Now()
		got := describe(tt.file)
		runtime.ReadMemStats(&after)
		allocated := after.TotalAlloc - before.TotalAlloc
		t.Logf("%s: %v, %d MiB", tt.name, time.Since(start), allocated>>20)
		if !strings.Contains(got, tt.want) || allocated > 25*size {
			t.Errorf("%s: got %.100q with %d MiB, want %q", tt.name, got, allocated>>20, tt.want)
		}
	}
}
