// TrackBuffer feeds CMAF chunks to a SourceBuffer and removes those that were played.
import { concat } from "../player/media/mp4box.ts";
import type { Track } from "./catalog.ts";
import type { Frame } from "./subscriber.ts";
import type { Bytes } from "./wire.ts";

/** In s. */
const backBuffer = 5;

/** What is still to be appended of one track. */
interface Run {
  type: string;
  queue: Bytes[];
  /** Of the last frame. */
  time: number;
}

export class TrackBuffer {
  private readonly runs: Run[] = [];
  /** The times of the keyframes that have not been played yet. */
  private keyframes: number[] = [];
  private removeUntil = 0;
  private appending = -Infinity;

  /** @param type the MIME type that buffer was created with */
  constructor(
    private readonly buffer: SourceBuffer,
    private type: string,
    private readonly failed: (reason: unknown) => void,
  ) {
    buffer.addEventListener("updateend", () => this.flush());
  }

  /** The time of the latest track's last frame that was passed to the SourceBuffer. */
  get time(): number {
    return this.runs.length > 1 ? -Infinity : this.appending;
  }

  /** Makes the following frames those of a track. */
  change({ type, init }: Pick<Track, "type" | "init">): void {
    this.runs.push({ type, queue: [init], time: -Infinity });
  }

  add(frame: Frame, playhead: number): void {
    const run = this.runs.at(-1);
    if (!run) return;
    if (frame.startsGroup) {
      // Removal extends to the next keyframe, so one must lie between the range and the playhead.
      for (const time of this.keyframes) if (time < playhead) this.removeUntil = time - backBuffer;
      this.keyframes = [...this.keyframes.filter((time) => time >= playhead), frame.time];
    }
    run.queue.push(frame.data);
    run.time = frame.time;
    this.flush();
  }

  private flush(): void {
    const { buffer, runs } = this;
    if (buffer.updating) return;
    while (runs.length > 1 && runs[0]?.queue.length === 0) runs.shift();
    const [run] = runs;
    try {
      if (run?.queue.length) {
        if (run.type !== this.type) buffer.changeType(run.type);
        this.type = run.type;
        this.appending = run.time;
        buffer.appendBuffer(concat(run.queue.splice(0)));
      } else if (this.removeUntil > 0) {
        buffer.remove(0, this.removeUntil);
        this.removeUntil = 0;
      }
    } catch (e) {
      this.failed(e);
    }
  }
}
