// The talks that a room has broadcast. The studio shows the list after the end, and otherwise in its Talks tab.
import { type AiredReplay, type AiredTalk, downloadUrl, getReport, isTalk } from "../api/afterwards.ts";
import { privacyWords } from "../choices.ts";
import { copyButton } from "../clipboard.ts";
import { openDialog } from "../dialog.ts";
import { el, refill } from "../dom.ts";
import { checkDownload } from "../download.ts";
import { figures } from "../duration.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { type Key, language, number, t, time } from "../i18n.ts";
import { markBadge } from "../review/mark.ts";
import { addressFor } from "../share.ts";
import { text } from "../studio/text.ts";
import { isRefused } from "../talks/view.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/talks.ts";
import { offerArchive, replaysOf } from "./download.ts";
import { minutes, totals } from "./figures.ts";
import { type MissingTalk, missingNotices } from "./missing.ts";

const pollInterval = 4000; // ms

let talks: AiredTalk[] = [];
let missing: MissingTalk[] = [];
/** The address for guests may differ from the one that the studio was opened with. */
let origin: string | undefined;
let loading: Promise<void> | undefined;
let loadedVersion = "";
let nextPoll = 0;

const failure = el("div", { class: "notice", role: "alert", hidden: true });
const readouts = el("dl", { class: "readouts totals" });
const notices = el("div", { id: "missing-talks" });
const list = el("ol", { id: "talk-replays", class: "aired-list" });
const downloadAll = text("button", "after.downloadAll", { id: "download-all", type: "button", class: "button strong" });
downloadAll.addEventListener("click", () => void offerArchive(replaysOf(talks)));
const head = el(
  "div",
  { class: "head-row" },
  text("h2", "after.aired", { id: "aired-heading" }),
  el(
    "div",
    { class: "actions" },
    text("a", "after.report", { class: "button", href: "/my/event-report" }),
    downloadAll,
  ),
);
const section = el(
  "section",
  { id: "aired", "aria-labelledby": "aired-heading", hidden: true },
  head,
  notices,
  readouts,
  failure,
  list,
);

/**
 * Moves the list to a place and keeps it current. Call it on every poll of the studio.
 * @param version forces a reload when it changes
 */
export async function showAired(place: HTMLElement, room: string, version = ""): Promise<AiredTalk[]> {
  if (section.parentElement !== place) place.append(section);
  if (version !== loadedVersion || performance.now() >= nextPoll) {
    loadedVersion = version;
    nextPoll = Infinity;
    loading = load(room, loading);
  }
  await loading;
  draw();
  return talks;
}

async function load(room: string, previous: Promise<void> | undefined): Promise<void> {
  await previous;
  const report = await getReport({ room }).catch(reportOutage);
  talks = report?.talks.filter((talk) => !talk.running || talk.replays.length > 0) ?? talks;
  missing = report?.withoutReplay ?? missing;
  if (talks.length > 0) origin ??= new URL((await addressFor(room)) ?? location.href).origin;
  nextPoll = performance.now() + pollInterval;
}

function draw(): void {
  if (document.querySelector("dialog[open]")) return; // it returns the focus to its button
  const focused = document.activeElement;
  section.hidden = talks.length === 0;
  downloadAll.hidden = replaysOf(talks).length === 0;
  notices.hidden = missing.length === 0;
  // Leaving a studio that is on the air would stop a browser source.
  const target = section.closest("#summary") ? undefined : "_blank";
  refill(notices, [missing, target, language()], () => missingNotices(missing, target));
  refill(list, [talks, language()], () => {
    readouts.replaceChildren(...totals(talks.filter(isTalk)));
    return talks.flatMap(rowsOf);
  });
  if (focused && !focused.isConnected) document.getElementById(focused.id)?.focus();
}

/** Returns a row for each replay. The audience is that of the whole talk, so only the first has it. */
function rowsOf(talk: AiredTalk): HTMLElement[] {
  const [first, ...others] = talk.replays;
  const audience = { peak: number(talk.peak), minutes: minutes(talk.watched) };
  const facts = [el("span", {}, time(new Date(talk.start)))];
  if (isTalk(talk)) facts.push(text("span", "after.audience", {}, audience));
  return [row(talk, first, facts), ...others.map((replay) => row(talk, replay, [text("span", "after.continued")]))];
}

function row(talk: AiredTalk, replay: AiredReplay | undefined, facts: HTMLElement[]): HTMLElement {
  const badge = (key: Key) => text("span", key, { class: "badge" });
  const title = replay
    ? el(
        "a",
        { class: "row-name", dir: "auto", href: `/w/${replay.uuid}`, target: "_blank" },
        replay.undatedName ?? replay.name,
      )
    : el("span", { class: "row-name", dir: "auto" }, talk.title);
  const details = el(
    "p",
    { class: "facts" },
    !isTalk(talk) && badge("after.between"),
    isRefused(talk) && !replay && badge("talks.unrecorded"),
    ...(replay ? markBadge(replay) : []),
    replay ? badge(privacyWords[replay.privacy]) : !isRefused(talk) && badge("after.noReplay"),
    el("span", {}, figures(replay?.duration ?? talk.duration)),
    ...facts,
  );
  const speakers = talk.speakers && el("p", { dir: "auto" }, talk.speakers);
  const description = el("div", { class: "row-text" }, title, speakers, details);
  return el("li", { class: !isTalk(talk) && "pause" }, description, replay && actions(replay, talk));
}

function actions(replay: AiredReplay, talk: AiredTalk): HTMLElement {
  const { uuid, name } = replay;
  const attributes = (id: string, key: Key) => ({
    id: `${id}-${uuid}`,
    class: "button",
    "aria-label": `${t(key)}: ${name}`,
  });
  const link = (id: string, key: Key, href: string) =>
    text("a", key, { ...attributes(id, key), href, target: "_blank" });
  const button = (id: string, key: Key, open: () => Promise<void>) => {
    const node = text("button", key, { ...attributes(id, key), type: "button" });
    node.addEventListener("click", () => {
      showFailure(failure, undefined);
      open().catch((error) => {
        showFailure(failure, error);
        failure.scrollIntoView({ block: "nearest" });
      });
    });
    return node;
  };
  return el(
    "div",
    { class: "actions", role: "group", "aria-label": name },
    link("timeline", "nav.timeline", timelineUrl(talk.room, uuid)),
    isTalk(talk) && button("trim", "after.trim", () => editTrim(replay)),
    isTalk(talk) && copyButton(() => `${origin}/w/${uuid}`, "copy.link"),
    isTalk(talk) && checkDownload(link("download", "after.download", downloadUrl(uuid))),
    link("details", "after.edit", `/my/videos/${uuid}`),
  );
}

async function editTrim(replay: AiredReplay): Promise<void> {
  const { showTrim } = await import("../replay/trim.ts");
  const place = el("div", { class: "form" }, el("strong", { dir: "auto" }, replay.name));
  openDialog("trim-dialog", { key: "after.trim" }, place);
  showTrim(place, replay.uuid, async () => {
    nextPoll = 0;
  });
}
