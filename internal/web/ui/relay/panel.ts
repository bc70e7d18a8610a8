// The Relays panel: each relay's state, and inviting and revoking them.
import { summarize } from "../admin/summary.ts";
import { getRelays, type InvitedRelay, inviteRelay, revokeRelay } from "../api/relays.ts";
import { copyField } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { button, worded } from "../controls.ts";
import { el, find } from "../dom.ts";
import { explain, showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { bitRate, bytes, type Key, number, say, t, time } from "../i18n.ts";
import { type Kept, keyed } from "../keyed.ts";
import { panel } from "../parts/panel.ts";
import "../words/nodes.ts";
import { portFigures, showFigures, showReachability } from "./parts.ts";

function figuresOf({ connection: c }: InvitedRelay): [Key, string][] {
  if (!c) return [];
  return [
    ["relay.viewers.remote", number(c.remoteViewers)],
    ["relay.viewers.local", number(c.localViewers)],
    ["relays.sent", bytes(c.sentBytes)],
    ["relays.received", bytes(c.receivedBytes)],
    ["relay.limit", bitRate(c.uploadLimit)],
    ["nodes.link.rtt", t("nodes.link.ms", { n: number(c.rtt * 1000) })],
    ["relays.address", c.address],
    ...portFigures(c),
    ["relay.version", c.version],
  ];
}

function relayRow({ id, name }: InvitedRelay, revoke: () => void): Kept<InvitedRelay> {
  const state = el("p", { class: "facts" });
  const problem = el("p", { class: "outcome bad" });
  const reach = el("p");
  const cpu = worded("p", "relay.cpu");
  const figures = el("dl", { class: "figures link-figures" });
  const action = el(
    "button",
    { type: "button", class: "button slim danger" },
    worded("span", "relays.revoke"),
    el("span", { class: "unseen" }, ` ${name}`),
  );
  action.addEventListener("click", revoke);
  const text = el(
    "div",
    { class: "row-text" },
    el("span", { class: "row-name" }, name),
    state,
    reach,
    cpu,
    problem,
    figures,
  );
  return {
    node: el("li", { class: "row", "data-relay": id }, text, el("div", { class: "actions" }, action)),
    update: (relay) => {
      if (relay.connection) say(state, "relays.online", { time: time(new Date(relay.connection.since)) });
      else say(state, "relays.offline");
      reach.hidden = !relay.connection;
      if (relay.connection) showReachability(reach, relay.connection);
      cpu.hidden = !relay.connection?.cpuLimited;
      problem.hidden = !relay.problem;
      say(problem, "relays.problem", { reason: relay.problem ?? "" });
      showFigures(figures, figuresOf(relay));
    },
  };
}

/** Inserts the section before another one, and returns a function that refreshes it. */
export function mountRelays(next: HTMLElement): () => Promise<void> {
  const obstacle = el("p", { id: "relays-obstacle", hidden: true });
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const name = el("input", { id: "relays-name", name: "name", maxlength: "60", required: true });
  const form = el(
    "form",
    { id: "relays-form", class: "form", autocomplete: "off" },
    el("div", { class: "form-row" }, worded("label", "relays.name", { for: name.id }), name),
    el("div", { class: "form-actions" }, button("relays.invite", "relays-invite", "submit")),
  );
  const invitation = el("div", { id: "relays-invitation", class: "fields token", hidden: true });
  const outcome = el("p", { class: "outcome", role: "status" });
  const list = el("ul", { id: "relays-list", class: "rows" });
  const parts = [worded("p", "relays.hint", { class: "hint" }), obstacle, failure, form, invitation];
  const { element } = panel("relays", "relays.heading", ...parts, outcome, list);
  const heading = find("summary", element);
  heading.id = "relays-heading";
  next.before(element);

  const show = keyed<InvitedRelay>(
    list,
    (relay) => relay.id,
    (relay) => relayRow(relay, () => void revoke(relay)),
  );
  let shownInvitation = "";

  async function refresh(): Promise<void> {
    try {
      const status = await getRelays();
      form.hidden = status.obstacle === "standalone";
      obstacle.hidden = !status.obstacle || (!form.hidden && status.relays.length === 0);
      obstacle.className = form.hidden ? "hint" : "notice"; // a standalone server has no relays to warn about
      if (status.obstacle) say(obstacle, `relays.obstacle.${status.obstacle}`);
      show(status.relays);
      const total = status.relays.length;
      const online = status.relays.filter((relay) => relay.connection).length;
      summarize("#relays", () => [total > 0 && t("summary.online", { n: number(online), total: number(total) })]);
      showFailure(failure, undefined);
    } catch (e) {
      showFailure(failure, e);
    }
  }

  async function revoke(relay: InvitedRelay): Promise<void> {
    const args = { name: relay.name };
    if (!(await confirmed({ title: "relays.revoke.title", text: "relays.revoke.text", yes: "relays.revoke", args })))
      return;
    try {
      await revokeRelay(relay.id);
      outcome.className = "outcome good";
      say(outcome, "relays.revoked");
      if (relay.id === shownInvitation) invitation.hidden = true;
      heading.focus();
    } catch (e) {
      const { key, args } = explain(e);
      outcome.className = "outcome bad";
      say(outcome, key, args);
    }
    await refresh();
  }

  onSubmit(form, {
    done: "relays.invited",
    send: async () => {
      const created = await inviteRelay(name.value.trim());
      const warning = el("p", { class: "hint" });
      say(warning, "relays.secret", { addresses: created.addresses.join(", ") });
      invitation.replaceChildren(warning, copyField("relay.invitation", created.invitation));
      invitation.hidden = false;
      shownInvitation = created.id;
      name.value = "";
      await refresh();
    },
  });
  return refresh;
}
