// Removing a keyframe from a SourceBuffer also removes every frame that depends on it. While the
// encoder's video pauses, that can include the frames that are playing.

const moof = 0x6d6f6f66;
export const videoTrack = 1;
/** The tfhd flags of a Shoal chunk with one frame, which fix the offsets of its fields. */
const singleFrame = 0x020028;
const nonSync = 0x010000;

/** Reports whether media holds Shoal video chunks, none of which is a keyframe. */
export function lacksKeyframe(media: ArrayBuffer): boolean {
  const view = new DataView(media);
  let video = false;
  for (let at = 0; at + 56 <= view.byteLength; at += Math.max(8, view.getUint32(at))) {
    if (
      view.getUint32(at + 4) !== moof ||
      view.getUint32(at + 40) !== singleFrame ||
      view.getUint32(at + 44) !== videoTrack
    )
      continue;
    if ((view.getUint32(at + 52) & nonSync) === 0) return false;
    video = true;
  }
  return video;
}

/** BackBuffer determines how much played media must be kept. Times are in seconds. */
export class BackBuffer {
  /** Loaded parts and segments that contain a keyframe. */
  private keyed: { start: number; end: number }[] = [];

  constructor(private readonly minimum: number) {}

  loaded(start: number, duration: number, media: ArrayBuffer): void {
    if (!lacksKeyframe(media)) this.keyed.push({ start, end: start + duration });
  }

  /** Returns a length that reaches from the playhead past the last keyframe before it. */
  length(playhead: number): number {
    const last = Math.max(...this.keyed.filter((k) => k.end <= playhead).map((k) => k.start));
    this.keyed = this.keyed.filter((k) => k.start >= last);
    return Math.max(this.minimum, playhead - last + 2);
  }
}
