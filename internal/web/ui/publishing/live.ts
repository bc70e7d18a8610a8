// The studio's switches for going live on the owner's PeerTube accounts.
import { call, path } from "../api/call.ts";
import { type Destination, getDestinations, switchLive } from "../api/publishing.ts";
import { button, outcome } from "../buttons.ts";
import { el, find, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { say } from "../i18n.ts";
import { type Kept, keyed } from "../keyed.ts";
import { type Context, describeJob, frame, jobState, type Panel, row, showState, text } from "../studio/panel.ts";
import "../words/publishing.ts";
import "../words/restream.ts";
import { explanation, pollInterval, remoteLink } from "./copy.ts";

type Live = Destination["lives"][number];

function stateOf(live: Live | undefined): Parameters<typeof showState>[1] {
  if (!live) return undefined;
  if (live.job) return jobState(live.job);
  return jobState({ state: live.reason ? "retrying" : "starting", reason: live.reason });
}

function liveSwitch(to: Destination, stream: string, reload: () => Promise<void>): Kept<Destination> {
  const box = el("input", { type: "checkbox", role: "switch" });
  const control = row("publish.live.switch", box);
  say(find("label", control), "publish.live.switch", { name: to.name });
  const badge = el("span", { hidden: true });
  const status = el("div", { role: "status" });
  const link = el("div");
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const result = outcome();
  const takeOver = button("panel.restream.takeover", "slim", result, () =>
    call("POST", path`/api/v1/shoal/lives/${stream}/restream/takeover`),
  );
  let saving = false;
  box.addEventListener("change", async () => {
    saving = true;
    showFailure(failure, undefined);
    await switchLive(to.id, { stream, on: box.checked }).catch((error) => showFailure(failure, error));
    saving = false;
    await reload();
  });
  const head = el("div", { class: "head-row" }, control, badge);
  return {
    node: el(
      "li",
      { class: "remote-copy" },
      head,
      status,
      failure,
      el("div", { class: "actions" }, link, takeOver),
      result,
    ),
    update: ({ lives: [live] }) => {
      if (!saving) box.checked = !!live;
      showState(badge, stateOf(live));
      takeOver.hidden = live?.job?.reason !== "gateway";
      refill(link, [live?.url], () => (live?.url ? [remoteLink(live.url)] : []));
      refill(status, [live], () => [
        ...(live ? explanation(live) : []),
        ...(live?.job ? describeJob("restream", live.job) : []),
      ]);
    },
  };
}

export default function goLiveThere({ uuid }: Context): Panel {
  const list = el("ul", { class: "rows" });
  const hint = text("p", "publish.live.hint", { class: "hint" });
  const add = el("p", {}, text("a", "publish.add", { href: "/my/publishing" }));
  const { element, state: off, badge } = frame("publishing", "publish.live.title", hint, list, add);
  const show = keyed<Destination>(
    list,
    ({ id }) => id,
    (to) => liveSwitch(to, uuid, reload),
  );
  let nextPoll = 0;
  let latestRequest = 0;

  async function reload(): Promise<void> {
    const request = ++latestRequest;
    nextPoll = Infinity;
    const destinations = await getDestinations(uuid).catch(reportOutage);
    if (request !== latestRequest) return;
    const states = destinations?.flatMap(({ lives }) => lives.map(stateOf));
    if (states?.length !== 0) nextPoll = performance.now() + pollInterval;
    if (!destinations || !states) return;
    show(destinations.filter(({ kind }) => kind === "peertube"));
    say(off, "job.none");
    off.hidden = states.length > 0;
    add.hidden = list.childElementCount > 0;
    showState(badge, states.find((state) => state !== "running") ?? states[0]);
  }

  element.addEventListener("toggle", reload);
  return {
    element,
    show: () => {
      if (performance.now() >= nextPoll) void reload();
    },
  };
}
