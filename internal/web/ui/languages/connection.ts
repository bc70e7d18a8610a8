// The contract between a Receiver and its transports.

export interface Target {
  audio: HTMLAudioElement;
  /** Returns how far behind the live edge to play, in s. */
  delay(): number;
  /** Returns whether the server has said that nobody is speaking. */
  idle(): boolean;
  /** Reports that the connection has ended, or could not be made. */
  closed(): void;
}

export interface Connection {
  /** Called several times a second. Returns whether the channel is being heard. */
  check(): boolean;
  /** Set while the audio must not be heard, because it is ahead of the video. */
  readonly early?: boolean;
  close(): void;
}

export type Connect = (url: URL, target: Target) => Connection;

/** Activity reports whether a counter has changed recently. */
export class Activity {
  private value = 0;
  private changedAt = -Infinity;

  update(value: number): void {
    if (value !== this.value) this.changedAt = performance.now();
    this.value = value;
  }

  within(ms: number): boolean {
    return performance.now() - this.changedAt < ms;
  }
}

/** A channel counts as absent after this long without audio. It allows for a handover. In ms. */
export const silenceTimeout = 1500;
