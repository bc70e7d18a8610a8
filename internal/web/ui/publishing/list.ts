// Publishing in My videos: a button for the selected videos, and each copy's state in its row.
import { type Destination, getDestinations } from "../api/publishing.ts";
import type { Video } from "../api/videos.ts";
import { button, outcome } from "../buttons.ts";
import { openDialog } from "../dialog.ts";
import { el, find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import type { BulkActions } from "../myvideos/bulk.ts";
import { whileSeen } from "../pages/common.ts";
import { text } from "../studio/text.ts";
import "../words/publishing.ts";
import { badge, pollInterval, publish } from "./copy.ts";

let destinations: Destination[] = [];

function drawStates(): void {
  for (const old of document.querySelectorAll(".copy-state")) old.remove();
  for (const { name, videos } of destinations) {
    for (const copy of videos.filter(({ state }) => state !== "removed")) {
      const facts = document.querySelector(`#videos [data-uuid="${copy.uuid}"] .facts`);
      facts?.append(el("span", { class: "copy-state" }, name, " ", badge(copy)));
    }
  }
}

/** Resolves to false if there is nothing to follow. */
async function reload(): Promise<boolean> {
  const loaded = await getDestinations().catch(reportOutage);
  destinations = loaded ?? destinations;
  drawStates();
  return loaded?.length !== 0;
}

async function chooseDestination(videos: Video[]): Promise<void> {
  await reload();
  const result = outcome();
  const choices = destinations.map((to) => {
    const send = async () => {
      if (!(await publish(to, videos))) return;
      result.closest("dialog")?.close();
      await reload();
    };
    return button("publish.sendTo", "strong", result, send, { name: to.name });
  });
  const add = text("a", "publish.add", { href: "/my/publishing" });
  openDialog(
    "publish-dialog",
    { key: "publish.heading" },
    el("div", { class: "form destination" }, ...choices, add, result),
  );
}

export function startPublishing(bulk: BulkActions): void {
  bulk.add("publish.selected", "bulk-publish", chooseDestination);
  new MutationObserver(drawStates).observe(find("#videos"), { childList: true });
  whileSeen(pollInterval, reload);
}
