// The action of the alert about an unconfirmed clock.
import { call, path } from "../api/call.ts";
import type { Body, Reply } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { el } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { dateLocale, say } from "../i18n.ts";
import "../words/calendar.ts";

const refreshInterval = 5000; // ms

/** Shows the server's time in `place`, with a button that confirms exactly the time shown. */
export function offerClockConfirmation(place: HTMLElement, stream: string, done: () => Promise<void>): void {
  const clock = el("strong", { role: "timer" });
  const result = outcome();
  let shown = "";
  const confirm = button("calendar.clock.confirm", "slim strong", result, async () => {
    await call("POST", "/api/v1/shoal/problems/confirm-clock", {
      json: { time: shown } satisfies Body<"confirmClock">,
    });
    await done();
  });
  const hint = el("span", { id: `confirm-clock-${stream}`, class: "hint" });
  say(hint, "calendar.clock.lasts");
  confirm.setAttribute("aria-describedby", hint.id);

  async function refresh(): Promise<void> {
    if (!place.isConnected) return;
    const url = path`/api/v1/shoal/lives/${stream}/calendar`;
    const reply = await call<Reply<"getStreamCalendar">>("GET", url).catch(reportOutage);
    setTimeout(refresh, refreshInterval);
    if (!reply) return;
    if (!shown) place.append(clock, confirm, hint, result);
    shown = reply.now;
    const time = new Date(shown).toLocaleString(dateLocale(), { dateStyle: "full", timeStyle: "short" });
    say(clock, "calendar.clock", { time });
  }
  void refresh();
}
