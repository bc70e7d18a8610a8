// What has happened that concerns who is logged in.
import { ignoreFailure } from "../api/call.ts";
import { getNotifications, getWanted, happened, markAllRead, markRead, putWanted, type Notification } from "../api/notifications.ts";
import { standing, type Who } from "../api/moderation.ts";
import { role } from "../api/session.ts";
import { wasRead } from "../bell.ts";
import { button, outcome, words } from "../buttons.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { onSubmit, showFilled } from "../form.ts";
import { hush, label, say, time, type Args, type Key } from "../i18n.ts";
import { icon } from "../icons.ts";
import { pageOf, showPager } from "../pager.ts";
import "../words/notifications.ts";
import { startMyPage } from "./common.ts";

const size = 20;
const me = await startMyPage();
const moderates = me.role !== role.user;
const page = pageOf(location.search);

interface Sentence {
  key: Key;
  args?: Args;
  /** Where one sees it. */
  href?: string;
}

const nameOf = (who: Who): string => who.displayName || who.name;
/** Moderators are told, but not let in there. */
const forAdmins = (href: string): { href?: string } => (me.role === role.admin ? { href } : {});
const watch = (uuid: string): string => `/w/${encodeURIComponent(uuid)}`;

/** The page of reports, with one of them alone: it may be an old one. */
const report = (page: "/my" | "/moderation", id: number): string => `${page}/reports?id=${id}#report-${id}`;

/** Says what has happened; undefined if what it is about is gone. */
function tell({ type, video, videoImport, videoBlacklist, comment, abuse, actorFollow, registration, account, shoal }: Notification): Sentence | undefined {
  switch (type) {
    case happened.newVideo:
    case happened.newLive:
      return video && { key: type === happened.newVideo ? "notice.video" : "notice.live", args: { who: video.channel ? nameOf(video.channel) : "", name: video.name }, href: watch(video.uuid) };
    case happened.ready:
      return video && { key: "notice.ready", args: { name: video.name }, href: watch(video.uuid) };
    case happened.trackLeftOut:
      return video && { key: "notice.track", args: { name: video.name }, href: watch(video.uuid) };
    case happened.rungDropped:
      return video && { key: "notice.rung", args: { name: video.name }, href: `/studio/${encodeURIComponent(video.uuid)}` };
    case happened.linksReplaced:
      return video && { key: "notice.links", args: { name: video.name }, href: `/studio/${encodeURIComponent(video.uuid)}` };
    case happened.suspended:
      return video && { key: "notice.suspended", args: { name: video.name }, href: `/studio/${encodeURIComponent(video.uuid)}` };
    case happened.pullUnlisted:
      return video && { key: "notice.pull", args: { name: video.name }, href: `/studio/${encodeURIComponent(video.uuid)}` };
    case happened.noSource:
    case happened.silence:
      return video && { key: type === happened.silence ? "notice.silence" : "notice.nosource", args: { name: video.name }, href: `/studio/${encodeURIComponent(video.uuid)}` };
    case happened.failed: {
      const of = videoImport?.video;
      if (!of) return undefined;
      const file = of.state.id === 7;
      return { key: file ? "notice.failed" : "notice.unsaved", args: { name: of.name }, href: `${file ? "/my/videos" : "/studio"}/${encodeURIComponent(of.uuid)}` };
    }
    case happened.removed:
      return videoBlacklist && { key: "notice.removed", args: { name: videoBlacklist.video.name } };
    case happened.newComment:
    case happened.answer: {
      if (!comment) return undefined;
      const key = comment.heldForReview ? "notice.held" : type === happened.answer ? "notice.answer" : "notice.comment";
      return { key, args: { who: nameOf(comment.account), name: comment.video.name }, href: `${watch(comment.video.uuid)}#comment-${comment.threadId}-${comment.id}` };
    }
    case happened.newFollower:
      return actorFollow && { key: "notice.follower", args: { who: handle(actorFollow.follower), name: actorFollow.following.displayName }, href: actorFollow.follower.url };
    case happened.newInstance:
      return (
        actorFollow && {
          key: actorFollow.state === "pending" ? "notice.instance.pending" : "notice.instance",
          args: { who: actorFollow.follower.host },
          ...forAdmins("/admin/internet#fediverse"),
        }
      );
    case happened.followedBack:
      return actorFollow && { key: "notice.back", args: { name: actorFollow.following.host }, ...forAdmins("/admin/internet#fediverse") };
    case happened.reportJudged:
      return abuse && { key: abuse.state === standing.accepted ? "notice.accepted" : "notice.rejected", href: report("/my", abuse.id) };
    case happened.reportMessage:
      if (!abuse) return undefined;
      return moderates ? { key: "notice.message.moderator", href: report("/moderation", abuse.id) } : { key: "notice.message", href: report("/my", abuse.id) };
    case happened.newReport: {
      if (!abuse) return undefined;
      const name = (abuse.comment?.video ?? abuse.video)?.name ?? (abuse.account && nameOf(abuse.account));
      const href = report("/moderation", abuse.id);
      if (name === undefined) return { key: "notice.report.gone", href };
      return { key: abuse.comment ? "notice.report.comment" : "notice.report", args: { name }, href };
    }
    case happened.newRequest:
      return registration && { key: "notice.request", args: { name: registration.username }, href: "/moderation/registrations" };
    case happened.newUser:
      return account && { key: "notice.user", args: { name: nameOf(account) }, ...forAdmins("/admin/users") };
    case happened.hostWaiting:
      return shoal && { key: "notice.host", args: { name: shoal.host }, href: "/moderation/blocks" };
  }
  return undefined;
}

const handle = (who: Who): string => `${who.name}@${who.host}`;

function row(n: Notification): HTMLElement {
  const told = tell(n) ?? { key: "notice.gone" };
  const elsewhere = told.href?.startsWith("http") ? { rel: "nofollow noopener noreferrer", target: "_blank" } : {};
  const text = told.href === undefined ? el("span", { class: "row-name", tabindex: "-1" }) : el("a", { class: "row-name", href: told.href, ...elsewhere });
  text.id = `notification-${n.id}`;
  say(text, told.key, told.args);
  const badge = words("span", "notifications.new", undefined, "badge strong");
  const said = outcome();
  const seen = async () => {
    await markRead(n.id);
    badge.remove();
    read.remove();
    document.dispatchEvent(new Event(wasRead));
  };
  const read = button("notifications.read", "slim", said, async () => {
    await seen();
    text.focus();
  });
  hush(read);
  read.append(icon("check"));
  label(read, "notifications.read");
  read.setAttribute("aria-describedby", text.id);
  if (!n.read && told.href) text.addEventListener("click", () => void seen().catch(ignoreFailure)); // it stays new, then
  const actions = el("div", { class: "actions" }, !n.read && read, said);
  const { video } = n;
  if (video) void import("../studio/ended.ts").then((m) => m.offerToContinue(actions, video.uuid));
  return el(
    "li",
    { class: "row brief", "data-notification": String(n.id) },
    el(
      "div",
      {},
      text,
      el("p", { class: "facts" }, !n.read && badge, el("time", { datetime: n.createdAt }, time(new Date(n.createdAt)))),
    ),
    actions,
  );
}

const all = find<HTMLButtonElement>("#read-all");

async function look(): Promise<void> {
  try {
    const { total, data } = await getNotifications({ start: (page - 1) * size, count: size });
    find("#notifications-none").hidden = total > 0;
    find("#notifications").replaceChildren(...data.map(row));
    all.hidden = total === 0;
    showPager(find("#pager"), page, size, total);
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

all.addEventListener("click", async () => {
  try {
    await markAllRead();
    document.dispatchEvent(new Event(wasRead));
    await look();
  } catch (e) {
    showFailure(find("#failure"), e);
  }
});

const form = find<HTMLFormElement>("#told-form");
const boxes = [...form.querySelectorAll<HTMLInputElement>("input")];
find("#told-moderators").hidden = !moderates;
onSubmit(form, {
  send: async () => {
    await putWanted(Object.fromEntries(boxes.map((b) => [b.name, Number(b.checked)])));
    document.dispatchEvent(new Event(wasRead));
    await look();
  },
  done: "form.saved",
});

document.addEventListener("shoal:language", () => void look());
await look();
await showFilled(find("#told"), async () => {
  const wanted = await getWanted();
  for (const b of boxes) b.checked = wanted[b.name] === 1;
});
