// The time until a scheduled stream starts, and the link to its calendar file.
import { path, query } from "../../api/call.ts";
import { el } from "../../dom.ts";
import { figures } from "../../duration.ts";
import { hush, say, span } from "../../i18n.ts";
import "../../words/countdown.ts";
import type { Player } from "../player.ts";

const day = 86_400; // s

/** Adds the countdown to a player's status. It is hidden unless the stream is waiting for a start time. */
export function showCountdown(player: Player, status: HTMLElement): void {
  // Screen readers must not announce every second of the status.
  const timer = el("p", { class: "countdown-time", role: "timer", "aria-live": "off" });
  const link = el("a", { class: "countdown-calendar", download: true });
  say(link, "countdown.calendar");
  const root = el("div", { class: "countdown" }, timer, link);
  status.append(root);

  function draw(): void {
    const start = player.scheduledAt;
    root.hidden = !start;
    if (!start || !player.live) return;
    const left = Math.ceil((start.getTime() - Date.now()) / 1000);
    timer.classList.toggle("late", left <= 0);
    link.hidden = left <= 0;
    link.href =
      path`/api/v1/shoal/lives/${player.live.uuid}/calendar.ics` + query({ videoFileToken: player.pass.token });
    if (left <= 0) {
      say(timer, "countdown.soon");
      return;
    }
    hush(timer);
    timer.textContent = left >= day ? span(left) : figures(left);
  }
  player.onChange(draw);
  setInterval(draw, 1000);
  draw();
}
