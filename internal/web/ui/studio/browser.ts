// The panel "Go live from this browser".
import { ignoreFailure } from "../api/call.ts";
import type { Studio } from "../api/studio.ts";
import { el } from "../dom.ts";
import { addWords, bitRate, hush, type Key, label, say } from "../i18n.ts";
import en from "../locales/en/browser.json";
import { canShareScreen, Devices, type Source } from "./browser-devices.ts";
import { browserSetup } from "./browser-setup.ts";
import { type Sound, SoundChoice, takeKeptSound } from "./browser-sound.ts";
import { type Phase, Problem, Publisher, type Report, usableCodecs } from "./browser-whip.ts";
import { type MakePanel, type Panel, row, sourceFrame, text } from "./panel.ts";
import { viewOf } from "./status.ts";

addWords(en);

const meterInterval = 100; // ms

const button = (id: string, key: Key, style = "") =>
  text("button", key, { type: "button", id: `browser-${id}`, class: `button ${style}` });

class BrowserPanel {
  private readonly source = el("select", { id: "browser-source" });
  private readonly camera = el("select", { id: "browser-camera" });
  private readonly microphone = el("select", { id: "browser-microphone" });
  private readonly sound = new SoundChoice(() => this.act(() => this.applySound()));
  private readonly cameraRow = row("browser.camera", this.camera);
  private readonly microphoneRow = row("browser.microphone", this.microphone);
  private readonly video = el("video", { class: "browser-preview", playsinline: true, autoplay: true });
  private readonly meter = el("meter", { id: "browser-level" });
  private readonly meterRow = row("browser.level", this.meter);
  private readonly start = button("start", "browser.start", "strong");
  private readonly preview = button("preview", "browser.preview");
  private readonly mute = button("mute", "browser.mute");
  private readonly stop = button("stop", "browser.stop");
  private readonly status = el("p", { id: "browser-status", class: "outcome", role: "status" });
  private readonly rate = el("p", { id: "browser-rate", class: "hint" });
  private readonly problem = el("p", { id: "browser-problem", class: "outcome bad", role: "alert" });
  private readonly interruption = el("p", { id: "browser-interruption", class: "outcome bad", role: "alert" });
  private readonly deviceChoice = el(
    "details",
    { id: "browser-devices", class: "more" },
    text("summary", "browser.devices"),
    el("div", { class: "form" }, row("browser.source", this.source), this.cameraRow, this.microphoneRow),
  );
  private readonly form = el(
    "div",
    { class: "form" },
    this.sound.element,
    this.video,
    this.meterRow,
    this.deviceChoice,
    el("div", { class: "form-actions" }, this.start, this.stop, this.preview, this.mute),
  );
  readonly frame = sourceFrame(
    "browser",
    "browser.title",
    this.form,
    this.problem,
    this.interruption,
    this.status,
    this.rate,
  );

  private readonly devices = new Devices({
    ended: () => this.fail(new Problem("browser.error.lost")),
    interruptionChanged: () => this.recover(),
  });
  private publisher: Publisher | undefined;
  private phase: Phase | undefined;
  private pending = Promise.resolve();
  private rehearsing = false;
  private breaks = false;
  private meterTimer: ReturnType<typeof setInterval> | undefined;
  private wakeLock: WakeLockSentinel | undefined;

  constructor(public key: string) {
    const sources: Source[] = canShareScreen() ? ["camera", "microphone", "screen"] : ["camera", "microphone"];
    this.source.append(...sources.map((source) => text("option", `browser.source.${source}`, { value: source })));
    this.video.muted = true;
    label(this.video, "browser.preview");
    const reopen = (kind: "audio" | "video") => () =>
      this.act(async () => (this.capturing ? this.open(kind) : undefined));
    this.source.addEventListener("change", reopen("video"));
    this.camera.addEventListener("change", reopen("video"));
    this.microphone.addEventListener("change", reopen("audio"));
    this.preview.addEventListener("click", () => this.act(() => this.open()));
    this.start.addEventListener("click", () => this.act(() => this.open().then(() => void this.publish())));
    this.stop.addEventListener("click", () => this.act(async () => this.close()));
    this.mute.addEventListener("click", () => {
      this.devices.muted = !this.devices.muted;
      this.draw();
    });
    // compat: MediaDevices.devicechange_event is optional; the lists are also refreshed when a device is opened
    navigator.mediaDevices.addEventListener("devicechange", () => this.capturing && void this.listDevices());
    // The camera of a user who was removed from the crew must not stay on the air behind the error.
    document.addEventListener("shoal:forbidden", () => this.release());
    addEventListener("beforeunload", (event) => this.publisher && event.preventDefault());
    document.addEventListener("visibilitychange", () => void this.keepAwake());
    this.draw();
  }

  get capturing(): boolean {
    return this.devices.stream.getTracks().length > 0;
  }

  /** Runs the user's actions one after another, because each may wait for a permission prompt. */
  private act(action: () => Promise<void>): void {
    hush(this.problem);
    this.enqueue(action);
  }

  private recover(): void {
    this.draw();
    this.enqueue(async () => {
      await this.devices.recover();
      await this.publisher?.replaceTracks();
    });
  }

  private enqueue(action: () => Promise<void>): void {
    this.pending = this.pending.then(action).then(
      () => this.draw(),
      (error) => this.fail(error),
    );
  }

  private fail(error: unknown): void {
    say(this.problem, error instanceof Problem ? error.key : "browser.error.device");
    this.deviceChoice.open = true;
    this.draw();
  }

  private async applySound(): Promise<void> {
    if (this.capturing) await this.open("audio");
  }

  /** Continues after the move to HTTPS. It starts a rehearsal, but never a broadcast that viewers would see. */
  resume(sound: Sound): void {
    this.sound.value = sound;
    if (!this.rehearsing) return;
    this.act(async () => {
      await this.open();
      if (this.rehearsing) void this.publish();
    });
  }

  /** Opens the given kind of device again, and any that is not open. */
  private async open(changed?: "audio" | "video"): Promise<void> {
    const { devices } = this;
    const source = this.source.value as Source;
    if (source !== "microphone" && usableCodecs().length === 0) throw new Problem("browser.error.codec");
    try {
      if (changed === "video" || !devices.track("video")) await devices.openVideo(source, this.camera.value);
      if (changed === "audio" || !devices.track("audio") || devices.interrupted) {
        await devices.openAudio(this.microphone.value, this.sound.value === "speech").catch((error: Problem) => {
          if (source === "microphone" || error.key !== "browser.error.missing") throw error;
          say(this.problem, "browser.error.silent");
        });
      }
    } finally {
      this.video.srcObject = new MediaStream(devices.stream.getVideoTracks());
      await this.publisher?.replaceTracks();
      await this.listDevices();
    }
    this.meterTimer ??= setInterval(() => {
      this.meter.value = devices.level();
    }, meterInterval);
  }

  /** Browsers name the devices only once the user has allowed them. */
  private async listDevices(): Promise<void> {
    const all = await navigator.mediaDevices.enumerateDevices();
    for (const [select, kind] of [
      [this.camera, "video"],
      [this.microphone, "audio"],
    ] as const) {
      const found = all.filter((device) => device.kind === `${kind}input` && device.label !== "");
      const wanted = [this.devices.track(kind)?.getSettings().deviceId, select.value].find((id) =>
        found.some((device) => device.deviceId === id),
      );
      select.replaceChildren(
        ...found.map((device) =>
          el("option", { value: device.deviceId, selected: device.deviceId === wanted }, device.label),
        ),
      );
    }
  }

  private async publish(): Promise<void> {
    if (this.publisher) return;
    const publisher = new Publisher(this.key, this.devices.stream, (report) => this.showReport(report));
    this.publisher = publisher;
    void this.keepAwake();
    try {
      await publisher.run();
    } catch (error) {
      this.publisher = undefined; // not stopped, so that the broadcast can still be resumed
      this.close();
      this.fail(error);
    }
  }

  private close(): void {
    if (this.publisher) say(this.status, this.breaks ? "browser.stopped.break" : "browser.stopped");
    else hush(this.status);
    this.publisher?.stop();
    this.devices.close();
    clearInterval(this.meterTimer);
    void this.wakeLock?.release();
    this.publisher = this.phase = this.meterTimer = this.wakeLock = undefined;
    this.video.srcObject = null;
    hush(this.rate);
  }

  // compat: WakeLock.request is called only if navigator has wakeLock
  // compat: WakeLockSentinel.release is called only on a lock that was granted
  /** A phone stops its camera when its screen turns off. The lock is lost whenever the page is hidden. */
  private async keepAwake(): Promise<void> {
    if (this.publisher && !document.hidden && "wakeLock" in navigator)
      this.wakeLock = await navigator.wakeLock.request("screen").catch(ignoreFailure);
  }

  private showReport({ phase, bitRate: measured }: Report): void {
    if (phase === "live" && measured !== undefined) say(this.rate, "browser.rate", { rate: bitRate(measured) });
    else hush(this.rate);
    if (phase === this.phase) return;
    this.phase = phase;
    say(this.status, `browser.status.${this.shown(phase)}`);
    this.draw();
  }

  private shown(phase: Report["phase"]): Report["phase"] | "rehearsal" {
    return phase === "live" && this.rehearsing ? "rehearsal" : phase;
  }

  /** Adapts the wording to a stream that does not start and end with its source. */
  showEvent(rehearsing: boolean, breaks: boolean): void {
    if (rehearsing === this.rehearsing && breaks === this.breaks) return;
    this.rehearsing = rehearsing;
    this.breaks = breaks;
    say(this.start, rehearsing ? "browser.start.rehearsal" : "browser.start");
    if (this.phase) say(this.status, `browser.status.${this.shown(this.phase)}`);
    this.draw();
  }

  private draw(): void {
    const { devices, phase, capturing } = this;
    const focused = document.activeElement;
    const source = this.source.value;
    const publishing = this.publisher !== undefined;
    // A connection cannot gain or lose its video track.
    for (const option of this.source.options)
      option.disabled = publishing && (option.value === "microphone") !== (source === "microphone");
    this.cameraRow.hidden = source !== "camera" || this.camera.length === 0;
    this.microphoneRow.hidden = this.microphone.length === 0;
    this.video.hidden = publishing || !devices.track("video"); // the studio's preview takes over
    this.meterRow.hidden = this.mute.hidden = !devices.track("audio");
    this.start.hidden = publishing;
    this.stop.hidden = !capturing;
    const allOpen = devices.stream.getTracks().every((track) => track.readyState === "live");
    this.preview.hidden = capturing && allOpen && !devices.interrupted;
    if (devices.interrupted) say(this.interruption, "browser.interrupted");
    else hush(this.interruption);
    this.stop.classList.toggle("danger", publishing);
    say(
      this.stop,
      publishing ? (this.breaks || this.rehearsing ? "browser.stop.break" : "browser.stop") : "browser.preview.close",
    );
    say(this.preview, capturing ? "browser.reopen" : "browser.preview");
    say(this.mute, devices.muted ? "browser.unmute" : "browser.mute");
    const { badge } = this.frame;
    const shown = phase && this.shown(phase);
    badge.hidden = phase === undefined;
    badge.className = `badge ${shown === "live" ? "live" : ""}`;
    const silent = devices.muted || devices.interrupted;
    if (shown) say(badge, shown === "live" && silent ? "browser.badge.muted" : `browser.badge.${shown}`);
    if (focused instanceof HTMLElement && focused.hidden && this.form.contains(focused))
      (publishing ? this.stop : this.start).focus();
  }

  /** Releases the devices when the stream has ended and the panel is about to be hidden. */
  release(): void {
    if (this.capturing) this.act(async () => this.close());
  }
}

const make: MakePanel = ({ studio, admin }): Panel => {
  const webrtc = studio.endpoints?.some((endpoint) => endpoint.protocol === "whip") ?? false;
  const supported = "mediaDevices" in navigator && typeof RTCPeerConnection !== "undefined";
  const obstacle =
    browserSetup({ admin, webrtc, rehearsing: studio.rehearsing ?? false }) ??
    (supported ? undefined : text("p", "browser.error.unsupported", { id: "browser-problem" }));
  if (obstacle) return { element: sourceFrame("browser", "browser.title", obstacle).element };
  const panel = new BrowserPanel(studio.streamKey);
  const show = (s: Studio) => {
    panel.showEvent(s.rehearsing ?? false, (s.absenceTimeout ?? 0) > 0);
    panel.key = s.streamKey;
    if (viewOf(s, false) === "after") panel.release();
  };
  show(studio);
  const answer = takeKeptSound();
  if (answer) panel.resume(answer);
  return { element: panel.frame.element, active: () => panel.capturing, show };
};

export default make;
