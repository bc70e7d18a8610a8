// A stream's live captions without its media, for phones and projectors (/captions/UUID).
import { failed } from "../api/call.ts";
import type { Live } from "../api/lives.ts";
import { languageName } from "../captions.ts";
import { el, find, refill } from "../dom.ts";
import { Gate } from "../gate.ts";
import { hush, type Key, language, remember, remembered, say } from "../i18n.ts";
import { Feed, feedPath } from "../livecaptions/feed.ts";
import type { Line } from "../livecaptions/rows.ts";
import { Transcript } from "../livecaptions/transcript.ts";
import { Servers } from "../player/recovery/servers.ts";
import { Pass, Shut } from "../player/session/pass.ts";
import type { Phase } from "../player/session/phase.ts";
import { statusOf } from "../player/view/status.ts";
import { ScreenKeeper } from "../pocket/screen.ts";
import "../words/livecaptions.ts";
import { nameTab, part, startPage } from "./common.ts";

const pollInterval = 5000; // ms
const maxLines = 3000;
const sizeKey = "shoal.captions.size";
const phases: Record<Live["state"], Phase> = {
  waiting: "waiting",
  live: "playing",
  interrupted: "interrupted",
  ended: "ended",
  replay: "ended",
  making: "ended",
  unmade: "ended",
};

startPage();
const servers = new Servers(location.origin);
const changes = new EventTarget();
const viewer = {
  id: part(2),
  phase: "connecting" as Phase,
  pass: new Pass(part(2), servers),
  knock: () => void poll(),
  onChange: (listener: () => void) => changes.addEventListener("change", listener),
};
const gate = new Gate(viewer).root;
const log = find("#transcript");
const transcript = new Transcript(log);
const choice = find<HTMLSelectElement>("#caption-language");
const lines = new Map<string, Line>();
let wanted = new URLSearchParams(location.search).get("lang") ?? "";
let size = Number(remembered(sizeKey)) || 1;
let live: Live | undefined;
let feed: Feed | undefined;
let feedFailed = false;
let timer: ReturnType<typeof setTimeout> | undefined;

async function poll(): Promise<void> {
  try {
    const current = await viewer.pass.ask();
    live = current;
    viewer.phase = phases[live.state];
    find("#name").textContent = live.name;
    nameTab(live.name);
    if (!live.captions) closeFeed();
    else feed ??= new Feed(() => servers.url(feedPath(live ?? current, 300)), receive, onFeedFailure);
  } catch (error) {
    viewer.phase = error instanceof Shut ? error.barrier : failed(error, 404) ? "gone" : "unreachable";
    if (viewer.phase !== "unreachable") closeFeed();
  }
  changes.dispatchEvent(new Event("change"));
  draw();
  schedulePoll();
}

function schedulePoll(): void {
  clearTimeout(timer);
  timer = setTimeout(poll, pollInterval);
}

function closeFeed(): void {
  feed?.close();
  feed = undefined;
  feedFailed = false;
}

function onFeedFailure(): void {
  feedFailed = true;
  draw();
}

function receive(received: Line[]): void {
  const added = received.filter((line) => !lines.has(line.id));
  for (const line of added) lines.set(line.id, line);
  for (const id of lines.keys()) if (lines.size > maxLines) lines.delete(id);
  if (added.length > 0 && viewer.phase === "playing") schedulePoll(); // the text shows that the stream is live
  feedFailed = false;
  append(added);
  draw();
}

function append(added: Line[]): void {
  transcript.add(added.filter((line) => line.language === log.lang));
}

function statusKey(): Key | undefined {
  const status = statusOf(feedFailed ? "unreachable" : viewer.phase, live);
  if (status || log.childElementCount > 0) return status?.title;
  return live?.captions ? "transcript.waiting" : "transcript.none";
}

function draw(): void {
  const codes = [...new Set([...[...lines.values()].map((line) => line.language), ...(live?.captions ?? [])])];
  refill(choice, [codes, language()], () => codes.map((value) => el("option", { value }, languageName(value))));
  choice.hidden = codes.length < 2;
  const code = [wanted, language()].find((c) => codes.includes(c)) ?? codes[0] ?? "";
  if (choice.value !== code) choice.value = code;
  if (log.lang !== code) {
    log.lang = code;
    transcript.clear();
    append([...lines.values()]);
  }
  find("#reader").hidden = !gate.hidden;
  const key = statusKey();
  if (key) say(find("#caption-status"), key);
  else hush(find("#caption-status"));
}

function resize(factor: number): void {
  size = Math.min(Math.max(size * factor, 0.5), 3);
  log.style.setProperty("--size", String(size));
  if (factor !== 1) remember(sizeKey, String(size));
  transcript.scrollToEnd();
}

find("#reader").before(gate);
find<HTMLAnchorElement>("#name").href = `/w/${encodeURIComponent(viewer.id)}`;
choice.addEventListener("change", () => {
  wanted = choice.value;
  history.replaceState(null, "", `?lang=${wanted}`);
  draw();
});
find("#smaller").addEventListener("click", () => resize(0.8));
find("#larger").addEventListener("click", () => resize(1.25));
find("#fullscreen").hidden = !("requestFullscreen" in log);
find("#fullscreen").addEventListener("click", () => void find("#screen").requestFullscreen?.());
new ResizeObserver(() => transcript.scrollToEnd()).observe(log);
const keeper = new ScreenKeeper();
find("#fullscreen").before(keeper.button);
if ("wakeLock" in navigator) void keeper.set(true); // except in Safari, this needs no tap
resize(1);
void poll();
