// Package mpegts turns an MPEG transport stream into ingest packets. It uses the first supported
// video and audio track of one program, follows changes to the program's table, and converts MP2,
// AC-3 and E-AC-3 to AAC.
package mpegts

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/live/vitals"
)

// clockRate is the timescale of MPEG-TS timestamps.
const clockRate = 90000

// Sink is the part of ingest.Session that Demux uses. Packets are timed from 0.
type Sink interface {
	Announce(ingest.Announcement)
	Packet(ingest.Packet) error
}

// OriginSink is a Sink that needs the stream's own timestamps.
type OriginSink interface {
	// SetOrigin is called before the first packet, with the 33-bit timestamp that 0 stands for.
	SetOrigin(int64)
}

// Error reports a stream that cannot be ingested, with the reason to show to its owner.
type Error struct {
	Rejection vitals.Rejection
	Err       error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

func reject(code string, err error) error { return &Error{vitals.Rejection{Code: code}, err} }

func unsupported(code, name string) error {
	return &Error{vitals.Rejection{Code: code, Format: name}, fmt.Errorf("unsupported codec: %s", cmp.Or(name, "unknown"))}
}

// Demux sends the media in r to sink until r ends. It returns nil at io.EOF. Any other error comes
// from r or from the sink, or is an *Error. Damaged frames are skipped.
func Demux(ctx context.Context, r io.Reader, sink Sink, converter *convert.Converter) (err error) {
	defer func() {
		if p := recover(); p != nil { // the library's parsers do not check every length
			err = reject(vitals.RejectedMalformed, fmt.Errorf("parse MPEG-TS: %v", p))
		}
	}()
	return demultiplex(ctx, r, sink, converter)
}

func demultiplex(ctx context.Context, r io.Reader, sink Sink, converter *convert.Converter) error {
	d := &demuxer{tables: newProgramTables(), out: interleaver{sink: sink}}
	d.audio = audioTrack{ctx: ctx, converter: converter, out: &d.out}
	defer d.audio.close() // in case of a panic, which Demux recovers from
	err := d.readPackets(r)
	d.audio.close()
	d.out.flush()
	return cmp.Or(err, d.out.err)
}

// readPackets routes the transport packets in r until it ends or an error occurs.
func (d *demuxer) readPackets(r io.Reader) error {
	in := packetReader{r: bufio.NewReader(r)}
	for {
		p, err := in.next()
		if errors.Is(err, io.EOF) {
			return d.endStreams(nil) // the input has ended normally, so keep no stream
		}
		if err != nil {
			_ = d.endStreams(nil) // the input's error says more
			return err
		}
		if err := d.route(p); err != nil {
			return err
		}
	}
}

// demuxer is the state of one call to Demux. A track is an entry in the program's table, and its
// stream assembles transport packets with the track's PID into PES packets, which hold the frames.
type demuxer struct {
	tables         *programTables
	program        *program // a copy of the selected program; nil at first
	tablesComplete bool     // a program could be chosen from the tables
	waiting        []byte   // packets that arrived while the tables were incomplete

	streams         map[uint16]*pesStream // the program's tracks that are or may be used
	unfinishedBytes int                   // bytes of incomplete PES packets in streams
	clock           timeline              // shared, so that the tracks have one origin
	out             interleaver
	audio           audioTrack
	video           videoTrack
}

// route passes a transport packet to the table parser or to its stream, or holds it until the
// tables are complete.
func (d *demuxer) route(p packet) error {
	switch pid := p.pid(); {
	case d.tables.isTablePID(pid):
		_, payload := p.split()
		d.tables.write(pid, p.startsPayloadUnit(), payload)
		return d.followTables()
	case !d.tablesComplete:
		d.waiting = append(d.waiting, p...)
		if len(d.waiting) > maxUnfinishedBytes {
			return reject(vitals.RejectedMalformed, errors.New("the program table is missing"))
		}
	case d.streams[pid] != nil:
		return d.assemble(d.streams[pid], p)
	}
	return nil
}

// followTables applies a change of the tables, and passes on the packets that waited for it.
func (d *demuxer) followTables() (err error) {
	var currentNumber uint16
	if d.program != nil {
		currentNumber = d.program.number
	}
	chosen := d.tables.chooseProgram(currentNumber)
	d.tablesComplete = chosen != nil
	if !d.tablesComplete {
		return nil
	}
	if d.program == nil || !slices.Equal(chosen.tracks, d.program.tracks) {
		err = d.selectTracks(chosen)
	}
	d.program = new(*chosen)
	for p := range slices.Chunk(d.waiting, packetSize) {
		if s := d.streams[packet(p).pid()]; s != nil && err == nil {
			err = d.assemble(s, p)
		}
	}
	d.waiting = nil
	return err
}

// selectTracks chooses a program's video and audio track, and ends the streams that are no longer
// used.
func (d *demuxer) selectTracks(p *program) error {
	video, audio := p.find(h264Track, h265Track), p.find(framedTrack, opusTrack)
	switch {
	case len(p.tracks) == 0 && d.program == nil:
		return reject(vitals.RejectedMalformed, errors.New("the program has no audio or video"))
	case video.pid == 0 && p.find(mpeg2Track).pid != 0:
		return unsupported(vitals.RejectedVideoCodec, "MPEG-2")
	case video.pid == 0 && p.find(mpeg4Track).pid != 0:
		return unsupported(vitals.RejectedVideoCodec, "MPEG-4 Part 2")
	}
	// While video or audio is missing (PID 0), also read tracks of unknown type, which
	// handlePayload may identify. A track that has not changed keeps its stream.
	isTrackMissing := video.pid == 0 || audio.pid == 0
	streams := map[uint16]*pesStream{}
	for _, t := range p.tracks {
		isWanted := t == video || t == audio || (t.kind == unknownTrack && isTrackMissing)
		if !isWanted {
			continue
		}
		s := d.streams[t.pid]
		if s == nil || s.track != t {
			s = &pesStream{track: t}
		}
		streams[t.pid] = s
	}
	if err := d.endStreams(streams); err != nil {
		return err
	}
	d.streams = streams
	d.video.setStream(streams[video.pid])
	d.audio.setStream(streams[audio.pid])
	d.announce()
	return nil
}

// endStreams ends the streams that are not in keep. No further packet marks the end of a stream's
// last frame, so that frame is used only if its last transport packet was padded. Otherwise it was
// probably cut off.
func (d *demuxer) endStreams(keep map[uint16]*pesStream) (err error) {
	for pid, s := range d.streams {
		if keep[pid] != s {
			err = cmp.Or(err, d.finishPES(s, s.padded))
		}
	}
	return err
}

func (d *demuxer) announce() {
	d.out.setExpectAudio(d.audio.stream != nil)
	d.out.sink.Announce(ingest.Announcement{Video: d.video.stream != nil, Audio: d.audio.stream != nil})
}

// handlePayload handles the payload of a PES packet. If the program table does not identify the
// track's codec, handlePayload inspects the payload. It rejects unusable media instead of silently
// leaving the track out.
func (d *demuxer) handlePayload(s *pesStream, pts, dts int64, data []byte) error {
	if s.kind == unknownTrack && s != d.audio.stream {
		_, hasAudioHeader := parseFrame(data)
		// Stream IDs 0xe0 to 0xef are video, and 0xc0 to 0xdf are audio (ITU-T H.222.0, table 2-22).
		id := s.pes[3]
		hasVideoID, hasAudioID := id&0xf0 == 0xe0, id&0xe0 == 0xc0
		switch {
		case hasVideoID && d.video.stream == nil:
			return unsupported(vitals.RejectedVideoCodec, "")
		case hasAudioHeader && d.audio.stream == nil:
			d.audio.setStream(s)
			d.announce()
		case hasAudioID && d.audio.stream == nil:
			return unsupported(vitals.RejectedAudioCodec, "")
		}
	}
	if !d.clock.started && (s == d.video.stream || s == d.audio.stream) {
		d.clock.extend(dts) // the first timestamp becomes time 0
		if sink, ok := d.out.sink.(OriginSink); ok {
			sink.SetOrigin(dts)
		}
	}
	switch s {
	case d.video.stream:
		dts = d.clock.extend(dts)
		return d.writeVideo(d.clock.extend(pts), dts, data)
	case d.audio.stream:
		return d.audio.write(d.clock.extend(pts), data)
	}
	return nil
}
