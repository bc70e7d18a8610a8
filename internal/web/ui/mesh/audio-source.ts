// Plays a stream without video from the mesh. Every part of audio is independent, so the parts are appended one after
// another, whatever their timestamps, and hls.js is not needed. Times are in s.
// compat: MediaSource is missing only on iPhones, which play through hls.js
import { TrackBuffer } from "../moq/buffer.ts";
import { Mp3Demuxer } from "../player/media/mp3demux.ts";
import { parseCodecs } from "../player/media/tracks.ts";
import type { Position, Source, SourceListener } from "../player/transports/source.ts";
import { type AudioFeed, holdBackOf } from "./audio-feed.ts";
import type { Playable } from "./queue.ts";
import type { Bytes, Init } from "./wire.ts";

/** A player that has never started leaves the swarm after this long. */
const pauseTimeout = 10;
/** Announcements jitter, and music should not change its speed for that. */
const tolerance = 0.15;
/** An announcement that is this much later than expected means that the stream has a gap. */
const minGap = 0.6;
/** How many announcements the live edge is estimated from. */
const edgeSamples = 8;

const now = () => performance.now() / 1000;

export class MeshAudioSource implements Source {
  readonly way = "mesh";
  readonly pushed = true;
  private readonly media = new MediaSource();
  private readonly url = URL.createObjectURL(this.media);
  private readonly closed = new AbortController();
  private suspended = false;
  private target: SourceBuffer | undefined;
  private buffer: TrackBuffer | undefined;
  private init: Init | undefined;
  /** Set while the browser takes the current codec only as bare MP3 frames. */
  private demuxer: Mp3Demuxer | undefined;
  private appending: Playable | undefined;
  /** The end of the buffer. */
  private end = 0;
  /** For the latest parts, their end on the element's clock minus the time of their announcement. */
  private leads: number[] = [];
  private wantedAt = now();

  constructor(
    private readonly video: HTMLVideoElement,
    private readonly feed: AudioFeed,
    private readonly listener: SourceListener,
    /** Returns the least distance to the live edge that the stream's source needs. */
    private readonly minHoldBack: () => number,
  ) {
    const { signal } = this.closed;
    feed.onChange = this.step;
    this.media.addEventListener("sourceopen", this.step, { signal });
    video.querySelector("source")?.remove();
    video.src = this.url;
    video.addEventListener("error", () => this.fail(video.error?.message), { signal });
    video.addEventListener("play", () => this.suspended && this.resume(), { signal });
    queueMicrotask(this.step);
  }

  get mediaInterval(): number {
    return (2 * (this.init?.partTarget ?? 0)) / 1000;
  }

  position(): Position | undefined {
    if (!this.init || this.leads.length === 0) return undefined;
    const part = this.init.partTarget / 1000;
    // The edge stops when the announcements do.
    const edge = Math.min(now() + Math.max(...this.leads), this.end + (this.feed.session.queue.length + 2) * part);
    const holdBack = Math.max(holdBackOf(this.init), this.minHoldBack());
    return { delay: edge - this.video.currentTime, holdBack, slack: holdBack - part - tolerance, tolerance };
  }

  reach(): undefined {
    return undefined;
  }

  suspend(): void {
    this.suspended = true;
    this.feed.close();
  }

  resume(): void {
    this.listener.changed();
  }

  mend(): void {
    this.listener.changed();
  }

  close(): void {
    this.closed.abort();
    this.suspend();
    URL.revokeObjectURL(this.url);
    this.video.removeAttribute("src");
    this.video.load();
  }

  /** The player first asks the API whether the stream continues, and how it can be played now. */
  restart(reason: string): void {
    if (this.suspended) return;
    this.suspend();
    this.listener.trouble("other", reason);
  }

  private readonly fail = (reason: unknown): void => {
    if (this.suspended) return;
    this.suspend();
    this.listener.failed(String(reason));
  };

  private readonly step = (): void => {
    const { session } = this.feed;
    if (this.suspended) return;
    if (!this.video.paused) this.wantedAt = now();
    if (now() - this.wantedAt > pauseTimeout) this.suspend();
    else if (session.closed && !session.queue.init) this.fail("cannot join the swarm");
    else if (session.closed) this.restart("closed by the server");
    else if (this.media.readyState === "open" && !this.target?.updating) this.appendNext();
  };

  private appendNext(): void {
    if (this.appending) this.appended(this.appending);
    const part = this.feed.take();
    this.appending = part;
    if (!part) return;
    if (parseCodecs(part.init.codecs).video) {
      this.restart("tracks changed");
      return;
    }
    try {
      if (part.init !== this.init) this.change(part.init);
      const data = this.demuxer?.split(part.data).frames ?? part.data;
      this.buffer?.add({ data, time: this.end, startsGroup: true }, this.video.currentTime);
    } catch (e) {
      this.fail(e);
    }
  }

  private appended({ data, announcedAt }: Playable): void {
    const buffered = this.target?.buffered;
    if (!buffered?.length) return;
    const end = buffered.end(buffered.length - 1);
    this.listener.loaded(data.length, end - this.end);
    this.end = end;
    const lead = end - announcedAt;
    const followsGap = lead < Math.max(...this.leads) - minGap;
    this.leads = followsGap ? [lead] : [...this.leads, lead].slice(-edgeSamples);
  }

  private change(init: Init): void {
    this.init = init;
    const isMp3 = init.codecs === "mp4a.40.34";
    let type = `audio/mp4; codecs="${isMp3 ? "mp3" : init.codecs}"`;
    let segment: Bytes = Uint8Array.from(atob(init.data), (c) => c.charCodeAt(0));
    this.demuxer = isMp3 && !MediaSource.isTypeSupported(type) ? new Mp3Demuxer() : undefined;
    if (this.demuxer) {
      type = "audio/mpeg";
      segment = this.demuxer.split(segment).frames;
    }
    this.buffer ??= this.addBuffer(type);
    this.buffer.change({ type, init: segment });
  }

  private addBuffer(type: string): TrackBuffer {
    this.media.duration = Infinity;
    this.target = this.media.addSourceBuffer(type);
    this.target.mode = "sequence";
    const buffer = new TrackBuffer(this.target, type, this.fail);
    this.target.addEventListener("updateend", this.step, { signal: this.closed.signal });
    return buffer;
  }
}
