// Chromium's Media Source Extensions reject MP3 in MP4 but accept bare MP3 frames. Mp3Buffer takes
// the server's fragments, each of which has one track, and feeds two SourceBuffers.
import { Mp3Demuxer } from "./mp3demux.ts";

/** Like MediaSource.addSourceBuffer, but also for the codec "mp3" where the browser lacks it. */
export function addSourceBuffer(media: MediaSource, type: string): SourceBuffer {
  const add = (type: string) => (Object.getPrototypeOf(media) as MediaSource).addSourceBuffer.call(media, type);
  if (!/\bmp3\b/.test(type) || (media.constructor as typeof MediaSource).isTypeSupported(type)) return add(type);
  const video = type.startsWith("video/") ? add(withoutMp3(type)) : undefined;
  return new Mp3Buffer(add("audio/mpeg"), video) as unknown as SourceBuffer;
}

const withoutMp3 = (type: string) => type.replace(/mp3,|,mp3/, "");

/** The part of SourceBuffer that hls.js and PushSource use. */
class Mp3Buffer extends EventTarget {
  timestampOffset = 0;
  private readonly demuxer = new Mp3Demuxer();
  /** Operations that have not ended yet. */
  private pending = 0;

  constructor(
    private readonly audio: SourceBuffer,
    private readonly video: SourceBuffer | undefined,
  ) {
    super();
    for (const buffer of this.buffers) {
      buffer.addEventListener("updateend", () => this.ended());
      buffer.addEventListener("error", () => this.dispatchEvent(new Event("error")));
    }
  }

  get updating(): boolean {
    return this.pending > 0;
  }

  get buffered(): TimeRanges {
    return (this.video ?? this.audio).buffered;
  }

  appendBuffer(data: Uint8Array): void {
    const { audio, video } = this;
    const { frames, start, rest } = this.demuxer.split(data);
    this.pending++;
    queueMicrotask(() => this.ended()); // an audio-only init segment appends nothing
    if (video && rest.length > 0) {
      if (video.timestampOffset !== this.timestampOffset) video.timestampOffset = this.timestampOffset;
      video.appendBuffer(rest);
      this.pending++;
    }
    if (frames.length > 0) {
      // Bare frames have no timestamps. The browser puts them at timestampOffset and advances it.
      const at = start + this.timestampOffset;
      if (Math.abs(audio.timestampOffset - at) > 0.002) {
        this.reset(audio);
        audio.timestampOffset = at;
      }
      audio.appendBuffer(frames);
      this.pending++;
    }
  }

  remove(start: number, end: number): void {
    for (const buffer of this.buffers) {
      buffer.remove(start, end);
      this.pending++;
    }
  }

  abort(): void {
    for (const buffer of this.buffers) buffer.abort();
  }

  changeType(type: string): void {
    this.video?.changeType(withoutMp3(type));
  }

  private get buffers(): SourceBuffer[] {
    return this.video ? [this.video, this.audio] : [this.audio];
  }

  /** Ends the parser's current segment, within which timestampOffset cannot be set. */
  private reset(buffer: SourceBuffer): void {
    try {
      buffer.abort();
    } catch {
      // The MediaSource has ended, and so has the segment.
    }
  }

  private ended(): void {
    if (--this.pending === 0) this.dispatchEvent(new Event("updateend"));
  }
}
