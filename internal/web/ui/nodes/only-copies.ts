// The videos that would be lost without a server: on its card, and in each dialog that gives it up.
import { call, ignoreFailure, path, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { words } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { el, refill } from "../dom.ts";
import { bytes, type Key, language, number, plural } from "../i18n.ts";
import "../words/only-copies.ts";

type OnlyCopies = Reply<"listOnlyCopies">;

/** In ms. The servers' disks may have to spin up. */
const patience = 40_000;

/** The servers whose cards are waiting for a reply. */
const loading = new Set<string>();

/** Resolves to undefined if the request fails, which the callers show. */
function getOnlyCopies(id: string, missingDisk?: true): Promise<OnlyCopies | undefined> {
  const url = path`/api/v1/shoal/nodes/${id}/only-copies` + query({ missingDisk });
  return call<OnlyCopies>("GET", url, { patience }).catch(ignoreFailure);
}

function describe(only: OnlyCopies | undefined): HTMLElement[] {
  if (!only) return [words("p", "nodes.only.failed", {}, "notice")];
  if (only.count === 0) return [];
  const titles = only.count > only.videos.length ? [...only.videos, "…"] : only.videos;
  const heading = words("p", plural("nodes.only", only.count), { n: number(only.count), size: bytes(only.bytes) });
  return [el("div", { class: "notice" }, heading, el("ul", {}, ...titles.map((title) => el("li", {}, title))))];
}

/** Returns an element that lists the videos as soon as they are known. */
export function onlyCopiesNotice(id: string, missingDisk?: true): HTMLElement {
  const node = el("div", { class: "only-copies", role: "status" }, words("p", "nodes.only.checking"));
  void getOnlyCopies(id, missingDisk).then((only) => node.replaceChildren(...describe(only)));
  return node;
}

/** Asks whether to remove a server. If so, resolves to the value that confirms the losses that the dialog has named. */
export async function confirmRemoval(id: string, name: string, yes: Key): Promise<string | undefined> {
  const only = await getOnlyCopies(id);
  if (document.querySelector("dialog.confirm")) return undefined; // clicked twice while waiting
  const loses = only !== undefined && only.count > 0;
  const isConfirmed = await confirmed({
    title: "nodes.remove.title",
    text: loses ? "nodes.remove.loses" : "nodes.remove.text",
    args: { name },
    yes: loses ? "nodes.remove.force" : yes,
    details: el("div", { class: "only-copies" }, ...describe(only)),
  });
  if (!isConfirmed) return undefined;
  return only?.confirm ?? "ask";
}

function progressOf(only: OnlyCopies): HTMLElement {
  if (only.count === 0) return words("p", "nodes.only.none", {}, "outcome good");
  return el(
    "label",
    {},
    words("span", "nodes.only.left", { size: bytes(only.bytes - only.copied) }),
    el("progress", { class: "progress", max: String(only.bytes), value: String(only.copied) }),
  );
}

/** Fills the part of a server's card that shows what only this server has. */
export async function showRemaining(node: HTMLElement, id: string, isCopying: boolean): Promise<void> {
  if (loading.has(id)) return;
  loading.add(id);
  const only = await getOnlyCopies(id);
  loading.delete(id);
  refill(node, [only, isCopying, language()], () => [
    ...describe(only),
    ...(only && isCopying ? [progressOf(only)] : []),
  ]);
}
