// A stereo peak meter for the audio that the preview plays, even while that is muted.
import { ignoreFailure } from "../api/call.ts";
import { el } from "../dom.ts";
import { label, number, say } from "../i18n.ts";
import { icon } from "../icons.ts";
import { text } from "./text.ts";

const floor = -60; // dBFS
const interval = 80; // ms; an analyser's 4096 samples last longer than this
/** How far the bars fall, and how long the figure holds its peak, in dB and ticks. */
const [fall, hold] = [2.5, 12];

type Capturable = HTMLVideoElement & { captureStream?: () => MediaStream };

/** Each context has a real-time thread, so a page's meters share one. */
let sharedContext: AudioContext | undefined;

export class LevelMeter {
  enabled = true;
  private readonly bars = [el("span"), el("span")];
  private readonly meter = el(
    "div",
    { class: "level-bars", role: "meter", "aria-valuemin": String(floor), "aria-valuemax": "0" },
    ...this.bars.map((bar) => el("div", {}, bar)),
  );
  private readonly figure = el("span", { class: "level-figure", "aria-hidden": "true" });
  private readonly start = text("button", "room.level.start", { type: "button", class: "button slim" });
  private readonly hint = text("span", "room.level.unmute", { class: "hint", hidden: true });
  private readonly samples = new Float32Array(4096);
  private readonly levels = [floor, floor];
  private context: AudioContext | undefined;
  private input: AudioNode | undefined;
  private analysers: AnalyserNode[] = [];
  private captured: MediaStream | undefined;
  private source: MediaStreamAudioSourceNode | undefined;
  private track: MediaStreamTrack | undefined;
  private peak = floor;
  private ticks = 0;

  constructor(
    root: HTMLElement,
    private readonly video: Capturable,
    id = "level-meter",
  ) {
    this.meter.id = id;
    label(this.meter, "room.level");
    root.append(icon("sound"), this.meter, this.figure, this.hint, this.start);
    // Browsers allow Web Audio only after a click or a key press.
    for (const type of ["click", "keydown"])
      document.addEventListener(type, (event) => event.isTrusted && this.open(), { capture: true });
    // compat: UserActivation.hasBeenActive is read only if navigator has userActivation
    if ("userActivation" in navigator && navigator.userActivation.hasBeenActive) this.open();
    setInterval(() => this.enabled && !document.hidden && this.tick(), interval);
    this.tick();
  }

  private open(): void {
    if (!this.context) {
      sharedContext ??= new AudioContext();
      const context = sharedContext;
      this.context = context;
      // The gain node copies a mono source to both channels.
      this.input = new GainNode(context, { channelCount: 2, channelCountMode: "explicit" });
      const splitter = this.input.connect(context.createChannelSplitter(2));
      this.analysers = this.bars.map(
        (_, i) => splitter.connect(new AnalyserNode(context, { fftSize: this.samples.length }), i) as AnalyserNode,
      );
      if (!this.video.captureStream) {
        // This takes over the element's output, which is silent while the element is muted.
        const element = context.createMediaElementSource(this.video);
        element.connect(this.input);
        element.connect(context.destination);
      }
    }
    if (this.context.state !== "running") this.context.resume().catch(ignoreFailure); // the next click retries
  }

  /** Follows the audio track, which changes whenever the player loads a source. */
  private connect(context: AudioContext, input: AudioNode): void {
    const { video } = this;
    // Capturing WebRTC would return its own tracks, and stopping one would freeze the preview.
    const stream = video.srcObject instanceof MediaStream ? video.srcObject : this.capture();
    const track = stream?.getAudioTracks().at(-1);
    if (track === this.track) return;
    this.track = track;
    this.source?.disconnect();
    this.source = track && context.createMediaStreamSource(new MediaStream([track]));
    this.source?.connect(input);
  }

  private capture(): MediaStream | undefined {
    if (this.video.readyState >= HTMLMediaElement.HAVE_CURRENT_DATA) this.captured ??= this.video.captureStream?.();
    for (const track of this.captured?.getVideoTracks() ?? []) {
      track.stop(); // copying frames is costly
      this.captured?.removeTrack(track);
    }
    return this.captured;
  }

  private tick(): void {
    const { context, input, video } = this;
    const running = context?.state === "running";
    if (running && input) this.connect(context, input);
    const needsSound = running && !video.captureStream && !video.srcObject && video.muted;
    this.start.hidden = running;
    this.hint.hidden = !needsSound;
    this.meter.hidden = this.figure.hidden = !running || needsSound;
    for (const [i, analyser] of this.analysers.entries()) {
      analyser.getFloatTimeDomainData(this.samples);
      const peak = this.samples.reduce((most, sample) => Math.max(most, Math.abs(sample)), 0);
      const level = Math.min(0, Math.max(floor, 20 * Math.log10(peak), (this.levels[i] ?? floor) - fall));
      this.levels[i] = level;
      this.peak = Math.max(this.peak, level);
      this.bars[i]?.style.setProperty("transform", `scaleX(${(level / floor).toFixed(3)})`);
    }
    if (this.ticks++ % hold === 0) this.showPeak();
  }

  private showPeak(): void {
    const peak = Math.round(this.peak);
    this.peak = floor;
    if (peak > floor) say(this.figure, "room.level.value", { n: number(peak || 0) });
    else say(this.figure, "room.level.silent");
    this.figure.classList.toggle("alarming", peak >= -1);
    this.meter.setAttribute("aria-valuenow", String(peak));
    this.meter.setAttribute("aria-valuetext", this.figure.textContent ?? "");
  }
}
