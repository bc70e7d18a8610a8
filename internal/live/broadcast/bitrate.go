package broadcast

// IngestBitRate returns the bit/s that this node's sources have sent over the last few seconds.
func (l *Lives) IngestBitRate() (total int64) {
	const seconds = 4
	for _, s := range l.localStatuses() {
		// There is one sample per second. Add the average of the newest ones to the total.
		samples := s.Vitals.Samples
		recent := samples[max(0, len(samples)-seconds):]
		for _, sample := range recent {
			total += int64(sample.BitRate / len(recent))
		}
	}
	return total
}
