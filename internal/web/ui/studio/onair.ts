// What a radio stream has on the air, in place of the video.
import { call, ignoreFailure, path } from "../api/call.ts";
import type { Studio } from "../api/studio.ts";
import type { Reply } from "../api/types.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { hush, language, say, time } from "../i18n.ts";
import { listenUrl, type Titles } from "../radio/listen.ts";
import { text } from "./text.ts";

const pollInterval = 2500; // ms
const recentTitles = 3;

export class OnAir {
  private readonly root = find("#on-air");
  private readonly source = el("p", { id: "on-air-source" });
  private readonly title = el("p", { id: "on-air-title", dir: "auto" });
  private readonly next = el("p", { id: "on-air-next" });
  private readonly recent = el("ol", { id: "on-air-recent" });
  private reply: Reply<"getOnAir"> | undefined;
  private titles: Titles | undefined;
  private nextPoll = 0;

  /** @param changed is called after each poll */
  constructor(private readonly changed: () => void) {
    this.root.append(this.source, this.title, this.recent, this.next);
  }

  /** Whether the stream is set up as a radio station. */
  get station(): boolean {
    return this.reply?.station ?? false;
  }

  show(s: Studio, radio: boolean): void {
    // The first reply tells whether the stream is a station.
    if ((radio || !this.reply) && s.state !== "replay" && performance.now() >= this.nextPoll) void this.poll(s);
    this.root.hidden = !radio;
    if (!radio) return;
    const { reply } = this;
    const onAir = s.state === "live";
    const known = reply && reply.source !== "none" ? reply.source : s.fallback ? "fallback" : "encoder";
    this.root.classList.toggle("lit", onAir);
    say(this.source, `room.onair.${onAir ? known : "none"}`, { name: reply?.name ?? "" });

    const title = onAir ? (reply?.title ?? "") : s.live.name;
    refill(this.title, title, () => [
      title ? new Text(title) : text("span", "room.onair.untitled", { class: "untitled" }),
    ]);
    const earlier = (this.titles?.recent ?? []).filter((t, i) => i > 0 || t.text !== title).slice(0, recentTitles);
    refill(this.recent, [earlier, language()], () =>
      earlier.map((t) =>
        el("li", {}, el("time", { datetime: t.at }, time(new Date(t.at))), el("span", { dir: "auto" }, t.text)),
      ),
    );
    if (reply?.next)
      say(this.next, "room.onair.next", { name: reply.next.name, time: time(new Date(reply.next.start)) });
    else hush(this.next);
  }

  /** After a failure, the last reply stays until the next poll. */
  private async poll({ live, state }: Studio): Promise<void> {
    this.nextPoll = Infinity;
    const before = this.reply;
    const url = path`/api/v1/shoal/lives/${live.uuid}/on-air`;
    this.reply = (await call<Reply<"getOnAir">>("GET", url).catch(reportOutage)) ?? before;
    if (state !== "live") this.titles = undefined;
    else if (this.reply?.title && (!this.titles || this.reply.title !== before?.title))
      this.titles = await call<Titles>("GET", listenUrl(live, ".json").href, { bare: true }).catch(ignoreFailure);
    this.nextPoll = performance.now() + pollInterval;
    this.changed();
  }
}
