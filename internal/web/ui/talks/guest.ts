// The next talk on the watch page, with the whole program on request.
import { ignoreFailure } from "../api/call.ts";
import { getCurrentTalk, getProgram, type Talk } from "../api/talks.ts";
import { el, refill } from "../dom.ts";
import { language } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import { hasEnded, isOnAir, nextTalk } from "../rooms/state.ts";
import { text } from "../studio/text.ts";
import { listByDay, nowAndNext, withBreaks } from "./view.ts";

const pollInterval = 10_000; // ms
/** How long the first pushed state may take. */
const pushTimeout = 2000;
const idleInterval = 120_000; // for a stream without a program

/** Calls onTalk with the current talk, which the page shows as its title. */
export function showTalks(
  section: HTMLElement,
  stream: string,
  player: Player,
  onTalk: (talk: Talk | null) => void,
): void {
  const current = el("dl", { class: "talk-current" });
  const list = el("div");
  const details = el("details", { class: "more" }, text("summary", "talks.all"), list);
  const heading = text("h2", "talks.title", { class: "unseen" });
  section.append(heading, el("div", { "aria-live": "polite" }, current), details);
  let timer: ReturnType<typeof setTimeout> | undefined;
  let interval = pollInterval;
  const pushed = () => player.updates.channel.state?.details.talks;
  let ended = false;
  let shown = pushed();

  async function load(): Promise<void> {
    const token = player.pass.token || undefined;
    const { now, next, count } = pushed() ?? (await getCurrentTalk(stream, token));
    const { live } = player;
    if (!live) return;
    const running = isOnAir(live) ? now : null;
    const upcoming = nextTalk(live, next);
    section.hidden = count === 0;
    onTalk(now);
    if (hasEnded(live) && !ended) details.open = count > 0; // guests now come for the replays
    ended = hasEnded(live);
    interval = count === 0 ? idleInterval : pollInterval;
    refill(current, [upcoming, language()], () => nowAndNext(null, upcoming));
    if (!details.open) return;
    const { talks, replays } = withBreaks(await getProgram(stream, token));
    refill(list, [talks, replays, running, language()], () =>
      listByDay(talks, running, (talk) =>
        replays
          .filter((replay) => replay.talk === talk.id)
          .map((replay) => text("a", "talks.watch", { class: "button slim", href: `/w/${replay.uuid}` })),
      ),
    );
  }

  async function poll(): Promise<void> {
    if (!document.hidden) await load().catch(ignoreFailure); // the player reports connection problems
    clearTimeout(timer);
    timer = setTimeout(poll, interval);
  }

  details.addEventListener("toggle", poll);
  document.addEventListener("visibilitychange", poll);
  document.addEventListener("shoal:language", poll);
  player.onChange(() => {
    if (!pushed() || pushed() === shown) return;
    shown = pushed();
    void poll();
  });
  timer = setTimeout(poll, player.live?.push && !shown ? pushTimeout : 0);
}
