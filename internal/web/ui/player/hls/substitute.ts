// Builds HLS media from audio and a repeated keyframe. It does no I/O. Times are in s.
import { frameDuration, repeatFrame } from "../../moq/still.ts";
import { afterDates, boxes, concat, find, nameOf, view } from "../media/mp4box.ts";
import { lacksKeyframe, videoTrack } from "./backbuffer.ts";

/** Splits media into its chunks, each of which is a moof and an mdat box. */
function chunksOf(media: Uint8Array): { data: Uint8Array; track: number; decodeTime: number }[] {
  return boxes(media, 0).flatMap((box, i, all) => {
    if (nameOf(box) !== "moof") return [];
    return {
      data: new Uint8Array(box.buffer, box.byteOffset, box.length + (all[i + 1]?.length ?? 0)),
      track: view(find(box, "traf", "tfhd")).getUint32(12),
      decodeTime: Number(view(find(box, "traf", "tfdt")).getBigUint64(12)),
    };
  });
}

/** Returns a copy of the first video keyframe's chunk. */
export function findKeyframe(media: Uint8Array): Uint8Array | undefined {
  for (const { data, track } of chunksOf(media)) {
    if (track === videoTrack && !lacksKeyframe(data.slice(0, 64).buffer)) return data.slice();
  }
  return undefined;
}

/** A period within a segment. The last one also gets any audio that follows it. */
export interface Period {
  start: number;
  end: number;
  last: boolean;
}

/**
 * Returns the media for a period of a segment.
 * @param init the initialization segment of the keyframe's rendition
 * @param audio the whole segment of the audio-only rendition
 */
export function substitute(init: Uint8Array, keyframe: Uint8Array, audio: Uint8Array, period: Period): ArrayBuffer {
  const [videoScale = 1, audioScale = 1] = boxes(init, 0)
    .flatMap((box) => (nameOf(box) === "moov" ? boxes(box) : []))
    .flatMap((box) => (nameOf(box) === "trak" ? afterDates(find(box, "mdia", "mdhd")) : []));
  const chunks = chunksOf(audio);
  const origin = chunks[0]?.decodeTime ?? 0;
  const count = Math.max(1, Math.round((period.end - period.start) / frameDuration));
  const duration = (period.end - period.start) / count;
  const frames = Array.from({ length: count }, (_, i) =>
    repeatFrame(keyframe, videoScale, origin / audioScale + period.start + i * duration, duration),
  );
  const start = origin + Math.round(period.start * audioScale);
  const end = period.last ? Infinity : origin + Math.round(period.end * audioScale);
  const within = chunks.filter(({ decodeTime }) => decodeTime >= start && decodeTime < end);
  return concat([...frames, ...within.map(({ data }) => data)]).buffer;
}
