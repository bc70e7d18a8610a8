// The figures below the studio's preview: audience, incoming stream, uplink and disk.
import { type Capacity, getCapacity } from "../api/capacity.ts";
import type { Studio } from "../api/studio.ts";
import { find } from "../dom.ts";
import { bitRate, bytes, count, fps, hush, number, say, span } from "../i18n.ts";
import { Limits } from "./limits.ts";
import { LineUseTile } from "./line-use.ts";
import { diskSeconds } from "./status.ts";

const capacityInterval = 5000; // ms
/** The share of the uplink budget, and the seconds of disk time, at which a tile warns. */
const [busyUplink, shortDisk] = [0.85, 1800];
const unknown = "–";

export class Tiles {
  private capacity: Capacity | undefined;
  private nextCapacity = 0;
  private readonly lineUse = new LineUseTile();
  private readonly limits: Limits;

  /** @param admin only administrators may read the node's real traffic */
  constructor(private readonly admin: boolean) {
    this.limits = new Limits(admin);
  }

  show(s: Studio, radio: boolean): void {
    count(find("#viewers"), radio ? "listeners" : "viewers", s.viewers);
    const freezing = s.state === "live" ? (s.delivery?.freezing ?? 0) : 0;
    find("#freezing").hidden = s.state !== "live" || s.viewers === 0;
    find("#freezing").classList.toggle("alarming", freezing > 0);
    say(find("#freezing"), freezing > 0 ? "room.freezing" : "room.freezing.none", { n: number(freezing) });
    const sending = (s.state === "live" || s.rehearsalRunning) && s.bitRate > 0;
    find("#incoming").textContent = sending ? bitRate(s.bitRate) : unknown;
    const format = radio
      ? [s.live.audioCodec]
      : [s.live.height > 0 && `${s.live.height}p`, s.frameRate > 0 && fps(s.frameRate)];
    find("#incoming-format").textContent = sending ? format.filter(Boolean).join(" · ") : "";
    this.showUplink(s);
    this.lineUse.show(s);
    this.limits.show(s);
    showRecording(s);
  }

  private showUplink(s: Studio): void {
    if (this.admin && !find("#console").hidden && performance.now() >= this.nextCapacity) {
      this.nextCapacity = performance.now() + capacityInterval;
      void getCapacity()
        .catch(() => undefined) // the estimate is shown instead
        .then((capacity) => {
          this.capacity = capacity;
        });
    }
    const { capacity } = this;
    const estimate = s.state === "live" ? Math.max(0, s.viewers * s.live.bitrate - (s.delivery?.savedBitRate ?? 0)) : 0;
    find("#uplink").textContent = bitRate(capacity?.uplinkUsed ?? estimate);
    const budget = capacity?.uplinkBudget ?? 0;
    find("#uplink").classList.toggle(
      "alarming",
      !!capacity && (capacity.full || (budget > 0 && capacity.uplinkUsed > busyUplink * budget)),
    );
    const note = find("#uplink-budget");
    if (!capacity) say(note, "room.uplink.estimate");
    else if (capacity.full) say(note, "room.uplink.full");
    else if (budget > 0) say(note, "room.uplink.budget", { budget: bitRate(budget) });
    else say(note, this.limits.applies ? "room.limits.apply" : "room.uplink.unlimited");
  }
}

function showRecording(s: Studio): void {
  const { recording: r } = s;
  const kept = s.saveReplay && !r.rewindOnly && !s.findings?.some(({ code }) => code === "quota_exceeded");
  const state = find("#recording-state");
  const pause = s.saveReplay ? s.status?.recordingPause : undefined;
  state.classList.toggle("recording", kept && r.on && s.state === "live" && r.error === "" && !pause);
  if (pause) say(state, `live.recording.paused.${pause}`);
  else if (kept && r.on) say(state, "live.recording.on", { time: span(r.seconds), size: bytes(r.bytes) });
  else say(state, kept ? "live.recording.wait" : "live.recording.off");

  const seconds = kept ? diskSeconds(s) : undefined;
  const left = find("#disk-left");
  // Rounded, so that the figure does not flicker with the bit rate.
  const unit = [86_400, 3600].find((length) => (seconds ?? 0) > 5 * length) ?? 60;
  left.textContent = seconds === undefined ? unknown : span(Math.floor(seconds / unit) * unit);
  left.classList.toggle("alarming", seconds !== undefined && seconds < shortDisk);

  const error = find("#recording-error");
  error.hidden = r.error === "" || s.state === "replay" || pause === "unknown_talk"; // that has its own alert
  if (error.hidden) hush(error);
  else if (/recordings disk/.test(r.error)) say(error, "live.recording.disk");
  else if (/disk is full|no space/i.test(r.error)) say(error, "live.recording.full");
  else say(error, "live.recording.error", { detail: r.error });
}
