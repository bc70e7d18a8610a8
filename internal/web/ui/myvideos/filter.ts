// The filters of My videos. They are kept in the URL, so that the Back button and the pager keep them.
import { roomOptions } from "../afterwards/figures.ts";
import { type AiredTalk, getReport, isTalk } from "../api/afterwards.ts";
import { getAll, getMyVideos, type List, type Range, type Video } from "../api/videos.ts";
import { option, privacyWords } from "../choices.ts";
import { el, find } from "../dom.ts";
import { number } from "../i18n.ts";
import { text } from "../studio/text.ts";

const names = ["search", "kind", "room", "privacy"] as const;
type Name = (typeof names)[number];

const value = (name: Name) => new URLSearchParams(location.search).get(name)?.trim() ?? "";

export class VideoFilter {
  private readonly form = find<HTMLFormElement>("#search-form");
  /** By the replay's UUID. */
  private readonly talks = new Map<string, AiredTalk>();
  private talksLoaded = false;

  constructor(changed: () => void) {
    this.control("privacy").append(...Object.entries(privacyWords).map(([id, key]) => option(id, key)));
    for (const name of names) this.control(name).value = value(name);
    const apply = (event: Event) => {
      event.preventDefault();
      const entries = names.map((name) => [name, this.control(name).value.trim()]);
      const search = new URLSearchParams(entries.filter(([, chosen]) => chosen)).toString();
      history.replaceState(null, "", location.pathname + (search && `?${search}`));
      changed();
    };
    this.form.addEventListener("submit", apply);
    for (const select of this.form.querySelectorAll("select")) select.addEventListener("change", apply);
  }

  get isActive(): boolean {
    return names.some(value);
  }

  /** Reports whether a video is a recording of a break, or of the time between talks. */
  isPause(video: Video): boolean {
    const talk = this.talks.get(video.uuid);
    return talk !== undefined && !isTalk(talk);
  }

  /** Returns what a row says about its talk. */
  facts(video: Video): HTMLElement[] {
    const talk = this.talks.get(video.uuid);
    if (!talk) return [];
    if (!isTalk(talk)) return [text("span", "after.between", { class: "badge" })];
    const byline = el("span", { dir: "auto" }, [talk.speakers, talk.roomName].filter(Boolean).join(" · "));
    return [byline, text("span", "after.livePeak", {}, { n: number(talk.peak) })];
  }

  async page(range: Range): Promise<List<Video>> {
    if (!this.needsTalks()) {
      const [list] = await Promise.all([this.request(range), this.loadTalks()]);
      return list;
    }
    const all = await this.all();
    return { total: all.length, data: all.slice(range.start, range.start + range.count) };
  }

  async all(): Promise<Video[]> {
    const [all] = await Promise.all([getAll((range) => this.request(range)), this.loadTalks()]);
    return this.needsTalks() ? all.filter((video) => this.matchesTalk(video)) : all;
  }

  /** The list of videos knows nothing of talks, so those filters are applied here. */
  private needsTalks(): boolean {
    return value("room") !== "" || value("kind") === "talks" || value("kind") === "pauses";
  }

  private matchesTalk(video: Video): boolean {
    const talk = this.talks.get(video.uuid);
    if (value("room") && value("room") !== (talk?.room ?? video.uuid)) return false;
    if (value("kind") === "talks") return talk !== undefined && isTalk(talk);
    return value("kind") !== "pauses" || this.isPause(video);
  }

  private request(range: Range): Promise<List<Video>> {
    return getMyVideos({
      ...range,
      exceptTracks: true,
      includeCollaborations: true,
      ...(value("search") && { search: value("search") }),
      ...(value("kind") && { isLive: value("kind") === "streams" }),
      ...(value("privacy") && { privacyOneOf: value("privacy") }),
    });
  }

  private async loadTalks(): Promise<void> {
    const { talks } = await getReport();
    for (const talk of talks) {
      for (const replay of talk.replays) this.talks.set(replay.uuid, talk);
    }
    if (this.talksLoaded || talks.length === 0) return;
    this.talksLoaded = true;
    this.control("kind").append(option("talks", "after.talks"), option("pauses", "after.between"));
    this.control("room").append(...roomOptions(talks));
    for (const name of ["kind", "room"] as const) this.control(name).value = value(name);
    find("#filter-room-row").hidden = false;
    find("#report-link").hidden = false;
  }

  private control(name: Name): HTMLInputElement | HTMLSelectElement {
    return find(`[name=${name}]`, this.form);
  }
}
