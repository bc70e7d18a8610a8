// If hls.js trims its back buffer while it loads a segment, it marks the segment's earlier parts as not loaded. At the
// end of the segment it can then wait until those parts leave the playlist, which stalls playback for about 4 s.
import type { ElementaryStreams, Part } from "hls.js";
import type Hls from "hls.js/light";
import { Events } from "hls.js/light";

/** A playlist has parts for only this many segments. */
const keptSegments = 4;

/** Keeps the parts of the current segment marked as loaded for as long as they are buffered. */
export function keepPartsLoaded(hls: Hls): void {
  let appended: { part: Part; streams: ElementaryStreams }[] = [];
  hls.on(Events.MEDIA_DETACHING, () => {
    appended = [];
  });
  hls.on(Events.BUFFER_APPENDED, (_, { part }) => {
    if (!part) return;
    appended = appended.filter((a) => Math.abs(part.fragment.sn - a.part.fragment.sn) < keptSegments);
    appended.push({ part, streams: { ...part.elementaryStreams } });
  });
  hls.on(Events.BUFFER_FLUSHED, (_, { start, end }) => {
    const current = appended.at(-1)?.part.fragment;
    appended = appended.filter(({ part }) => {
      const middle = part.start + part.duration / 2;
      const kept = middle < start || middle >= end;
      if (!kept) part.clearElementaryStreamInfo(); // hls.js no longer tracks a part that was restored
      return kept;
    });
    for (const { part, streams } of appended) {
      const { sn, level } = part.fragment;
      // Each playlist update creates new Part objects, which share elementaryStreams with the old ones.
      if (sn === current?.sn && level === current.level) Object.assign(part.elementaryStreams, streams);
    }
  });
}
