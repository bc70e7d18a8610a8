package recording

import "fmt"

// Truncate removes the segments numbered n and later from every rendition of the recording in dir,
// and returns a summary of the rest. No writer may be active.
func Truncate(dir string, n uint64) (Summary, error) {
	r, err := Open(dir)
	if err != nil {
		return Summary{}, err
	}
	for _, id := range r.Renditions() {
		for _, run := range r.Runs(id) {
			keepCount := n - min(n, run.First) // 0 if the run starts at or after n
			if keepCount >= uint64(r.Len(run)) {
				continue
			}
			if err := truncateRun(dir, &run, int(keepCount)); err != nil {
				return Summary{}, fmt.Errorf("truncate recording run %s: %w", run.Name, err)
			}
		}
	}
	return r.Summary(), nil
}
