// The studio's tile for the server's own Internet line: its use, what sharing saves, and what to do when it is full.
import { call } from "../api/call.ts";
import type { Studio } from "../api/studio.ts";
import type { Reply } from "../api/types.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { bitRate, hush, type Key, number, say } from "../i18n.ts";

type LineUse = Reply<"getLineUse">;

const refreshInterval = 5000; // ms
/** In bit/s. Less is not an audience. */
const minUse = 16_000;
/** Fewer viewers say nothing about the audience's devices. */
const minSharers = 3;

export class LineUseTile {
  private nextRefresh = 0;

  show({ state, live }: Studio): void {
    if (state !== "live" && state !== "interrupted") {
      draw(undefined);
      return;
    }
    if (find("#console").hidden || performance.now() < this.nextRefresh) return;
    this.nextRefresh = performance.now() + refreshInterval;
    // After a failure, the last figures stay until the next refresh.
    call<LineUse>("GET", `/api/v1/shoal/studio/${live.uuid}/line-use`).then(draw, reportOutage);
  }
}

function draw(line: LineUse | undefined): void {
  const isUsed = !!line && (line.filling || line.saved > 0 || line.used >= minUse);
  find("#line-use").hidden = !isUsed;
  const advice = isUsed ? adviceFor(line) : undefined;
  if (advice) say(find("#line-advice"), advice);
  else hush(find("#line-advice"));
  if (!isUsed) return;

  const used = find("#line-used");
  used.textContent = bitRate(line.used);
  used.classList.toggle("alarming", line.congested);
  const speed = { speed: bitRate(line.speed) };
  if (line.speed === 0) say(find("#line-speed"), "room.use.unknown");
  else say(find("#line-speed"), line.measured ? "room.use.measured" : "room.use.entered", speed);
  find("#line-saved").hidden = line.sharers === 0;
  say(find("#line-saved"), "room.use.saved", { saved: bitRate(line.saved), n: number(line.sharers) });
}

function adviceFor(line: LineUse): Key | undefined {
  if (line.sharers >= minSharers && 2 * line.cannotUpload > line.sharers) return "room.use.advice.phones";
  if (!line.filling) return undefined;
  if (line.sharing === "off" || line.sharing === "local") return "room.use.advice.off";
  if (line.obstacle === "stun") return "room.use.advice.stun";
  if (line.sharing === "on") return "room.use.advice.full";
  return line.obstacle === "restricted" ? "room.use.advice.restricted" : "room.use.advice.asking";
}
