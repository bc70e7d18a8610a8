// Tells the node that this page is watched, so that it can count viewers. The page's name is random, made anew for each
// page, and says nothing of who watches.
import { Failure, ignoreFailure } from "./api/call.ts";
import { tellView, type View } from "./api/lives.ts";
import type { Player } from "./player/player.ts";
import { reportWaiting } from "./waiting.ts";

const every = 10_000; // ms

/** getRandomValues, not randomUUID: that one exists in secure contexts only. */
export function randomName(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, "0")).join("");
}

let lastReport: Parameters<typeof tellView> | undefined;

/** Counts a viewer until the reports stop or the page is left. Calls onRefused if the viewer may no longer watch. */
export function reportView(uuid: string, view: View, token?: string, origin = "", onRefused?: () => void): void {
  lastReport = [uuid, view, token, origin];
  addEventListener("pagehide", leave);
  tellView(...lastReport).catch((error: unknown) => {
    // After any other failure, the next report will do.
    if (error instanceof Failure && [401, 403, 404].includes(error.status)) onRefused?.();
  });
}

/** Without this, a guest who changes rooms would count in both until the last report expires. */
function leave(): void {
  if (!lastReport) return;
  const [uuid, view, token, origin] = lastReport;
  lastReport = undefined;
  tellView(uuid, { ...view, viewEvent: "leave" }, token, origin).catch(ignoreFailure);
}

export function countIn(player: Player): void {
  const name = randomName();
  reportWaiting(player, name);
  let last = -Infinity;
  let uuid = "";
  let sent = 0;
  let reportedFreezes = 0;
  let counted: true | undefined;
  const { servers } = player;
  servers.onMove(() => {
    last = -Infinity;
    if (sent >= 2) counted = true; // the node has seen 10 s of playback
  });
  const tell = () => {
    const { live, video, phase } = player;
    const watching = phase === "playing" || (phase === "buffering" && sent > 0);
    if (!live || video.paused || !watching || performance.now() - last < every - 500) return;
    last = performance.now();
    if (live.uuid !== uuid) [uuid, sent, counted] = [live.uuid, 0, undefined];
    sent++;
    const freezing = phase === "buffering" || player.freezes > reportedFreezes ? (true as const) : undefined;
    reportedFreezes = player.freezes;
    const view = { sessionId: name, currentTime: Math.floor(video.currentTime), transport: player.way, counted, freezing };
    const token = player.pass.token ?? (servers.prefix ? servers.token : undefined);
    // A replay plays from its buffer without polling, so this is how the player learns of a withdrawal.
    reportView(live.uuid, view, token, servers.prefix, () => player.updates.schedule(0));
  };
  player.onChange(tell);
  // Checked more often than it is sent: the server forgets a viewer after 11 s.
  setInterval(() => {
    if (player.video.paused && player.live?.state === "live") {
      leave(); // a pause must not count as time listened
      last = -Infinity;
    }
    tell();
  }, 1000);
}
