// What every page does: its language and the switch for it, who is logged in and the way out.
import { failed, ignoreFailure } from "../api/call.ts";
import { getMe, knownSession, logInUrl, logOut, role, type Known, type Me } from "../api/session.ts";
import { bell } from "../bell.ts";
import { el, find } from "../dom.ts";
import { seconds } from "../duration.ts";
import { face } from "../face.ts";
import { reportOutage, reportUncaughtFailures } from "../failure-notice.ts";
import { goLogIn, showFailure } from "../failure.ts";
import { chooseLanguage, language, languages, say, startLanguage, t, type Key } from "../i18n.ts";
import { helpLink } from "../manual/link.ts";
import "../words/site.ts";

/** Starts a page for everybody. */
export function startPage(): void {
  document.addEventListener("shoal:language", () => {
    // Translating the title has removed the instance's name.
    if (document.querySelector("title[data-t]") && document.querySelector(".brand.own")) nameTab(document.title.split(" · ")[0] ?? "");
  });
  startLanguage();
  const choice = document.querySelector<HTMLSelectElement>("#language");
  if (!choice) return; // an embedded player has none
  reportUncaughtFailures();
  // A narrow screen has room for "FR" only.
  const narrow = matchMedia("(max-width: 26rem)");
  const notice = el("span", { id: "translation-notice" });
  document.querySelector("footer.bottom")?.append(notice);
  const show = () => {
    choice.replaceChildren(...[...languages].map(([code, { name }]) => el("option", { value: code, lang: code }, narrow.matches ? code.toUpperCase() : name)));
    choice.value = language();
    notice.textContent = languages.get(language())?.notice ?? "";
  };
  show();
  narrow.addEventListener("change", show); // a phone was turned
  document.addEventListener("shoal:language", show);
  choice.addEventListener("change", () => void chooseLanguage(choice.value).then(show));
  find("#language-choice").hidden = false;
  startSession();
  markTabs();
}

/** Marks where one is, and brings it into sight: a narrow screen does not show all tabs. */
function markTabs(): void {
  for (const link of document.querySelectorAll<HTMLAnchorElement>(".tabs a, .sections a")) {
    const here = link.pathname === location.pathname;
    const below = location.pathname.startsWith(`${link.dataset["area"] ?? link.pathname}/`);
    if (!here && !below) continue;
    link.setAttribute("aria-current", here ? "page" : "true");
    link.closest(".tabs")?.scrollTo({ left: link.offsetLeft - 40 });
  }
}

/** Starts a page for those who are logged in; who is not goes to log in, and comes back. */
export async function startMyPage(allowed: (me: Me) => boolean = () => true): Promise<Me> {
  startPage();
  document.querySelector(".top-end")?.prepend(helpLink(location.pathname, "button slim page-help"));
  const place = find("#failure");
  for (;;) {
    try {
      const me = await getMe();
      if (!me) {
        goLogIn();
        return new Promise(() => undefined); // the browser is leaving
      }
      if (!allowed(me)) {
        say(find("#forbidden"), "site.forbidden", { name: me.username });
        find("#forbidden").hidden = false;
        return new Promise(() => undefined);
      }
      for (const link of document.querySelectorAll<HTMLElement>(".tabs .admin-only")) link.hidden = me.role !== role.admin;
      // The account menu leads to the sections that have no content.
      for (const tab of document.querySelectorAll<HTMLElement>(".tabs li[data-section]")) {
        tab.hidden = !me.sections?.includes(tab.dataset["section"] ?? "") && !tab.querySelector("[aria-current]");
      }
      for (const link of document.querySelectorAll<HTMLElement>(".appliance-only")) link.hidden = !me.appliance && !me.updateCheck;
      if (me.stations) document.querySelector(".station-only")?.closest(".tabs")?.classList.add("with-station");
      markTabs();
      find("#content").hidden = false;
      const cutOff = document.querySelector<HTMLElement>("#cut-off");
      if (cutOff && me.queuesChanges) say(cutOff, "site.noUplink");
      if (me.noQuorum) showCutOff();
      if (me.reviewPending) showReviewPending(me);
      const time = me.unsynchronizedTime;
      if (time) import("../board/clock.ts").then((clock) => clock.offerClock(new Date(time)), reportOutage);
      return me;
    } catch (e) {
      await new Promise<void>((again) => showFailure(place, e, again));
      showFailure(place, undefined);
    }
  }
}

/** Says that parts of a restored backup wait for review, except on the pages that list them. */
function showReviewPending(me: Me): void {
  const notice = document.querySelector<HTMLElement>("#review-pending");
  if (!notice || document.querySelector("#review, #problem-actions")) return;
  notice.hidden = false;
  find("a", notice).hidden = !isAdmin(me);
}

/** Says that the node is cut off from its cluster, until it has quorum again. */
export function showCutOff(): void {
  const notice = document.querySelector<HTMLElement>("#cut-off");
  if (!notice?.hidden) return;
  notice.hidden = false;
  whileSeen(5000, async () => {
    const me = await getMe().catch(ignoreFailure);
    if (me && !me.noQuorum) notice.hidden = true;
    return !notice.hidden;
  });
}

export const isAdmin = (me: Me): boolean => me.role === role.admin;

/** The part of the header that says who is logged in. It asks the node only if somebody is. */
function startSession(): void {
  const place = find("#session");
  let shown: string | undefined;
  const show = () => {
    const known = knownSession();
    const now = known ? JSON.stringify(known) : "";
    if (now === shown) return; // somebody may be in the menu already
    shown = now;
    place.replaceChildren(known ? menu(known) : logInLink());
  };
  document.addEventListener("shoal:session", show);
  show();
  startBell(place);
  const mine = document.querySelector("#content") !== null; // such a page asks by itself
  if (knownSession() && !mine) void getMe().catch(ignoreFailure); // what is remembered stays until the node answers
}

/** How often it is looked for new notifications, in ms. */
const noticesEvery = 180_000;

/** Shows the bell to who is logged in. It asks when the node has said that they are. */
function startBell(before: HTMLElement): void {
  const { node, look } = bell();
  let asking = false;
  const show = () => {
    if (knownSession()) before.before(node);
    else node.remove();
  };
  show();
  document.addEventListener("shoal:session", () => {
    show();
    if (asking || !knownSession()) return;
    asking = true;
    whileSeen(noticesEvery, async () => {
      if (knownSession()) await look();
    });
  });
}

function logInLink(): HTMLElement {
  const link = el("a", { class: "button slim", id: "log-in", href: location.pathname === "/" || location.pathname === "/login" ? "/login" : logInUrl() });
  say(link, "session.login");
  return link;
}

function menu({ name, role: as, account = name, avatar, station }: Known): HTMLElement {
  const entry = (href: string, words: Key) => {
    const link = el("a", { href });
    say(link, words);
    return el("li", {}, link);
  };
  const out = el("button", { type: "button", id: "log-out" });
  say(out, "session.logout");
  const said = el("p", { role: "status", class: "outcome bad" });
  out.addEventListener("click", async () => {
    try {
      await logOut();
    } catch (e) {
      if (!failed(e, 401)) {
        say(said, "failure.offline");
        return;
      }
    }
    location.assign("/");
  });
  const hint = el("span", { class: "unseen" });
  say(hint, "session.menu");
  const summary = el("summary", { class: "button slim", id: "user-menu" }, face({ name: account, displayName: name, avatar }), el("span", { class: "user-name" }, name), hint);
  const list = el(
    "ul",
    {},
    station && entry("/station/on-air", "nav.onAir"),
    entry("/studio", "nav.studio"),
    entry("/my/videos", "nav.videos"),
    entry("/my/crew", "nav.crew"),
    entry("/my/subscriptions", "nav.subscriptions"),
    entry("/my/playlists", "nav.playlists"),
    entry("/my/account", "nav.account"),
    as !== role.user && entry("/moderation/reports", "nav.moderation"),
    as === role.admin && entry("/admin", "nav.admin"),
    el("li", {}, helpLink(location.pathname, "")),
    el("li", {}, out, said),
  );
  const root = el("details", { class: "menu" }, summary, list);
  summary.addEventListener("click", () => {
    const tabs = [...document.querySelectorAll<HTMLElement>(".tabs a")].filter((tab) => tab.offsetParent);
    for (const item of list.querySelectorAll("li")) item.hidden = tabs.some((tab) => tab.textContent === item.textContent);
  });
  document.addEventListener("click", (e) => {
    if (e.target instanceof Node && !root.contains(e.target)) root.open = false;
  });
  root.addEventListener("keydown", (e) => {
    if (e.key !== "Escape" || !root.open) return;
    root.open = false;
    summary.focus();
  });
  return root;
}

/** Names the page in the browser's tab by what it shows. */
export function nameTab(name: string): void {
  // As the node has written it for those who run no script, where it has.
  const site = document.querySelector<HTMLMetaElement>('meta[property="og:site_name"]')?.content;
  document.title = `${name} · ${site ?? t("site.name")}`;
}

/** A moment that the address names, in s; 0 if it names none. */
export function moment(name: string): number {
  return seconds(new URLSearchParams(location.search).get(name) ?? "") ?? 0;
}

/** The part of the address at a place: 2 is "x" in /w/x. */
export function part(n: number): string {
  const raw = location.pathname.split("/")[n] ?? "";
  try {
    return decodeURIComponent(raw);
  } catch {
    return raw;
  }
}

/** Calls again and again, while somebody sees the page, until false comes. A failure is reported, and the calls go on. The pause is in ms, and varied: not all pages ask at once. */
export function whileSeen(every: number, look: () => Promise<boolean | void>): void {
  const turn = async () => {
    if ((await look().catch(reportOutage)) === false) return;
    setTimeout(next, every * (0.85 + 0.3 * Math.random()));
  };
  const next = () => {
    if (document.visibilityState === "visible") void turn();
    else document.addEventListener("visibilitychange", next, { once: true });
  };
  next();
}
