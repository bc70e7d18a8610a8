// The parts of the summary that the server stores: the problems, and the upload of the replay.
import { call, path } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { findingItem } from "../findings.ts";
import { hush, language, number, percent, say, span, time } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import "../words/problems.ts";
import { text } from "./text.ts";

type Report = Reply<"getSummary">;

const pollInterval = 2000; // ms
/** Polling continues this often after all seems done, because other nodes report a little later. */
const extraPolls = 8;

export class Outcome {
  /** Whether the broadcast's source was a browser. */
  fromBrowser = false;
  streamName = "";
  private report: Report | undefined;
  private generation = 0;

  constructor() {
    document.addEventListener("shoal:language", () => this.draw());
  }

  follow(video: string): void {
    const generation = ++this.generation;
    let remaining = extraPolls;
    whileSeen(pollInterval, async () => {
      const report = await call<Report>("GET", path`/api/v1/shoal/videos/${video}/summary`).catch(reportOutage);
      if (generation !== this.generation) return false;
      if (!report) return true;
      this.report = report;
      this.draw();
      return !report.complete || report.upload?.done === false || --remaining > 0;
    });
  }

  reset(): void {
    this.generation++;
    this.report = undefined;
    this.draw();
  }

  private draw(): void {
    showProblems(this.report, this.streamName, this.fromBrowser);
    showUpload(this.report?.upload);
  }
}

function showProblems(report: Report | undefined, streamName: string, fromBrowser: boolean): void {
  const { problems = [], complete = false } = report ?? {};
  find("#summary-problems").textContent = complete || problems.length > 0 ? number(problems.length) : "";
  find("#problems-none").hidden = !report || (complete && problems.length > 0);
  say(find("#problems-none"), complete ? "room.problems.none" : "room.problems.unknown");
  refill(find("#problems"), [problems, language()], () =>
    problems.map((problem) => {
      const item = findingItem(problem, streamName, fromBrowser);
      const when = find(".quiet-text", item);
      const args = { n: number(problem.count), time: time(new Date(problem.since)) };
      hush(when);
      when.append(text("span", problem.count > 1 ? "room.problem.often" : "room.problem.once", {}, args));
      if (problem.seconds > 0)
        when.append(" · ", text("span", "room.problem.lasted", {}, { time: span(problem.seconds) }));
      return item;
    }),
  );
}

function showUpload(upload: Report["upload"]): void {
  find("#upload").hidden = !upload;
  find("#replay").classList.toggle("has-upload", Boolean(upload));
  if (!upload) return;
  const { server: name, done, connected, held, percent: share } = upload;
  const bar = find<HTMLProgressElement>("#upload progress");
  bar.hidden = done || share === null;
  bar.value = share ?? 0;
  find("#upload-share").hidden = done;
  if (share === null) say(find("#upload-share"), "room.upload.unknown", { name });
  else say(find("#upload-share"), "room.upload.share", { name, percent: percent(share) });
  const state = done ? "done" : !connected ? "down" : held ? "held" : "running";
  say(find("#upload-state"), `room.upload.${state}`, { name });
}
