// The USB disk section of Admin > System > Storage.
import { summarize } from "../admin/summary.ts";
import { call, Failure } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { confirmed } from "../confirm.ts";
import { worded } from "../controls.ts";
import { el, find, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { bytes, type Key, say, t } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import "../words/storage.ts";

type Status = Reply<"listUsbDisks">;
type Disk = Status["disks"][number];

const pollInterval = 3000; // ms

const nameOf = (disk: Disk) => `${disk.model || t("usb.heading")} (${bytes(disk.bytes)})`;

function summary({ disks, busy, unavailable, error }: Status): Key {
  if (busy) return "usb.busy";
  const inUse = disks.some((disk) => disk.inUse);
  if (disks.filter((disk) => disk.prepared).length > 1) return "usb.several";
  if (error && !inUse) return "usb.failed";
  if (unavailable) return "usb.unavailable";
  if (inUse) return "usb.active";
  return disks.length > 0 ? "usb.choose" : "usb.none";
}

function confirmErase(disk: Disk): Promise<boolean> {
  const name = [nameOf(disk), ...disk.volumes].join(" · ");
  return confirmed({ title: "usb.erase.title", text: "usb.erase.text", args: { name }, yes: "usb.erase.yes" });
}

/** Shows the section if the node is an appliance. nodeQuery is the query string that selects the node. */
export function startUsb(nodeQuery: string): void {
  const path = `/api/v1/shoal/storage/disks${nodeQuery}`;
  const state = find("#usb-state");

  async function setUp(disk: Disk): Promise<void> {
    const erase = !disk.prepared;
    if (erase && !(await confirmErase(disk))) return;
    try {
      await call("POST", path, { json: { id: disk.id, erase } });
      showFailure(find("#usb-refusal"), undefined);
    } catch (error) {
      showFailure(find("#usb-refusal"), error);
    }
    await refresh();
    state.focus(); // the button is gone
  }

  function row(disk: Disk, { disks, busy }: Status): HTMLElement {
    const facts = el("p", { class: "facts" }, disk.volumes.join(" · "));
    if (disk.prepared) say(facts, disk.inUse ? "usb.inUse" : "usb.prepared");
    const name = el("strong", { id: `usb-${disk.id}` }, nameOf(disk));
    const item = el("li", { class: "row" }, el("div", { class: "row-text" }, name, facts));
    if (busy || disk.inUse || disks.some((other) => other.prepared && other !== disk)) return item;
    const button = worded("button", disk.prepared ? "usb.use" : "usb.erase", {
      type: "button",
      class: disk.prepared ? "button strong" : "button danger",
      "aria-describedby": name.id,
    });
    button.addEventListener("click", () => void setUp(disk));
    item.append(el("div", { class: "actions" }, button));
    return item;
  }

  /** Resolves to false if the node is no appliance. */
  async function refresh(): Promise<boolean> {
    try {
      const status = await call<Status>("GET", path);
      showFailure(find("#usb-failure"), undefined);
      find("#usb").hidden = !status.supported;
      const key = summary(status);
      say(state, key, { reason: status.error });
      const hasProblem = ["usb.failed", "usb.unavailable", "usb.several"].includes(key);
      state.classList.toggle("notice", hasProblem);
      summarize(
        "#usb",
        () => [
          ...status.disks.filter((disk) => disk.inUse).map(nameOf),
          status.busy && t("usb.busy"),
          hasProblem && t("summary.problem"),
        ],
        hasProblem,
      );
      const rows = () => status.disks.map((disk) => row(disk, status));
      refill(find("#usb-disks"), [status, document.documentElement.lang], rows);
      return status.supported;
    } catch (error) {
      if (error instanceof Failure && error.code === "board_failed") find("#usb").hidden = false;
      showFailure(find("#usb-failure"), error);
      summarize("#usb", () => [t("summary.problem")], true);
      return true;
    }
  }

  whileSeen(pollInterval, refresh);
}
