// Following a channel: a button for who is logged in. Others learn how they can from where they have an account.
import { ignoreFailure } from "./api/call.ts";
import { getNode } from "./api/lives.ts";
import { knownSession, logInUrl } from "./api/session.ts";
import { followsAll, subscribe, unsubscribe } from "./api/subscriptions.ts";
import { button, outcome, words } from "./buttons.ts";
import { copyField } from "./clipboard.ts";
import { openDialog } from "./dialog.ts";
import { el, refill } from "./dom.ts";
import { say } from "./i18n.ts";
import { pageState } from "./state.ts";
import { offersAccount } from "./visitor.ts";
import "./words/subscribe.ts";

/**
 * Puts the button into a place, unless it is there.
 * @param name of whom one follows
 * @param channels their names, all of which one follows at once; that of another instance's has its host in it
 */
export function showSubscribe(place: HTMLElement, name: string, channels: string[]): void {
  const known = knownSession() !== undefined;
  refill(place, [name, channels, known], () => {
    if (channels.length === 0) return [];
    if (known) return toggle(name, channels);
    const slot = el("span", { hidden: true });
    void asker(name, channels).then((node) => (node ? slot.replaceWith(node) : slot.remove()));
    return [slot];
  });
}

function toggle(name: string, channels: string[]): Node[] {
  const said = outcome();
  let on = false;
  let pressed = false;
  const node = button("subscribe.begin", "slim strong", said, async () => {
    pressed = true;
    for (const c of channels) await (on ? unsubscribe(c) : subscribe(c));
    show(!on);
    say(said, on ? "subscribe.begun" : "subscribe.ended", { name });
    said.className = "outcome good";
  });
  node.id = "subscribe";
  const show = (now: boolean) => {
    on = now;
    say(node, on ? "subscribe.end" : "subscribe.begin");
    node.classList.toggle("strong", !on);
  };
  // Until the node has answered, a press follows: that does no harm to who does already, and the answer is an old one then.
  void followsAll(channels).then((now) => pressed || show(now), ignoreFailure);
  return [node, said];
}

let ownHost: Promise<string | undefined> | undefined;

/** Returns the button for a visitor, or undefined if they can neither register nor follow from the fediverse. */
async function asker(name: string, channels: string[]): Promise<HTMLElement | undefined> {
  ownHost ??= Promise.resolve(pageState().site ?? getNode()).then((node) => node.host, ignoreFailure);
  const [host, here] = await Promise.all([ownHost, offersAccount()]);
  const handles = channels.flatMap((c) => (c.includes("@") ? [c] : host ? [`${c}@${host}`] : []));
  if (!here && handles.length === 0) return undefined;
  const node = words("button", here ? "subscribe.begin" : "subscribe.follow", undefined, "button slim strong");
  node.type = "button";
  node.id = "subscribe";
  node.setAttribute("aria-haspopup", "dialog");
  node.addEventListener("click", () => {
    const enter = words("a", "session.login", undefined, "button strong");
    enter.href = logInUrl();
    openDialog(
      "subscribe-how",
      { key: here ? "subscribe.how" : "subscribe.follow.how", args: { name } },
      ...(here ? [words("p", "subscribe.here"), el("p", {}, enter)] : []),
      ...(handles.length > 0 ? [words("p", here ? "subscribe.elsewhere" : "subscribe.follow.text"), ...handles.map((h) => copyField("subscribe.name", h))] : []),
    );
  });
  return node;
}
