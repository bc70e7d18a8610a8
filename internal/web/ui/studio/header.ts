// The top of the studio: the title, the state and the status line.
import type { Live } from "../api/lives.ts";
import type { Studio } from "../api/studio.ts";
import { find, refill } from "../dom.ts";
import { figures } from "../duration.ts";
import { wordsOf } from "../findings.ts";
import { hush, type Key, say, time } from "../i18n.ts";
import { type IconName, icon, setIcon } from "../icons.ts";
import { nameTab } from "../pages/common.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/event.ts";
import "../words/room.ts";
import "../words/studio.ts";
import { announce } from "./announce.ts";
import { isOpen, type PageState, type Status, statusOf } from "./status.ts";
import { text } from "./text.ts";

const icons: Record<Status["tone"], IconName> = { idle: "info", good: "check", warning: "warning", error: "error" };

export class Header {
  private readonly sign = icon("info");
  private announced: Key | undefined;

  /** @param showDetails opens the list of findings */
  constructor(showDetails: () => void) {
    find("#back").append(icon("back"));
    find("#event").prepend(this.sign);
    find("#event-details").addEventListener("click", showDetails);
  }

  show(s: Studio, page: PageState): void {
    const { live } = s;
    const state = page.summarizing && s.state === "waiting" ? "ended" : s.state;
    // Viewers may see a break while the source is lost, but the studio must tell the two apart.
    const name = s.paused && state === "interrupted" ? "break" : s.rehearsalRunning && !isOpen(s) ? "rehearsal" : state;
    this.showTitle(live, name);
    const since = find("#since");
    if (s.session && state === "live") say(since, "live.running", { time: figures(s.session.seconds) });
    else if (s.session && isOpen(s)) say(since, "card.since", { time: time(new Date(s.session.start)) });
    else if (live.scheduledAt) say(since, "card.starts", { time: time(new Date(live.scheduledAt)) });
    else if (s.since && name === "ended") say(since, "card.ended", { time: time(new Date(s.since)) });
    else hush(since);
    this.showStatus(statusOf(s, page), live.name);
    find("#event-details").hidden ||= page.summarizing;
    this.showNext(state === "replay" ? live.uuid : isOpen(s) ? undefined : live.nextRef, !page.summarizing);
  }

  showReplay(replay: Live): void {
    this.showTitle(replay, "replay");
    this.showStatus({ tone: "idle", key: "next.over" }, replay.name);
    this.showNext(replay.uuid, false);
  }

  private showTitle(live: Live, state: Studio["state"] | "break" | "rehearsal"): void {
    if (find("#name").textContent !== live.name) nameTab(live.name); // StudioTab adds the problems
    find("#name").textContent = live.name;
    find<HTMLAnchorElement>("#watch").href = `/w/${encodeURIComponent(live.uuid)}`;
    find<HTMLAnchorElement>("#edit").href = `/my/videos/${encodeURIComponent(live.uuid)}`;
    find<HTMLAnchorElement>("#timeline-link").href = timelineUrl(live.uuid);
    const badge = find("#state");
    badge.className = `badge ${state === "break" || state === "rehearsal" ? "warn" : state}`;
    badge.setAttribute("data-state", state === "break" ? "interrupted" : state);
    say(badge, `state.${state}`);
  }

  private showStatus({ tone, key, until, problem }: Status, streamName: string): void {
    find("#event").setAttribute("data-tone", tone);
    setIcon(this.sign, icons[tone]);
    const args = until && { time: time(new Date(until.getTime() || Date.now())) };
    say(find("#event-text"), key, args);
    const words = problem && wordsOf(problem, streamName);
    if (words) say(find("#event-problem"), words.title, words.args);
    else if (problem) say(find("#event-problem"), "finding.unknown", { detail: problem.text });
    else hush(find("#event-problem"));
    find("#event-details").hidden = !problem;
    // Health announces the findings.
    if (this.announced && key !== this.announced && key !== "room.status.problem") announce(key, args);
    this.announced = key;
  }

  private showNext(replay: string | undefined, previous: boolean): void {
    const place = find("#next");
    place.hidden = !replay;
    refill(place, [replay, previous], () =>
      replay ? [text("a", previous ? "room.previous" : "next.link", { href: `/w/${encodeURIComponent(replay)}` })] : [],
    );
  }
}
