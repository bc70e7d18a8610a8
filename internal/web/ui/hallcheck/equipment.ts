// The checks of the server, the source and the Internet line.
import type { Problem } from "../admin/problem-item.ts";
import { call, path } from "../api/call.ts";
import { getStudio, type Studio } from "../api/studio.ts";
import type { Reply } from "../api/types.ts";
import { find, refill } from "../dom.ts";
import { explain } from "../failure.ts";
import { bitRate, number, say } from "../i18n.ts";
import "../words/room.ts";
import { command } from "./api.ts";

export type Line = Reply<"getLine">;

const lineTestTimeout = 35_000; // ms
/** Below this recommendation, in bit/s, video is not worth watching. */
const minVideoRate = 300_000;

export class Equipment {
  /** Undefined until the server has been checked. */
  problems: Problem[] | undefined;
  studio: Studio | undefined;
  line: Line | undefined;
  private checkingServer = false;
  private testingLine = false;
  private lineError: unknown;

  /** @param stream is empty if the page was not opened from a studio */
  constructor(
    private readonly stream: string,
    private readonly admin: boolean,
  ) {
    find("#server-check").hidden = !admin;
  }

  /** These checks load the server, so the phones wait for them. */
  get busy(): boolean {
    return this.checkingServer || this.testingLine;
  }

  private get lineUrl(): string {
    return path`/api/v1/shoal/studio/${this.stream}/line`;
  }

  /** Starts the checks that take time. */
  async check(): Promise<void> {
    if (this.admin) await this.checkServer();
    if (this.line?.connected && !this.testingLine) void this.testLine();
  }

  async checkServer(): Promise<void> {
    await command("POST", "/api/v1/shoal/problems/check");
    await this.loadProblems();
  }

  async refresh(): Promise<void> {
    if (this.checkingServer) await this.loadProblems();
    if (!this.stream) return;
    [this.studio, this.line] = await Promise.all([getStudio(this.stream), call<Line>("GET", this.lineUrl)]);
    await this.showSource(this.studio);
    this.showLine(this.line);
  }

  /** Returns the heights of the lower qualities that the stream will transcode. */
  async qualities(): Promise<number[]> {
    if (!this.stream) return [];
    const url = path`/api/v1/shoal/lives/${this.stream}/ladder`;
    return (await call<Reply<"getLadderSetting">>("GET", url)).value?.sizes ?? [];
  }

  private async testLine(): Promise<void> {
    this.testingLine = true;
    this.lineError = undefined;
    try {
      await call("POST", this.lineUrl, { patience: lineTestTimeout });
    } catch (error) {
      this.lineError = error;
    }
    this.testingLine = false;
  }

  private async loadProblems(): Promise<void> {
    const { problemItem, problemsUrl } = await import("../admin/problem-item.ts");
    const { problems, checking } = await call<Reply<"listProblems">>("GET", problemsUrl);
    this.checkingServer = checking;
    if (checking) {
      say(find("#server-result"), "overview.checking");
      return;
    }
    this.problems = problems;
    say(find("#server-result"), problems.length === 0 ? "hallcheck.server.good" : "hallcheck.server.bad");
    find("#problems").replaceChildren(...problems.map((problem) => problemItem(problem)));
  }

  private async showSource({ bitRate: rate, findings, live }: Studio): Promise<void> {
    const { findingItem, problemWords } = await import("../findings.ts");
    await problemWords;
    say(find("#source-result"), rate > 0 ? "hallcheck.source.on" : "hallcheck.source.off", { rate: bitRate(rate) });
    refill(find("#findings"), findings, () => (findings ?? []).map((finding) => findingItem(finding, live.name)));
  }

  private showLine(line: Line): void {
    const result = find("#line-result");
    const args = {
      name: line.server,
      rate: (line.atLeast ? "≥ " : "") + bitRate(line.rate),
      n: number(line.recommended / 1000), // encoders ask for kbit/s
    };
    const failure = this.lineError ? explain(this.lineError) : undefined;
    if (!line.server) say(result, "hallcheck.line.none");
    else if (this.testingLine) say(result, "room.test.running");
    else if (!line.connected) say(result, "room.test.down", args);
    else if (failure) say(result, failure.key, failure.args);
    else if (line.rate === 0) say(result, line.spare ? "room.test.spare" : "room.test.hint", args);
    else say(result, line.recommended < minVideoRate ? "room.test.audio" : "room.test.result", args);
  }
}
