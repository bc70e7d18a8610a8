// The page behind a secret link on which an interpreter or a radio presenter speaks. It needs no account.
import { call, failed, ignoreFailure } from "../api/call.ts";
import { getNode } from "../api/lives.ts";
import { el, find, refill } from "../dom.ts";
import { addWords, hush, type Key, say } from "../i18n.ts";
import en from "../locales/en/browser.json";
import { findTrustedOrigin, withProbeTimeout } from "../network/trusted.ts";
import { Devices } from "../studio/browser-devices.ts";
import { type Options, type Phase, Problem, Publisher } from "../studio/browser-whip.ts";
import { text } from "../studio/text.ts";
import "../words/interpreter.ts";

const pollInterval = 1000; // ms
const meterInterval = 100; // ms

addWords(en);

/** What differs between the pages. */
export interface Role<Status> {
  /** The route that returns the status of a link's key. */
  statusPath: string;
  /** The text while the audience hears this page. */
  onAir: Key;
  /** Replaces general messages with ones that suit the page. */
  problems: Partial<Record<Key, Key>>;
  /** Closing the page counts as dropping out, and not as stopping on purpose. */
  closingDropsOut?: boolean;
  sound(): { speech: boolean; channels: number };
  publishing(getStatus: () => Promise<Status>): Options;
  describe(status: Status): Description;
  /** Draws what only this page has. */
  draw?(status: Status): void;
  /** Returns the status to assume from the end of this page's connection until the next poll. */
  afterStop(status: Status): Status;
}

export interface Description {
  heading: string;
  details: string;
  /** The status text while this page is not sending. */
  idle: Key;
  /** The status text while it is. */
  sending: Key;
  start: Key;
  stop: Key;
}

const keyOf = () => /^#(\w{16,100})$/.exec(location.hash)?.[1];

function showProblem(problem: Key | undefined): void {
  find("#problem").hidden = !problem;
  if (problem) say(find("#problem"), problem);
}

async function offerHTTPS(link: string): Promise<void> {
  const probe = findTrustedOrigin().then((trusted) => {
    if (trusted) location.replace(trusted + link);
    return trusted;
  });
  if (await withProbeTimeout(probe)) return;
  const origin = (await getNode().catch(ignoreFailure))?.secureOrigin;
  showProblem(origin ? "interpreter.insecure" : "interpreter.noWebRTC");
  find("#secure").hidden = !origin;
  find<HTMLAnchorElement>("#secure-link").href = `${origin}${link}`;
}

export class MicrophonePage<Status extends { webrtc: boolean }> {
  // The fragment is not reread, because the page's skip link replaces it.
  private readonly key = keyOf();
  private readonly microphone = find<HTMLSelectElement>("#microphone");
  private readonly devices = new Devices({
    ended: () => {
      this.stop();
      showProblem("interpreter.unplugged");
    },
    interruptionChanged: () => this.recover(),
  });
  private status: Status | undefined;
  private publisher: Publisher | undefined;
  private phase: Phase | undefined;
  private pollProblem: Key | undefined;
  private pending = Promise.resolve();

  constructor(private readonly role: Role<Status>) {}

  run(): void {
    this.addListeners();
    const supported = "mediaDevices" in navigator && typeof RTCPeerConnection !== "undefined";
    if (!this.key) showProblem("interpreter.invalid");
    else if (!isSecureContext) void offerHTTPS(`${location.pathname}#${this.key}`);
    else if (!supported) showProblem("browser.error.unsupported");
    else void this.poll();
  }

  /** Opens the chosen microphone with the role's current sound. */
  applySound(): void {
    if (this.status) this.act(() => this.openMicrophone());
  }

  private addListeners(): void {
    find("#toggle").addEventListener("click", () => this.act(() => (this.publisher ? this.stop() : this.start())));
    find("#test").addEventListener("click", () => {
      find("#toggle").focus(); // this button is about to be hidden
      this.applySound();
    });
    find("#mute").addEventListener("click", () => {
      this.devices.muted = !this.devices.muted;
      this.draw();
    });
    this.microphone.addEventListener("change", () => this.applySound());
    document.addEventListener("visibilitychange", () => this.keepAwake());
    addEventListener("hashchange", () => keyOf() && keyOf() !== this.key && location.reload());
    addEventListener("beforeunload", (event) => this.publisher && event.preventDefault());
    addEventListener("pagehide", () => {
      if (this.role.closingDropsOut) this.publisher?.abandon();
      this.stop();
    });
    setInterval(() => {
      find<HTMLMeterElement>("#browser-level").value = this.devices.level();
    }, meterInterval);
  }

  private getStatus(): Promise<Status> {
    return call<Status>("POST", this.role.statusPath, { json: { key: this.key }, bare: true });
  }

  private statusKey({ idle, sending }: Description): Key {
    if (this.devices.interrupted) return "browser.interrupted";
    if (!this.phase) return idle;
    if (this.phase !== "live") return `browser.status.${this.phase}`;
    if (this.devices.muted) return "interpreter.status.muted";
    // Without a current status, it is safer to assume that the audience is listening.
    return this.pollProblem ? this.role.onAir : sending;
  }

  private draw(): void {
    const { status, publisher, devices } = this;
    find("#console").hidden = !status;
    if (!status) return;
    const description = this.role.describe(status);
    if (find("#heading").textContent !== description.heading) {
      hush(find("#heading"));
      find("#heading").textContent = description.heading;
    }
    find("#name").textContent = description.details;
    this.role.draw?.(status);
    const shown = this.statusKey(description);
    refill(find("#status"), shown, () => [text("span", shown)]);
    find("#status").classList.toggle("on-air", shown === this.role.onAir);
    find("#status").classList.toggle("interrupted", devices.interrupted);
    say(find("#toggle"), publisher ? description.stop : description.start);
    find("#toggle").classList.toggle("strong", !publisher);
    say(find("#mute"), devices.muted ? "browser.unmute" : "browser.mute");
    find("#mute").hidden = !publisher;
    const open = !!devices.track("audio");
    find("#test").hidden = open && !devices.interrupted;
    say(find("#test"), devices.interrupted ? "browser.reopen" : "interpreter.test");
    find("#level-row").hidden = !open;
    find("#microphone-row").hidden = this.microphone.length === 0;
  }

  /** Runs the user's actions one at a time. */
  private act(action: () => Promise<void> | void): void {
    showProblem(undefined);
    this.enqueue(action);
  }

  private recover(): void {
    this.draw();
    this.enqueue(async () => {
      await this.devices.recover();
      await this.publisher?.replaceTracks();
    });
  }

  private enqueue(action: () => Promise<void> | void): void {
    this.pending = this.pending
      .then(action)
      .catch((error: unknown) => this.fail(error))
      .then(() => this.draw());
  }

  private fail(error: unknown): void {
    this.stop();
    const problem = error instanceof Problem ? error.key : "browser.error.device";
    if (problem === "browser.error.missing") this.microphone.replaceChildren(); // the next attempt uses the default
    if (this.status) showProblem(this.role.problems[problem] ?? problem);
  }

  private async openMicrophone(): Promise<void> {
    const { speech, channels } = this.role.sound();
    await this.devices.openAudio(this.microphone.value, speech, channels);
    await this.publisher?.replaceTracks();
    const current = this.devices.track("audio")?.getSettings().deviceId;
    const all = (await navigator.mediaDevices.enumerateDevices()).filter(({ kind }) => kind === "audioinput");
    this.microphone.replaceChildren(
      ...all.map(({ deviceId, label }) => el("option", { value: deviceId, selected: deviceId === current }, label)),
    );
  }

  private async start(): Promise<void> {
    if (!this.devices.track("audio")) await this.openMicrophone();
    const report = (latest: { phase: Phase }) => {
      this.phase = latest.phase;
      this.draw();
    };
    const options = this.role.publishing(() => this.getStatus());
    this.publisher = new Publisher(this.key ?? "", this.devices.stream, report, options);
    this.publisher.run().catch((error: unknown) => this.fail(error));
    this.keepAwake();
  }

  private stop(): void {
    this.publisher?.stop();
    if (this.publisher && this.status) this.status = this.role.afterStop(this.status);
    this.publisher = undefined;
    this.phase = undefined;
    this.devices.muted = false;
    this.draw();
  }

  // compat: WakeLock.request is called only if navigator has wakeLock
  /** A phone may stop its microphone when its screen turns off. */
  private keepAwake(): void {
    if (this.publisher && !document.hidden && "wakeLock" in navigator)
      navigator.wakeLock.request("screen").catch(ignoreFailure);
  }

  private async poll(): Promise<void> {
    let problem: Key | undefined;
    try {
      this.status = await this.getStatus();
      if (!this.status.webrtc) problem = "interpreter.noWebRTC";
    } catch (error) {
      problem = failed(error, 404) ? "interpreter.invalid" : "browser.error.server";
    }
    if (problem === "interpreter.invalid") {
      this.status = undefined;
      this.stop();
      this.devices.close();
    }
    if (problem !== this.pollProblem) showProblem(problem);
    this.pollProblem = problem;
    this.draw();
    // An ended stream can be continued, which makes the link valid again.
    setTimeout(() => void this.poll(), this.status ? pollInterval : 5 * pollInterval);
  }
}
