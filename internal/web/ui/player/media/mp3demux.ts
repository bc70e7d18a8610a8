// Takes the MP3 track out of the server's fragmented MP4 (ISO/IEC 14496-12). Pure.

import { afterDates, type Bytes, boxes, concat, find, nameOf, view } from "./mp4box.ts";

const encoder = new TextEncoder();

export class Mp3Demuxer {
  private track = 0;
  private timescale = 1;

  /** Splits whole boxes into MP3 frames, the time of the first in seconds, and MP4 without audio. */
  split(data: Uint8Array): { frames: Bytes; start: number; rest: Bytes } {
    const frames: Uint8Array[] = [];
    const rest: Uint8Array[] = [];
    let start = 0;
    let inAudio = false;
    for (const box of boxes(data, 0)) {
      const name = nameOf(box);
      if (name === "moof") inAudio = view(find(box, "traf", "tfhd")).getUint32(12) === this.track;
      if (name === "moov") rest.push(this.hideAudio(box.slice()));
      else if (!inAudio || (name !== "moof" && name !== "mdat")) rest.push(box);
      else if (name === "mdat") frames.push(box.subarray(8));
      else if (frames.length === 0) {
        const tfdt = view(find(box, "traf", "tfdt"));
        start = (tfdt.getUint8(8) ? Number(tfdt.getBigUint64(12)) : tfdt.getUint32(12)) / this.timescale;
      }
    }
    return { frames: concat(frames), start, rest: concat(rest) };
  }

  /** Turns the audio track's boxes into padding, which keeps all sizes valid. */
  private hideAudio(moov: Uint8Array): Uint8Array {
    const hide = (box: Uint8Array) => box.set(encoder.encode("free"), 4);
    for (const trak of boxes(moov).filter((b) => nameOf(b) === "trak")) {
      if (nameOf(find(trak, "mdia", "hdlr").subarray(12)) !== "soun") continue;
      this.track = afterDates(find(trak, "tkhd"));
      this.timescale = afterDates(find(trak, "mdia", "mdhd"));
      hide(trak);
    }
    for (const box of boxes(find(moov, "mvex"))) {
      if (nameOf(box) === "trex" && view(box).getUint32(12) === this.track) hide(box);
    }
    return moov;
  }
}
