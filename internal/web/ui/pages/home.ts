// The home page: what is on in each room, the program, and the replays.
import { fallBackTo, ignoreFailure } from "../api/call.ts";
import { getUpcoming } from "../api/events.ts";
import { getLives, getNode, type Live, type NodeInfo } from "../api/lives.ts";
import { knownSession } from "../api/session.ts";
import { cardOf, getVideos, type List, type Video } from "../api/videos.ts";
import { cards } from "../card.ts";
import { el, find, refill } from "../dom.ts";
import { type Collection, getCollections, shelfSize, shelves } from "../event/collections.ts";
import { mergeStreams, summarizeEvent } from "../event/summary.ts";
import { face } from "../face.ts";
import { say, t } from "../i18n.ts";
import { byRoom, groupByState } from "../rooms/state.ts";
import { school } from "../school.ts";
import { Timetable } from "../talks/timetable.ts";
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
const upcomingSection = find("#upcoming");
const timetableSection = find("#timetable");
const timetable = new Timetable(timetableSection);
const moreReplays = find("#more-replays");
const loading = find("#loading");
const offline = find("#offline");

const [showNow, showReplays, showLater, showElsewhere] = [cards(find("#live-cards")), shelves(find("#replay-cards"), "h3"), cards(find("#later-cards")), cards(find("#elsewhere-cards"))] as const;

const showUpcoming = cards(find("#upcoming-cards"));

let waiting: Live[] = [];
let node: NodeInfo | undefined;
let lives: Live[] | undefined;
let archive: List<Collection> = { total: 0, data: [] };
let elsewhere: Video[] = [];
let looks = 0;
let on = "";

function show(): void {
  if (!lives) return;
  loading.hidden = true;
  showNode();
  const streams = mergeStreams(waiting, lives);
  const replays = archive.data.flatMap(({ videos }) => videos);
  if (ownHero) find("#dates").textContent = summarizeEvent(streams).dates;
  const { onAir, upcoming, ended } = groupByState(streams);
  const rooms = streams.filter((l) => l.lineup).sort(byRoom);
  const hasTalks = replays.some((v) => v.talk);
  const channels = new Set([...streams, ...replays].map((v) => v.channel?.name));
  find("#main").classList.toggle("one-channel", channels.size === 1);
  nowSection.hidden = onAir.length === 0;
  upcomingSection.hidden = upcoming.length === 0;
  laterSection.hidden = ended.length === 0;
  noneSection.hidden = onAir.length > 0 || (upcoming.length + replays.length > 0 && node?.setUp !== false);
  replaySection.hidden = replays.length === 0;
  moreReplays.hidden = archive.total <= 1 && (archive.data[0]?.total ?? 0) <= replays.length;
  elsewhereSection.hidden = elsewhere.length === 0;
  say(find("#replays-heading"), replays.every((v) => v.talk) ? "home.talks" : "home.replays");
  find("#upcoming-cards").classList.toggle("small", onAir.length > 0 || hasTalks);
  placeReplays(hasTalks && onAir.length === 0 && !upcoming.some((l) => l.scheduledAt));
  showNone(ended.length > 0);
  showNow(onAir);
  showUpcoming(upcoming);
  showReplays(archive.data);
  showLater(ended);
  showElsewhere(elsewhere.map(cardOf));
  timetable.show(rooms, archive.data.map(({ total, last }) => `${total} ${last}`).join());
}

/** After an event its talks lead the page, even if a spare room was never used. */
function placeReplays(first: boolean): void {
  const next = first ? upcomingSection : elsewhereSection;
  if (replaySection.nextElementSibling !== next) next.before(replaySection);
}

/** What this instance says of itself, where somebody has told it. */
function showNode(): void {
  find("#to-tour").hidden = !node?.encoder;
  if (node?.encoder) refill(find("#to-tour"), true, () => [el("a", { href: "/demo", "data-t": "home.tour" }, t("home.tour"))]);
  if (node && ownHero) {
    // The node has written the name and the tagline into the page.
    if (node.avatar && !ownHero.querySelector(".face, .logo")) ownHero.prepend(face({ name: node.name, avatar: node.avatar }));
    return;
  }
  if (!node?.avatar) return;
  const { name, avatar } = node;
  refill(find("#node-name"), [name, avatar], () => [face({ name, avatar }), document.createTextNode(name)]);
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
  say(find("#none-text"), session && !waiting ? "home.none.mine" : "home.none.waiting");
  say(link, "home.none.create");
  link.href = "/studio";
  link.hidden = !session;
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
  const remote = (isLive: boolean) =>
    getVideos({ start: 0, count: latest, isLive, isLocal: false, sort: "-publishedAt", nsfw: false }).catch(ignoreFailure);
  const [upcoming, lives, videos] = await Promise.all([
    getUpcoming().catch(fallBackTo(waiting)),
    node?.host ? remote(true) : undefined,
    node?.host ? remote(false) : undefined,
    loadReplays().catch(ignoreFailure), // the previous ones stay
  ]);
  waiting = upcoming;
  if (lives && videos) elsewhere = [...lives.data, ...videos.data].slice(0, latest);
}

async function loadReplays(): Promise<void> {
  archive = await getCollections({ count: latest / shelfSize, videoCount: latest });
}

startPage();
if (!ownHero) find(".hero").append(school("shoal"));
document.addEventListener("shoal:session", show);
document.addEventListener("shoal:language", show);
whileSeen(every, look);
