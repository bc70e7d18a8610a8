// The studio of one stream (/studio/UUID). It has three views: before, during and after a broadcast.
import { role } from "../api/session.ts";
import type { Studio } from "../api/studio.ts";
import { getProgram } from "../api/talks.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { Actions } from "../studio/actions.ts";
import { Dock } from "../studio/dock.ts";
import { Header } from "../studio/header.ts";
import { Monitor } from "../studio/monitor.ts";
import { OnAir } from "../studio/onair.ts";
import { type Change, pollStudio } from "../studio/poll.ts";
import { Sources } from "../studio/sources.ts";
import { isAudioOnly, isOpen, isRejected, type View, viewOf } from "../studio/status.ts";
import { part, startMyPage, whileSeen } from "./common.ts";

const pollInterval = 1500; // ms

const admin = (await startMyPage()).role === role.admin;
const room = find("#content");
room.hidden = true; // until the first reply
const ref = part(2);
const refresh = pollStudio(ref, show, showReplay);
const dock = new Dock();
const header = new Header(() => dock.select("health", true));
const actions = new Actions(ref, refresh);
const reopenOffer = import("../studio/reopen.ts").then(({ ReopenOffer }) => new ReopenOffer(ref));
const sources = new Sources();
const encoder = import("../studio/encoder.ts").then(({ Encoder }) => new Encoder(ref, admin, refresh));
const panels = import("../studio/panels.ts").then(({ Panels }) => new Panels(admin, sources, dock));
const monitor = new Monitor(ref);
const onAir = new OnAir(redraw);
const details = import("../studio/details.ts").then(({ Details }) => new Details(ref, admin, dock, refresh, redraw));

let last: Change | undefined;
let view: View | undefined;
let radio = false;
/** A permanent stream's summary stays until the user moves on or the next broadcast starts. */
let summarizing = false;

function show(change: Change): void {
  const { studio, reachable } = change;
  // A rejected encoder opens a broadcast for a moment. The user then needs the reason, not a summary.
  if (isOpen(studio) || isRejected(studio)) summarizing = false;
  else if (last && isOpen(last.studio)) summarizing = studio.permanent;
  else if (!last) summarizing = studio.permanent && studio.state === "ended" && !studio.rehearsalRunning;
  if (!last && studio.permanent && studio.state === "waiting") void summarizeIfProgramIsOver();
  last = change;
  radio = isAudioOnly(studio) ?? (radio || onAir.station);
  room.classList.toggle("audio-only", radio);
  setView(viewOf(studio, summarizing), studio);
  const after = view === "after";

  const scheduled = room.classList.contains("scheduled"); // see calendar/panel.ts
  header.show(studio, { reachable, resuming: actions.resuming, summarizing: after, scheduled });
  actions.show(studio, after, onAir.station);
  void reopenOffer.then((r) => r.show(after && !studio.permanent ? studio.state : ""));
  sources.show(studio);
  // Leaving the page would cut off a stream that it sends.
  for (const link of ["#watch", "#edit"])
    find<HTMLAnchorElement>(link).target = sources.sendingFromHere ? "_blank" : "";
  void encoder.then((e) => e.show(studio, radio));
  void panels.then((p) => p.show(studio));
  monitor.show(studio, view === "live", radio);
  onAir.show(studio, radio);
  void details.then((d) => d.show(change, radio, after));
}

function redraw(): void {
  if (last) show(last);
}

/** A stream is "ended" only for minutes, but a room lists its talks until it has more to come. */
async function summarizeIfProgramIsOver(): Promise<void> {
  const program = await getProgram(ref).catch(reportOutage);
  if (!program || program.now || program.talks.length === 0 || program.replays.length === 0) return;
  // If nobody pressed Next talk, the first talk is still the next one.
  const awaited = program.replays.some((replay) => replay.talk) ? program.next : program.talks.at(-1);
  const hasMore = awaited && Date.parse(awaited.end) > Date.now();
  if (hasMore || view !== "before" || !last) return;
  summarizing = true;
  show(last);
}

function setView(next: View, studio: Studio): void {
  const holdsKey = studio.streamKey !== "";
  dock.offer("source", holdsKey);
  dock.offer("languages", holdsKey);
  dock.offer("delivery", holdsKey);
  if (next === view) return;
  view = next;
  room.setAttribute("data-view", next);
  find("#console").hidden = next === "after";
  find("#summary").hidden = next !== "after";
  // A browser that is the source keeps its controls in view.
  if (next === "live" && !sources.sendingFromHere) dock.suggest("health");
  else dock.suggest(holdsKey ? "source" : "health");
}

/** Shows the summary of a one-time stream that had ended before the page was opened. */
function showReplay(replay: Studio["live"]): void {
  room.hidden = false;
  room.setAttribute("data-view", "after");
  find("#console").hidden = true;
  find("#summary").hidden = false;
  header.showReplay(replay);
  void reopenOffer.then((r) => r.show("replay"));
  void details.then((d) => d.summary.showReplay(replay));
}

find("#again").addEventListener("click", () => {
  summarizing = false;
  if (last) show(last);
  find("#name").focus(); // the button is now hidden
});
document.addEventListener("shoal:language", redraw);
whileSeen(pollInterval, refresh);
void import("../studio/alerts.ts").then((m) =>
  whileSeen(m.alertsInterval, () => m.refreshAlerts(admin, last?.studio.live.uuid ?? ref)),
);
