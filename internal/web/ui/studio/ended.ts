// Links back to the studio of a one-time stream that has ended, for as long as it can continue.
import { call, fallBackTo, path } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import "../words/room.ts";
import { text } from "./text.ts";

type Ended = Reply<"listEndedStreams">;

let pending: Promise<Ended> | undefined;

/** The rows of a list share one request. */
async function endedStreams(): Promise<Ended["streams"]> {
  // Every page works without these links.
  pending ??= call<Ended>("GET", "/api/v1/shoal/ended-streams").catch(fallBackTo({ streams: [] }));
  const { streams } = await pending;
  pending = undefined;
  return streams;
}

function link(uuid: string): HTMLElement {
  return text("a", "room.reopen", { class: "button continue-stream", href: path`/studio/${uuid}` });
}

/** Puts "Continue at the same link" first in `place` if the user can continue the video, and otherwise removes it. */
export async function offerToContinue(place: Element, uuid: string): Promise<void> {
  const streams = await endedStreams();
  place.querySelector(".continue-stream")?.remove();
  if (streams.some((stream) => stream.uuid === uuid)) place.prepend(link(uuid));
}

export async function listEndedStreams(list: HTMLElement): Promise<void> {
  for (const { uuid, name } of await endedStreams()) {
    const about = el(
      "div",
      {},
      el("span", { class: "row-name" }, name),
      text("p", "room.reopen.hint", { class: "hint" }),
    );
    list.append(el("li", { class: "row brief" }, about, el("div", { class: "actions" }, link(uuid))));
    list.hidden = false;
  }
}
