// Sound controls an element's volume, and mutes it where the browser allows only silent autoplay.

type Output = Pick<HTMLMediaElement, "muted" | "volume">;

export class Sound {
  private replacement: Output | undefined;
  /** The element is muted because the browser demands it, not because the viewer chose so. */
  silenced = false;
  /** The viewer has turned the sound on, or has been hearing it. */
  requested = false;
  /** Reports whether muted playback is better than waiting for a click. */
  mayPlayMuted = (): boolean => true;

  constructor(
    private readonly video: Pick<HTMLVideoElement, "muted" | "volume" | "play">,
    private readonly changed: () => void,
  ) {}

  /** The element that the viewer hears. */
  get output(): Output {
    return this.replacement ?? this.video;
  }

  /** Makes the viewer hear either another element or the video, at the same volume. */
  replace(other: Output, on: boolean): void {
    const { muted, volume } = this.output;
    this.replacement = on ? other : undefined;
    (on ? this.video : other).muted = true;
    Object.assign(this.output, { muted, volume });
  }

  /** Starts playback, muted if it has to. Returns false if the browser allows neither without a click. */
  async play(): Promise<boolean> {
    try {
      await this.video.play();
      return true;
    } catch (e) {
      if (!(e instanceof DOMException) || e.name !== "NotAllowedError") return true; // the source was replaced
    }
    if (this.video.muted || !this.mayPlayMuted()) {
      if (this.silenced) this.setMuted(false); // the click will permit sound
      return false;
    }
    this.video.muted = this.silenced = true;
    this.changed();
    return this.play();
  }

  setMuted(muted: boolean): void {
    this.output.muted = muted;
    if (!muted && this.output.volume === 0) this.output.volume = 0.5;
    this.silenced = false;
    this.requested = !muted;
    this.changed();
  }

  setVolume(volume: number): void {
    this.output.volume = Math.min(1, Math.max(0, volume));
    this.setMuted(this.output.volume === 0);
  }
}
