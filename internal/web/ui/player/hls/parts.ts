// If hls.js trims its back buffer while it loads a segment, it marks the segment's earlier parts as not loaded. At the
// end of the segment it can then wait until those parts leave the playlist, which stalls playback for about 4 s.
import type { ElementaryStreams, Part, SourceBufferName } from "hls.js";
import type Hls from "hls.js/light";
import { Events } from "hls.js/light";

/** The number of recent segments whose parts are remembered. */
const keptSegments = 4;

/** Keeps the parts of the current segment marked as loaded for as long as they are buffered. */
export function keepPartsLoaded(hls: Hls): void {
  let appended: { part: Part; buffer: SourceBufferName; streams: ElementaryStreams }[] = [];
  hls.on(Events.MEDIA_DETACHING, () => {
    appended = [];
  });
  hls.on(Events.BUFFER_APPENDED, (_, { part, type }) => {
    if (part?.fragment.type !== "main") return; // a separate audio playlist has its own segment numbers
    appended = appended.filter((a) => Math.abs(part.fragment.sn - a.part.fragment.sn) < keptSegments);
    appended.push({ part, buffer: type, streams: { ...part.elementaryStreams } });
  });
  hls.on(Events.BUFFER_FLUSHED, (_, { type, start, end }) => {
    const current = appended.at(-1)?.part.fragment;
    appended = appended.filter(({ part, buffer }) => {
      const middle = part.start + part.duration / 2;
      const kept = buffer !== type || middle < start || middle >= end;
      if (!kept) part.clearElementaryStreamInfo(); // hls.js does not track restored parts
      return kept;
    });
    for (const { part, streams } of appended) {
      const { sn, level } = part.fragment;
      // Each playlist update creates new Part objects, which share elementaryStreams with the old ones.
      if (sn === current?.sn && level === current.level) Object.assign(part.elementaryStreams, streams);
    }
  });
}
