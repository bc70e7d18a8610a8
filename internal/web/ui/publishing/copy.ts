// The state of a video's copy, and what its owner can do about it.
import { privacy } from "../api/lives.ts";
import { type Copy, changeCopies, type Destination } from "../api/publishing.ts";
import { getVideo, type Video } from "../api/videos.ts";
import { button, outcome, words } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { el, refill } from "../dom.ts";
import { type Key, known, percent, say } from "../i18n.ts";
import type { Kept } from "../keyed.ts";
import { text } from "../studio/text.ts";
import "../words/publishing.ts";

export const pollInterval = 3000; // ms

const retriedReasons = ["refused", "quota", "server_error", "processing_failed", "channel_gone"];

function reasonOf(copy: Copy): { reason: string; detail: string } {
  if (copy.state === "outdated" && copy.reason === "incomplete") return { reason: "short", detail: "" };
  if (copy.state === "outdated" && copy.reason !== "trimmed_private") return { reason: "trimmed", detail: "" };
  if (copy.reason === "only_copy" && copy.sealed) return { reason: "only_copy_sealed", detail: copy.detail };
  if (copy.reason === "only_copy" && copy.private) return { reason: "only_copy_hidden", detail: "" };
  return copy;
}

function shownState(copy: Copy): Copy["state"] | "private" | "failed" {
  if (copy.state === "updating" && copy.reason === "processing_failed") return "failed";
  return copy.state === "published" && copy.private ? "private" : copy.state;
}

export function badge(copy: Copy): HTMLElement {
  const state = shownState(copy);
  const isBad = ["refused", "outdated", "missed", "failed"].includes(state);
  const kind = isBad ? "bad" : copy.state === "published" ? "good" : "";
  return words("span", `publish.state.${state}`, { percent: percent(copy.percent) }, `badge ${kind}`);
}

export function explanation({ reason, detail }: { reason: string; detail: string }): Node[] {
  const key = `publish.reason.${reason}`;
  const lines = reason ? [words("p", known(key) ? key : "publish.reason.unknown")] : [];
  return detail ? [...lines, el("p", { class: "hint", lang: "en" }, detail)] : lines;
}

export function remoteLink(href: string): HTMLElement {
  return text("a", "publish.open", { class: "button slim", href, target: "_blank", rel: "noreferrer" });
}

function copyLink({ url, sealed }: Copy): HTMLElement {
  return sealed ? text("a", "publish.download", { class: "button slim", href: url }) : remoteLink(url);
}

/** Queues videos, after a question if any is not public. Resolves to false if the user declines. */
export async function publish(to: Destination, videos: Video[], skipBoards = false): Promise<boolean> {
  const nonPublic = videos.some((video) => video.privacy.id !== privacy.public);
  if (nonPublic && !(await ask("publish.send", `publish.private.${to.kind}`, to))) return false;
  await changeCopies(to.id, { action: "publish", videos: videos.map((video) => video.uuid), nonPublic, skipBoards });
  return true;
}

export function ask(action: Key, question: Key, { name }: Destination): Promise<boolean> {
  return confirmed({ title: action, text: question, args: { name }, yes: action });
}

/** Returns a list item for a video at a destination. Its copy is undefined until the video is chosen. */
export function copyRow(
  to: Destination,
  uuid: string,
  title: Node,
  reload: () => Promise<void>,
): Kept<Copy | undefined> {
  const state = el("span");
  const reason = el("div", { role: "status" });
  const link = el("div");
  const result = outcome();
  const action = (name: "send" | "override" | "replace" | "remove" | "dismiss", run: () => Promise<unknown>) =>
    button(`publish.${name}`, `slim ${name}`, result, async () => {
      await run();
      await reload();
      node.focus(); // the button may be hidden now
    });
  let mayBeOnlyCopy = false;
  const change = async (name: "replace" | "remove") => {
    if (await ask(`publish.${name}`, mayBeOnlyCopy ? "publish.remove.only" : `publish.${name}.text`, to))
      await changeCopies(to.id, { action: name, videos: [uuid], nonPublic: true });
  };
  const send = action("send", async () => publish(to, [await getVideo(uuid)]));
  const override = action("override", async () => publish(to, [await getVideo(uuid)], true));
  const replace = action("replace", () => change("replace"));
  const remove = action("remove", () => change("remove"));
  const dismiss = action("dismiss", () => changeCopies(to.id, { action: "remove", videos: [uuid] }));
  const node: HTMLElement = el(
    "li",
    { class: "remote-copy", "data-uuid": uuid, tabindex: "-1" },
    el("div", { class: "head-row" }, title, state),
    reason,
    el("div", { class: "actions" }, link, send, override, replace, remove, dismiss),
    result,
  );

  function update(copy: Copy | undefined): void {
    const isAbsent = !copy || copy.state === "removed";
    const isActive = !isAbsent && copy.state !== "removing";
    const isOutdated = copy?.state === "outdated";
    const isMissed = copy?.state === "missed";
    const isUnmatched = copy?.reason === "unmatched";
    const isFreed = copy?.reason === "freed";
    mayBeOnlyCopy = isUnmatched || isFreed || copy?.reason === "only_copy";
    const why = copy && reasonOf(copy);
    state.replaceChildren(copy ? badge(copy) : "");
    refill(reason, [why?.reason, why?.detail], () => (why ? explanation(why) : []));
    refill(link, [copy?.url], () => (copy?.url ? [copyLink(copy)] : []));
    say(send, isAbsent ? "publish.send" : "publish.retry");
    send.hidden = !isAbsent && !(isActive && retriedReasons.includes(copy.reason));
    override.hidden = copy?.reason !== "board";
    replace.hidden = !isOutdated;
    remove.hidden = !(isActive || mayBeOnlyCopy) || isMissed;
    dismiss.hidden = !isMissed;
    const isVideoGone = isMissed || isUnmatched || isFreed || copy?.reason === "joined";
    if (isVideoGone && title instanceof HTMLAnchorElement) title.removeAttribute("href");
  }
  return { node, update };
}
