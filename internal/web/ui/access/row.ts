// One grant, as the Access page and the report of a block show it.
import { failed } from "../api/call.ts";
import { button, outcome, words } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { el } from "../dom.ts";
import { type Key, label, t } from "../i18n.ts";
import "../words/access.ts";
import { type Grant, revokeGrant } from "./api.ts";
import { kindKey } from "./kind.ts";

/** What revoking does, for the kinds that are not simply removed. */
const effects: Record<string, Key> = {
  "signing keys": "grants.effect.logOut",
  "stream key": "grants.effect.replace",
  "control link": "grants.effect.replace",
  "caption link": "grants.effect.replace",
  interpreter: "grants.effect.replace",
  presenter: "grants.effect.replace",
  feed: "grants.effect.replace",
  restream: "grants.effect.turnOff",
  webhook: "grants.effect.turnOff",
  "schedule URL": "grants.effect.turnOff",
  "source audio": "grants.effect.turnOff",
  "search index": "grants.effect.turnOff",
  video: "grants.effect.keepPrivate",
  "video password": "grants.effect.private",
  "publishing account": "grants.effect.disconnect",
  user: "grants.effect.block",
  administrator: "grants.effect.demote",
  moderator: "grants.effect.demote",
  password: "grants.effect.password",
};

const nameOf = (grant: Grant) => [grant.title, grant.label].filter(Boolean).join(" · ");

/** Names a grant with its kind, for buttons and questions. */
export function describe(grant: Grant): string {
  const name = nameOf(grant);
  return name ? `${t(kindKey(grant.kind))} (${name})` : t(kindKey(grant.kind));
}

/** Creates the row. It names the kind unless the list's heading does. */
export function grantRow(grant: Grant, showKind: boolean, actions: (said: HTMLElement) => Node[]): HTMLElement {
  const name = nameOf(grant);
  const said = outcome();
  const details = el(
    "div",
    {},
    (showKind || !name) && words("p", kindKey(grant.kind), {}, name ? "quiet-text" : "row-name"),
    !!name && el("p", { class: "row-name" }, name),
    grant.kind !== "video" &&
      words("p", grant.author ? "grants.author" : "grants.author.unknown", { name: grant.author }, "hint"),
    said,
  );
  return el(
    "li",
    { class: "grant", "data-kind": grant.kind },
    details,
    el("div", { class: "actions" }, ...actions(said)),
  );
}

/** Creates the button that asks, revokes the grant and then calls `done`. */
export function revokeButton(
  grant: Grant,
  said: HTMLElement,
  done: () => Promise<void> | void,
  revoke = revokeGrant,
): HTMLElement {
  const args = { name: describe(grant) };
  const node = button("grants.revoke", "slim danger", said, async () => {
    const text = effects[grant.kind] ?? "grants.effect.remove";
    if (!(await confirmed({ title: "grants.revoke.title", text, args, yes: "grants.revoke" }))) return;
    await revoke(grant).catch((error: unknown) => {
      // A key that was replaced meanwhile no longer works either.
      if (!failed(error, 404)) throw error;
    });
    await done();
  });
  label(node, "grants.revoke.label", args);
  return node;
}
