// Other sites: who follows this one, and whom it follows.
import { summarize } from "./summary.ts";
import { settingsForm } from "./settings.ts";
import { Failure } from "../api/call.ts";
import {
  acceptFollower,
  follow,
  getFederation,
  getFollowers,
  getFollowing,
  help,
  rejectFollower,
  removeFollower,
  retryDeliveries,
  unfollow,
  type Follow,
  type FollowActor,
  type Inbox,
} from "../api/federation.ts";
import { copyField } from "../clipboard.ts";
import { translateCause } from "../cause.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { explain, showFailure } from "../failure.ts";
import { entries, field, onSubmit } from "../form.ts";
import { day, language, number, plural, say, time, type Key, t } from "../i18n.ts";
import { keyed } from "../keyed.ts";
import { mirrorsForm } from "../mirrors.ts";
import "../words/federation.ts";
import { whileSeen } from "../pages/common.ts";

const every = 10_000; // ms
const step = 50; // rows that a press on "Show more" adds
const most = 100; // that the node gives at once

/** The instance's own actor, as every PeerTube calls it. */
const instance = "peertube";

let inboxes = new Map<string, Inbox>();

interface Action {
  words: Key;
  kind?: string;
  /** Asked before. */
  ask?: { title: Key; text: Key };
  /** Whether it makes sense now. */
  fits?: (f: Follow) => boolean;
  act: (handle: string) => Promise<void>;
  done: Key;
}

/** A list of follows, by the name that its elements' ids begin with. */
class Follows {
  private wanted = step;
  private readonly said: HTMLElement;
  private readonly more: HTMLElement;
  private readonly show: (all: Follow[]) => void;

  constructor(
    private readonly name: "followers" | "following",
    private readonly get: typeof getFollowers,
    private readonly there: (f: Follow) => FollowActor,
    private readonly states: Record<Follow["state"], Key>,
    private readonly actions: Action[],
  ) {
    this.said = find(`#${name}-said`);
    this.more = find(`#${name}-more`);
    this.more.addEventListener("click", () => {
      this.wanted += step;
      void look();
    });
    this.show = keyed<Follow>(find(`#${name}`), (f) => String(f.id), (f) => this.row(f));
  }

  /** Brings the list up to date. Those that wait for an answer stand first. */
  async look(): Promise<void> {
    const waiting = await this.get({ start: 0, count: most, state: "pending" });
    const all: Follow[] = [];
    let total = 0;
    do {
      const page = await this.get({ start: all.length, count: Math.min(most, this.wanted - all.length) });
      total = page.total;
      all.push(...page.data);
      if (page.data.length === 0) break;
    } while (all.length < Math.min(total, this.wanted));
    find(`#${this.name}-none`).hidden = total > 0;
    this.more.hidden = all.length >= total;
    summarize(`#${this.name}`, () => [
      t("summary.total", { n: number(total) }),
      waiting.total > 0 && t("summary.waiting", { n: number(waiting.total) }),
    ]);
    const first = new Set(waiting.data.map((f) => f.id));
    this.show([...waiting.data, ...all.filter((f) => !first.has(f.id))]);
  }

  private row(first: Follow) {
    let now = first;
    const who = this.there(first);
    const handle = `${who.name}@${who.host}`;
    const name = who.name === instance ? who.host : handle;
    const facts = el("p", { class: "facts" });
    const trouble = el("p", { class: "outcome bad" });
    const buttons = this.actions.map((a) => {
      const node = el("button", { type: "button", class: `button slim ${a.kind ?? ""}`, "data-action": a.words.split(".").at(-1) });
      const words = el("span");
      say(words, a.words);
      node.append(words, el("span", { class: "unseen" }, ` ${name}`));
      node.addEventListener("click", () => void this.act(a, name, handle));
      return node;
    });
    const node = el(
      "li",
      { class: "row", "data-handle": handle },
      el("div", { class: "row-text" }, el("a", { class: "row-name", href: who.url, rel: "noopener noreferrer" }, name), facts, trouble),
      el("div", { class: "actions" }, ...buttons),
    );
    return {
      node,
      update: (f: Follow) => {
        now = f;
        const focused = buttons.find((b) => b === document.activeElement);
        this.actions.forEach((a, i) => {
          buttons[i]!.hidden = !(a.fits?.(now) ?? true);
        });
        if (focused?.hidden) buttons.find((b) => !b.hidden)?.focus();
        refill(facts, [f.state, f.following.name, f.following.hostRedundancyAllowed, language()], () => this.facts(f));
        const inbox = inboxes.get(who.host);
        trouble.hidden = !inbox;
        if (inbox) {
          const since = inbox.since ? time(new Date(inbox.since)) : "–";
          say(trouble, plural("federation.trouble", inbox.failures), { since, n: number(inbox.failures), error: translateCause(inbox.error) });
        }
      },
    };
  }

  private facts(f: Follow): Node[] {
    const state = el("span", { class: `badge ${{ accepted: "good", pending: "warn", rejected: "bad" }[f.state]}` });
    say(state, this.states[f.state]);
    const since = el("span");
    say(since, "federation.since", { date: day(new Date(f.createdAt)) });
    if (f.following.name === instance && f.following.hostRedundancyAllowed) {
      const helps = el("span", { class: "badge good" });
      say(helps, "federation.helps");
      return [state, helps, since];
    }
    if (this.name === "following" || f.following.name === instance) return [state, since];
    const whom = el("span");
    say(whom, "federation.whom", { name: f.following.name });
    return [state, whom, since];
  }

  private async act({ words, ask, act, done }: Action, name: string, handle: string): Promise<void> {
    if (ask && !(await confirmed({ ...ask, yes: words, args: { name } }))) return;
    try {
      await act(handle);
      this.said.className = "outcome good";
      say(this.said, done, { name });
      await look();
      if (document.activeElement === document.body) find(`#${this.name}-heading`).focus(); // its row is gone
    } catch (e) {
      const { key, args } = explain(e);
      this.said.className = "outcome bad";
      say(this.said, key, args);
    }
  }
}

const hostOf = (handle: string) => handle.slice(handle.indexOf("@") + 1);

const lists = [
  new Follows(
    "followers",
    getFollowers,
    (f) => f.follower,
    { pending: "federation.waits", accepted: "federation.follows", rejected: "federation.rejected" },
    [
      { words: "federation.accept", kind: "strong", fits: (f) => f.state !== "accepted", act: acceptFollower, done: "federation.accepted" },
      {
        words: "federation.reject",
        ask: { title: "federation.reject.title", text: "federation.reject.text" },
        fits: (f) => f.state !== "rejected",
        act: rejectFollower,
        done: "federation.reject.done",
      },
      { words: "federation.remove", kind: "danger", ask: { title: "federation.remove.title", text: "federation.remove.text" }, act: removeFollower, done: "federation.removed" },
    ],
  ),
  new Follows(
    "following",
    getFollowing,
    (f) => f.following,
    { pending: "federation.asked", accepted: "federation.followed", rejected: "federation.refused" },
    [
      { words: "federation.help", fits: (f) => f.state === "accepted" && f.following.name === instance && !f.following.hostRedundancyAllowed, act: (h) => help(hostOf(h), true), done: "federation.helped" },
      { words: "federation.leave", fits: (f) => f.following.name === instance && f.following.hostRedundancyAllowed, act: (h) => help(hostOf(h), false), done: "federation.left" },
      { words: "federation.unfollow", kind: "danger", ask: { title: "federation.unfollow.title", text: "federation.unfollow.text" }, act: unfollow, done: "federation.unfollowed" },
    ],
  ),
];

async function look(): Promise<void> {
  try {
    const now = await getFederation();
    find("#off").hidden = now.on;
    find("#on").hidden = !now.on;
    const trouble = find("#stranded");
    trouble.hidden = !now.trouble;
    trouble.textContent = now.trouble;
    if (now.on) {
      refill(find("#host"), now.host, () => [copyField("federation.host", now.host)]);
      inboxes = new Map(now.inboxes.map((i) => [i.host, i]));
      const retry = find("#retry-form");
      if (inboxes.size === 0 && retry.contains(document.activeElement)) find("#followers-heading").focus();
      retry.hidden = inboxes.size === 0;
      await Promise.all(lists.map((l) => l.look()));
    }
    showFailure(find("#federation-failure"), undefined);
  } catch (e) {
    showFailure(find("#federation-failure"), e, () => void look());
  }
}

const form = find<HTMLFormElement>("#follow-form");
onSubmit(form, {
  // One by one: what is refused stays in the field, with the reasons.
  send: async () => {
    const hosts = field<HTMLTextAreaElement>(form, "hosts");
    const left = entries(hosts.value, /[\s,;]+/);
    const refused: string[] = [];
    const reasons: Failure[] = [];
    try {
      while (left.length > 0) {
        try {
          await follow(left[0]!);
        } catch (e) {
          if (!(e instanceof Failure) || e.status !== 400) throw e;
          refused.push(left[0]!);
          reasons.push(e);
        }
        left.shift();
      }
    } finally {
      hosts.value = [...refused, ...left].join("\n");
      await look();
    }
    if (reasons.length > 0) throw new Failure(400, reasons.map((r) => r.detail).join(" "), reasons[0]!.code, 0);
  },
  done: "federation.follow.done",
});

onSubmit(find<HTMLFormElement>("#retry-form"), { send: retryDeliveries, done: "federation.retrying" });

settingsForm("#rules-form", (s) => s.follows, { approve: null, back: null }, ({ approve, back }) => [
  t(approve ? "reach.followers.approved" : "reach.followers.open"),
  back && t("federation.rules.back"),
]);

mirrorsForm(find("#mirrors-form"));

document.addEventListener("shoal:language", () => void look());
whileSeen(every, look);
