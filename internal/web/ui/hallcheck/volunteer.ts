// A volunteer's page in a hall check.
import { el, find } from "../dom.ts";
import { field, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { ScreenKeeper } from "../pocket/screen.ts";
import "../words/hallcheck.ts";
import { type Obstacle, type Outcome, type PhoneStatus, takePart } from "./connection.ts";
import { spotResult } from "./spot.ts";

const result = el("div", { id: "volunteer-result" });
let shownStep = "";

/** Leaves an unchanged step alone, so that a screen reader does not repeat it at each attempt. */
function showStep(step: Obstacle | Outcome | "waiting" | "measuring"): void {
  if (step === shownStep) return;
  shownStep = step;
  say(find("#volunteer-step"), `hallcheck.volunteer.${step}`);
}

function showStatus(status: PhoneStatus): void {
  showStep(status.phase === "waiting" ? "waiting" : "measuring");
  result.replaceChildren(el("h2", { dir: "auto" }, status.name), spotResult(status));
  find("#volunteer-step").before(result);
}

function showObstacle(obstacle: Obstacle): void {
  result.remove();
  showStep(obstacle);
}

async function join(key: string, spot: string): Promise<void> {
  const screen = new ScreenKeeper();
  showStep("lost");
  find("#volunteer-step").focus();
  void screen.set(true);
  showStep(await takePart(key, spot, { onStatus: showStatus, onObstacle: showObstacle }));
  void screen.set(false);
  find("#intro").hidden = false;
}

/** Asks for the spot's name and joins the check. The test of the locked screen is offered afterwards. */
export function volunteer(key: string): void {
  const form = find<HTMLFormElement>("#volunteer-form");
  say(find("h1"), "hallcheck.title");
  find("#intro").hidden = true;
  find("#intro-heading").hidden = false;
  find("#volunteer").hidden = false;
  onSubmit(form, {
    transient: true,
    send: async () => {
      form.hidden = true;
      void join(key, field(form, "spot").value);
    },
  });
}
