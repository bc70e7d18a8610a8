// The top of Reach people at home: what works now, and the next step.

import type { Internet, NetworkSettings } from "../api/network.ts";
import { find } from "../dom.ts";
import { type Key, say, t } from "../i18n.ts";
import { summarize } from "./summary.ts";
import "../words/reach.ts";
import { reachStage, type Stage } from "./reach-stage.ts";

const steps: Record<Stage, { now: Key; advice: Key; action: Key; target: string }> = {
  start: { now: "reach.now.local", advice: "reach.next.line", action: "reach.go.start", target: "#line-form" },
  unnamed: { now: "reach.now.local", advice: "reach.next.name", action: "reach.go.continue", target: "#name-form" },
  closed: { now: "reach.now.local", advice: "reach.next.open", action: "reach.go.continue", target: "#router" },
  carrier: {
    now: "reach.now.local",
    advice: "reach.next.elsewhere",
    action: "reach.go.continue",
    target: "#publishing",
  },
  failing: { now: "reach.now.failing", advice: "reach.next.repair", action: "reach.go.details", target: "#proof-form" },
  untested: {
    now: "reach.now.untested",
    advice: "reach.next.test",
    action: "reach.go.continue",
    target: "#proof-form",
  },
  unadopted: {
    now: "reach.now.reached",
    advice: "reach.next.adopt",
    action: "reach.go.continue",
    target: "#adopt-form",
  },
  reached: {
    now: "reach.now.reached",
    advice: "reach.next.capacity",
    action: "reach.go.continue",
    target: "#capacity",
  },
  ownUrl: { now: "reach.now.ownUrl", advice: "reach.next.test", action: "reach.go.details", target: "#address" },
};

export function showReach(state: Internet, network: NetworkSettings): void {
  const stage = reachStage(state, network.publicUrl.active);
  const { now, advice, action, target } = steps[stage];
  const { on, name } = state.public;
  say(find("#reach-now"), now, { url: on ? `https://${name}` : network.publicUrl.active });
  say(find("#reach-advice"), advice);
  const next = find<HTMLAnchorElement>("#reach-next");
  say(next, action);
  next.href = target;
  find("#reach").hidden = false;
  const isFailing = stage === "failing";
  summarize(
    "#router",
    () => [t(on ? "summary.on" : "summary.off"), name, isFailing && t("summary.problem")],
    isFailing,
  );
}
