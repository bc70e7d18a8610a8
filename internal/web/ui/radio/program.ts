// A station's schedule for the coming week, on its page.
import { call, fallBackTo, path, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { el, refill } from "../dom.ts";
import { dateLocale, language, say } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import "../words/program.ts";
import { art } from "./art.ts";
import { cover } from "./cover.ts";

type Program = Reply<"getProgram">;

const maxWait = 10 * 60_000; // ms

/** Fills root if the stream has a schedule, and keeps the mark on the current entry up to date. */
export async function showProgram(root: HTMLElement, uuid: string, player: Player): Promise<void> {
  let program: Program | undefined;
  const draw = () => {
    root.hidden = !program?.airings.length;
    refill(root, [program?.airings, program && current(program), language()], () => (program ? week(program) : []));
  };
  document.addEventListener("shoal:language", draw);
  do {
    const url = path`/api/v1/shoal/lives/${uuid}/program` + query({ videoFileToken: player.pass.token || undefined });
    program = await call<Program>("GET", url).catch(fallBackTo(program));
    draw();
    const first = program?.airings[0];
    if (!program || !first) return;
    const untilChange = Date.parse(current(program) ? first.end : first.start) - Date.parse(program.now);
    await new Promise((done) => setTimeout(done, Math.min(untilChange + 1000, maxWait)));
  } while (root.isConnected);
}

function current({ airings: [first], now }: Program): boolean {
  return first !== undefined && Date.parse(first.start) <= Date.parse(now);
}

function week(program: Program): HTMLElement[] {
  let { timeZone } = program;
  try {
    new Intl.DateTimeFormat("en", { timeZone });
  } catch {
    timeZone = "UTC"; // the zone is newer than the browser
  }
  const date = new Intl.DateTimeFormat(dateLocale(), { weekday: "long", day: "numeric", month: "long", timeZone });
  const time = new Intl.DateTimeFormat(dateLocale(), { timeStyle: "short", timeZone });
  const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "short", timeZone });
  const days = new Map<string, HTMLElement[]>();
  for (const [i, { name, show, start, end }] of program.airings.entries()) {
    const badge = i === 0 && current(program) ? el("span", { class: "badge live" }) : undefined;
    if (badge) say(badge, "program.now");
    const day = date.format(new Date(badge ? program.now : start));
    const period = el("time", { datetime: start }, `${time.format(new Date(start))} – ${time.format(new Date(end))}`);
    const isAllDay = [start, end].every((at) => clock.format(new Date(at)) === "00:00");
    if (isAllDay) say(period, "program.allDay");
    const picture = cover(undefined);
    if (show) picture.replaceChildren(art(name));
    const title = el("span", { class: "radio-track", dir: "auto" }, name, el("small", {}, period));
    days.set(day, [...(days.get(day) ?? []), el("li", {}, picture, title, badge)]);
  }
  const heading = el("h2");
  const zone = el("p", { class: "hint" });
  say(heading, "program.title");
  say(zone, "program.zone", { zone: timeZone.replaceAll("_", " ") });
  const lists = [...days].map(([day, items], i) =>
    el("details", { open: i === 0 }, el("summary", {}, day), el("ol", {}, ...items)),
  );
  return [heading, zone, ...lists];
}
