// The studio's link to "Check this hall", with the bit rate that the check recommends.
import { call, path, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { getBudget } from "../hallcheck/api.ts";
import { number, say } from "../i18n.ts";

const pollInterval = 5000; // ms

export class HallAdvice {
  private nextPoll = 0;

  constructor(private readonly ref: string) {
    find<HTMLAnchorElement>("#hall-advice a").href = `/my/hall-check${query({ stream: ref })}`;
  }

  show(offered: boolean): void {
    find("#hall-advice").hidden = !offered;
    if (!offered || performance.now() < this.nextPoll) return;
    this.nextPoll = performance.now() + pollInterval;
    this.refresh().catch(reportOutage);
  }

  private async refresh(): Promise<void> {
    const lineUrl = path`/api/v1/shoal/studio/${this.ref}/line`;
    const [budget, line] = await Promise.all([getBudget(), call<Reply<"getLine">>("GET", lineUrl)]);
    const advice = find("#hall-advice p");
    const isDown = line.server !== "" && !line.connected;
    const rate = Math.min(budget?.bitRate ?? Infinity, line.recommended || Infinity);
    advice.classList.toggle("alarming", isDown);
    if (isDown) say(advice, "room.test.down", { name: line.server });
    else if (rate < Infinity) say(advice, "room.hall.rate", { n: number(rate / 1000) });
    else say(advice, "room.hall.hint");
  }
}
