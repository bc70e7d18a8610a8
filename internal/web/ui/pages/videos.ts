// My videos: lives and replays, to be found, watched and edited.
import { ignoreFailure } from "../api/call.ts";
import { getMe } from "../api/session.ts";
import { getTracks } from "../api/tracks.ts";
import { getMaking } from "../api/uploads.ts";
import { stateOf } from "../api/videos.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { showFailure } from "../failure.ts";
import { bytes, percent, say } from "../i18n.ts";
import { startBulkActions } from "../myvideos/actions.ts";
import { VideoFilter } from "../myvideos/filter.ts";
import { pageOf, showPager } from "../pager.ts";
import { markBadge } from "../review/mark.ts";
import { row } from "../row.ts";
import { timelineUrl } from "../timeline/url.ts";
import "../words/library.ts";
import "../words/my.ts";
import "../words/upload.ts";
import { startMyPage, whileSeen } from "./common.ts";

const size = 20;
/** ms between two looks at what is in the making. */
const every = 5000;

let me = await startMyPage();
const filter = new VideoFilter(() => {
  bulk.clear();
  void look();
});
const bulk = startBulkActions(filter, async () => {
  me = (await getMe().catch(ignoreFailure)) ?? me;
  showQuota();
  await look();
});
import("../publishing/list.ts").then((list) => list.startPublishing(bulk)).catch(reportOutage);

/** The videos on this page that are in the making. */
let making: string[] = [];

async function look(): Promise<void> {
  try {
    const { search } = location;
    const page = pageOf(search);
    const { total, data } = await filter.page({ start: (page - 1) * size, count: size });
    if (search !== location.search) return;
    find("#bulk").hidden = data.every((v) => v.isLive);
    const none = find("#videos-none");
    none.hidden = total > 0;
    say(none, filter.isActive ? "after.noMatch" : "videos.none");
    making = data.filter((v) => stateOf(v) === "making").map((v) => v.uuid);
    refill(find("#videos"), [data, document.documentElement.lang], () =>
      data.map((v) => {
        const there = stateOf(v) !== "making" && stateOf(v) !== "unmade" && !v.mediaMissing;
        const watch = there ? el("a", { class: "button", href: `/w/${v.uuid}` }) : undefined;
        if (watch) say(watch, "card.watch");
        const studio = v.isLive ? el("a", { class: "button", href: `/studio/${v.uuid}` }) : undefined;
        if (studio) say(studio, "nav.studio");
        const timeline = v.isLive ? el("a", { class: "button", href: timelineUrl(v.uuid) }) : undefined;
        if (timeline) say(timeline, "nav.timeline");
        const { node, update } = row(v, `/my/videos/${v.uuid}`, studio, timeline, watch);
        update(v);
        node.prepend(bulk.checkbox(v));
        find(".facts", node).append(...markBadge(v), ...filter.facts(v));
        if (stateOf(v) === "making") find(".badge", node).after(el("span", { class: "done" }));
        void import("../studio/ended.ts").then((m) => m.offerToContinue(find(".actions", node), v.uuid));
        return node;
      }),
    );
    showPager(find("#pager"), page, size, total);
    find("#library-link").hidden = (await getTracks({ count: 0, sort: "createdAt" })).total === 0;
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

/** Says how far they are, until all have ended. */
async function follow(): Promise<boolean> {
  let ended = false;
  for (const uuid of making) {
    const now = await getMaking(uuid).catch(reportOutage);
    ended ||= now?.stage === "made" || now?.stage === "failed";
    const place = document.querySelector(`[data-uuid="${uuid}"] .done`);
    if (place && now && now.percent > 0) place.textContent = percent(now.percent);
  }
  if (ended) await look();
  return making.length > 0;
}

function showQuota(): void {
  if (me.quota < 0) say(find("#quota"), "videos.used", { used: bytes(me.used) });
  else say(find("#quota"), "videos.used.of", { used: bytes(me.used), quota: bytes(me.quota) });
}

document.addEventListener("shoal:language", () => {
  showQuota();
  void look();
});
showQuota();
await look();
whileSeen(every, follow);
