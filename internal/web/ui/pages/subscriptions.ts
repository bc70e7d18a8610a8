// What is new in the channels that one follows, and which these are.
import { failed, type Failure } from "../api/call.ts";
import { pathOf } from "../api/faces.ts";
import { getFeedToken, getNews, getSubscriptions, subscribe, unsubscribe, type Subscription } from "../api/subscriptions.ts";
import { cardOf, getAll, getOwner } from "../api/videos.ts";
import { button, outcome, words } from "../buttons.ts";
import { cards } from "../card.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { face } from "../face.ts";
import { showFailure } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { pageOf, showPager } from "../pager.ts";
import "../words/subscribe.ts";
import "../words/subscriptions.ts";
import { startMyPage, whileSeen } from "./common.ts";

const every = 15_000; // ms
const size = 24;

const me = await startMyPage();
const page = pageOf(location.search);
const showNews = cards(find("#news"));

async function look(): Promise<void> {
  try {
    const [news, followed] = await Promise.all([getNews({ start: (page - 1) * size, count: size }), getAll(getSubscriptions)]);
    find("#news-none").hidden = news.total > 0;
    showNews(news.data.map(cardOf));
    showPager(find("#pager"), page, size, news.total);
    refill(find("#channels"), followed, () => followed.map(row));
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

function row(c: Subscription): HTMLElement {
  const handle = c.isLocal ? c.name : `${c.name}@${c.host}`;
  const said = outcome();
  const leave = button("subscribe.end", "slim", said, async () => {
    await unsubscribe(handle);
    await look();
    find("#channels-heading").focus(); // the button is gone
  });
  leave.setAttribute("aria-describedby", `channel-${handle}`);
  // A channel of which nothing is here yet has its page elsewhere only.
  const link = el("a", { class: "row-name", id: `channel-${handle}`, href: c.ownerAccount ? `/c/${encodeURIComponent(handle)}` : c.url, rel: "noopener noreferrer" }, c.displayName);
  const facts = el("p", { class: "facts" }, !c.isLocal && el("span", {}, handle));
  if (c.shoal.state !== "accepted") facts.append(words("span", `subscriptions.${c.shoal.state}`, undefined, `badge ${c.shoal.state === "pending" ? "warn" : "bad"}`));
  return el("li", { class: "row", "data-handle": handle }, el("div", { class: "row-text" }, face({ ...c, avatar: pathOf(c.avatars) }), link, facts), el("div", { class: "actions" }, leave, said));
}

const adder = find<HTMLFormElement>("#subscribe-form");
onSubmit(adder, {
  send: async () => {
    await subscribe(field(adder, "uri").value.trim());
    adder.reset();
    await look();
  },
  done: "subscriptions.added",
  explain: (f: Failure) => {
    if (failed(f, 404)) return { key: "subscriptions.unknown" };
    return failed(f, 503) && !f.code ? { key: "subscriptions.away" } : undefined;
  },
});

/** The feed's address is a secret: it is asked for when somebody wants to see it. */
async function showFeed(another = false): Promise<void> {
  const [{ id }, token] = await Promise.all([getOwner("a", me.username), getFeedToken(another)]);
  const address = new URL(`/feeds/subscriptions.xml?accountId=${id}&token=${encodeURIComponent(token)}`, location.href).href;
  find("#feed").replaceChildren(copyField("subscriptions.feed.address", address));
}

const said = outcome();
find("#feed-renew").append(
  button("subscriptions.feed.renew", "", said, async () => {
    await showFeed(true);
    say(said, "subscriptions.feed.renewed");
    said.className = "outcome good";
  }),
  said,
);
const details = find<HTMLDetailsElement>("#feed-details");
details.addEventListener("toggle", () => {
  if (details.open && !find("#feed").hasChildNodes()) void showFeed().catch((e: unknown) => showFailure(find("#failure"), e));
});

document.addEventListener("shoal:language", () => void look());
whileSeen(every, look);
