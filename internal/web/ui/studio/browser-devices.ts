// Devices holds the camera, screen and microphone that the browser captures.
import type { Key } from "../i18n.ts";
import { Problem } from "./browser-whip.ts";

export type Source = "camera" | "microphone" | "screen";

const failures: Record<string, Key> = {
  NotAllowedError: "browser.error.denied",
  SecurityError: "browser.error.denied",
  NotFoundError: "browser.error.missing",
  OverconstrainedError: "browser.error.missing",
};

const exactly = (id: string) => (id ? { deviceId: { exact: id } } : {});

/** How long to wait before opening a microphone again that another app still holds, in ms. */
const retryDelay = 2000;
/** A new track may be muted for a moment while the device starts, in ms. */
const startTime = 1000;
/** A microphone counts as silent if it is so each time that it is sampled, at this interval in ms. */
const silenceSamples = 10;
const sampleInterval = 100;

export interface DeviceListener {
  /** A device was unplugged, or screen sharing was stopped. */
  ended(): void;
  /** The system has muted or unmuted the microphone. The listener must call recover, and then send the current tracks. */
  interruptionChanged(): void;
}

export class Devices {
  readonly stream = new MediaStream();
  private silenced = false;
  private analyser: AnalyserNode | undefined;
  private context: AudioContext | undefined;
  /** The constraints of the microphone that is in use. */
  private audio: MediaTrackConstraints | undefined;
  /** A call mutes an iPhone's track, which can stay silent afterwards (WebKit bugs 208516 and 213853). */
  private interruption: "active" | "over" | "suspected" | undefined;

  constructor(private readonly listener: DeviceListener) {
    document.addEventListener("visibilitychange", () => {
      if (document.hidden) return;
      if (this.interrupted) this.setInterruption("over");
      else void this.suspectIfSilent();
    });
  }

  /** Whether the system has silenced the microphone, as opposed to the user. */
  get interrupted(): boolean {
    return this.interruption === "active" || this.interruption === "over";
  }

  get muted(): boolean {
    return this.silenced;
  }

  set muted(muted: boolean) {
    this.silenced = muted;
    for (const track of this.stream.getAudioTracks()) track.enabled = !muted;
  }

  /** Returns the track of a kind if it is delivering media. */
  track(kind: "audio" | "video"): MediaStreamTrack | undefined {
    return this.stream.getTracks().find((track) => track.kind === kind && track.readyState === "live");
  }

  /** Phones cannot open a camera while another one is in use, so the old track stops first. */
  async openVideo(source: Source, id: string): Promise<void> {
    this.track("video")?.stop();
    if (source === "microphone") return this.replace("video", undefined);
    const request =
      source === "screen"
        ? // compat: MediaDevices.getDisplayMedia is offered only if canShareScreen
          navigator.mediaDevices.getDisplayMedia({
            video: { width: { max: 1920 }, height: { max: 1080 }, frameRate: 30 },
          })
        : navigator.mediaDevices.getUserMedia({ video: { ...exactly(id), width: 1280, height: 720, frameRate: 30 } });
    this.replace("video", await granted(request, source));
  }

  /** Speech processing removes echo and noise, but damages music. */
  async openAudio(id: string, speech: boolean, channelCount = speech ? 1 : 2): Promise<void> {
    await this.openMicrophone({
      ...exactly(id),
      echoCancellation: speech,
      noiseSuppression: speech,
      autoGainControl: speech,
      channelCount,
    });
  }

  /** Reopens the microphone if an interruption is over. If that fails, it stays interrupted. */
  async recover(): Promise<void> {
    if (!this.audio || !this.interruption || this.interruption === "active") return;
    try {
      await this.openMicrophone(this.audio);
    } catch (error) {
      this.interruption &&= "over";
      const isBusy = error instanceof Problem && error.key === "browser.error.device";
      if (isBusy) setTimeout(() => this.listener.interruptionChanged(), retryDelay);
    }
  }

  /** Returns the microphone's peak level, from 0 at -60 dBFS to 1 at full scale. */
  level(): number {
    return Math.max(0, 1 + Math.log10(this.peak()) / 3);
  }

  close(): void {
    this.replace("audio", undefined);
    this.replace("video", undefined);
    void this.context?.close();
    this.context = this.analyser = this.audio = this.interruption = undefined;
  }

  /** Reopening leaves a gap, so a microphone that works stays open. Even that one can be silent for a moment. */
  private async suspectIfSilent(): Promise<void> {
    const track = this.track("audio");
    for (let i = 0; i < silenceSamples; i++) {
      if (this.context?.state === "running" && this.peak() > 0) return;
      await new Promise((resolve) => setTimeout(resolve, sampleInterval));
    }
    if (!this.interrupted && this.track("audio") === track) this.setInterruption("suspected");
  }

  private peak(): number {
    const samples = new Float32Array(this.analyser?.fftSize ?? 0);
    this.analyser?.getFloatTimeDomainData(samples);
    return samples.reduce((most, sample) => Math.max(most, Math.abs(sample)), 0);
  }

  private async openMicrophone(audio: MediaTrackConstraints): Promise<void> {
    this.track("audio")?.stop();
    const track = await granted(navigator.mediaDevices.getUserMedia({ audio }), "microphone");
    if (!track) return;
    this.watchInterruptions(track);
    this.replace("audio", track);
    this.audio = audio;
    this.muted = this.silenced;
    this.context ??= new AudioContext();
    this.analyser = this.context.createAnalyser();
    this.context.createMediaStreamSource(new MediaStream([track])).connect(this.analyser);
    void this.context.resume(); // not awaited, because it stays pending during a call
  }

  private watchInterruptions(track: MediaStreamTrack): void {
    this.interruption = track.muted ? "active" : undefined;
    const startedAt = track.muted ? performance.now() + startTime : 0;
    track.addEventListener("mute", () => this.setInterruption("active"));
    track.addEventListener("unmute", () => this.setInterruption(performance.now() < startedAt ? undefined : "over"));
    track.addEventListener("ended", () => {
      this.audio = this.interruption = undefined; // the user chooses the next device
    });
  }

  private setInterruption(interruption: Devices["interruption"]): void {
    if (!this.audio) return;
    this.interruption = interruption;
    this.listener.interruptionChanged();
  }

  private replace(kind: string, track: MediaStreamTrack | undefined): void {
    for (const old of this.stream.getTracks().filter((t) => t.kind === kind)) {
      old.stop();
      this.stream.removeTrack(old);
    }
    track?.addEventListener("ended", () => this.listener.ended());
    if (track) this.stream.addTrack(track);
  }
}

export function canShareScreen(): boolean {
  return "getDisplayMedia" in navigator.mediaDevices;
}

async function granted(request: Promise<MediaStream>, source: Source): Promise<MediaStreamTrack | undefined> {
  try {
    return (await request).getTracks()[0];
  } catch (error) {
    throw new Problem(
      source === "screen" ? "browser.error.screen" : (failures[(error as Error).name] ?? "browser.error.device"),
    );
  }
}
