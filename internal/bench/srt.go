package main

// srtProtocol describes SRT ingest for the comparison of a node with MediaMTX.
var srtProtocol = ingestProtocol{
	section: "srt", listener: "srt",
	mediaMTX: func(addr string) (string, error) { return "srtAddress: " + addr + "\n", nil },
	output: func(addr, key string) []string {
		return []string{"-f", "mpegts", "srt://" + addr + "?pkt_size=1316&streamid=publish:live/" + key}
	},
}
