// The page that shows and controls what a station is broadcasting.
import { call, path } from "../api/call.ts";
import { isPoster } from "../api/lives.ts";
import { endBroadcast, getStudio, type Studio } from "../api/studio.ts";
import type { Reply } from "../api/types.ts";
import { copyField } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { figures } from "../duration.ts";
import { showFailure } from "../failure.ts";
import { count, known, label, language, say, t, time } from "../i18n.ts";
import { icon } from "../icons.ts";
import { whileSeen } from "../pages/common.ts";
import { art } from "../radio/art.ts";
import { cover, libraryCover } from "../radio/cover.ts";
import { addressFor } from "../share.ts";
import { brief } from "../studio/brief.ts";
import { isOpen } from "../studio/status.ts";
import { text } from "../studio/text.ts";
import "../words/room.ts";
import "../words/studio.ts";
import { actionButton, card, failureNotice, type Station } from "./parts.ts";
import { recordingsCard } from "./recordings.ts";
import { upNext } from "./up-next.ts";

type OnAir = Reply<"getOnAir">;
/** Sends a request to a path under on-air, and then updates the page. */
type Command = (method: string, path: string, json?: unknown) => Promise<void>;

const pollInterval = 2000; // ms

/** Reports whether the station is off the air and has nothing to play. */
function isUnprepared({ source, current, next, upNext }: OnAir): boolean {
  return source === "none" && !current && !next && upNext.length === 0;
}

function nowPlaying(command: Command) {
  let shown: OnAir | undefined;
  const failure = failureNotice();
  const source = el("span", { id: "playing-source", role: "status" });
  const listeners = el("span", { class: "hint" });
  const artwork = el("div", { class: "playing-art" });
  const title = el("p", { id: "playing-title", dir: "auto" });
  const credit = el("p", { class: "quiet-text", dir: "auto" });
  const problem = el("p", { class: "outcome bad", role: "status" });
  const [position, bar, duration] = [el("span"), el("progress"), el("span")];
  const progress = el("div", { class: "playing-progress hint" }, position, bar, duration);
  label(bar, "station.playing");
  const start = actionButton("panel.schedule.play", "strong", failure, () => command("POST", ""));
  const skip = actionButton("station.skip", "", failure, () =>
    command("POST", "/skip", { video: shown?.track?.video }),
  );
  const disconnect = actionButton("station.disconnect", "danger", failure, async () => {
    const args = { name: shown?.name || t("plays.encoder") };
    if (
      await confirmed({
        title: "station.disconnect.title",
        text: "station.disconnect.text",
        yes: "station.disconnect",
        args,
      })
    )
      await command("POST", "/disconnect");
  });
  [start.id, skip.id, disconnect.id] = ["start-playout", "skip", "disconnect"];
  const element = card(
    "playing",
    "station.playing",
    el("p", { class: "playing-status" }, source, listeners),
    el("div", { class: "playing-track" }, artwork, el("div", {}, title, credit)),
    progress,
    problem,
    el("div", { class: "actions" }, start, skip, disconnect),
    failure,
  );

  function show(onAir: OnAir, studio: Studio): void {
    shown = onAir;
    const { track, since } = onAir;
    const off = onAir.source === "none";
    const live = onAir.source === "presenter" || onAir.source === "encoder";
    refill(source, [onAir.source, onAir.name], () => [
      text("span", `room.onair.${onAir.source}`, { class: off ? "badge" : "badge live" }, { name: onAir.name }),
    ]);
    count(listeners, "listeners", onAir.listeners);
    const showName = onAir.current?.show ? onAir.current.name : undefined;
    const name = showName || studio.live.name;
    const { poster } = studio.live;
    refill(artwork, [off, name, poster, track?.video, track?.cover], () => {
      if (off) return [icon("silent")];
      if (track?.cover) return [libraryCover(track.video, track.cover)];
      return [isPoster(poster) ? cover(poster) : art(name)];
    });
    title.textContent = off ? studio.live.name : track?.title || onAir.title || showName || t("room.onair.untitled");
    const details = track
      ? [track.artist, track.album]
      : [onAir.relay && t("station.relay"), !off && since && t("station.since", { time: time(new Date(since)) })];
    credit.textContent = details.filter(Boolean).join(" · ");
    progress.hidden = !track;
    skip.hidden = off || live || onAir.relay;
    if (track) {
      position.textContent = figures(track.position);
      duration.textContent = figures(track.duration);
      bar.value = track.position / Math.max(track.duration, 1);
    }
    const status = studio.status?.level === "good" ? "" : brief(studio.status, studio.live.name);
    refill(problem, status, () => (status ? [new Text(status)] : []));
    start.hidden = isUnprepared(onAir) || studio.state === "live" || studio.state === "interrupted";
    disconnect.hidden = !live;
  }
  return { element, show };
}

function refusals(command: Command) {
  const failure = failureNotice();
  const list = el("ul", { class: "entries" });
  const clear = actionButton("station.refused.clear", "", failure, () => command("DELETE", "/refused"));
  const element = card("refused", "station.refused", list, el("div", { class: "form-actions" }, clear), failure);

  function item({ name, at, reason, blocked }: OnAir["refused"][number]): HTMLElement {
    const key = `station.reason.${reason}`;
    return el(
      "li",
      {},
      el(
        "div",
        {},
        el("strong", { dir: "auto" }, name || t("plays.encoder")),
        known(key) && text("p", key, { class: "hint" }),
      ),
      blocked && text("span", "station.refused.blocked", { class: "badge warn" }),
      el("time", { class: "hint", datetime: at }, time(new Date(at))),
    );
  }

  function show({ refused }: OnAir): void {
    element.hidden = refused.length === 0;
    refill(list, [refused, language()], () => refused.map(item));
  }
  return { element, show };
}

function firstSteps(uuid: string): HTMLElement {
  const actions = el(
    "div",
    { class: "form-actions" },
    text("a", "panel.station.upload", { class: "button strong", href: path`/my/library?upload&station=${uuid}` }),
    text("a", "station.first.open", { class: "button", href: `/station/schedule${location.search}` }),
  );
  return card("first-steps", "station.first", text("p", "station.first.upload"), actions);
}

export async function showOnAir({ uuid, api }: Station): Promise<Node[]> {
  const command: Command = async (method, path, json) => {
    await call(method, `${api}/on-air${path}`, json ? { json } : {});
    await refresh();
  };
  const [playing, refused, queue, steps] = [nowPlaying(command), refusals(command), upNext(command), firstSteps(uuid)];
  const next = el("p", { class: "hint" });
  const address = el("div");
  // Listeners may be unable to use this page's address, or to trust its certificate.
  const base = (await addressFor(uuid)) ?? location.href;
  const stopFailure = failureNotice();
  const stop = actionButton("station.stop", "danger", stopFailure, async () => {
    if (!(await confirmed({ title: "station.stop", text: "live.end.text.station", yes: "station.stop" }))) return;
    await endBroadcast(uuid);
    await refresh();
  });
  stop.id = "stop";
  let requests = 0;

  async function refresh(): Promise<void> {
    const request = ++requests;
    const [onAir, studio] = await Promise.all([call<OnAir>("GET", `${api}/on-air`), getStudio(uuid)]);
    if (request !== requests) return;
    playing.show(onAir, studio);
    stop.hidden = !isOpen(studio);
    refused.show(onAir);
    queue.show(onAir.upNext);
    steps.hidden = !isUnprepared(onAir);
    next.hidden = !onAir.next || onAir.next.name === onAir.current?.name;
    if (onAir.next) say(next, "room.onair.next", { name: onAir.next.name, time: time(new Date(onAir.next.start)) });
    const url = new URL(`/listen/${onAir.mount || uuid}`, base).href;
    refill(address, url, () => [copyField("panel.station.url", url)]);
  }

  await refresh();
  whileSeen(pollInterval, () =>
    refresh().then(
      () => showFailure(find("#failure"), undefined),
      (error: unknown) => showFailure(find("#failure"), error),
    ),
  );
  playing.element.append(next);
  find("#page-actions").append(stop);
  const page = text("a", "station.page", { class: "button", href: path`/w/${uuid}` });
  const listen = card("listen", "station.listen", address, el("div", { class: "form-actions" }, page));
  const details = el("div", {}, listen, recordingsCard(api, uuid));
  return [
    stopFailure,
    steps,
    el("div", { class: "station-columns" }, el("div", {}, playing.element, refused.element), queue.element, details),
  ];
}
