// The home page: what is live, what was, what waits, and how to send a stream where the node tells it.
import { rtmpServer, watchUrl } from "../address.ts";
import { getUpcoming } from "../api/events.ts";
import { getLives, getNode, type Live, type NodeInfo } from "../api/lives.ts";
import { knownSession } from "../api/session.ts";
import { cardOf, getVideos, type Video } from "../api/videos.ts";
import { cards } from "../card.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { face } from "../face.ts";
import { hush, say } from "../i18n.ts";
import { school } from "../school.ts";
import "../words/home.ts";
import { startPage, whileSeen } from "./common.ts";

const every = 3000; // ms between two looks
const latest = 12; // replays
const replaysEvery = 10; // looks: they change seldom

const ownHero = document.querySelector(".hero.own");
const nowSection = find("#live");
const replaySection = find("#replays");
const laterSection = find("#later");
const elsewhereSection = find("#elsewhere");
const noneSection = find("#none");
const encoderSection = find("#encoder");
const loading = find("#loading");
const offline = find("#offline");

const [showNow, showReplays, showLater, showElsewhere] = [cards(find("#live-cards")), cards(find("#replay-cards")), cards(find("#later-cards")), cards(find("#elsewhere-cards"))] as const;

const showUpcoming = cards(find("#upcoming-cards"));

let waiting: Live[] = [];
let node: NodeInfo | undefined;
let lives: Live[] | undefined;
let replays: Video[] = [];
let elsewhere: Video[] = [];
let looks = 0;
let on = "";

function show(): void {
  if (!lives) return;
  loading.hidden = true;
  showNode();
  const isOn = (l: Live) => l.state === "live" || l.state === "interrupted";
  const now = lives.filter(isOn);
  // Streams from the configuration file have their own section, unless they are scheduled.
  const later = lives.filter((l) => !isOn(l) && !l.scheduledAt);
  const upcoming = waiting.filter((w) => ![...now, ...later].some((l) => l.uuid === w.uuid));
  find("#upcoming").hidden = upcoming.length === 0;
  showUpcoming(upcoming);
  nowSection.hidden = now.length === 0;
  laterSection.hidden = later.length === 0;
  noneSection.hidden = now.length > 0;
  replaySection.hidden = replays.length === 0;
  showNone(later.length + upcoming.length > 0);
  elsewhereSection.hidden = elsewhere.length === 0;
  showNow(now);
  showReplays(replays.map(cardOf));
  showLater(later);
  showElsewhere(elsewhere.map(cardOf));
  showEncoder();
}

/** What this instance says of itself, where somebody has told it. */
function showNode(): void {
  if (node && ownHero) {
    // The node has written the name and the tagline into the page.
    if (node.avatar && !ownHero.querySelector(".face")) ownHero.prepend(face({ name: node.name, avatar: node.avatar }));
    return;
  }
  if (!node?.short) return;
  const { name, avatar = "" } = node;
  refill(find("#node-name"), [name, avatar], () => [...(avatar ? [face({ name, avatar })] : []), document.createTextNode(name)]);
  hush(find("#intro"));
  find("#intro").textContent = node.short;
}

/** Nothing is live: what to do. */
function showNone(waiting: boolean): void {
  const session = knownSession();
  const link = find<HTMLAnchorElement>("#none-do");
  if (node && node.setUp === false) {
    say(find("#none-text"), "home.none.new");
    say(link, session ? "home.none.setUp" : "home.none.root");
    link.href = session ? "/setup" : "/login?next=/setup";
    link.hidden = false;
    return;
  }
  say(find("#none-text"), waiting ? "home.none.waiting" : session ? "home.none.mine" : "home.none.empty");
  say(link, session ? "home.none.create" : "home.none.login");
  link.href = session ? "/studio" : "/login?next=/studio";
  link.hidden = waiting && !session;
}

function showEncoder(): void {
  const { rtmpPort } = node ?? {};
  const encoder = node?.encoder ?? [];
  encoderSection.hidden = encoder.length === 0 || !rtmpPort;
  if (!rtmpPort) return;
  const server = rtmpServer(new URL(location.href), rtmpPort);
  refill(find("#encoder-list"), [server, encoder, lives?.map((l) => l.name), node?.hosts], () =>
    encoder.map(({ live, key }) => {
      const name = lives?.find((l) => l.uuid === live)?.name ?? "";
      const command = `ffmpeg -re -i video.mp4 -c:v libx264 -pix_fmt yuv420p -preset veryfast -tune zerolatency -g 50 -c:a aac -rw_timeout 5000000 -f flv ${server}/${key}`;
      const fields = el(
        "div",
        { class: "fields" },
        el("h3", {}, name),
        copyField("encoder.server", server),
        copyField("encoder.key", key),
        copyField("encoder.command", command),
      );
      const row = el("li", { class: "encoder" }, fields);
      const url = watchUrl(new URL(location.href), live, node);
      if (url) void addCode(row, url);
      return row;
    }),
  );
}

async function addCode(row: HTMLElement, url: string): Promise<void> {
  const { qrCode } = await import("../qr.ts");
  const caption = el("figcaption");
  say(caption, "encoder.phone");
  row.append(el("figure", { class: "code" }, qrCode(url), caption));
}

async function look(): Promise<void> {
  try {
    [lives, node] = await Promise.all([getLives(), node ?? getNode()]);
    // A live that went or came may have left a replay.
    const present = lives.map((l) => l.uuid + l.state).join();
    if (looks++ % replaysEvery === 0 || present !== on) await lookReplays();
    on = present;
  } catch {
    offline.hidden = false;
    loading.hidden = true;
    return;
  }
  offline.hidden = true;
  show();
}

/** Asks for our replays, and for what other instances have: lives first, and nothing sensitive, for nobody here has chosen it. */
async function lookReplays(): Promise<void> {
  const newest = (isLocal: boolean, isLive: boolean) =>
    getVideos({ start: 0, count: latest, isLive, isLocal, sort: "-publishedAt", ...(isLocal ? {} : { nsfw: false }) }).catch(() => undefined);
  const [ours, lives, videos, upcoming] = await Promise.all([newest(true, false), newest(false, true), newest(false, false), getUpcoming().catch(() => waiting)]);
  waiting = upcoming;
  if (ours) replays = ours.data; // else those that were
  if (lives && videos) elsewhere = [...lives.data, ...videos.data].slice(0, latest);
}

startPage();
if (!ownHero) find(".hero").append(school("shoal"));
document.addEventListener("shoal:session", show);
document.addEventListener("shoal:language", show);
whileSeen(every, look);
