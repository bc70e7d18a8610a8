// The page of one live, and later of its replay: player, facts, and ways to pass it on.
import { ignoreFailure } from "../api/call.ts";
import { type Live, privacy, type TalkSummary } from "../api/lives.ts";
import { knownSession } from "../api/session.ts";
import { countIn } from "../audience.ts";
import { creditLine } from "../credit.ts";
import { fullTitle, shortTitle } from "../dated-title.ts";
import { showDiscussion } from "../discussion.ts";
import { el, find, refill } from "../dom.ts";
import { explainRefusal } from "../download.ts";
import { face } from "../face.ts";
import { reportOutage } from "../failure-notice.ts";
import { Gate } from "../gate.ts";
import { offerEncryption, offerHallWifi } from "../hallwifi.ts";
import { count, label, say, t } from "../i18n.ts";
import { icon } from "../icons.ts";
import { offerLanguageControl } from "../languages/control.ts";
import { Player } from "../player/player.ts";
import { Stage } from "../player/view/stage.ts";
import { offerPocket } from "../pocket/watch.ts";
import { isRadio } from "../radio/detect.ts";
import { offerRadio } from "../radio/load.ts";
import { isOnAir, stateName } from "../rooms/state.ts";
import { showRooms } from "../rooms/switcher.ts";
import { shareButton } from "../share.ts";
import { expandShortLink } from "../state.ts";
import { showSubscribe } from "../subscribe.ts";
import { showTalks } from "../talks/guest.ts";
import { isRefused } from "../talks/view.ts";
import { render } from "../text.ts";
import { offersAccount } from "../visitor.ts";
import { sayWhen } from "../when.ts";
import "../words/watch.ts";
import { moment, nameTab, part, startPage } from "./common.ts";

expandShortLink();
startPage();
const id = part(2);
const video = el("video", { playsinline: true, preload: "auto" });
const player = new Player(video, id, true, moment("start"));
const stage = new Stage(find("#player"), player);
offerLanguageControl(player, stage.subtitles);
find("#player").before(new Gate(player).root);
countIn(player);
find("#origin").after(creditLine(player));
offerRadio(player, find("#player"), find<HTMLElement>("#radio"));
offerPocket(player, find("#pocket-place"));
offerHallWifi(player, find("#details"));
offerEncryption(find("#details"));

/** Resolves when further requests no longer delay the first frame. */
const started = new Promise<unknown>((resolve) => {
  player.onChange(() => player.phase !== "connecting" && resolve(undefined));
  setTimeout(resolve, 3000); // the browser may be waiting for a click
});

showDiscussion(player, started);
const badge = find("#badge");
const facts = find("#facts");
let currentTalk: TalkSummary | null = null;

function show(): void {
  const { live, phase } = player;
  const shut = phase === "locked" || phase === "login" || phase === "forbidden";
  find("#player").hidden = shut;
  find("#details").hidden = shut;
  if (!live || shut) return;
  showTitle(live);
  nameTab(fullTitle(live));
  badge.className = `badge ${live.state}`;
  badge.hidden = false;
  // Of what is elsewhere it is not known whether it was a live.
  say(badge, live.state === "replay" && (live.uploaded || live.host) ? "state.video" : `state.${stateName(live)}`);
  sayWhen(find("#since"), live);
  const viewers = find("#viewers");
  const replayed = live.state === "replay";
  viewers.hidden = !(replayed ? live.views : live.viewers);
  if (replayed) count(viewers, "views", live.views ?? 0);
  else count(viewers, isRadio(player) ? "listeners" : "viewers", live.viewers ?? 0);
  facts.hidden = false;
  find("#partial").hidden = !live.partial;
  showAround();
  if (live.rooms || !find("#rooms").hidden) showRooms(live);
  offerProgram();
  offerTalks();
  offerToContinue(live);
  offerRelated(live);
  offerMark(live);
  if ("mediaSession" in navigator && !isRadio(player)) navigator.mediaSession.metadata = new MediaMetadata({ title: fullTitle(live), artist: live.channel?.displayName ?? t("site.name") });
}

let endedAs = "";

/** Leads the owner of an ended one-time stream back to its studio. */
function offerToContinue({ uuid, state }: Live): void {
  const ended = state === "ended" || state === "replay" ? state : "";
  if (ended === endedAs || !knownSession()) return;
  endedAs = ended;
  void import("../studio/ended.ts").then((m) => m.offerToContinue(find("#main-actions"), uuid)).catch(ignoreFailure);
}

let relatedOffered = false;

/** Leads from a replay to the rest of its event or series. */
function offerRelated({ uuid, state, host, uploaded }: Live): void {
  if (relatedOffered || state !== "replay" || host || uploaded) return;
  relatedOffered = true;
  void started.then(async () => (await import("../event/related.ts")).showRelated(find("#related"), uuid)).catch(reportOutage);
}

let markOffered = false;

/** Tells those who manage a private replay that it may contain a refused talk. */
function offerMark({ uuid, state, privacy: audience }: Live): void {
  if (markOffered || state !== "replay" || audience !== privacy.private) return;
  markOffered = true;
  find<HTMLAnchorElement>("#marked-link").href = `/my/videos/${uuid}`;
  void import("../api/videos.ts").then(async (m) => (find("#marked").hidden = !(await m.getVideo(uuid)).mayContainRefusedTalk)).catch(reportOutage);
}

let programOffered = false;

/** Loads the schedule of a station, also while it is off the air. */
function offerProgram(): void {
  const { live } = player;
  if (programOffered || !live?.permanent || live.host || !(isRadio(player) ?? live.state === "waiting")) return;
  programOffered = true;
  void import("../radio/program.ts").then((p) => p.showProgram(find("#program"), live.uuid, player)).catch(ignoreFailure);
}

let talksOffered = false;

/** Shows Now and Next. Only a permanent stream can have a program. */
function offerTalks(): void {
  const { live } = player;
  if (talksOffered || !live?.permanent || live.host) return;
  talksOffered = true;
  const onTalk = (talk: TalkSummary | null) => {
    currentTalk = talk;
    show();
  };
  void started.then(() => showTalks(find("#talks"), live.uuid, player, onTalk));
}

/** During a talk, its title takes the place of the room's name. */
function showTitle(live: Live): void {
  const talk = isOnAir(live) ? currentTalk : null;
  setText("#name", talk?.title ?? shortTitle(live));
  setText("#speakers", (talk ?? live.talk)?.speakers);
  setText("#room-name", talk ? live.name : live.talk?.room);
  find("#since").hidden = !!talk;
  find("#unrecorded").hidden = !talk || !isRefused(talk);
}

/** Leaves unchanged text alone, which a screen reader would announce again. */
function setText(selector: string, text = ""): void {
  const node = find(selector);
  if (node.textContent !== text) node.textContent = text;
}

/** Channel, description, download, and the way to the replay of a live that keeps its own address. */
function showAround(): void {
  const { live } = player;
  if (!live) return;
  const description = (live.talk ? live.talk.abstract : live.description) ?? "";
  const { channel, downloadUrl = "", nextRef = "", host = "", url = "" } = live;
  find("#origin").hidden = host === "";
  say(find("#origin-text"), "watch.origin", { host });
  if (url) find<HTMLAnchorElement>("#origin-link").href = url;
  refill(find("#channel"), channel ?? null, () => (channel ? [face(channel), el("a", { href: `/c/${encodeURIComponent(channel.name)}` }, channel.displayName)] : []));
  showSubscribe(find("#subscribe-place"), channel?.displayName ?? "", channel ? [channel.name] : []);
  refill(find("#description"), [description, live.state], () => render(description, live.state === "replay" ? seek : undefined));
  find("#description").hidden = description.trim() === "";
  const others = live.downloads ?? [];
  refill(find("#download-place"), [downloadUrl, others, live.partial], () => (downloadUrl && !live.partial ? [download(downloadUrl), ...others.map(otherDownload)] : []));
  const next = nextRef !== "" && !isOnAir(live) && find("#talks").hidden; // a program links to each talk's replay
  find("#next").hidden = !next;
  say(find("#next-text"), live.state === "waiting" || live.scheduledAt ? "next.previous" : "next.over");
  if (next) find<HTMLAnchorElement>("#next-link").href = `/w/${encodeURIComponent(nextRef)}`;
}

function seek(to: number): void {
  video.currentTime = to;
  void player.play();
  find("#player").scrollIntoView({ block: "nearest" });
}

function otherDownload({ height, url }: { height: number; url: string }): HTMLElement {
  const link = el("a", { class: "button", href: url, download: true }, icon("download"), `${height}p`);
  label(link, "player.quality.download", { quality: `${height}p` });
  return link;
}

function download(url: string): HTMLElement {
  const words = el("span");
  say(words, "card.download");
  return el("a", { class: "button", id: "download", href: url, download: true }, icon("download"), words);
}

explainRefusal(find("#download-place"), find("#download-failure"));
player.onChange(show);
document.addEventListener("shoal:language", show);

// What few need comes later: the video is what they came for.
if (new URLSearchParams(location.search).has("playlist")) void import("../queue.ts").then((q) => q.showQueue(find("#queue"), video)).catch(ignoreFailure);

const uuid = () => player.live?.uuid ?? id;
const seen = () => (player.live?.state === "replay" ? video.currentTime : undefined);
const slot = el("span", { hidden: true });
find("#main-actions").append(shareButton(uuid));
find("#actions").append(slot);
// Added together, so that a late button cannot move another from under a finger.
void started.then(() => Promise.allSettled([
  offersAccount().then(async (yes) => (yes ? (await import("../save.ts")).saveButton(uuid) : [])),
  offersAccount().then(async (yes) => (yes ? (await import("../report.ts")).reportButton(uuid, seen) : [])),
])).then((all) => slot.replaceWith(...all.flatMap((b) => (b.status === "fulfilled" ? b.value : []))));
