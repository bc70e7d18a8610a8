// The card that picks a range of a station's archive, and downloads it or turns it into an episode.
import { call, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { startDownload } from "../download.ts";
import { showFailure } from "../failure.ts";
import { Mistake, onSubmit } from "../form.ts";
import { day, say } from "../i18n.ts";
import { actionButton, card, failureNotice } from "../station/parts.ts";
import { row, text } from "../studio/panel.ts";
import "../words/aircheck.ts";
import { type Coverage, details, moment, summary } from "./coverage.ts";
import { episodeLine } from "./episode.ts";

/** A board needs a while to read the indexes of several weeks. In ms. */
const patience = 60_000;
const longestRange = 366 * 86_400_000;
/** How long to wait for further typing, in ms. */
const typingDelay = 300;

/** Formats a time for a datetime-local field. */
function toField(date: Date): string {
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

function timeField(name: string): HTMLInputElement {
  return el("input", {
    id: `archive-${name}`,
    name,
    type: "datetime-local",
    step: "1",
    max: "9999-12-31T23:59",
    required: true,
  });
}

export class RangeCard {
  readonly element: HTMLElement;
  private readonly from = timeField("from");
  private readonly to = timeField("to");
  private readonly title = el("input", {
    id: "archive-title",
    name: "title",
    minlength: "3",
    maxlength: "120",
    dir: "auto",
  });
  private readonly summary = el("div", { id: "archive-summary", role: "status" });
  private readonly details = el("div", { class: "archive-details" });
  private readonly downloads = el("div", { id: "archive-downloads", class: "form-actions" });
  private readonly episodeForm = el("form", { id: "archive-episode", class: "form", hidden: true });
  private readonly episodes = el("div", { id: "archive-episodes", role: "status" });
  private readonly failure = failureNotice();
  private requests = 0;
  private timer: ReturnType<typeof setTimeout> | undefined;

  /** @param api the start of the archive's paths */
  constructor(
    private readonly api: string,
    private readonly station: string,
  ) {
    const times = el("div", { class: "archive-times" }, row("aircheck.from", this.from), row("aircheck.to", this.to));
    const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
    const create = text("button", "aircheck.episode.create", { type: "submit", class: "button" });
    this.episodeForm.append(
      row("aircheck.episode.title", this.title, "aircheck.episode.hint"),
      el("div", { class: "form-actions" }, create),
    );
    this.element = card(
      "archive-range",
      "aircheck.title",
      text("p", "aircheck.hint", { class: "hint" }, { zone }),
      el("div", { class: "form" }, times),
      this.summary,
      this.details,
      this.failure,
      this.downloads,
      this.episodeForm,
      this.episodes,
    );
    times.addEventListener("input", () => {
      this.clear();
      this.timer = setTimeout(() => void this.load(), typingDelay);
    });
    onSubmit(this.episodeForm, { transient: true, send: () => this.createEpisode() });
    document.addEventListener("shoal:language", () => void this.load());
  }

  /** Selects a period, up to now. */
  suggest(from: Date, to: Date): void {
    const end = from.getTime() < Date.now() ? Math.min(to.getTime(), Date.now()) : to.getTime();
    this.from.value = toField(from);
    this.to.value = toField(new Date(Math.ceil(end / 1000) * 1000));
    void this.load();
  }

  /** Returns the selected range, unless it is incomplete or invalid. */
  private get range(): { from: Date; to: Date } | undefined {
    const [from, to] = [new Date(this.from.value), new Date(this.to.value)];
    const length = to.getTime() - from.getTime();
    return length > 0 && length <= longestRange ? { from, to } : undefined;
  }

  private url(name: string, { from, to }: { from: Date; to: Date }, file?: number): string {
    return `${this.api}/${name}${query({ from: from.toISOString(), to: to.toISOString(), file })}`;
  }

  /** Removes what describes the previous range, so that no button acts on it. */
  private clear(): void {
    clearTimeout(this.timer);
    this.requests++;
    showFailure(this.failure, undefined);
    this.summary.replaceChildren(text("p", "aircheck.loading", { class: "hint" }));
    this.details.replaceChildren();
    this.downloads.replaceChildren();
    this.episodeForm.hidden = true;
  }

  private async load(): Promise<void> {
    this.clear();
    const { range, requests } = this;
    if (!range) return this.summary.replaceChildren(text("p", "aircheck.invalid", { class: "outcome bad" }));
    try {
      const coverage = await call<Coverage>("GET", this.url("range", range), { patience });
      if (requests === this.requests) this.show(coverage, range);
    } catch (error) {
      if (requests !== this.requests) return;
      this.summary.replaceChildren();
      showFailure(this.failure, error, () => void this.load());
    }
  }

  private show(coverage: Coverage, range: { from: Date; to: Date }): void {
    this.summary.replaceChildren(summary(coverage));
    this.details.replaceChildren(...details(coverage, range.from, range.to));
    const buttons = coverage.files.map((file, index) => {
      const button = actionButton("aircheck.download", "strong", this.failure, async () => {
        await call("GET", `${this.api}/space`); // renews an expired login, which the download cannot
        await startDownload(this.url("download", range, index));
      });
      const args = { format: file.extension.slice(1).toUpperCase(), start: moment(file.start) };
      say(button, coverage.files.length > 1 ? "aircheck.download.from" : "aircheck.download", args);
      return button;
    });
    this.downloads.replaceChildren(...buttons);
    this.title.placeholder = `${this.station.slice(0, 90)} - ${day(range.from)}`;
    this.episodeForm.hidden = coverage.files.length !== 1;
  }

  private async createEpisode(): Promise<void> {
    const { range } = this;
    if (!range) throw new Mistake(this.to, "aircheck.invalid");
    const title = this.title.value.trim() || this.title.placeholder;
    const { video } = await call<Reply<"createArchiveEpisode">>("POST", this.url("episodes", range), {
      json: { title },
      patience,
    });
    this.title.value = "";
    this.episodes.append(episodeLine(video, title));
  }
}
